/** The findings about running pods, as the status shows them. */
import { commandsIn } from '../../../shared/base/advice.ts';
import type { Problem, Severity } from '../../../shared/wire/problems/problem.ts';
import { CAUSES, type Impact } from '../../freshness/causes.ts';
import type { Findings } from '../../freshness/checker.ts';
import type { PodProblem } from '../../freshness/problems.ts';
import { counted } from '../describe.ts';
import { type SurveyState, timeText } from '../status.ts';

const SEVERITY: Readonly<Record<Impact, Severity>> = {
  broken: 'problem',
  'at-risk': 'warning',
  notice: 'notice',
};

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
  for (const { pod, problems } of findings.podsWithProblems) {
    const { namespace, name, role } = pod;
    const podName = { namespace, name, role };
    for (const problem of problems) {
      const { reason, impact, message, remedy, time, isOverdue } = problem;
      // An overdue renewal counts as a problem before the end, unless the app may take care of it.
      const isProblem = isOverdue && !CAUSES[reason].isUncertain;
      const severity = isProblem ? 'problem' : SEVERITY[impact];
      const listed = {
        reason,
        subject: podName,
        since: time,
        severity,
        owner: CAUSES[reason].team,
      };
      (isOverdue ? expiring : stale).push({
        ...listed,
        topic: subjectOf(problem),
        message,
        remedy,
      });
    }
  }
  return { expiring, stale, survey: hasCheckedWorkloads ? surveyOf(findings) : INCOMPLETE };
}

/** The remedy of a stranded pod says what is in its way. Its commands name the pod, so they must not split a group. */
function subjectOf({ names, remedy, obstacle }: PodProblem): string {
  if (!obstacle) return names;
  return commandsIn(remedy).reduce(
    (text, command) => text.replace(command, ''),
    `${names} ${String(remedy)}`,
  );
}

function surveyOf({ checkedAt, notYetPolled, unchecked }: Findings): SurveyState {
  if (checkedAt === undefined) {
    const gap = `Checking the running pods: ${counted(notYetPolled, 'sidecar')} to go…`;
    return { checked: null, gap };
  }
  const gap = `${counted(unchecked, 'pod')} could not be checked. The usual causes are the Go program's init image and a network policy.`;
  return { checked: timeText(checkedAt), gap: unchecked > 0 ? gap : null };
}
