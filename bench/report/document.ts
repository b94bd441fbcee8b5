import type { Scenario } from '../scenarios/scenario.ts';
import type { Line } from './figure.ts';
import { table } from './table.ts';

/** One scenario's results. */
export interface Section {
  readonly scenario: Pick<Scenario, 'name' | 'title' | 'method'>;
  readonly runs: number;
  /** What was measured. */
  readonly commit: string;
  /** Runnable tasks over the minute before it. */
  readonly load: number;
  readonly lines: readonly Line[];
  /** The checkout that took the place of the floor. */
  readonly beside: string | undefined;
}

export interface Document {
  /** What it was measured on: pairs of a name and a value. */
  readonly setting: readonly (readonly [string, string])[];
  readonly sections: readonly Section[];
}

/** The whole report in Markdown. */
export function document({ setting, sections }: Document): string {
  const parts = [INTRODUCTION, settingTable(setting), ...sections.map(section)];
  return `${parts.join('\n\n')}\n`;
}

/** A report that exists, with these sections in the place of those with the same titles, or at its end. */
export function renewed(report: string, sections: readonly Section[]): string {
  const [head = '', ...old] = report.trimEnd().split(/^(?=## )/m);
  const parts = old.map((text) => text.trimEnd());
  for (const one of sections) {
    const at = parts.findIndex((text) => text.startsWith(`${heading(one)}\n`));
    if (at === -1) parts.push(section(one));
    else parts[at] = section(one);
  }
  const setting = head.slice(Math.max(0, head.indexOf(TABLE_HEAD))).trimEnd();
  return `${[INTRODUCTION, setting, ...parts].join('\n\n')}\n`;
}

const INTRODUCTION = `# Benchmarks

\`make bench\` measures on real servers (OpenBao, etcd, kube-apiserver) and on a real node, and writes this page.

- **The floor** is a program of about a hundred lines (\`bench/floor.ts\`) that only does what any such program must do: watch
  all pods, create secret_ids, and push. It has no retries, limits or checks. Where a section compares with something else, it
  says so. Both programs run in turns, on new servers, and serve some pods before the measurement.
- **The pods are simulated**: one process receives all pushes over TLS and answers at once, and the benchmark reports the
  pods' status instead of a kubelet. All of this shares the machine's cores, so the ratio says more than the milliseconds.
- **Each figure** is the median of the runs, with the lowest and the highest in parentheses. The ratio is the median of the
  ratios of consecutive runs. Pods without a push and unneeded pushes are those of the worst run. 1 MB is 10⁶ bytes.`;

const TABLE_HEAD = '| | |';

function settingTable(setting: Document['setting']): string {
  const rows = setting.map(([name, value]) => `| ${name} | ${value} |`);
  return [TABLE_HEAD, '|---|---|', ...rows].join('\n');
}

/** One scenario's part of the report. */
export function section(one: Section): string {
  const { scenario, runs, commit, load, lines, beside } = one;
  const option = beside === undefined ? '' : ` --beside ${beside}`;
  const command = `tools/node bench/main.ts --only ${scenario.name}${option}`;
  const times = `${runs} run${runs === 1 ? '' : 's'}`;
  return [
    heading(one),
    scenario.method,
    table(lines, beside),
    `Measured by \`${command}\`: ${times}, at commit ${commit}, load before it ${load.toFixed(2)}.`,
  ].join('\n\n');
}

function heading({ scenario }: Section): string {
  return `## ${scenario.title}`;
}
