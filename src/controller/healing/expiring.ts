/**
 * Decides which pod may be deleted because its lease or certificate is running out. While the secret works, any sign that
 * a replacement would fail is a reason to wait. Once it is dead, only a fresh sign is.
 */
import type { Deadline } from '../rollouts/decide/deadlines.ts';
import {
  awaitLastDeletion,
  awaitPod,
  byName,
  ESTABLISHED_MS,
  type History,
  type Hold,
  isEnding,
  isUp,
  PATIENCE_MS,
  steadyTest,
  type WorkloadState,
} from './next-step.ts';
import { JOB, type Replica } from './replica.ts';

export interface ExpiringPod {
  readonly pod: Replica;
  readonly deadline: Deadline;
}

export function isDead({ isRevoked, endsAt }: Deadline, now: number): boolean {
  return isRevoked || endsAt <= now;
}

/** A pod that has become unready with a dead secret won't recover. */
export function isServing({ pod, deadline }: ExpiringPod, now: number): boolean {
  return isDead(deadline, now) ? pod.isReady : isUp(pod, now);
}

/** Why the pod is not deleted, however the other pods are. */
export function findObstacle({ pod, deadline }: ExpiringPod): Hold | undefined {
  if (pod.owner.kind === JOB) return { kind: 'job-started' };
  if (!pod.isRecreated) return { kind: 'not-recreated' };
  return deadline.obstacle && { kind: deadline.obstacle };
}

/**
 * Returns the most urgent pod of each revision, the most urgent first. There is one for each, so that the pods of a broken
 * release can't hold up those that work.
 */
export function nextToExpire(all: readonly ExpiringPod[], now: number): ExpiringPod[] {
  const endOf = ({ deadline }: ExpiringPod) => (isDead(deadline, now) ? 0 : deadline.endsAt);
  const due = all
    .filter((one) => !findObstacle(one) && !one.deadline.isRollingOut && !one.pod.endsAt)
    .filter(({ deadline }) => deadline.isRevoked || deadline.replaceAt <= now)
    .sort(
      (a, b) =>
        Number(isServing(a, now)) - Number(isServing(b, now)) ||
        endOf(a) - endOf(b) ||
        byName(a.pod.name, b.pod.name),
    );
  return [...Map.groupBy(due, ({ pod }) => pod.revision).values()].flatMap(
    ([first]) => first ?? [],
  );
}

/** @param now milliseconds since the Unix epoch */
export function findExpiryHold(
  expiring: ExpiringPod,
  pods: readonly Replica[],
  history: History,
  now: number,
): Hold | undefined {
  const { pod: next, deadline } = expiring;
  const { state } = history;
  const isStale = isDead(deadline, now) && now - (history.last?.at ?? 0) >= PATIENCE_MS;
  const last = isStale ? undefined : history.last;
  // A workload that has been scaled down since the last deletion owes no replacement.
  const isOwed =
    last && now - last.at < ESTABLISHED_MS && last.desiredPods <= (state?.desiredPods ?? 0);
  const unreplaced = isOwed && awaitLastDeletion(next, last, now);
  if (unreplaced) return unreplaced;
  // An earlier leader, or a rollout, may have deleted such a pod.
  if (!last && pods.some((pod) => isEnding(pod, now))) return { kind: 'in-progress' };

  const awaited =
    findAwaited(expiring, pods, { last, state }, now) ??
    findMissingMember(expiring, pods, state, now);
  if (awaited && isEnding(awaited, now)) return { kind: 'in-progress' };
  // A short lease would end before the usual patience does.
  if (awaited) return awaitPod(awaited, now, deadline.endsAt - deadline.lastCallAt);
  const mayWait = isServing(expiring, now) && !isDead(deadline, now);
  return mayWait && state?.lacksPods ? { kind: 'no-replacement' } : undefined;
}

/** Returns a pod that has to come up before the next one goes. */
function findAwaited(
  expiring: ExpiringPod,
  pods: readonly Replica[],
  { last, state }: History,
  now: number,
): Replica | undefined {
  const { pod: next, deadline } = expiring;
  const others = pods.filter((pod) => pod !== next && !pod.endsAt);
  const isSteady = steadyTest(state, now);
  const isEqual = (pod: Replica) => deadline.equalRevisions.includes(pod.revision);
  // A pod that fails says nothing about new pods if a later one works.
  const since = others
    .filter((pod) => isEqual(pod) && isSteady(pod))
    .reduce(
      (latest, { createdAt }) => Math.max(latest, createdAt),
      Math.max(next.createdAt + 1, isDead(deadline, now) ? now - PATIENCE_MS : 0),
    );
  const isTrial = (pod: Replica) => isEqual(pod) && pod.createdAt >= since;
  const isReplacement = (pod: Replica) => pod.uid === last?.replacedBy;

  // The members of a cluster may become ready only together, so a pod that is down doesn't wait for readiness.
  if (!isServing(expiring, now))
    return others.find((pod) => isTrial(pod) && pod.hasNode && !pod.hasSecrets);

  // On full nodes, an older pending pod may take the room of the deleted one, which is just as good.
  const hasRecovered = last !== undefined && pods.filter(isSteady).length >= last.steadyPods;
  return others.find((pod) => {
    if (isSteady(pod)) return false;
    if (isReplacement(pod) && !hasRecovered) return true;
    if (pod.hasNode) return isTrial(pod);
    // A pending pod may only need the room of the next one, unless it is itself the replacement of a deleted pod.
    const mayBeReplacement = pod.revision === next.revision && pod.createdAt >= deadline.replaceAt;
    return isTrial(pod) && mayBeReplacement && !(hasRecovered && last.wasReady);
  });
}

/**
 * A StatefulSet may need its quorum, and an ordered one recreates no pod until those before it are ready. A terminating
 * pod counts too, because it has no replacement until it is gone, which never happens on a lost node.
 */
function findMissingMember(
  expiring: ExpiringPod,
  pods: readonly Replica[],
  state: WorkloadState | undefined,
  now: number,
): Replica | undefined {
  const { pod: next, deadline } = expiring;
  if (next.owner.kind !== 'StatefulSet' || !isServing(expiring, now)) return undefined;
  const isSteady = steadyTest(state, now);
  const isNeeded = ({ name }: Replica) =>
    !isDead(deadline, now) || (state?.isParallel === false && byName(name, next.name) < 0);
  return pods.find((pod) => pod !== next && !isSteady(pod) && isNeeded(pod));
}

/** An app's only pod leaves a gap, and someone may still repair its rollout. So it stays for as long as is safe. */
export function staysUntilLastCall(
  expiring: ExpiringPod,
  pods: readonly Replica[],
  now: number,
): boolean {
  const { pod: next, deadline } = expiring;
  const isSteady = steadyTest(undefined, now);
  const isAlone = isServing(expiring, now) && !pods.some((pod) => pod !== next && isSteady(pod));
  return isAlone && !deadline.isRevoked && now < deadline.lastCallAt;
}
