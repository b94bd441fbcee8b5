/** How a check of the doctor states its result. */
import type { Remedy } from '../../shared/base/advice.ts';
import type { Problem, Team } from '../../shared/wire/problems/problem.ts';
import { type Finding, findingName } from '../common/findings/report.ts';

export type { Finding };

export interface FindingBuilder {
  ok(reason: string): Finding;
  skipped(reason: Remedy): Finding;
  warning(reason: string, remedy: Remedy): Finding;
  failed(reason: string, remedy: Remedy): Finding;
  /** Only the platform's problem is a failure, because an app's own error must not fail `helm test`. */
  problem(
    problem: Pick<Problem, 'severity' | 'message' | 'remedy'> & { readonly owner?: Team },
  ): Finding;
}

export function about(check: string, subject?: string): FindingBuilder {
  const named = subject === undefined ? { check } : { check, subject };
  const advising = (remedy: Remedy) =>
    typeof remedy === 'string' ? named : { ...named, commands: remedy.commands };
  const bad = (result: 'failed' | 'warning', reason: string, remedy: Remedy): Finding => ({
    ...advising(remedy),
    result,
    reason,
    remedy: String(remedy),
  });
  return {
    ok: (reason) => ({ ...named, result: 'ok', reason }),
    skipped: (reason) => ({ ...advising(reason), result: 'skipped', reason: String(reason) }),
    warning: (reason, remedy) => bad('warning', reason, remedy),
    failed: (reason, remedy) => bad('failed', reason, remedy),
    problem: ({ severity, owner, message, remedy }) =>
      bad(severity === 'problem' && owner !== 'app' ? 'failed' : 'warning', message, remedy),
  };
}

/** The first failure of a pod, or else its first warning. */
export function podHeadline(pod: string, findings: readonly Finding[]): string {
  const first =
    findings.find(({ result }) => result === 'failed') ??
    findings.find(({ result }) => result === 'warning');
  if (first === undefined)
    return `${pod}: nothing is wrong with the delivery of its secrets (the app itself was not checked)${advice(findings)}`;
  const remedy = 'remedy' in first ? `\n  → ${first.remedy}` : '';
  const degree = first.result === 'failed' ? '' : 'warning: ';
  return `${pod}: ${degree}${findingName(first)}: ${first.reason}${remedy}`;
}

/** There is no port check if the pod already has its credential. */
function advice(findings: readonly Finding[]): string {
  if (!findings.some(({ check }) => check === 'pod.port')) return '';
  const known = findings.some((one) => one.check === 'kubernetes.election' && one.result === 'ok');
  const where = known ? "the leader's log" : 'that the controller is running, and read its log';
  return `; if it is still waiting, check ${where}`;
}
