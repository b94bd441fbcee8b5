import { markdown, type Rows } from '../report/rows.ts';

const SUBSECTIONS = [
  ['external-secrets-wide', '300 namespaces with 5 Secrets each'],
  ['external-secrets-deep', '20 namespaces with 100 Secrets each'],
] as const;

/**
 * The section of the page with the headline figures. It leaves out a scenario that the full report doesn't have.
 * @param tables those of the full report, by scenario
 */
export function besideExternalSecrets(
  tables: ReadonlyMap<string, Rows>,
  measuredAt: (scenario: string) => string,
): string {
  const subsections = SUBSECTIONS.flatMap(([scenario, title]) => {
    const rows = tables.get(scenario);
    return rows === undefined ? [] : `### ${title}\n\n${markdown(rows)}${measuredAt(scenario)}\n\n`;
  });
  if (subsections.length === 0) return '';
  return `## Real Secrets, compared with External Secrets

The [cluster's writer](../how-to/real-secrets.md) and the three processes of the External Secrets Operator copy the same secrets at the same
time, with an interval of a minute and one identity in Vault for each namespace. The operator runs with its token cache and 20 workers.
A ratio below 1 favors kubernetes-vault. The writer waits for only 80 to 100% of the interval, so it copies a change about a tenth sooner.

${subsections.join('')}`;
}
