/**
 * Decodes what a controller stores about a pod that has received its credential. There can be tens of thousands of
 * such pods, so the types here have as few fields as possible.
 */

import { time } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { allContainers, allStatuses } from '../../shared/kube/containers.ts';
import { findByName } from '../../shared/kube/init-facts.ts';
import { ORIGIN_BY_VOLUME } from '../../shared/kube/kubelet-versions.ts';
import { hasValidName, ownerOf } from '../../shared/kube/owner.ts';
import { hasEnded, type PodFacts, roleOf } from '../../shared/kube/pod-facts.ts';
import { refreshRequestOf } from '../../shared/kube/refresh-request.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { Container, EnvVar, ObjectMeta, Pod } from '../../shared/wire/kubernetes.ts';
import {
  checkEligibility,
  type EligibilityOptions,
  type PushTarget,
  pushTargetOf,
} from '../delivery/eligibility.ts';
import type { HeldSecrets } from './held-secrets.ts';
import type { PodWithTokenClaim } from './token-claim.ts';

export interface PodIdentity extends Pick<PodFacts, 'uid' | 'namespace' | 'name'> {
  /** The pod's Vault role, sanitised. */
  readonly role: string;
  /** The pod has the annotation `vault-role`, so it logs in to Vault by itself and needs no controller. */
  readonly logsInByItself?: boolean;
  /** The pod has `vault-on-expiry: ignore`, so the expiry of an environment variable is reported only when it happens. */
  readonly ignoresExpiry?: boolean;
}

/** Only the sidecar knows whether its renewals succeed, so the leader has to poll it. */
export interface PodWithSidecar extends PodIdentity {
  readonly kind: 'sidecar';
  /** The sidecar's address. Undefined until the sidecar has started, and again while it restarts. */
  readonly target: PushTarget | undefined;
  readonly isReady: boolean;
  readonly restartCount: number;
  /**
   * The earliest start time among the running containers that get environment variables from the sidecar, in
   * milliseconds since the Unix epoch. Infinity if none of them is running.
   */
  readonly appStartedAt: number;
  /** The name of the pod's Deployment, if the pod is a writer of real Secrets. */
  readonly writer?: string;
  /** These two are set only for a writer. */
  readonly serviceAccount?: string;
  readonly refreshRequest?: string | undefined;
  /** The pod has no sidecar, but its container answers like one. */
  readonly isClusterWriter?: true;
}

/** The init container has exited, so its termination message is all that the leader can learn from this pod. */
export interface PodWithoutSidecar extends PodIdentity {
  readonly kind: 'no-sidecar';
  readonly held: HeldSecrets;
  /** The pod has `vault-keep-alive: "false"`, so the controllers leave its token to the app. */
  readonly appRenewsToken: boolean;
  /** Whether all of the secrets that expire are in environment variables, or only some. Undefined if none is. */
  readonly expiringVariables?: 'all' | 'some';
}

export type RunningPod = PodWithSidecar | PodWithoutSidecar;

export const NAME_LABEL = 'app.kubernetes.io/name';
const WRITER_CHART = 'vault-secrets';
export const WRITER_SELECTOR: string = `${NAME_LABEL}=${WRITER_CHART}`;

/**
 * Returns undefined if the pod has no secrets to check, and `unknown` if it has some but they cannot be checked.
 * @param facts the decoded pod. Its `claim` is what the pod says about its Vault token, or `opted-out` if the pod has
 *   `vault-keep-alive: "false"`.
 */
export function decodeRunningPod(
  facts: PodWithTokenClaim,
  json: Pod,
  options: EligibilityOptions,
): RunningPod | 'unknown' | undefined {
  const { initContainer, held, uid, namespace, name } = facts;
  const role = roleOf(facts);
  if (!role || facts.deleting || hasEnded(facts)) return undefined;
  const login = facts.vaultRole !== undefined && { logsInByItself: true };
  const ignoresExpiry = json.metadata?.annotations?.[ANNOTATION.onExpiry] === 'ignore';
  const pod = {
    uid,
    namespace,
    name,
    role: sanitize(role),
    ...login,
    ...(ignoresExpiry && { ignoresExpiry }),
  };
  const spec = findByName(initContainer, json.spec?.initContainers);
  if (spec?.restartPolicy === 'Always') {
    const target = sidecarAddress(facts, options);
    return target === 'unknown' ? target : { ...pod, target, ...sidecarState(facts, json, spec) };
  }
  if (held === undefined || held.isSecretId) return undefined;
  if (held.token === undefined) return 'unknown';
  const appRenewsToken = facts.claim === 'opted-out';
  const variables = expiringVariables(held.token.expiring ?? [], json, ignoresExpiry);
  return { kind: 'no-sidecar', ...pod, held, appRenewsToken, ...variables };
}

/**
 * Only the variables of long-running containers call for an annotation, but `vault-on-expiry` covers those of any container.
 * @param expiring the files and variables that expire, as the init container names them
 */
function expiringVariables(
  expiring: readonly string[],
  { spec }: Pod,
  ignoresExpiry: boolean,
): Pick<PodWithoutSidecar, 'expiringVariables'> {
  if (expiring.length === 0) return {};
  const isJob = ['Never', 'OnFailure'].includes(spec?.restartPolicy ?? '');
  const isLongRunning = (container: Container) =>
    !isJob && (container.restartPolicy === 'Always' || spec?.containers?.includes(container));
  const keys = allContainers(spec)
    .filter((container) => ignoresExpiry || isLongRunning(container))
    .flatMap(({ env = [] }) => env.flatMap(({ valueFrom }) => valueFrom?.fileKeyRef ?? []))
    .filter(({ volumeName }) => ORIGIN_BY_VOLUME.has(volumeName))
    .map(({ key }) => key);
  const variables = expiring.filter((name) => keys.includes(name));
  if (variables.length === 0) return {};
  return { expiringVariables: variables.length === expiring.length ? 'all' : 'some' };
}

function sidecarState(
  facts: PodFacts,
  json: Pod,
  sidecar: Container,
): Omit<PodWithSidecar, keyof PodIdentity | 'target'> {
  const { initState, serviceAccount } = facts;
  const isWriter = json.metadata?.labels?.[NAME_LABEL] === WRITER_CHART;
  const writer = isWriter && deploymentOf(facts, json.metadata);
  return {
    kind: 'sidecar',
    isReady: findByName(sidecar.name, json.status?.initContainerStatuses)?.ready === true,
    restartCount: 'start' in initState ? initState.start.restartCount : 0,
    appStartedAt: earliestAppStart(json, sidecar),
    ...(writer && { writer, serviceAccount, refreshRequest: refreshRequestOf(json.metadata) }),
  };
}

/** Returns the name of the pod's Deployment, if it has one. */
export function deploymentOf(pod: PodFacts, metadata: ObjectMeta | undefined): string | undefined {
  const owner = ownerOf(pod, metadata);
  return owner.kind === 'Deployment' && hasValidName(owner) ? owner.name : undefined;
}

/**
 * Returns the sidecar's address, undefined if it has not started, or `unknown` if the controller may not connect to it.
 * For a pod with an AppRole, the same rules apply as for pushing a credential to it.
 */
function sidecarAddress(
  facts: PodFacts,
  options: EligibilityOptions,
): PushTarget | 'unknown' | undefined {
  const { initState } = facts;
  if (initState.kind !== 'running' || !initState.sidecarStarted) return undefined;
  // Only a pod whose sidecar has not started is eligible for a push, so check the pod as if that were the case.
  const waiting = { ...facts, initState: { ...initState, sidecarStarted: false } };
  const isAllowed =
    facts.vaultRole !== undefined || checkEligibility(waiting, options).kind === 'eligible';
  const address = pushTargetOf(facts, initState, options);
  return !isAllowed || 'reason' in address ? 'unknown' : address;
}

/**
 * Returns the earliest start time of the running containers that have a `fileKeyRef` to one of the sidecar's volumes.
 * If no container has one, all app containers count, because any of them may load the variables from the file itself.
 */
function earliestAppStart({ spec, status }: Pod, sidecar: Container): number {
  const volumes = new Set(sidecar.volumeMounts?.map(({ name }) => name));
  const isFromSidecar = ({ valueFrom }: EnvVar) =>
    valueFrom?.fileKeyRef && volumes.has(valueFrom.fileKeyRef.volumeName);
  const consumers = allContainers(spec).filter(({ env }) => env?.some(isFromSidecar));
  const names = new Set(
    (consumers.length > 0 ? consumers : spec?.containers)?.map(({ name }) => name),
  );
  return allStatuses(status)
    .filter(({ name }) => names.has(name))
    .map(({ state }) => time(state?.running?.startedAt) ?? Infinity)
    .reduce((earliest, start) => Math.min(earliest, start), Infinity);
}
