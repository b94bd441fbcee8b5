/** Prints a report as text or as JSON. */
import type { Location, Report, ReportedFinding, Result, SecretResult } from './model.ts';

const NOTHING =
  'Nothing to check: no pod asks for secrets. Add an annotation such as vault-env, or give the chart a name such as from-vault.db.';
const NOTHING_READ = 'Nothing to check: no pod in the manifests that were read asks for secrets.';

export function formatReport(report: Report, output?: string): string {
  if (output === 'json') return `${JSON.stringify(report, null, 2)}\n`;
  const { secrets, workloads, skipped, notes } = report;
  const results = [
    ...secrets.flatMap(secretLines),
    ...workloads.flatMap((one) => [heading(one), ...one.findings.map(findingLine)]),
  ];
  const unchecked = skipped.filter(({ kind }) => kind !== 'not-a-manifest');
  const paragraphs = [
    results.join('\n') || (unchecked.length > 0 ? NOTHING_READ : NOTHING),
    unchecked.map(({ path, reason }) => `Note: ${path} was not checked: ${reason}`).join('\n'),
    otherFiles(skipped.length - unchecked.length),
    ...notes,
  ];
  return `${paragraphs.filter(Boolean).join('\n\n')}\n`;
}

function secretLines(secret: SecretResult): string[] {
  const { result, accepted, reasons } = secret;
  return [
    heading({ ...secret, result: accepted ? `accepted (${result})` : result }),
    ...reasons.map(({ message, location }) => detail(location, message)),
  ];
}

function findingLine({ severity, name, message, accepted, location }: ReportedFinding): string {
  const label = accepted ? 'accepted' : severity;
  const prefix = label === 'mistake' ? '' : `${label}: `;
  return detail(location, `${prefix}${message}${name ? ` [${name}]` : ''}`);
}

function heading({ name, result, location }: Result): string {
  const { kustomization, chart, values } = location;
  const input = kustomization ? `kustomization ${kustomization}` : chart && `chart ${chart}`;
  const where = values ? `${input} with ${values}` : (input ?? fileAndLine(location));
  return `${name}: ${result}${where ? ` (${where})` : ''}`;
}

/** Editors and terminals turn `FILE:LINE` into a link. */
function detail(location: Location, text: string): string {
  return location.file ? `  ${fileAndLine(location)}: ${text}` : `  ${text}`;
}

function fileAndLine({ file, line }: Location): string | undefined {
  return line ? `${file}:${line}` : file;
}

function otherFiles(count: number): string {
  if (count === 0) return '';
  const files =
    count === 1 ? '1 file that is not a manifest' : `${count} files that are not manifests`;
  return `Skipped ${files}. For a list, add -o json.`;
}
