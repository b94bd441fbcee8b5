import { markdown, type Rows } from '../report/rows.ts';

/** The totals are enough here. The full report has these rows too. */
const BREAKDOWN = /^(CPU|Memory) of (our|each) /;

/** The section of the page with the headline figures, or nothing if the full report lacks the scenario. */
export function besideExternalSecrets(rows: Rows | undefined, origin: string): string {
  if (rows === undefined) return '';
  return `## Real Secrets, compared with External Secrets

Both tools copy the same 2,000 secrets into real Secrets in 20 namespaces, with an interval of a minute. The External Secrets
Operator runs with its token cache and 20 workers. Where the ratio is above 1, it does better.

${markdown(rows.filter(([label = '']) => !BREAKDOWN.test(label)))}

One controller of External Secrets serves all namespaces, while kubernetes-vault has three controllers, and here a writer in each
namespace. So our memory grows with the number of writers. A writer waits for only 80 to 100% of the interval, which shortens its
times by about a tenth.${origin}

`;
}
