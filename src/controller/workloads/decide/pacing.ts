/**
 * Decides which of the due rollouts may start now, so that a wrong value in a shared secret cannot break all of its
 * workloads at once. `pace` is a pure function.
 */

import { roundRobin } from '../../../shared/base/round-robin.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import type { Blocker } from '../../../shared/wire/problems/workloads.ts';
import { includesVersion, type Revision } from '../../../shared/wire/revision-record.ts';
import { isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import { listed } from '../listed.ts';
import { type SecretUser, secretsOf } from '../observe/vault-view.ts';
import type { WorkloadFacts } from '../observe/workload-facts.ts';
import {
  annotationLines,
  type Change,
  isRotation,
  versionChange,
  WAS_UNREADY_LINE,
} from '../versions-annotation.ts';
import { BRIEFLY_MS } from './disruption/availability.ts';
import { currentRevision, isGood, STUCK_AFTER_MS } from './revisions.ts';
import { isTakenBack, suspectsOf } from './suspects.ts';
import type { Progress, WorkloadStatus } from './workload-status.ts';

export interface EvaluatedWorkload extends SecretUser {
  readonly owner: Owner;
  /** The fields read from the workload object. Undefined until it has been fetched from the API server. */
  readonly facts: WorkloadFacts | undefined;
  readonly revisions: readonly Revision[];
  readonly blocker: Blocker | undefined;
  readonly status: WorkloadStatus;
  /** Its rollout has had its turn, and the leader is still waiting for the API server. */
  readonly isStarting?: boolean;
}

/**
 * This limit, and that of ramps.ts for the cluster, apply to each version of each secret separately, so the rollouts for one tenant's secrets never
 * wait for those of another tenant's secrets.
 */
const MAX_ROLLOUTS_PER_NAMESPACE = 3;
/** A version that has left workloads stuck in this many namespaces is probably wrong, and starts no more rollouts. */
const HALT_AFTER_STUCK_NAMESPACES = 3;
const MAX_STARTS_PER_SECOND = 5;
/** For this long after a halted version is superseded, the other workloads wait for those that have failed with it. */
const MAX_TRIAL_MS = 600_000;

type RolloutState = 'active' | 'slow' | 'stuck' | 'unknown';

interface Counters {
  readonly ofChange: (id: string) => RolloutCounter;
  /** The workloads that have failed with any version of the change's secret, and can try a new one. */
  readonly ofTrial: (change: Change) => RolloutCounter;
  /** The metadata paths of the secrets with which any workload has failed. */
  readonly failedPaths: ReadonlySet<string | undefined>;
}

/** Counts the unfinished rollouts of one change, such as a new version of a secret, against the limits. */
class RolloutCounter {
  readonly limit: number;
  #clusterWide = 0;
  readonly #byNamespace = new Map<string, number>();
  readonly #stuckNamespaces = new Set<string>();
  /** Those, and the namespaces with a workload that a new leader has yet to fetch, and that may turn out to be stuck. */
  readonly #suspectNamespaces = new Set<string>();
  /** The rollouts that may be for any change, so that they take places here too. */
  readonly #unidentified: RolloutCounter | undefined;

  constructor(limit: number, unidentified?: RolloutCounter) {
    this.limit = limit;
    this.#unidentified = unidentified;
  }

  /**
   * A slow or stuck rollout counts only in its own namespace, so that one tenant cannot hold up the others. So do those
   * beyond the namespace's limit, which the tenant has started by writing the annotation itself.
   */
  add(namespace: string, state: RolloutState): void {
    const inNamespace = (this.#byNamespace.get(namespace) ?? 0) + 1;
    this.#byNamespace.set(namespace, inNamespace);
    if (state === 'active' && inNamespace <= MAX_ROLLOUTS_PER_NAMESPACE) this.#clusterWide += 1;
    if (state === 'stuck') this.#stuckNamespaces.add(namespace);
    if (state === 'stuck' || state === 'unknown') this.#suspectNamespaces.add(namespace);
  }

  isHalted(): boolean {
    return this.#stuckNamespaces.size >= HALT_AFTER_STUCK_NAMESPACES;
  }

  mayBeHalted(): boolean {
    return this.#suspectNamespaces.size >= HALT_AFTER_STUCK_NAMESPACES;
  }

  hasRoomInCluster(): boolean {
    return this.#sum((one) => one.#clusterWide) < this.limit;
  }

  hasRoomFor(namespace: string): boolean {
    const inNamespace = this.#sum((one) => one.#byNamespace.get(namespace) ?? 0);
    return (
      this.hasRoomInCluster() && inNamespace < MAX_ROLLOUTS_PER_NAMESPACE && !this.mayBeHalted()
    );
  }

  #sum(count: (counter: RolloutCounter) => number): number {
    return count(this) + (this.#unidentified ? count(this.#unidentified) : 0);
  }
}

/**
 * Decides the next state of each workload that is due for a rollout. The state stays `due` if the rollout may start,
 * and otherwise says why it may not.
 * @param now milliseconds since the Unix epoch
 */
export function pace<Workload extends EvaluatedWorkload>(
  workloads: readonly Workload[],
  limitOf: (changeId: string) => number,
  now: number,
): Map<Workload, Progress> {
  const counters = countAll(workloads, limitOf, now);
  const due = workloads.filter((one) => one.status.progress.state === 'due' && !one.isStarting);
  // Workloads that are not ready go first, because the new version may be what repairs them.
  due.sort((a, b) => Number(a.status.isReady) - Number(b.status.isReady));
  const decisions = new Map<Workload, Progress>();
  let started = 0;
  for (const workload of roundRobin(due, ({ owner }) => owner.namespace)) {
    const progress = decide(workload, counters, started < MAX_STARTS_PER_SECOND, now);
    decisions.set(workload, progress);
    if (progress.state !== 'due') continue;
    started += 1;
    for (const { id } of workload.status.changes)
      counters.ofChange(id).add(workload.owner.namespace, 'active');
  }
  return decisions;
}

function countAll(
  workloads: readonly EvaluatedWorkload[],
  limitOf: (changeId: string) => number,
  now: number,
): Counters {
  const unidentified = new RolloutCounter(Infinity);
  const [ofChange, ofPath] = [countersBy(limitOf, unidentified), countersBy(() => Infinity)];
  const ofTrial = ({ metadataPath = '' }: Change) => ofPath(metadataPath);
  const failedPaths = new Set<string | undefined>();
  for (const workload of workloads) {
    const { namespace } = workload.owner;
    if (mayBeRolling(workload)) unidentified.add(namespace, 'active');
    const failures = failuresOf(workload);
    for (const failure of failures) {
      failedPaths.add(failure.metadataPath);
      ofChange(failure.id).add(namespace, 'stuck');
      if (workload.status.progress.state !== 'outdated') ofTrial(failure).add(namespace, 'stuck');
    }
    const [state, changeIds = []] = countOf(workload, now) ?? [];
    const uncounted = changeIds.filter((id) => !failures.some((one) => one.id === id));
    if (state) for (const id of uncounted) ofChange(id).add(namespace, state);
  }
  return { ofChange, ofTrial, failedPaths };
}

function countersBy(
  limitOf: (key: string) => number,
  unidentified?: RolloutCounter,
): (key: string) => RolloutCounter {
  const counters = new Map<string, RolloutCounter>();
  return (key) =>
    counters.getOrInsertComputed(key, () => new RolloutCounter(limitOf(key), unidentified));
}

/** Returns the changes that have broken the workload. A tenant can edit its record, so only its own secrets count. */
function failuresOf(workload: EvaluatedWorkload): Change[] {
  if (workload.blocker?.reason === 'no-workload') return [];
  return suspectsOf(workload.revisions).flatMap((suspect) => {
    const secret = secretsOf(workload).find(({ path }) => path === suspect.path);
    return secret ? versionChange(secret, suspect, true) : [];
  });
}

/** Returns how a workload's latest rollout counts against the limits, and for which changes. */
function countOf(
  { facts, revisions, status, isStarting }: EvaluatedWorkload,
  now: number,
): [RolloutState, changeIds: string[]] | undefined {
  const { progress } = status;
  // Each line of the annotation is the ID of a change that the workload's last rollout delivers.
  const delivered = annotationLines(status.versionsAnnotation);
  const lacking = status.changes.map(({ id }) => id);
  if (isStarting) return ['active', lacking];
  switch (progress.state) {
    case 'rolling':
      return [isSlow(facts, now) ? 'slow' : 'active', delivered];
    case 'stuck':
      // The only evidence against a version is a pod that fails with it, in a workload that was ready before.
      if (delivered.includes(WAS_UNREADY_LINE)) return undefined;
      return [progress.reason === 'pod-unready' ? 'stuck' : 'slow', delivered];
    case 'outdated':
      // Taking a failed rollout back must not let the version go on to the next workloads.
      return isTakenBack(progress) ? ['stuck', lacking] : undefined;
    case 'due':
      // Only the workload itself shows that its rollout was taken back.
      return facts === undefined && mayHaveFailed(revisions) ? ['unknown', lacking] : undefined;
    default:
      return undefined;
  }
}

/** A record without a failure rules out that a version is held back, so a new term need not fetch every workload before it goes on. */
export function mayHaveFailed(revisions: readonly Revision[]): boolean {
  return revisions.length === 0 || !revisions.every(isGood);
}

/** Until a new leader has fetched a recorded workload, any missing or unready pod may be due to its predecessor's patch. */
export function mayBeRolling({ facts, blocker, revisions, pods }: EvaluatedWorkload): boolean {
  if (facts !== undefined || blocker !== undefined || revisions.length === 0) return false;
  return pods.length === 0 || pods.some((pod) => !pod.isReady || pod.isTerminating);
}

/** Without `patchedAt`, someone else has written the annotation, and could do so again and again. */
function isSlow(facts: WorkloadFacts | undefined, now: number): boolean {
  return facts !== undefined && Math.abs(now - (facts.patchedAt ?? -Infinity)) >= STUCK_AFTER_MS;
}

function decide(
  workload: EvaluatedWorkload,
  counters: Counters,
  isWithinRate: boolean,
  now: number,
): Progress {
  const { owner, status, pods } = workload;
  const counterOf = ({ id }: Change) => counters.ofChange(id);
  // A workload that is down has nothing to lose, and the new version may be what it needs.
  const isDown = pods.every((pod) => isPodDown(pod, now));
  // New pods read all latest versions, so a rollout for any change would bring these. If a lease can't wait for them,
  // healing replaces its pods within their revision.
  const versions = isDown ? [] : untriedVersions(workload);
  const halted = versions.filter((one) => counterOf(one).isHalted());
  if (halted.length > 0) {
    const namespaces = HALT_AFTER_STUCK_NAMESPACES;
    return { state: 'outdated', reason: 'halted', secrets: namesOf(halted), namespaces };
  }
  const onTrial = versions.filter((one) => awaitsTrial(workload, one, counters, now));
  if (onTrial.length > 0) return { state: 'waiting', reason: 'trial', secrets: namesOf(onTrial) };

  // A change triggers a rollout once writes to the secret have stopped, unless it has been rolled out already.
  const triggers = status.changes.filter(
    ({ id, isSettled }) => isSettled && !status.versionsAnnotation.includes(id),
  );
  // Certificates and leases are exempt from the limits, because they could expire while waiting for other workloads.
  const hasTurn = (change: Change) =>
    isRotation(change) ||
    (isDown ? counterOf(change).hasRoomInCluster() : counterOf(change).hasRoomFor(owner.namespace));
  const mayBeHalted =
    versions.some((one) => counterOf(one).mayBeHalted()) || awaitsPoll(workload, counters);
  if (isWithinRate && !mayBeHalted && triggers.some(hasTurn)) return { state: 'due' };
  const limit = Math.max(0, ...triggers.map((one) => counterOf(one).limit));
  return { state: 'waiting', reason: 'turn', limit, perNamespace: MAX_ROLLOUTS_PER_NAMESPACE };
}

/** A new leader sees that a lease is due before it has heard from Vault which versions a rollout would bring. */
function awaitsPoll(workload: EvaluatedWorkload, { failedPaths }: Counters): boolean {
  const { vault } = workload.status;
  return (
    failedPaths.size > 0 &&
    secretsOf(workload).some(
      ({ path, metadataPath }) =>
        failedPaths.has(metadataPath) && vault.has(path) && !vault.get(path),
    )
  );
}

/** A pod that is still starting isn't down, or each replacement of a workload's only pod would get around a halt. */
function isPodDown(pod: RolloutPod, now: number): boolean {
  const { unreadySince = Infinity, held } = pod;
  const wasReady = held !== undefined && held.deliveredAt < unreadySince;
  const limitMs = wasReady ? BRIEFLY_MS : STUCK_AFTER_MS;
  return !pod.isReady && (isCrashing(pod, now) || unreadySince + limitMs <= now);
}

/** A workload whose template already has a version may need another change with it, such as a user name's password. */
function untriedVersions({ status, revisions, facts }: EvaluatedWorkload): Change[] {
  const { versions = [] } = currentRevision(revisions, facts) ?? {};
  const delivered = annotationLines(status.versionsAnnotation);
  return status.changes.filter(
    ({ id, secret }) => secret && !delivered.includes(id) && !includesVersion(versions, secret),
  );
}

/** A write to another field makes a new version with the same wrong value, so the workloads that have failed try it first. */
function awaitsTrial(
  workload: EvaluatedWorkload,
  change: Change,
  { ofTrial }: Counters,
  now: number,
): boolean {
  const { owner, status } = workload;
  if (ofTrial(change).hasRoomFor(owner.namespace)) return false;
  const hasFailed =
    status.isFailing ||
    failuresOf(workload).some((one) => one.metadataPath === change.metadataPath);
  return !hasFailed && Math.abs(now - change.time) < MAX_TRIAL_MS;
}

function namesOf(changes: readonly Change[]): string {
  return listed(changes.flatMap(({ name }) => name ?? []));
}
