/** Judges a rollout that has started: whether it goes on or is stuck. */

import { firstOf, type Maybe } from '../../../shared/base/rules.ts';
import type { Blocker } from '../../../shared/wire/problems/workloads.ts';
import { isReady } from '../../pods/replica.ts';
import { hasFailed, isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import { isPatchedSince } from '../observe/workload-facts.ts';
import { isRotation, listsUnversioned } from '../versions-annotation.ts';
import { awaitedPod } from './correction.ts';
import { hasAllPods, isAborted, isPromoted, overdueTest, STUCK_AFTER_MS } from './revisions.ts';
import type { Situation } from './situation.ts';
import type { Progress } from './workload-status.ts';

/** The command that deletes them has to fit into an Event. */
export const MAX_PODS_TO_DELETE = 10;

/** The first rule that applies gives the state. */
const RULES = [
  wasAborted,
  newPodIsCrashing,
  isComplete,
  wasCompleteOnce,
  appIsDown,
  newPodIsLate,
  oldPodBlocks,
  makesProgress,
  awaitsPromotion,
  hasJustResumed,
];

const OVER = { state: 'current' } as const;

/**
 * Returns `rolling` or `stuck` while a rollout of new secrets is incomplete or failing, and undefined otherwise.
 * An Argo Rollout can also be `waiting` for its promotion, or `outdated` after an abort.
 */
export function ongoingRollout(situation: Situation): Progress | undefined {
  if (!awaitsFirstPod(situation) && !bringsNewSecrets(situation)) return undefined;
  const progress = firstOf(RULES, situation) ?? { state: 'stuck', reason: 'no-new-pod' };
  return progress === OVER ? undefined : progress;
}

function wasAborted(situation: Situation): Maybe<Progress> {
  if (!isAborted(situation.facts)) return false;
  if (situation.changes.length === 0) return OVER;
  const isOfSecrets = situation.pods.some((pod) => staysAfterAbort(pod, situation));
  return { state: 'outdated', reason: isOfSecrets ? 'aborted' : 'failing-release' };
}

function newPodIsCrashing({ newPods, now }: Situation): Maybe<Progress> {
  const crashing = newPods.find((pod) => isCrashing(pod, now));
  return crashing && stuck('pod-unready', crashing);
}

function isComplete({ pods, oldPods, facts }: Situation): Maybe<Progress> {
  return oldPods.length === 0 && pods.every(isReady) && hasAllPods(pods, facts) && OVER;
}

/** Pods come and go after a rollout, so an unready one matters only if the revision has failed as a whole. */
function wasCompleteOnce({ pods, oldPods, current }: Situation): Maybe<Progress> {
  if (oldPods.length > 0 || current?.completedAt === undefined) return false;
  const trying = pods.find(({ tryingSince }) => tryingSince !== undefined);
  return trying && current.hasFailed && !pods.some(isReady) ? stuck('pod-unready', trying) : OVER;
}

/** A rollout that has stopped the last ready pod can't wait for the usual deadline. */
function appIsDown({ pods, newPods, startMs, now }: Situation): Maybe<Progress> {
  const failed = !pods.some(isReady) && newPods.find((pod) => hasFailed(pod, startMs, now));
  return failed && stuck('pod-unready', failed);
}

function newPodIsLate(situation: Situation): Maybe<Progress> {
  const { pods, newPods, now } = situation;
  const unready = newPods.find((pod) => !pod.isReady);
  if (unready === undefined || makesProgress(situation)) return false;
  const trying = newPods.find(({ tryingSince }) => tryingSince !== undefined);
  if (trying === undefined) return stuck('pod-not-running', unready);
  // The pod may have waited for a node until a moment ago.
  const isOverdue = overdueTest(pods, now);
  return isOverdue(trying.tryingSince) ? stuck('pod-unready', trying) : { state: 'rolling' };
}

/** An old pod blocks only a StatefulSet that replaces its pods in order. */
function oldPodBlocks(situation: Situation): Maybe<Progress> {
  const { oldPods, facts, startMs, now } = situation;
  if (!facts?.isOrdered) return false;
  const hasStalled = !makesProgress(situation);
  const isFailing = (pod: RolloutPod) =>
    hasFailed(pod, startMs, now) || (hasStalled && !pod.isReady);
  const blocking = oldPods.filter((pod) => !pod.isTerminating && isFailing(pod));
  // While an earlier member is being replaced, it is not yet these pods' turn.
  const awaited = awaitedPod(situation);
  if (!hasStalled && !blocking.some((pod) => pod === awaited)) return false;
  const names = blocking.slice(0, MAX_PODS_TO_DELETE).map(({ name }) => name);
  return names.length > 0 && { state: 'stuck', reason: 'pod-to-delete', pods: names };
}

/** An old pod that is replaced by another old pod is not progress, unless nothing else tells when the rollout began. */
function makesProgress({
  pods,
  newPods,
  facts,
  templateChangedAt,
  now,
}: Situation): Maybe<Progress> {
  const startedAt = Math.max(facts?.patchedAt ?? 0, templateChangedAt ?? 0);
  const times = [startedAt, ...(startedAt === 0 ? pods : newPods).map((pod) => pod.createdAt)];
  return times.some((time) => now < time + STUCK_AFTER_MS) && { state: 'rolling' };
}

/**
 * A canary may pause for days, unless what the old pods have expires. While it is `waiting`, it no longer counts against
 * the limits in pacing.ts.
 */
function awaitsPromotion({ facts, changes }: Situation): Maybe<Progress> {
  if (facts?.argo?.update?.state !== 'on-course') return false;
  return changes.some(isRotation) && !isPromoted(facts)
    ? { state: 'stuck', reason: 'unpromoted' }
    : { state: 'waiting', reason: 'promotion' };
}

/** A StatefulSet stops a pod before it creates the next, so it has no recent pod for a while after it has resumed. */
function hasJustResumed({ heldUpAt = -Infinity, now }: Situation): Maybe<Progress> {
  return now < heldUpAt + STUCK_AFTER_MS && { state: 'rolling' };
}

/** Whether Kubernetes has a known reason to create no pod, such as a failing pod or a pause. */
export function isHeldUp(progress: Progress, blocker: Blocker | undefined): boolean {
  if (progress.state === 'stuck') return progress.reason !== 'no-new-pod';
  return progress.state === 'outdated' && progress.reason === blocker?.reason;
}

function stuck(reason: 'pod-unready' | 'pod-not-running', { name }: RolloutPod): Progress {
  return { state: 'stuck', reason, pod: name };
}

/**
 * An aborted Rollout keeps its new template, but runs the pods of its stable revision, so only another patch replaces
 * them. That starts the template again, which must not bring back a release that has been aborted.
 */
export function staysAfterAbort(pod: RolloutPod, { facts, revisions }: Situation): boolean {
  const revision = revisions.find(({ hash }) => hash === pod.revision);
  const isStable = pod.revision === facts?.argo?.stableRevision;
  return isAborted(facts) && isStable && revision?.release === facts?.release;
}

/**
 * Between a workload's only old pod and the moment when its successor has read its secrets, no pod shows what the
 * rollout brings. The workload itself shows the patch, also to a new leader.
 */
function awaitsFirstPod({ pods, facts, revisions, versionsAnnotation, now }: Situation): boolean {
  if (!facts?.desiredPods) return false;
  if (pods.some((pod) => pod.isReady && pod.versionsAnnotation === versionsAnnotation))
    return false;
  // Without a record of a complete rollout, only its age tells a pending patch from one that later releases have kept.
  const completedAt = Math.max(0, ...revisions.map((one) => one.completedAt ?? 0));
  return isPatchedSince(facts, completedAt || now - STUCK_AFTER_MS);
}

/** A release with the same versions as the one before it is none of our business, however it goes. */
function bringsNewSecrets({ pods, facts, comparison, changes }: Situation): boolean {
  if (pods.length === 0) return false;
  const annotation = (facts ?? pods[0])?.versionsAnnotation ?? '';
  const bringsUnversioned = comparison?.isSameRelease === true && listsUnversioned(annotation);
  return (
    changes.length > 0 ||
    (comparison?.secrets.length ?? 0) > 0 ||
    bringsUnversioned ||
    pods.some(({ versionsAnnotation }) => versionsAnnotation !== annotation)
  );
}
