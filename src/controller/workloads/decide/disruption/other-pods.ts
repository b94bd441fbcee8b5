/** What the workload's other pods show about how a replacement would fare. */

import type { Maybe } from '../../../../shared/base/rules.ts';
import { kindOf } from '../../../../shared/kube/workloads/kinds.ts';
import type { Replica } from '../../../pods/replica.ts';
import { isSteady } from './availability.ts';
import { type Deletion, type Disruption, hasExpired, lacksPods } from './disruption.ts';
import type { Hold } from './holds.ts';

/** A wait for a pod is reported after this long. */
const PATIENCE_MS = 300_000;
/** A workload creates a pod within seconds after the old one is gone. */
const RECREATED_WITHIN_MS = 30_000;
/** A pod on a lost node never ends, and its StatefulSet or DaemonSet doesn't replace it. */
const LOST_AFTER_MS = 60_000;

/** A pod whose secret is running out has no time to wait for the others. */
export function volumesAreBeingRestored({ pod, pods, life }: Disruption): Maybe<Hold> {
  const restoring = (life ? [pod] : pods).find((one) => one.isBeingRestored);
  return restoring && { reason: 'restoring', subject: restoring.name };
}

export function lastDeletionIsUnreplaced(disruption: Disruption): Maybe<Hold> {
  const { pod, pods, history, facts, now } = disruption;
  const last = history?.last;
  // An earlier leader may have deleted a pod that is terminating, or a rollout for the same secret.
  if (!last) return pods.some((one) => isEnding(one, now)) && { reason: 'in-progress' };
  // If the same pod is still there, the request may have been lost, and repeating it does no harm.
  if (last.replacedBy || last.uid === pod.uid) return false;
  const isScaledDown = last.desiredPods > (facts?.desiredPods ?? 0);
  const isAwaited = !isScaledDown && (last.wasReady || now - last.at < LOST_AFTER_MS);
  return isAwaited && { reason: isOverdue(last, now) ? 'no-replacement' : 'in-progress' };
}

/** Whether the deleted pod should have a replacement by now. */
export function isOverdue({ at, goneAt }: Deletion, now: number): boolean {
  return now >= (goneAt === undefined ? at + PATIENCE_MS : goneAt + RECREATED_WITHIN_MS);
}

export function newPodLacksSecrets(disruption: Disruption): Maybe<Hold> {
  const pod = unprovenPods(disruption).find(
    (one) => predictsReplacement(one, disruption) && !one.hasSecrets,
  );
  return pod && waitFor(pod, disruption, 'no-secrets');
}

export function newPodsAreRefused(disruption: Disruption): Maybe<Hold> {
  const refusedAt = disruption.facts?.refusedAt;
  if (!refusedAt) return false;
  // If an equal pod has been admitted since, the refusal is about another release.
  const isOver = disruption.pods.some(
    (pod) => isLikeReplacement(pod, disruption) && pod.createdAt > refusedAt,
  );
  return !isOver && { reason: 'pod-refused' };
}

export function newPodIsNotReady(disruption: Disruption): Maybe<Hold> {
  const { pods, facts, plan, now } = disruption;
  // A pod beyond the replicas that has no node may only need the room of an old pod.
  const isComplete = pods.filter(steadyTest(disruption)).length >= (facts?.desiredPods ?? 0);
  const awaited = unprovenPods(disruption).find((pod) =>
    isLikeReplacement(pod, disruption)
      ? pod.hasNode || !isComplete
      : predictsReplacement(pod, disruption) && now < pod.createdAt + (plan?.patienceMs ?? 0),
  );
  return awaited && waitFor(awaited, disruption);
}

export function memberIsDown(disruption: Disruption): Maybe<Hold> {
  const { pod, pods } = disruption;
  const isUp = steadyTest(disruption);
  const down = kindOf(pod.owner).needsQuorum && pods.find((one) => one !== pod && !isUp(one));
  return down && waitFor(down, disruption);
}

export function replicaIsMissing(disruption: Disruption): Maybe<Hold> {
  const isMissing =
    lacksPods(disruption.facts) ||
    memberHasEnded(disruption) ||
    failingReleaseHidesLoss(disruption);
  return isMissing && { reason: 'no-replacement' };
}

/** A StatefulSet's status counts a pod that has ended until it is removed, but the leader no longer has such a pod. */
function memberHasEnded({ pod, pods, facts }: Disruption): boolean {
  if (facts === undefined || !kindOf(pod.owner).needsQuorum) return false;
  // Behind a deferred release, some members may ask for no secrets, and the leader doesn't have those either.
  const isDeferred = (facts.updatesOnDelete || facts.partition) && facts.updatedPods !== 'all';
  return !isDeferred && pods.length < facts.desiredPods;
}

/**
 * A Deployment can give the place of a failed replacement to a failing release, and then only the count shows the loss.
 * That is a mere suspicion, so it doesn't keep a pod that has expired, or that `stopsLastPod` protects.
 */
function failingReleaseHidesLoss(disruption: Disruption): boolean {
  const { pod, pods, facts, now } = disruption;
  if (facts === undefined || pod.daemon || hasExpired(disruption, now)) return false;
  const usable = pods.filter(
    (one) =>
      !one.isTerminating && (one.isReady || one.missed || isLikeReplacement(one, disruption)),
  );
  return usable.length < facts.desiredPods - facts.maxUnavailable && usable.length > 1;
}

/** Returns the newer pods that don't work yet. A pod that fails says nothing about new pods if a later one works. */
function unprovenPods(disruption: Disruption): Replica[] {
  const { pod, pods } = disruption;
  const isUp = steadyTest(disruption);
  const provenAt = pods
    .filter((one) => isLikeReplacement(one, disruption) && isUp(one))
    .reduce((latest, { createdAt }) => Math.max(latest, createdAt), pod.createdAt);
  return pods.filter((one) => one.createdAt > provenAt && !one.isTerminating && !isUp(one));
}

/** Whether the pod shows how a replacement would fare. A revocation may mean that Vault is broken, which any release shows. */
function predictsReplacement(pod: Replica, disruption: Disruption): boolean {
  return pod.hasNode && (isLikeReplacement(pod, disruption) || disruption.cause === 'revocation');
}

/** Without a plan, the revisions are unknown, so any pod with our init container counts. */
function isLikeReplacement({ revision, missed }: Replica, { plan }: Disruption): boolean {
  return plan ? plan.equalRevisions.includes(revision) : !missed;
}

function steadyTest({ facts, now }: Disruption): (pod: Replica) => boolean {
  return (pod) => isSteady(pod, now, facts?.minReadyMs);
}

function isEnding({ gracePeriodEndsAt }: Replica, now: number): boolean {
  return gracePeriodEndsAt !== undefined && now - gracePeriodEndsAt < LOST_AFTER_MS;
}

/** Waiting for another pod is expected at first. The reason names that pod once it is late. */
function waitFor(
  pod: Replica,
  { plan, now }: Disruption,
  reason: Hold['reason'] = 'not-ready',
): Hold {
  if ((pod.isReady && !pod.isTerminating) || isEnding(pod, now)) return { reason: 'in-progress' };
  const isLate = now - pod.createdAt >= Math.min(plan?.patienceMs ?? Infinity, PATIENCE_MS);
  return isLate ? { reason, subject: pod.name } : { reason: 'in-progress' };
}
