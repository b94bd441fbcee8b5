/** The end of a run. It says "ready" only for what the doctor has tried, and otherwise names what nobody has. */
import { version } from '../../shared/base/version.ts';
import type { KubeconfigChoice } from '../../shared/kube/api/kubeconfig.ts';
import { withChoiceInCommand } from '../../shared/kube/api/kubeconfig-choice.ts';
import type { SetupPlan } from '../common/access/plan.ts';
import { linesOf } from '../common/configure/change.ts';
import { deployAdvice, NOT_TRIED, PROOFS } from '../common/configure/next-steps.ts';
import type { Planned } from '../common/configure/plan-changes.ts';
import {
  type Finding,
  hasFailed,
  renderTable,
  withChoiceInAdvice,
} from '../common/findings/report.ts';
import type { DoctorResult } from './doctor-pod.ts';
import type { Unwritten } from './written-secrets.ts';

/** The doctor only warns if no controller is running. */
const REQUIRED = { 'kubernetes.election': 'that a controller is the leader', ...PROOFS };

export interface Outcome {
  readonly lines: readonly string[];
  readonly code: 0 | 1;
}

/** A team can make these fail by itself, as with its own NetworkPolicy, and the doctor can't tell that from our fault. */
const OF_APPS = /^(?:pods\..*|writers|rollouts\.workloads)$/;

/** @param result undefined if the release has no controllers */
export function afterHelm(
  result: DoctorResult | undefined,
  plan: SetupPlan,
  unwritten: Unwritten = { lines: [], hasFailed: false },
): Outcome {
  const { cluster } = plan;
  const installed = `kubernetes-vault ${version()} is installed in the cluster ${cluster.name}`;
  const advice = deployAdvice(cluster, cluster.choice);
  if (result === undefined)
    return { code: 0, lines: [`${installed}, without controllers.`, NOT_TRIED, ...advice] };
  if ('problem' in result) {
    const lines = [
      `${installed}, but the doctor has not run:`,
      ...result.problem.map((line) => `  ${line}`),
      NOT_TRIED,
      'Remove the cause, and run the same command again.',
    ];
    return { code: 1, lines };
  }

  const { findings } = result;
  const report = reportOf(findings, cluster.choice ?? {});
  if (hasFailed(findings.filter(({ check }) => !OF_APPS.test(check)))) {
    const failure =
      'The changes were made, but the doctor has failed. Follow its advice, and run the same command again.';
    return { code: 1, lines: [...report, failure] };
  }
  const missing = [...unseen(findings, plan), ...unwritten.lines];
  const ending =
    missing.length > 0
      ? [
          `${installed}, but ${unwritten.lines.length > 0 ? 'this run' : 'the doctor'} has not seen:`,
          ...missing,
        ]
      : [`kubernetes-vault ${version()} is ready in the cluster ${cluster.name}.`];
  if (unwritten.hasFailed) ending.push('Remove the cause, and run the same command again.');
  return { code: unwritten.hasFailed ? 1 : 0, lines: [...report, ...ending, ...advice] };
}

function reportOf(findings: readonly Finding[], choice: KubeconfigChoice): string[] {
  const table = renderTable(
    findings.map((one) => withChoiceInAdvice(one, choice)),
    { headline: undefined, colours: false, choice, onlyProblems: true },
  );
  const lines = linesOf(table).filter(Boolean);
  return [...lines.slice(0, -1), `The doctor's checks: ${lines.at(-1)}`];
}

/** Returns an indented line for each condition of "ready" that the findings don't show. */
function unseen(findings: readonly Finding[], { formerNamespaces = [] }: SetupPlan): string[] {
  const findingOf = (check: string) => findings.find((one) => one.check === check);
  const lines = Object.entries(REQUIRED)
    .filter(([check]) => findingOf(check)?.result !== 'ok')
    .map(([check, what]) => `  ${what}: ${findingOf(check)?.reason ?? 'it has no such check'}`);
  if (hasFailed(findings))
    lines.push(
      "  that every app gets its secrets: follow the advice above, or ask the app's team to",
    );
  if (findings.some(({ isOfClusterWriter }) => isOfClusterWriter))
    lines.push("  that the cluster's writer keeps its Secrets up to date: follow the advice above");
  // During a move of the controllers, both admission policies lead to the same Vault.
  if (findingOf('injection.overlap')?.result === 'warning' && formerNamespaces.length === 0)
    lines.push(
      '  that new pods use this installation, and not another one: follow the advice above',
    );
  return lines;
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
