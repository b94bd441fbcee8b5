import { cell, markdown, type Rows } from '../report/rows.ts';
import { OURS, THEIRS } from './figures.ts';

/** The totals are enough here. The full report has these rows too. */
const BREAKDOWN = /^(CPU|Memory) of (our|each) /;
const OF_A_PROCESS = /: (memory|CPU)$/;

const SUBSECTIONS = [
  ['shared-writer', sharedWriter],
  ['external-secrets', writerInEachNamespace],
] as const;

/**
 * The section of the page with the headline figures. It leaves out a scenario that the full report doesn't have.
 * @param tables those of the full report, by scenario
 */
export function besideExternalSecrets(
  tables: ReadonlyMap<string, Rows>,
  measuredAt: (scenario: string) => string,
): string {
  const subsections = SUBSECTIONS.flatMap(([scenario, textOf]) => {
    const rows = tables.get(scenario);
    return rows === undefined ? [] : `${textOf(rows)}${measuredAt(scenario)}\n\n`;
  });
  if (subsections.length === 0) return '';
  return `## Real Secrets, compared with External Secrets

Both tools copy the same secrets into real Secrets at the same time, with an interval of a minute. The External Secrets Operator runs
with its token cache and 20 workers. A ratio below 1 favors kubernetes-vault. A writer waits for only 80 to 100% of the interval, which
shortens its times by about a tenth.

${subsections.join('')}`;
}

function sharedWriter(rows: Rows): string {
  const names = rows.flatMap(([label = '']) => /^(.*): memory$/.exec(label)?.[1] ?? []);
  const processes = names.map((name) => {
    const tool = cell(rows, `${name}: memory`, OURS) === '–' ? THEIRS : OURS;
    return [tool, name, cell(rows, `${name}: memory`, tool), cell(rows, `${name}: CPU`, tool)];
  });
  return `### One shared writer

A [shared writer](../how-to/shared-writer.md) and a ClusterSecretStore each serve 300 namespaces with five Secrets in each. External
Secrets runs the three processes of its chart. The last column leaves out its webhook and cert-controller, which are optional.

${markdown(rows.filter(([label = '']) => !OF_A_PROCESS.test(label)))}

These are all the processes of both tools:

${markdown([['Tool', 'Process', 'Memory', 'CPU'], ...processes])}`;
}

function writerInEachNamespace(rows: Rows): string {
  return `### A writer in each namespace

This is the default. Each of 20 namespaces has 100 Secrets, and its own writer and SecretStore. The figures include our three
controllers, and only the controller of External Secrets.

${markdown(rows.filter(([label = '']) => !BREAKDOWN.test(label)))}

One controller of External Secrets serves all namespaces, while our memory grows with the number of writers.`;
}
