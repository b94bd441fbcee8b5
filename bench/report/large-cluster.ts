/** The summary's section on the usual mix. */
import { cell, markdown, type Rows } from './rows.ts';

/** The full report has further rows. */
const HEADLINES = [
  'Memory of the first leader',
  'Memory of the next, until it has checked all paths',
  'Its memory in a relist',
  'Memory of a new leader, with all pods waiting',
  'CPU of the leader',
  'Requests to Vault',
  'From a revocation to its rollout, at most',
  'From a changed secret to its rollout, at most',
  'Pods served while all wait',
];

/** @param sizes the table of each size that has been measured, by the name of its scenario */
export function largeCluster(sizes: readonly (readonly [string, Rows])[]): string {
  const podsOf = (name: string) => `${Number(name.replace('mix', '')).toLocaleString('en')} pods`;
  const table = markdown([
    ['Figure', ...sizes.map(([name]) => podsOf(name))],
    ...HEADLINES.map((label) => [label, ...sizes.map(([, rows]) => cell(rows, label))]),
  ]);
  return `In [the usual mix](../../bench/mix/README.md), half of the workloads have a sidecar. The others have rollouts with four secrets, and
half of those have a lease. The controllers have \`setup\`'s settings, and the heap of a container with 256 MiB, or 512 MiB for 150,000 pods.
Memory is anonymous memory at its highest. [Sizing](../reference/sizing.md) turns these figures into settings.

With 2,000 pods, the API server and OpenBao are real. With more, stand-ins answer for both, and long delays are computed from the
rate of the checks.${sizes.length > 0 ? `\n\n${table}` : ''}`;
}
