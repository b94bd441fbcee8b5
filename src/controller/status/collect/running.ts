/** The findings about running pods, as the status shows them. */
import type { Problem } from '../../../shared/wire/problems/problem.ts';
import type { Findings } from '../../freshness/checker.ts';
import { counted } from '../describe.ts';
import { type SurveyState, timeText } from '../status.ts';

interface RunningPods {
  readonly expiring: readonly Problem[];
  readonly stale: readonly Problem[];
  readonly survey: SurveyState;
}

const INCOMPLETE: SurveyState = {
  checked: null,
  gap: 'This status is incomplete: the leader is still checking the workloads with rollouts…',
};

/**
 * @param findings undefined on a standby, and on a leader that is still listing pods
 * @param hasCheckedWorkloads false while a new leader has yet to check some workload with rollouts
 */
export function listRunning(
  findings: Findings | undefined,
  isLeader: boolean,
  hasCheckedWorkloads = true,
): RunningPods {
  const [expiring, stale]: [Problem[], Problem[]] = [[], []];
  if (findings === undefined) {
    const gap = isLeader ? 'Checking the running pods…' : null;
    return { expiring, stale, survey: { checked: null, gap } };
  }
  for (const problem of findings.podsWithProblems.flatMap(({ problems }) => problems))
    (problem.isOverdue ? expiring : stale).push(problem);
  return { expiring, stale, survey: hasCheckedWorkloads ? surveyOf(findings) : INCOMPLETE };
}

function surveyOf({ checkedAt, notYetPolled, unchecked }: Findings): SurveyState {
  if (checkedAt === undefined) {
    const gap = `Checking the running pods: ${counted(notYetPolled, 'sidecar')} to go…`;
    return { checked: null, gap };
  }
  const gap = `${counted(unchecked, 'pod')} could not be checked. The usual causes are the Go program's init image and a network policy.`;
  return { checked: timeText(checkedAt), gap: unchecked > 0 ? gap : null };
}
