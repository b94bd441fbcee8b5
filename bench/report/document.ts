import type { Scenario } from '../scenarios/scenario.ts';
import type { Line } from './figure.ts';
import { rowsIn } from './rows.ts';
import { table } from './table.ts';

/** One scenario's results. */
export interface Section {
  readonly scenario: Pick<Scenario, 'name' | 'title' | 'method'>;
  readonly runs: number;
  /** Runnable tasks over the minute before it. */
  readonly load: number;
  readonly lines: readonly Line[];
  /** The checkout that took the place of the floor. */
  readonly beside: string | undefined;
}

export interface Document {
  /** What was measured. */
  readonly commit: string;
  /** What it was measured on: pairs of a name and a value. */
  readonly setting: readonly (readonly [string, string])[];
  readonly sections: readonly Section[];
}

/** The whole report in Markdown. */
export function document({ commit, setting, sections }: Document): string {
  const origin = `> All figures come from one run, at commit ${commit}.`;
  const parts = [
    INTRODUCTION,
    origin,
    settingTable(setting),
    ...sections.map((one) => section(one, commit)),
  ];
  return `${parts.join('\n\n')}\n`;
}

/** The text before a report's sections, and each of them. */
export function partsOf(report: string): { head: string; sections: string[] } {
  const [head = '', ...sections] = report.split(/^(?=## )/m);
  return { head, sections };
}

/** The name of the scenario that a section reports on. */
export function scenarioOf(text: string): string | undefined {
  return /^Measured by .* --only ([\w-]+)/m.exec(text)?.[1];
}

/** The commit at which a section was measured. */
export function commitOf(text: string): string | undefined {
  return /^Measured by .* at commit (\w+)/m.exec(text)?.[1];
}

/** The processor of a section, if it is another than the one in the report's head. */
export function processorOf(text: string): string | undefined {
  return /^Measured by .* The processor was (.*)\.$/m.exec(text)?.[1];
}

export const SEVERAL_RUNS =
  '> The figures come from several runs. Each section names the commit at which it was measured.';

/** What a report's figures were measured on. */
export function settingOf(report: string): Map<string, string> {
  const [, ...rows] = rowsIn(partsOf(report).head);
  return new Map(rows.map(([name = '', value = '']) => [name, value]));
}

/**
 * The published report, with the sections of a newer one in place of its own. Its head describes the machine of the
 * report that gives most of the sections.
 * @param names those of all scenarios, in the order of the report
 */
export function withSectionsOf(newer: string, published: string, names: readonly string[]): string {
  const added = partsOf(newer).sections.length;
  if (added === names.length) return newer;
  const [minor, major] = added > names.length / 2 ? [published, newer] : [newer, published];
  const setting = new Map([...settingOf(minor), ...settingOf(major)]);
  const sections = [published, newer].flatMap((report) =>
    partsOf(report).sections.map((text) => {
      const processor = processorOf(text) ?? settingOf(report).get('processor');
      const note = processor === setting.get('processor') ? '' : ` The processor was ${processor}.`;
      return text.trim().replace(/ The processor was .*$/, '') + note;
    }),
  );
  const latest = new Map(sections.map((text) => [scenarioOf(text), text]));
  const parts = [
    INTRODUCTION,
    SEVERAL_RUNS,
    settingTable([...setting]),
    ...names.flatMap((name) => latest.get(name) ?? []),
  ];
  return `${parts.join('\n\n')}\n`;
}

const INTRODUCTION = `# Benchmarks: the full report

\`make bench\` runs against real servers (OpenBao, etcd, kube-apiserver) and a real node, and writes this report,
[the headline figures](../docs/explanation/benchmarks.md) and those in the README. The command below a section repeats that measurement alone. On a clean
commit, and with the cores and servers in the table below, it replaces that section.

- **The floor** is the baseline, unless a section names another: [a hundred lines](floor.ts) that watch pods, create
  secret_ids and push them, with no retries, limits or checks. The two programs take turns on fresh servers, and warm up on a
  few pods first.
- **Pods are simulated**, except on the real node. One process answers every push immediately, over TLS, and the benchmark
  reports pod status in the kubelet's place. Everything shares the same cores, so even the ratios depend on the machine.
- **Each figure** is the median of the runs, with the range in parentheses. A ratio or a difference compares two
  medians before rounding, and its range is that of the single runs.
  Missing and unneeded pushes are taken from the worst run. 1 MB is 10⁶ bytes.`;

function settingTable(setting: Document['setting']): string {
  const rows = setting.map(([name, value]) => `| ${name} | ${value} |`);
  return ['| | |', '|---|---|', ...rows].join('\n');
}

/** One scenario's part of the report. */
export function section(one: Section, commit: string): string {
  const { scenario, runs, load, lines, beside } = one;
  const option = beside === undefined ? '' : ` --beside ${beside}`;
  const command = `tools/node bench/main.ts --only ${scenario.name}${option}`;
  const times = `${runs} run${runs === 1 ? '' : 's'}`;
  return [
    `## ${scenario.title}`,
    scenario.method,
    table(lines, beside),
    `Measured by \`${command}\` at commit ${commit}: ${times}, load before it ${load.toFixed(2)}.`,
  ].join('\n\n');
}
