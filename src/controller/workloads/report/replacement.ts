/** Says what becomes of a pod whose secret is running out: a rollout replaces it, or healing does, or nothing can. */
import { forPlatform } from '../../../shared/base/advice.ts';
import { formatTime } from '../../../shared/base/duration.ts';
import { kubectlName } from '../../../shared/kube/owner.ts';
import { NOT_CHECKED, type Replacement } from '../../freshness/problems.ts';
import type { Replica } from '../../pods/replica.ts';
import type { Healing } from '../act/delete-pod.ts';
import type { Deadline } from '../decide/deadlines.ts';
import { type Hold, isExpected } from '../decide/disruption/holds.ts';
import type { TermDeps } from '../deps.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { remedyForExpiring } from './healing.ts';

/** Brings the warnings of the workload's pods up to date. */
export function reportPods(
  { problems, clock }: Pick<TermDeps, 'problems' | 'clock'>,
  workload: TrackedWorkload,
  healing: Healing | undefined,
): void {
  const { pods, deadlines } = workload.known;
  for (const pod of pods) {
    const deadline = deadlines.get(pod.uid);
    // A guess would replace the pod's last warning, which is more likely to be right.
    if (deadline?.rollout === 'unknown' && !workload.isUnreachable(clock.now())) continue;
    problems.setReplacement(pod.uid, deadline && replacementOf(pod, deadline, healing));
  }
}

function replacementOf(
  pod: Replica,
  deadline: Deadline,
  healing: Healing | undefined,
): Replacement {
  const { rollout, revokedPaths, noticedAt, isLastPod } = deadline;
  if (rollout === 'unknown') return { ...NOT_CHECKED, revokedPaths, noticedAt };
  if (rollout !== 'none') return describeReplacement(deadline);
  const withoutHealing = isLastPod
    ? ({ reason: 'last-pod', subject: pod.name } as const)
    : undefined;
  return describeReplacement(deadline, healing?.holdOfExpiring(pod, deadline) ?? withoutHealing);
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
