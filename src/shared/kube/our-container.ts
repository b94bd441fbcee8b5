/** The image and the Vault address of a pod's init container. A pod keeps both, even if the installation changes. */

import { interned } from '../base/compact.ts';
import { time } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { ANNOTATION } from '../wire/annotations.ts';
import type {
  Container,
  ContainerStatus,
  ObjectMeta,
  Pod,
  PodSpec,
  PodStatus,
} from '../wire/kubernetes.ts';
import { ownsField } from '../wire/managed-fields.ts';
import { parseFailure } from '../wire/termination.ts';
import { hasRun } from './containers.ts';
import { findByName, settingIn, variable } from './init-facts.ts';

/** What the admission policy writes into the init container. Neither is sanitised. */
export interface Injection {
  readonly image: string;
  /** VAULT_ADDR, or ''. */
  readonly address: string;
}

export interface OurContainer {
  readonly image: string;
  /** Undefined if the pod has chosen its own Vault. */
  readonly address: string | undefined;
  /** The Vault and the auth mount at which it logs in with its service account, if it does. */
  readonly login?: string;
  /** When the pod was created, in milliseconds since the Unix epoch. */
  readonly createdAt: number;
  /** The admission policy has added the container. Otherwise, the pod's manifest declares it. */
  readonly isInjected: boolean;
  /** Nothing that comes after the container has ever run. */
  readonly blocksApp: boolean;
  /**
   * - `pull`: the image can't be pulled.
   * - `unfit`: it would run as root, or it is for another CPU architecture. That it works in other pods changes nothing.
   * - `run`: its program is not found, or exits without a report. `WorkingImages` can show that it is not to blame.
   */
  readonly imageFault: 'pull' | 'unfit' | 'run' | undefined;
  /** The kubelet's message, sanitised, if it can't create or start the container. */
  readonly startError?: string;
}

const INJECTED_NAME = 'kubernetes-vault';
const AGENT_ADDRESS = 'vault.hashicorp.com/service';

/** From `pkg/kubelet/images/types.go` of Kubernetes, and the errors of the CRI that the kubelet passes on. */
const PULL_ERRORS: readonly unknown[] = [
  'ErrImageNeverPull',
  'ErrImagePull',
  'ImageInspectError',
  'ImagePullBackOff',
  'InvalidImageName',
  'RegistryUnavailable',
  'SignatureValidationFailed',
];
/** From `pkg/kubelet/kuberuntime`. Most causes are the pod's or the node's, such as a missing AppArmor profile. */
const START_ERRORS: readonly unknown[] = [
  'CreateContainerConfigError',
  'CreateContainerError',
  'RunContainerError',
];
/** The words of the kubelet, containerd, runc and crun for the start errors that an image can cause. */
const UNFIT_IMAGE =
  /image will run as root|image has non-numeric user|exec format error|no match for platform/;
const NO_PROGRAM =
  /container process.{0,50}exec: |executable file `[^`]{0,200}` not found|no command specified|unable to find user|no users found/;
const MAX_QUOTED_LENGTH = 200;

export function decodeOurContainer({
  metadata = {},
  spec = {},
  status = {},
}: Pod): OurContainer | undefined {
  const { annotations = {} } = metadata;
  const name = settingIn(annotations[ANNOTATION.initContainer]);
  const container = findByName(name, spec.initContainers);
  if (!container?.image) return undefined;
  const own = findByName(name, status.initContainerStatuses);
  const hasAppRun = statusesAfter(container.name, spec, status).some(hasRun);
  return {
    image: settingIn(container.image) ?? '',
    address: AGENT_ADDRESS in annotations ? undefined : variable(container, 'VAULT_ADDR'),
    ...loginOf(container),
    createdAt: time(metadata.creationTimestamp) ?? 0,
    isInjected: name === INJECTED_NAME && !isDeclared(metadata),
    blocksApp: (status.phase === 'Pending' || status.phase === 'Failed') && !hasAppRun,
    ...faultOf(own ?? {}, hasAppRun),
  };
}

function loginOf(container: Container): Pick<OurContainer, 'login'> {
  const mount =
    variable(container, 'VAULT_LOGIN_MOUNT') || (variable(container, 'VAULT_ROLE') && 'kubernetes');
  if (mount === '') return {};
  const vault = ['VAULT_ADDR', 'VAULT_NAMESPACE'].map((name) => variable(container, name));
  return { login: interned([...vault, mount].join(' ')) };
}

/** A Vault address for a message, without the password that a URL can have. */
export function displayAddress(address: string): string {
  return sanitize(address.replace(/^((?:(?!\/\/).)*\/\/).*@/s, '$1')) || 'none';
}

/** The API server records who has written a pod's fields before admission, so what a policy adds has no manager. */
function isDeclared({ managedFields = [] }: ObjectMeta): boolean {
  return managedFields.some((one) =>
    ownsField(one, 'metadata', 'annotations', ANNOTATION.initContainer),
  );
}

/** A mesh's containers may come before ours. */
function statusesAfter(name: string, spec: PodSpec, status: PodStatus): ContainerStatus[] {
  const names = (spec.initContainers ?? []).map((one) => one.name);
  const later = new Set(names.slice(names.indexOf(name) + 1));
  const ofInit = (status.initContainerStatuses ?? []).filter((one) => later.has(one.name));
  return [...ofInit, ...(status.containerStatuses ?? [])];
}

function faultOf(
  { state, lastState }: Partial<ContainerStatus>,
  hasAppRun: boolean,
): Pick<OurContainer, 'imageFault' | 'startError'> {
  const { waiting } = state ?? {};
  if (PULL_ERRORS.includes(waiting?.reason)) {
    const isNodeFull = waiting?.message?.includes('no space left on device');
    return isNodeFull ? startFault(waiting ?? {}) : { imageFault: 'pull' };
  }
  // A sidecar that has started its app exits without a report when it needs a new token.
  if (hasAppRun) return { imageFault: undefined };
  if (waiting && START_ERRORS.includes(waiting.reason)) return startFault(waiting);
  const end = waiting ? lastState?.terminated : state?.terminated;
  if (end?.reason === 'StartError') return startFault(end);
  if (end?.reason !== 'Error' || parseFailure(end.message ?? '')) return { imageFault: undefined };
  // runc exits with 255 if the CPU can't execute the program. A signal comes from outside.
  if (end.exitCode === 255) return { imageFault: 'unfit' };
  return { imageFault: end.exitCode < 128 ? 'run' : undefined };
}

function startFault(error: { readonly reason?: string; readonly message?: string }) {
  const message = (error.message || (error.reason ?? '')).replace(/\s+/g, ' ').trim();
  const imageFault = UNFIT_IMAGE.test(message)
    ? 'unfit'
    : NO_PROGRAM.test(message)
      ? 'run'
      : undefined;
  // Each layer of the runtime puts its words in front, so the cause comes last.
  const tail =
    message.length > MAX_QUOTED_LENGTH ? `…${message.slice(1 - MAX_QUOTED_LENGTH)}` : message;
  return { imageFault, startError: sanitize(tail) } as const;
}
