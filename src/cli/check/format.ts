/** Prints a report as text or as JSON. */
import type {
  Coverage,
  Location,
  Report,
  ReportedFinding,
  Result,
  SecretResult,
  Unrendered,
} from './model.ts';

const NOTHING =
  'Nothing to check: no pod asks for secrets. Add an annotation such as vault-env, or give the chart a name such as from-vault.db.';
const NOTHING_READ = 'Nothing to check: no pod in the manifests that were read asks for secrets.';

/** @param isSearch whether the inputs were discovered, so that the user can't tell how many results to expect */
export function formatReport(report: Report, output?: string, isSearch = false): string {
  if (output === 'json') return `${JSON.stringify(report, null, 2)}\n`;
  const { coverage, secrets, workloads, skipped, notes } = report;
  const results = [
    ...secrets.flatMap(secretLines),
    ...workloads.flatMap((one) => [heading(one), ...one.findings.map(findingLine)]),
  ].join('\n');
  const others = skipped.filter(({ requestsSecrets }) => !requestsSecrets);
  const inputs = others.filter(({ kind }) => kind !== 'not-a-manifest');
  const unknown = inputs.filter(({ requestsSecrets }) => requestsSecrets === undefined);
  const hasSummary =
    coverage.unrendered.length > 0 ||
    (isSearch && (results !== '' || coverage.full + coverage.partial > 0));
  const nothing = inputs.length > 0 ? NOTHING_READ : NOTHING;
  const paragraphs = [
    hasSummary ? summary(coverage) : '',
    results || (hasSummary ? '' : nothing),
    unknown.map(({ path, reason }) => `Note: ${path} was not checked: ${reason}`).join('\n'),
    unrelated(inputs.length - unknown.length, others.length - inputs.length),
    ...notes,
  ];
  return `${paragraphs.filter(Boolean).join('\n\n')}\n`;
}

function summary({ full, partial, unrendered }: Coverage): string {
  const checked = `Checked ${counted(full, 'workload', 'workloads')} in full${partial > 0 ? `, and ${partial} in part` : ''}.`;
  if (unrendered.length === 0) return checked;
  const inputs = counted(
    unrendered.length,
    'input that requests secrets was',
    'inputs that request secrets were',
  );
  return [`${checked} ${inputs} not rendered:`, ...unrendered.flatMap(unrenderedLines)].join('\n');
}

function unrenderedLines({ path, reason, files }: Unrendered): string[] {
  if (files.join() === path) return [`  ${path} (checked only for syntax): ${reason}`];
  return [`  ${path}: ${reason}`, ...files.map((file) => `    ${file} (checked only for syntax)`)];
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
  return `${name}: ${result}${where && where !== name ? ` (${where})` : ''}`;
}

/** Editors and terminals turn `FILE:LINE` into a link. */
function detail(location: Location, text: string): string {
  return location.file ? `  ${fileAndLine(location)}: ${text}` : `  ${text}`;
}

function fileAndLine({ file, line }: Location): string | undefined {
  return line ? `${file}:${line}` : file;
}

function unrelated(inputs: number, files: number): string {
  const parts = [
    inputs > 0 &&
      `${counted(inputs, 'unrendered input', 'unrendered inputs')} with no request for secrets`,
    files > 0 && counted(files, 'file that is not a manifest', 'files that are not manifests'),
  ].filter(Boolean);
  return parts.length > 0 ? `Skipped ${parts.join(', and ')}. For a list, add -o json.` : '';
}

function counted(count: number, one: string, several: string): string {
  return `${count} ${count === 1 ? one : several}`;
}
