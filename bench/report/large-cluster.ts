/** The summary's section on the usual mix. */
import { cell, markdown, type Rows } from './rows.ts';

/** What the summary calls a figure, and its row in the full report. */
const HEADLINES = [
  ['Memory of the first leader', 'Memory of the first leader'],
  ['Memory of a new leader after a failover', 'Memory of the next, until it has checked all paths'],
  ['Memory while the leader lists all pods again', 'Its memory in a relist'],
  ['Memory while all pods are waiting', 'Memory of a new leader, with all pods waiting'],
  ['CPU usage of the leader', 'CPU of the leader'],
  ['Requests to Vault', 'Requests to Vault'],
  ['Longest time from a revocation to a rollout', 'From a revocation to its rollout, at most'],
  ['Longest time from a change to a rollout', 'From a changed secret to its rollout, at most'],
  ['Pods served while all pods are waiting', 'Pods served while all wait'],
] as const;

/** @param sizes the table of each size that has been measured, by the name of its scenario */
export function largeCluster(sizes: readonly (readonly [string, Rows])[]): string {
  const podsOf = (name: string) => `${Number(name.replace('mix', '')).toLocaleString('en')} pods`;
  const table = markdown([
    ['Figure', ...sizes.map(([name]) => podsOf(name))],
    ...HEADLINES.map(([text, row]) => [text, ...sizes.map(([, rows]) => cell(rows, row))]),
  ]);
  return `In [this typical mix](../../bench/mix/README.md), half of the workloads have a sidecar. The others have rollouts with four secrets, and
half of those have a lease. The controllers use the settings from \`setup\`, and their heap is sized for the
[recommended memory limit](../reference/sizing.md#the-controllers). Memory figures show peak anonymous memory.

With 2,000 pods, the API server and OpenBao are real. With more pods, both are simulated, and long delays are calculated from the
rate at which the leader checks Vault.${sizes.length > 0 ? `\n\n${table}` : ''}`;
}
