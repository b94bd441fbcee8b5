/** What the doctor finds, and how it is printed. */
import { styleText } from 'node:util';
import { stringify } from 'yaml';
import type { Remedy } from '../../shared/base/advice.ts';
import type { KubeconfigChoice } from '../../shared/kube/api/kubeconfig.ts';
import {
  choiceFlags,
  withChoiceInCommand,
  withChoiceInRemedy,
} from '../../shared/kube/api/kubeconfig-choice.ts';
import type { Problem, Team } from '../../shared/wire/problems/problem.ts';

/** The result of one check. Programs read `check` and `subject`, so they must not change. */
export type Finding = Named & (Good | Bad);

interface Named {
  /** Such as `vault.sealed`. */
  readonly check: string;
  /** A role or a pod, if the check has several findings. */
  readonly subject?: string;
  /** Kubernetes objects that the remedy says to apply. */
  readonly manifests?: readonly object[];
  /** The commands in the remedy, or in the reason of a skipped check, which may say how to check by hand. */
  readonly commands?: readonly string[];
}

interface Good {
  /** `skipped`: not possible from here, or pointless after another failure. */
  readonly result: 'ok' | 'skipped';
  /** Sanitised. */
  readonly reason: string;
}

interface Bad {
  /** `failed`: some pods get no credential, or hold one that no longer works. `warning`: everything works, but look at it. */
  readonly result: 'failed' | 'warning';
  readonly reason: string;
  readonly remedy: string;
}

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
  const named: Named = subject === undefined ? { check } : { check, subject };
  const advising = (remedy: Remedy): Named =>
    typeof remedy === 'string' ? named : { ...named, commands: remedy.commands };
  const bad = (result: Bad['result'], reason: string, remedy: Remedy): Finding => ({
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

/** Returns the finding as it is printed. */
export function withChoiceInAdvice(finding: Finding, choice: KubeconfigChoice): Finding {
  if (finding.commands === undefined) return finding;
  const { commands: plain } = finding;
  const commands = plain.map((command) => withChoiceInCommand(command, choice));
  return 'remedy' in finding
    ? { ...finding, commands, remedy: withChoiceInRemedy(finding.remedy, plain, choice) }
    : { ...finding, commands, reason: withChoiceInRemedy(finding.reason, plain, choice) };
}

export function findingName({ check, subject }: Finding): string {
  return subject === undefined ? check : `${check} ${subject}`;
}

export function hasFailed(findings: readonly Finding[]): boolean {
  return findings.some(({ result }) => result === 'failed');
}

const MARKS: Readonly<Record<Finding['result'], string>> = {
  ok: '✓',
  warning: '!',
  failed: '✗',
  skipped: '–',
};

const COLOURS = { ok: 'green', warning: 'yellow', failed: 'red', skipped: 'gray' } as const;

/** Maximum width of the column of check names. */
const WIDEST = 40;

interface TableOptions {
  readonly headline: string | undefined;
  readonly colours: boolean;
  readonly choice?: KubeconfigChoice;
}

/** Renders one line for each finding, and a second one with the remedy. */
export function renderTable(
  findings: readonly Finding[],
  { headline, colours, choice = {} }: TableOptions,
): string {
  const width = Math.min(WIDEST, Math.max(0, ...findings.map((one) => findingName(one).length)));
  const paint = (finding: Finding, text: string) =>
    colours ? styleText(COLOURS[finding.result], text, { validateStream: false }) : text;
  const lines = findings.flatMap((finding) => {
    const head = `${paint(finding, MARKS[finding.result])} ${findingName(finding).padEnd(width)}  `;
    const first = `${head}${finding.reason}`;
    if (!('remedy' in finding)) return [first];
    return [first, `${' '.repeat(width + 4)}→ ${finding.remedy}`];
  });
  const all = headline === undefined ? lines : [headline, '', ...lines];
  return `${[...all, '', ...applyCommand(findings, choice), summary(findings)].join('\n')}\n`;
}

/** The lines of a command that applies the findings' manifests. They are not indented, so that they can be pasted. */
function applyCommand(findings: readonly Finding[], choice: KubeconfigChoice): string[] {
  // kubectl reads YAML 1.1, in which a label's value such as `yes` needs quotes.
  const documents = findings
    .flatMap(({ manifests = [] }) => manifests)
    .map((manifest) => stringify(manifest, { version: '1.1', aliasDuplicateObjects: false }));
  if (documents.length === 0) return [];
  return [`kubectl${choiceFlags(choice)} apply -f - <<'EOF'`, `${documents.join('---\n')}EOF`, ''];
}

function summary(findings: readonly Finding[]): string {
  const { failed, warning, ok, skipped } = countResults(findings);
  const warnings = warning === 1 ? '1 warning' : `${warning} warnings`;
  const rest = skipped === 0 ? '' : `, ${skipped} skipped`;
  return `${failed} failed, ${warnings}, ${ok} ok${rest}`;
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

export function renderJson(findings: readonly Finding[]): string {
  const document = { ok: !hasFailed(findings), counts: countResults(findings), findings };
  return `${JSON.stringify(document, null, 2)}\n`;
}

function countResults(findings: readonly Finding[]): Record<Finding['result'], number> {
  const counts = { ok: 0, warning: 0, failed: 0, skipped: 0 };
  for (const { result } of findings) counts[result] += 1;
  return counts;
}
