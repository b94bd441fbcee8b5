/** The end of a run. It says "ready" only for what the doctor has tried, and otherwise names what nobody has. */
import { version } from '../../shared/base/version.ts';
import { withChoiceInCommand } from '../../shared/kube/api/kubeconfig-choice.ts';
import type { SetupPlan } from '../common/access/plan.ts';
import { linesOf } from '../common/configure/change.ts';
import { deployAdvice, NOT_TRIED, PROOFS } from '../common/configure/next-steps.ts';
import type { Planned } from '../common/configure/plan-changes.ts';
import { hasFailed, renderTable, withChoiceInAdvice } from '../common/findings/report.ts';
import type { DoctorResult } from './doctor-pod.ts';

/** The doctor only warns if no controller is running. */
const REQUIRED = { 'kubernetes.election': 'that a controller is the leader', ...PROOFS };

export interface Outcome {
  readonly lines: readonly string[];
  readonly code: 0 | 1;
}

/** @param result undefined if the release has no controllers */
export function afterHelm(result: DoctorResult | undefined, { cluster }: SetupPlan): Outcome {
  const installed = `kubernetes-vault ${version()} is installed in the cluster ${cluster.name}`;
  const advice = deployAdvice(cluster, cluster.choice);
  if (result === undefined)
    return { code: 0, lines: [`${installed}, without controllers.`, NOT_TRIED, ...advice] };
  if ('problem' in result) {
    const cause = result.problem.map((line) => `  ${line}`);
    const lines = [
      `${installed}, but the doctor has not run:`,
      ...cause,
      NOT_TRIED,
      'Remove the cause, and run the same command again.',
    ];
    return { code: 1, lines };
  }

  const { choice = {} } = cluster;
  const findings = result.findings.map((one) => withChoiceInAdvice(one, choice));
  const table = renderTable(findings, {
    headline: undefined,
    colours: false,
    choice,
    onlyProblems: true,
  });
  const report = linesOf(table).filter(Boolean);
  report.push(`The doctor's checks: ${report.pop()}`);
  if (hasFailed(findings)) {
    const failure =
      'The changes were made, but the doctor has failed. Follow its advice, and run the same command again.';
    return { code: 1, lines: [...report, failure] };
  }
  const untried = Object.entries(REQUIRED).flatMap(([check, what]) => {
    const finding = findings.find((one) => one.check === check);
    return finding?.result === 'ok'
      ? []
      : [`  ${what}: ${finding?.reason ?? 'the doctor has no such check'}`];
  });
  const ending =
    untried.length > 0
      ? [`${installed}, but the doctor has not seen:`, ...untried]
      : [`kubernetes-vault ${version()} is ready in the cluster ${cluster.name}.`];
  return { code: 0, lines: [...report, ...ending, ...advice] };
}

/** What remains to be done if this command doesn't run Helm. */
export function withoutHelm(
  { situation: { plan }, values }: Planned,
  managedBy: string | undefined,
): Outcome {
  const doctor = `kubernetes-vault doctor -n ${plan.namespace}`;
  const lines = [
    `Vault is configured. ${managedBy ? `${managedBy} manages this installation, so Helm was not run.` : 'Helm was not run.'}`,
    NOT_TRIED,
    `Commit ${values.files.join(', ')} and the access file, and deploy those values with version ${version()} of the chart. Then try that with:`,
    `  ${withChoiceInCommand(doctor, plan.cluster.choice ?? {})}`,
  ];
  return { code: 0, lines };
}
