/** The summary's section on the commands and the init container. */
import { cell, markdown, type Rows } from './rows.ts';

/** The columns of the scenario `commands`, for each quantity: ours, the baseline's, and their ratio. */
export const COLUMNS = {
  time: ['time', 'baseline’s time', 'ratio of times'],
  cpu: ['CPU', 'baseline’s CPU', 'ratio of CPU'],
  trips: ['round trips', 'baseline’s round trips', 'ratio of round trips'],
} as const;

/** A row's label is "command, input, distance (baseline)". A command that doesn't use Vault has no distance. */
const LABEL = /^(.*?), (.*?)(?:, (?:near|far))? \((.*)\)$/;

/** Has each command's last row, which is its hardest case. */
export function commandLine(rows: Rows, measuredAt: (scenario: string) => string): string {
  const byCommand = rows.slice(1).map(([label = '']) => {
    const [, command, input, baseline = ''] = LABEL.exec(label) ?? [];
    const figures = COLUMNS.time.map((column) => cell(rows, label, column));
    return [command, [`${command}, ${input}`, ...figures, baseline]] as const;
  });
  const head = ['Case', 'Time', 'Baseline’s time', 'Ratio', 'Baseline'];
  return `## The commands and the init container

Vault is 50 ms away. The baseline is Vault Agent with the same secrets, or a Node process that only prints a line, parses the input,
sends requests or copies secrets. The full report adds small inputs, a nearby Vault, CPU time and round trips.

${markdown([head, ...new Map(byCommand).values()])}${measuredAt('commands')}

`;
}
