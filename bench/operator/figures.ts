/** The rows and columns that the comparisons with External Secrets have in common. */
import type { Figure } from '../report/figure.ts';

export const OURS = 'kubernetes-vault';
export const THEIRS = 'External Secrets';

export const SPEED: readonly Figure[] = [
  ...compared({
    id: 'median',
    label: 'Time from a write in Vault until the Secret has it, median',
    unit: 's',
  }),
  ...compared({ id: 'slowest', label: 'The same for the slowest Secret', unit: 's' }),
  ...compared({ id: 'requests', label: 'Requests to Vault', unit: 'a second' }),
];

export const MACHINE_CPU: readonly Figure[] = [OURS, THEIRS].map((program) => ({
  id: 'machine-cpu',
  label: 'CPU of the whole machine, with both tools and the servers',
  unit: 'ms/s',
  program,
}));

/** A row with both tools' figures and their ratio. */
export function compared({ id, label, unit }: Figure): Figure[] {
  return [
    { id: `ours-${id}`, label, unit, program: OURS },
    { id: `theirs-${id}`, label, unit, program: THEIRS },
    {
      id: `ratio-${id}`,
      label,
      unit: 'times',
      program: 'Ratio',
      derive: (read) => read(`ours-${id}`) / read(`theirs-${id}`),
    },
  ];
}
