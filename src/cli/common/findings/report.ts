/** The doctor's report, which `apply` reads and prints too. */
import { styleText } from 'node:util';
import { stringify } from 'yaml';
import type { KubeconfigChoice } from '../../../shared/kube/api/kubeconfig.ts';
import {
  choiceFlags,
  withChoiceInCommand,
  withChoiceInRemedy,
} from '../../../shared/kube/api/kubeconfig-choice.ts';

/** The result of one check. Programs read `check` and `subject`, so they must not change. */
export type Finding = Named & (Good | Bad);

interface Named {
  /** Such as `vault.sealed`. */
  readonly check: string;
  /** A role or a pod, if the check has several findings. */
  readonly subject?: string;
  /** Marks a problem of the cluster's writer or of the access file's `secrets`, as opposed to a team's VaultSecret. */
  readonly isOfClusterWriter?: true;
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
  /** The other findings are only counted. */
  readonly onlyProblems?: boolean;
}

/** Renders one line for each finding, and a second one with the remedy. */
export function renderTable(
  findings: readonly Finding[],
  { headline, colours, choice = {}, onlyProblems = false }: TableOptions,
): string {
  const shown = onlyProblems ? findings.filter((one) => 'remedy' in one) : findings;
  const width = Math.min(WIDEST, Math.max(0, ...shown.map((one) => findingName(one).length)));
  const paint = (finding: Finding, text: string) =>
    colours ? styleText(COLOURS[finding.result], text, { validateStream: false }) : text;
  const lines = shown.flatMap((finding) => {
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

export function renderJson(findings: readonly Finding[]): string {
  const document = { ok: !hasFailed(findings), counts: countResults(findings), findings };
  return `${JSON.stringify(document, null, 2)}\n`;
}

function countResults(findings: readonly Finding[]): Record<Finding['result'], number> {
  const counts = { ok: 0, warning: 0, failed: 0, skipped: 0 };
  for (const { result } of findings) counts[result] += 1;
  return counts;
}
