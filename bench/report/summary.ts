import { partsOf, scenarioOf } from './document.ts';

/** A figure of the full report: what the summary calls it, its scenario, and its row there. */
type Headline = readonly [text: string, scenario: string, row: string];

const CONTROLLER: readonly Headline[] = [
  ['from a running init container to the push, p99', 'trickle', 'status sent → push, p99'],
  ['serving a burst of 1,000 pods', 'burst1000', 'first status sent → last push'],
  ['serving a burst of 5,000 pods', 'burst5000', 'first status sent → last push'],
  ['CPU time during that burst', 'burst5000', 'CPU per pod'],
  ['peak memory during that burst', 'burst5000', 'peak memory'],
  ['idle CPU time, among 5,000 pods', 'idle', 'CPU when idle'],
  ['idle memory, among 5,000 pods', 'idle', 'memory when idle'],
  ['idle memory, among 50,000 pods', 'idle50000', 'memory when idle'],
  ['from startup to the first push, among 50,000 pods', 'idle50000', 'process start → first push'],
  [
    'serving 500 new namespaces at once, each with a new role',
    'namespace-roles',
    '500 new namespaces at once: first start → last token',
  ],
];

const ROLLOUTS: readonly Headline[] = [
  ['requests to Vault', 'rollouts', 'requests to Vault'],
  ['CPU time of the leader (10 ms/s is 1% of a core)', 'rollouts', 'CPU of the leader'],
];

const INIT_CONTAINER: readonly Headline[] = [
  ['startup time', 'init', 'process start → listening'],
  ['peak memory at startup, mostly shared with other pods', 'init', 'peak memory'],
  ['private memory as a sidecar that renews a token', 'token-life', 'native sidecar: private'],
];

const FAILOVERS = [
  ['the leader shuts down', 'stopped (SIGTERM): longest wait'],
  ['the leader is killed', 'killed (SIGKILL): longest wait'],
  ['the leader’s machine vanishes', 'machine vanishes: longest wait'],
  ['all three restart in turn', 'restarted in turn: longest wait'],
] as const;

/**
 * The page with the headline figures. It is made from the text of the full report, so the two cannot disagree.
 * @throws Error if the report lacks one of the figures
 */
export function summary(report: string): string {
  const { head, sections } = partsOf(report);
  const tables = new Map(sections.map((text) => [scenarioOf(text), mediansIn(text)]));
  const figure = (scenario: string, row: string) => cell(tables.get(scenario) ?? [], row);
  const machine = (row: string) => cell(mediansIn(head), row);
  const origin = head.match(/^>.*/gm) ?? [];
  const headlines = (all: readonly Headline[]) =>
    markdown([['', ''], ...all.map(([text, scenario, row]) => [text, figure(scenario, row)])]);
  const failovers = FAILOVERS.map(([text, row]) => [
    text,
    figure('failover', row),
    figure('failover-raft', row),
  ]);
  return `# Benchmarks

These are medians, measured on ${machine('cores')} ${machine('processor')} cores that Kubernetes ${machine('kube-apiserver')}, OpenBao ${machine('OpenBao')} and the
controllers all had to share. \`make bench\` writes this page along with [the full report](../../bench/README.md), which has the
methods, the spread between runs, and the targets met and missed. The speed of a shared machine varies severalfold, so
the ratios within a row say more than the absolute times.

${origin.join('\n')}

## What a pod costs
The same app gets the same secret as a file, on a real node. The agent is OpenBao’s fork of Vault Agent, including the one
that the Injector adds. CPU time covers the whole machine.

${markdown(tables.get('peers') ?? [])}

## The init container
${headlines(INIT_CONTAINER)}

## The controller
Vault and the API server are real here, but the pods are simulated.

${headlines(CONTROLLER)}

## Rollouts: following 500 secrets for 5,000 pods
${headlines(ROLLOUTS)}

## Failover: three controllers, 20 pods a second
${markdown([['longest wait of any pod when', 'with the Lease', 'with Raft'], ...failovers])}
`;
}

type Rows = readonly (readonly string[])[];

/** The table in a text, without the ranges after its figures. */
function mediansIn(text: string): Rows {
  const lines = text.replace(/ \([\d.-]+ to [\d.-]+\)/g, '').match(/(?<=^\|) .*(?=\|$)/gm) ?? [];
  return lines.map((line) => line.split('|').map((one) => one.trim()));
}

function cell(rows: Rows, label: string): string {
  const value = rows.find(([first]) => first === label)?.[1];
  if (value === undefined) throw new Error(`the full report lacks a row "${label}"`);
  return value;
}

function markdown([head = [], ...body]: Rows): string {
  return [head, head.map(() => '---'), ...body].map((row) => `| ${row.join(' | ')} |`).join('\n');
}
