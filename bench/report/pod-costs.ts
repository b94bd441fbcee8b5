/** The summary's table of what a pod costs, compared with the Injector. */
import { cell, hasRow, type Rows } from './rows.ts';

export const ONE_POD = 'one pod: time until the app runs';
const OURS = ['default pod', 'pod with rollouts'];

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
    ['Memory that stays in each pod', 'memory that stays in each pod'],
    ['Memory that each pod reserves by default', 'memory reserved by default'],
    ['CPU that each pod reserves by default', 'CPU reserved by default'],
  ] as const;
  const rows = costs
    .filter(([, row]) => hasRow(peers, row))
    .map(([text, row]) => [
      text,
      ...OURS.map((column) => compared(peers, row, column)),
      cell(peers, row, 'Vault Agent Injector'),
    ]);
  return [['Cost', 'Default pod', 'Pod with rollouts', 'Injector'], ...rows];
}

/** Such as `2.09 s (1.06×, +0.14 s)`. */
function compared(peers: Rows, row: string, column: string): string {
  const toInjector = (how: string) => {
    const label = `${row}, ${how} the Injector`;
    return hasRow(peers, label) ? [cell(peers, label, column)] : [];
  };
  const comparisons = [
    ...toInjector('ratio to').map((ratio) => `**${ratio.replace(' times', '×')}**`),
    ...toInjector('difference from').map((difference) => difference.replace(/^\d/, '+$&')),
  ];
  const value = cell(peers, row, column);
  return comparisons.length === 0 ? value : `${value} (${comparisons.join(', ')})`;
}
