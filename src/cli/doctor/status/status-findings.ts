/** Renders the problems in a status as findings. How serious a problem is, and whose, was decided by the leader. */
import { listProblems, type StatusProblem } from '../../../controller/status/problems.ts';
import {
  isOfLeader,
  type PodGroup,
  type Status,
  type WriterProblem,
} from '../../../controller/status/status.ts';
import { Advice } from '../../../shared/base/advice.ts';
import type { Subject } from '../../../shared/wire/problems/problem.ts';
import { about, type Finding } from '../finding.ts';

const NAMED_PODS = 10;

/**
 * Has at least one warning or failure for each problem that `status` reports.
 * @param withoutSidecar the pods, as `NAMESPACE/NAME`, whose environment variables expire while no sidecar can say so
 */
export function statusFindings(
  status: Status,
  withoutSidecar: ReadonlySet<string> = new Set(),
): Finding[] {
  const isAboutVariables = ({ reason, pods }: PodGroup) =>
    ['variable-expires', 'variable-expired'].includes(reason) ||
    pods.some((pod) => withoutSidecar.has(nameOf(pod)));
  const checkOf = (group: PodGroup) => {
    if (status.waiting.groups.includes(group)) return 'pods.waiting';
    if (status.failed?.groups.includes(group)) return 'pods.failed';
    if (status.rollouts?.groups.includes(group)) return 'rollouts.workloads';
    return isAboutVariables(group) ? 'pods.variables' : 'pods.secrets';
  };
  const problems = listProblems(status).filter(({ severity }) => severity !== 'notice');
  const groups = new Set([
    ...problems.flatMap((problem) => problem.groups ?? []),
    // A variable that will expire is only a notice, but its app fails unless the team chooses what happens then.
    ...status.stale.groups.filter(isAboutVariables),
  ]);
  const findings = [
    ...problems.flatMap((problem) => (problem.groups ? [] : summaryFindings(problem, status))),
    ...Array.from(groups, (group) => groupFinding(checkOf(group), group)),
    ...omittedCauses(status),
  ];
  if (findings.length > 0 || !isOfLeader(status)) return findings;
  return [about('status').ok(`the leader ${status.source} reports no problem`)];
}

export function remedyOf({ remedy, commands }: PodGroup | WriterProblem): Advice {
  return new Advice(remedy, commands);
}

/** The status sums up the writers, whose own problems say which Secret is affected. */
function summaryFindings(problem: StatusProblem, { writers }: Status): Finding[] {
  const ofWriters = writers.deployments
    .filter(({ state }) => problem.reason === `writer-${state}`)
    .flatMap(({ namespace, name, problems }) =>
      problems.map(
        (one): Finding => ({
          ...about('writers', `${namespace}/${name}`).problem({
            ...problem,
            ...one,
            remedy: remedyOf(one),
          }),
          ...(one.owner === 'platform' && { isOfClusterWriter: true }),
        }),
      ),
    );
  return ofWriters.length > 0 ? ofWriters : [about('status', problem.reason).problem(problem)];
}

/** A group's texts are those of its first pod, so that pod is the subject. */
function groupFinding(check: string, group: PodGroup): Finding {
  const [first, ...others] = group.pods.map(nameOf);
  const named = others.slice(0, NAMED_PODS);
  const unnamed = group.count - 1 - named.length;
  const also = [...named, ...(unnamed > 0 ? [`and ${unnamed} more`] : [])].join(', ');
  const message = also ? `${group.message} (also ${also})` : group.message;
  const it = about(check, first);
  return it.problem({ ...group, message, remedy: remedyOf(group) });
}

function nameOf({ namespace, name }: Subject): string {
  return `${namespace}/${name}`;
}

function omittedCauses({ waiting, failed, stale, expiring, rollouts }: Status): Finding[] {
  const sections = [waiting, failed, stale, expiring, rollouts];
  const count = sections.reduce((sum, section) => sum + (section?.omittedGroups ?? 0), 0);
  if (count === 0) return [];
  const reason = `the leader knows of ${count} more, which kubernetes-vault status --filter shows`;
  return [about('status', 'other-causes').skipped(reason)];
}
