/** Decodes what a controller stores about a pod with `vault-on-change: rollout`. */
import { bounded, MAX_TEXT_LENGTH } from '../../shared/base/bounded.ts';
import { time } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { allStatuses } from '../../shared/kube/containers.ts';
import { namedSecrets } from '../../shared/kube/named-secrets.ts';
import { hasEnded, type PodFacts, roleOf } from '../../shared/kube/pod-facts.ts';
import { refreshRequestOf } from '../../shared/kube/refresh-request.ts';
import { asksForRollouts } from '../../shared/kube/workloads/blocking-setting.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import { blamesVersion } from '../../shared/wire/diagnosis.ts';
import type {
  ContainerEnd,
  ContainerStatus,
  ObjectMeta,
  Pod,
  PodStatus,
} from '../../shared/wire/kubernetes.ts';
import type { ParsedVersionReport } from '../../shared/wire/versions.ts';
import {
  type GrantedLease,
  type GrantedVersion,
  type GrantSettings,
  grantedLeases,
  grantedNamedVersions,
  grantedVersions,
} from './granted-paths.ts';
import { decodeReplica, type Replica } from './replica.ts';
import { asHolder, type PodWithTokenClaim } from './token-claim.ts';
import type { Holder } from './verdict.ts';

/** Times are in milliseconds since the Unix epoch, unless noted otherwise. */
export interface RolloutPod extends Replica, Holder {
  /** The pod's Vault role, sanitised for the status page. */
  readonly role: string;
  /** The annotation `vault-versions`, which the pod inherited from its template. It shows which rollout created the pod. */
  readonly versionsAnnotation: string;
  /** It changes with the annotation `vault-refresh-at`. */
  readonly refreshRequest?: string | undefined;
  /**
   * Since when the pod has been trying its secrets without becoming ready. It is undefined for a pod that is unready for
   * another reason, such as a missing node, image or secret, or an outage of Vault. Such a pod says nothing about a value.
   */
  readonly tryingSince: number | undefined;
  /** Until this time, one of the pod's containers counts as failing repeatedly with its secrets. It is 0 if none does. */
  readonly crashingUntil: number;
  /** When the first of its running containers was started, or Infinity. */
  readonly runningSince: number;
  /** The Secrets that its containers use, as `NAMESPACE/NAME`. A writer may keep any of them. */
  readonly realSecrets: readonly string[];
  /** The reported versions whose Vault paths the leading controller is allowed to poll for the pod's namespace. */
  readonly grantedVersions: readonly GrantedVersion[];
  /** The same for the versions that its paths name with `?version=`. */
  readonly namedVersions?: readonly GrantedVersion[] | undefined;
  readonly grantedLeases: readonly GrantedLease[];
  /** When this controller first saw the pod's report, in milliseconds on the monotonic clock. */
  readonly reportSeenAt: number;
}

/** A single crash is common while an app waits for a dependency, so it does not count as crashing. */
const MIN_CRASHES = 2;
/** The kubelet ends a container's CrashLoopBackOff when the container has run for this long. */
const CRASH_LOOP_MS = 600_000;

const SECRET_NAME = /^[a-z0-9.-]{1,253}$/;

const EMPTY_REPORT: ParsedVersionReport = {
  vaultNamespace: undefined,
  replaceAfterSeconds: undefined,
  unfollowed: [],
  versions: [],
  isComplete: true,
};

/** `withGrants` adds the other fields. */
export type DecodedRolloutPod = Omit<
  RolloutPod,
  'grantedVersions' | 'namedVersions' | 'grantedLeases' | 'reportSeenAt'
>;

/**
 * Returns undefined if the pod does not ask for rollouts, or has ended.
 * @param keepsTokensAlive the setting `tokens.keepAlive`
 */
export function decodeRolloutPod(
  facts: PodWithTokenClaim,
  json: Pod,
  keepsTokensAlive: boolean,
): DecodedRolloutPod | undefined {
  const { metadata = {}, spec, status = {} } = json;
  if (!asksForRollouts(metadata) || hasEnded(facts)) return undefined;
  const replica = decodeReplica(facts, json);
  const hasOnlyRealSecrets = facts.initState.kind === 'absent' && !roleOf(facts) && !facts.unserved;
  const held = hasOnlyRealSecrets
    ? { deliveredAt: replica.createdAt, report: EMPTY_REPORT }
    : facts.held;
  return {
    ...replica,
    ...asHolder({ ...facts, held }, keepsTokensAlive),
    ...healthOf(replica, status, held?.deliveredAt ?? (rejectsValue(facts) ? 0 : undefined)),
    role: sanitize(roleOf(facts) ?? ''),
    versionsAnnotation: readVersionsAnnotation(metadata),
    refreshRequest: refreshRequestOf(metadata),
    runningSince: allStatuses(status).reduce(
      (earliest, one) => Math.min(earliest, runningSinceOf(one) ?? Infinity),
      Infinity,
    ),
    realSecrets: realSecretsOf(facts, spec),
    hasOnlyRealSecrets,
  };
}

export function withGrants(
  pod: DecodedRolloutPod,
  settings: GrantSettings,
  reportSeenAt: number,
): RolloutPod {
  const {
    held,
    owner: { namespace },
  } = pod;
  const namedVersions = held?.report && grantedNamedVersions(settings, namespace, held.report);
  // The pod's facts keep the same object while it starts, so a copy would double the memory.
  return Object.assign(pod, {
    grantedVersions: held?.report ? grantedVersions(settings, namespace, held.report) : [],
    grantedLeases: held ? grantedLeases(settings, namespace, held) : [],
    reportSeenAt,
    // Few pods have these, and even an undefined field would cost memory in all the others.
    ...(namedVersions && { namedVersions }),
  });
}

/** Whether a stored replica is a `RolloutPod`. */
export function asksForRollout(pod: Replica | undefined): pod is RolloutPod {
  return pod !== undefined && 'versionsAnnotation' in pod;
}

/**
 * Returns the annotation `vault-versions`, or '' if it is missing. A tenant can set it to a huge value, which is
 * treated as missing so that it uses no memory.
 * @param metadata of a pod or a pod template
 */
export function readVersionsAnnotation(metadata: ObjectMeta = {}): string {
  const value = metadata.annotations?.[ANNOTATION.versions] ?? '';
  return value.length > MAX_TEXT_LENGTH ? '' : value;
}

/** Whether the init container has exited because of what it has read. A failure has the reason of its first problem only. */
function rejectsValue({ failure, waitsForSecrets }: PodFacts): boolean {
  if (failure === undefined) return false;
  const { reason, mistakes, more } = failure;
  if (reason === 'secret-unusable' || blamesVersion(failure)) return true;
  // A container that waits for a secret also exits, at its timeout. That must not halt the versions of its other secrets.
  const hasOnlyWaited = waitsForSecrets && mistakes !== undefined && !more;
  return reason === 'secret-missing' && !hasOnlyWaited;
}

/** @param readAt when the pod read its secrets, if it has. After a reboot, it may have waited for Vault since long before. */
function healthOf(
  { isReady, unreadySince = 0 }: Replica,
  status: PodStatus,
  readAt: number | undefined,
): Pick<RolloutPod, 'tryingSince' | 'crashingUntil'> {
  if (readAt === undefined) return { tryingSince: undefined, crashingUntil: 0 };
  const startedAt = isReady ? Infinity : firstUnreadyStart(status);
  return {
    tryingSince: startedAt === Infinity ? undefined : Math.max(unreadySince, startedAt, readAt),
    crashingUntil: crashingUntil(status),
  };
}

/** The containers of a terminating pod are meant to stop, so such a pod never counts. */
export function isCrashing({ isTerminating, crashingUntil }: RolloutPod, now: number): boolean {
  return !isTerminating && now < crashingUntil;
}

/** Whether the pod has not got as far as its secrets, as in an outage of Vault. Such a pod has an alert of its own. */
export function awaitsSecrets(pod: RolloutPod): boolean {
  const { held, hasNode, isReady, isTerminating, tryingSince } = pod;
  return held === undefined && hasNode && !isReady && !isTerminating && tryingSince === undefined;
}

/** @param startMs how long the app may run without becoming ready */
export function hasFailed(pod: RolloutPod, startMs: number, now: number): boolean {
  return isCrashing(pod, now) || (pod.tryingSince ?? Infinity) + startMs <= now;
}

/** Our init container's own Secret is left out, because nothing uses it once the app has started. */
function realSecretsOf({ namespace, initContainer }: PodFacts, spec: Pod['spec']): string[] {
  const initContainers = (spec?.initContainers ?? []).filter(({ name }) => name !== initContainer);
  // The API server doesn't check the name in a volume.
  const names = namedSecrets(spec && { ...spec, initContainers }).filter((name) =>
    SECRET_NAME.test(name),
  );
  return bounded([...new Set(names)].map((name) => `${namespace}/${name}`));
}

/**
 * Returns when the first of the unready containers was started: 0 if it has ended since, and Infinity if none has run.
 * When a node dies, its pods become unready, but their containers' statuses don't.
 */
function firstUnreadyStart(status: PodStatus): number {
  return allStatuses(status)
    .filter(({ ready }) => !ready)
    .map((one) => (lastRunOf(one) ? 0 : (runningSinceOf(one) ?? Infinity)))
    .reduce((a, b) => Math.min(a, b), Infinity);
}

function runningSinceOf({ state }: ContainerStatus): number | undefined {
  return time(state?.running?.startedAt);
}

function crashingUntil(status: PodStatus): number {
  // An init container that exits with 0 has done its job, whereas an app should keep running.
  const failedInit = (status.initContainerStatuses ?? []).filter(
    (one) => lastRunOf(one)?.exitCode !== 0,
  );
  return [...failedInit, ...(status.containerStatuses ?? [])].reduce(
    (latest, container) => Math.max(latest, containerCrashingUntil(container)),
    0,
  );
}

/**
 * A container is crashing if it has ended twice, and its last run was short. An app may be ready between its
 * crashes, so a ready one has recovered only when it has clearly outlived its last run.
 */
function containerCrashingUntil(container: ContainerStatus): number {
  const lastRun = lastRunOf(container);
  const { startedAt, finishedAt } = lastRun ?? {};
  const endedAt = time(finishedAt);
  // A container that could not be started has the Unix epoch as its start.
  const lastedMs = (endedAt ?? 0) - (time(startedAt) || (endedAt ?? 0));
  if (countCrashes(container) < MIN_CRASHES || isLostWithNode(lastRun)) return 0;
  if (endedAt === undefined || lastedMs >= CRASH_LOOP_MS) return 0;
  const runningSince = runningSinceOf(container);
  if (runningSince === undefined) return Number.MAX_SAFE_INTEGER;
  return runningSince + (container.ready ? 2 * lastedMs + 10_000 : CRASH_LOOP_MS);
}

/**
 * The kubelet counts a restart only when it starts the container again. It does so at once after the first crash, so
 * the first CrashLoopBackOff follows the second crash, and has a `restartCount` of 1.
 */
function countCrashes({ restartCount, state, lastState }: ContainerStatus): number {
  const isUncounted = !state?.running && !isLostWithNode(lastState?.terminated);
  return restartCount + Number(isUncounted);
}

function isLostWithNode(end: ContainerEnd | undefined): boolean {
  return end?.reason === 'Unknown' || end?.reason === 'ContainerStatusUnknown';
}

function lastRunOf({ state, lastState }: ContainerStatus): ContainerEnd | undefined {
  return state?.terminated ?? lastState?.terminated;
}
