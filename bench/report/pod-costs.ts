/** The summary's table of what a pod costs, compared with the Injector. */
import { cell, hasRow, type Rows } from './rows.ts';
import { number } from './table.ts';

export const ONE_POD = 'one pod: time until the app runs';
export const INJECTOR = 'Vault Agent Injector';
export const OURS = ['default pod', 'pod with rollouts'];

/** How many pods were started at once, and the row with their time. */
export function manyPodsIn(peers: Rows): { many: string; row: string } {
  const [row = '', many = ''] = /(\d+) pods: time until all apps run/.exec(peers.join()) ?? [];
  return { many, row };
}

/**
 * A row that the report doesn't have is left out, because the section can be from a commit that didn't measure it.
 * @param peers the medians of the scenario `peers`
 */
export function podCosts(peers: Rows): Rows {
  const { many, row: manyPods } = manyPodsIn(peers);
  const costs = [
    ['Time until one pod runs', ONE_POD],
    [`Time until ${many} pods run`, manyPods],
    ['CPU time to start a pod', 'CPU per pod'],
    ['Requests to Vault', 'Vault requests per pod'],
    ['Image to pull', 'image'],
    ['Memory used by the sidecar', 'memory that stays in each pod'],
    ['Memory reserved in addition to the app’s request', 'memory reserved by default'],
    ['CPU that each pod reserves by default', 'CPU reserved by default'],
  ] as const;
  const rows = costs
    .filter(([, row]) => hasRow(peers, row))
    .map(([text, row]) => [
      text,
      ...OURS.map((column) => compared(peers, row, column)),
      cell(peers, row, INJECTOR),
    ]);
  return [['Cost', 'Default pod', 'Pod with rollouts', 'Injector'], ...rows];
}

/** Such as `2.10 s (1.04×, +0.09 s)`, worked out from the figures as the table shows them. */
function compared(peers: Rows, row: string, column: string): string {
  const value = cell(peers, row, column);
  if (!hasRow(peers, `${row}, ratio to the Injector`)) return value;
  const ours = Number.parseFloat(value);
  const theirs = Number.parseFloat(cell(peers, row, INJECTOR));
  const difference = `, ${ours < theirs ? '' : '+'}${number(ours - theirs)} s`;
  return `${value} (**${number(ours / theirs)}×**${row === ONE_POD ? difference : ''})`;
}
