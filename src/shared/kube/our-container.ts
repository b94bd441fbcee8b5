/** The image and the Vault address of a pod's init container. A pod keeps both, even if the installation changes. */

import { time } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { ANNOTATION } from '../wire/annotations.ts';
import type { ContainerStatus, ObjectMeta, Pod, PodSpec, PodStatus } from '../wire/kubernetes.ts';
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
  /** When the pod was created, in milliseconds since the Unix epoch. */
  readonly createdAt: number;
  /** The admission policy has added the container. Otherwise, the pod's manifest declares it. */
  readonly isInjected: boolean;
  /** Nothing that comes after the container has ever run. */
  readonly blocksApp: boolean;
  /** The image can't be pulled, or it doesn't run: the kubelet can't start it, or it exits without a report. */
  readonly imageFault: 'pull' | 'run' | undefined;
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
/** From `pkg/kubelet/kuberuntime`. The first is also for an image that would run as root. */
const START_ERRORS: readonly unknown[] = [
  'CreateContainerConfigError',
  'CreateContainerError',
  'RunContainerError',
];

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
  // A sidecar that has started its app exits without a report when it needs a new token.
  const doesNotRun = !hasAppRun && failsToRun(own);
  return {
    image: settingIn(container.image) ?? '',
    address: AGENT_ADDRESS in annotations ? undefined : variable(container, 'VAULT_ADDR'),
    createdAt: time(metadata.creationTimestamp) ?? 0,
    isInjected: name === INJECTED_NAME && !isDeclared(metadata),
    blocksApp: status.phase === 'Pending' && !hasAppRun,
    imageFault: PULL_ERRORS.includes(own?.state?.waiting?.reason)
      ? 'pull'
      : doesNotRun
        ? 'run'
        : undefined,
  };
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

function failsToRun(status: ContainerStatus | undefined): boolean {
  const { state, lastState } = status ?? {};
  const end = state?.waiting ? lastState?.terminated : state?.terminated;
  if (START_ERRORS.includes(state?.waiting?.reason) || end?.reason === 'StartError') return true;
  if (end?.reason !== 'Error' || parseFailure(end.message ?? '')) return false;
  // A signal comes from outside, and runc exits with 255 if it can't execute the program.
  return end.exitCode < 128 || end.exitCode === 255;
}
