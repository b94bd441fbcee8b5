/** Says what becomes of a pod whose secret is running out: a rollout replaces it, or healing does, or nothing can. */
import { forPlatform } from '../../../shared/base/advice.ts';
import { formatTime } from '../../../shared/base/duration.ts';
import { kubectlName } from '../../../shared/kube/owner.ts';
import type { Replacement } from '../../freshness/problems.ts';
import type { Deadline } from '../decide/deadlines.ts';
import { type Hold, isExpected } from '../decide/disruption/holds.ts';
import type { Healer } from '../healer.ts';
import type { RolloutController } from '../rollout-controller.ts';
import { remedyForExpiring } from './healing.ts';

/** Returns undefined if the pod needs no replacement, and `unknown` while the leader has yet to look at it. */
export function findReplacement(
  uid: string,
  rollouts: RolloutController,
  healer: Healer | undefined,
): Replacement | 'unknown' | undefined {
  const deadlines = rollouts.deadlines();
  const deadline = deadlines?.get(uid);
  if (deadlines === undefined || deadline?.rollout === 'unknown') return 'unknown';
  if (deadline === undefined) return undefined;
  if (deadline.rollout !== 'none') return describeReplacement(deadline);
  if (healer === undefined) {
    const { isLastPod, pod } = deadline;
    return describeReplacement(
      deadline,
      isLastPod ? { reason: 'last-pod', subject: pod.name } : undefined,
    );
  }
  const hold = healer.holdOf(uid, deadline);
  return hold ? describeReplacement(deadline, hold) : 'unknown';
}

/** @param hold why the pod is kept. Without one, the pod depends on a rollout. */
export function describeReplacement(
  deadline: Pick<
    Deadline,
    'pod' | 'revokedPaths' | 'noticedAt' | 'rollout' | 'latestStopAt' | 'hasWaitingPod'
  >,
  hold?: Hold,
): Replacement {
  const { pod, revokedPaths, noticedAt, rollout, latestStopAt } = deadline;
  const known = { revokedPaths, noticedAt, ...(deadline.hasWaitingPod && { hasWaitingPod: true }) };
  const workload = kubectlName(pod.owner);
  if (hold) {
    const obstacle = { workload, reason: hold.reason, subject: hold.subject ?? '' };
    const remedy = remedyForExpiring(deadline, hold);
    return { ...known, remedy, ...(!isExpected(hold) && { obstacle }) };
  }
  if (rollout === 'planned') {
    const remedy = `a rollout will replace it at ${formatTime(latestStopAt)}, with a short outage, because it is the app's only replica; to choose another time, restart the workload yourself`;
    return { ...known, remedy, isPlanned: true };
  }
  if (rollout === 'under-way') {
    const remedy = forPlatform`keep the pod until its rollout has replaced it; if that is too slow, raise the secret's TTL`;
    return {
      ...known,
      remedy: revokedPaths.length > 0 ? 'keep the pod until its rollout has replaced it' : remedy,
    };
  }
  const remedy =
    "keep the pod until new pods start, and repair the rollout, as the workload's Events advise";
  return { ...known, remedy, obstacle: { workload, reason: 'no-rollout', subject: '' } };
}
