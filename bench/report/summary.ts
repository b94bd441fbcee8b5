import assert from 'node:assert/strict';
import { besideExternalSecrets } from '../operator/summary.ts';
import { commandLine } from './command-line.ts';
import { commitOf, partsOf, processorOf, SEVERAL_RUNS, scenarioOf } from './document.ts';
import { largeCluster } from './large-cluster.ts';
import { manyPodsIn, ONE_POD, podCosts } from './pod-costs.ts';
import { cell, markdown, mediansIn, type Rows } from './rows.ts';

/** A figure of the full report: what the summary calls it, its scenario, and its row and column there. */
type Headline = readonly [text: string, scenario: string, row: string, column?: string];

const SPEED: readonly Headline[] = [
  ['Time to serve 1,000 pods that start at once', 'burst1000', 'first status sent → last push'],
  ['Time to serve 1,000 pods that deny ingress', 'closed1000', 'first status sent → last push'],
  [
    'Time from a controller’s startup until it serves a pod, with 5,000 running pods',
    'idle',
    'process start → first push',
  ],
  [
    'Time to admit a pod without the admission policies',
    'admission',
    'without the policies: request → answer',
  ],
  [
    'Time that the policies add to a pod without secrets',
    'admission',
    "a workload's pod: added time",
  ],
  ['Time that they add to a pod with a secret', 'admission', 'a pod with a secret: added time'],
  ['CPU time that this costs the API server', 'admission', 'a pod with a secret: added CPU'],
  [
    'CPU time that the Injector costs the API server and its webhook for such a pod',
    'admission',
    'a pod with a secret: added CPU',
    'Vault Agent Injector',
  ],
];

const FAILOVERS = [
  ['The leader shuts down', 'stopped (SIGTERM): longest wait'],
  ['The leader is killed', 'killed (SIGKILL): longest wait'],
  ['The leader’s node fails', 'machine vanishes: longest wait'],
  ['The leader can’t reach Vault', 'loses Vault: longest wait'],
  ['The leader can’t reach the other nodes', 'loses the other nodes: longest wait'],
  ['The controllers have a rolling restart', 'restarted in turn: longest wait'],
] as const;

const CLOSED_POD = 'closed pod';

/**
 * The page with the headline figures. It is made from the text of the full report, so the two cannot disagree.
 * @throws Error if the report lacks one of the figures
 */
export function summary(report: string): string {
  const { head, sections } = partsOf(report);
  const tables = new Map(sections.map((text) => [scenarioOf(text) ?? '', mediansIn(text)]));
  const figure = (scenario: string, row: string, column?: string) =>
    cell(tables.get(scenario) ?? [], row, column);
  const machine = (row: string) => cell(mediansIn(head), row);
  const origin = head.match(/^>.*/gm) ?? [];
  const measuredAt = (...scenarios: string[]) =>
    head.includes(SEVERAL_RUNS) && scenarios.length > 0 ? commitsOf(scenarios, sections) : '';
  const speeds = SPEED.map(([text, ...place]) => [text, figure(...place)]);
  const failovers = FAILOVERS.map(([text, row]) => [
    text,
    figure('failover', row),
    figure('failover-raft', row),
  ]);
  const mixes = [...tables].filter(([name]) => name.startsWith('mix'));
  return `# Benchmarks

This page shows the overhead of kubernetes-vault for pods, the cluster and Vault.

${sections.some(processorOf) ? 'Unless a section names another processor, everything' : 'Everything'} ran on one machine with ${machine('cores')} ${machine('processor')} cores, including Kubernetes ${machine('kube-apiserver')} and OpenBao ${machine('OpenBao')}.
Times and ratios both depend on the machine. \`make bench\` writes this page and [the full report](../../bench/README.md), which
has further scenarios, the methods, the spread between runs, and the targets met and missed. A CPU figure of 1 ms/s equals \`1m\`.

${origin.join('\n')}

## What a pod costs

${whatAPodCosts(tables.get('peers') ?? [])}${measuredAt('peers')}

${besideExternalSecrets(tables, measuredAt)}## The controller

Vault and the API server are real here, but the pods are simulated.

${markdown([['Figure', 'Measured'], ...speeds])}${measuredAt(...SPEED.map(([, scenario]) => scenario))}

${commandLine(tables.get('commands') ?? assert.fail('the report lacks the scenario commands'), measuredAt)}## A large cluster

${largeCluster(mixes)}${measuredAt(...mixes.map(([name]) => name))}

## When the leader fails

Three controllers serve 20 new pods a second. Each figure is the longest time that a pod waited for its credential.

${markdown([['What happens', 'With the Lease', 'With Raft'], ...failovers])}${measuredAt('failover', 'failover-raft')}
`;
}

/** A paragraph that says at which commits these scenarios were measured. */
function commitsOf(scenarios: readonly string[], sections: readonly string[]): string {
  const own = sections.filter((text) => scenarios.includes(scenarioOf(text) ?? ''));
  const originOf = (text: string) => [commitOf(text), processorOf(text) ?? []].flat().join(' on ');
  const commits = [...Map.groupBy(own, originOf)].map(([commit, texts], _, all) =>
    all.length === 1 ? commit : `${commit} (${texts.map(scenarioOf).join(', ')})`,
  );
  return `\n\nMeasured at commit ${commits.join(', and at ')}.`;
}

function whatAPodCosts(peers: Rows): string {
  const { many, row: manyPods } = manyPodsIn(peers);
  const floor = (row: string) => cell(peers, row, 'empty init container');
  return `An app that requests 128 MiB of memory runs on a real node, and receives a secret as a file in one of three ways:

- **The default pod** requests its secret with an annotation. It has a sidecar, which keeps the file up to date.
- **A pod with rollouts** also has \`vault-on-change: rollout\`. It has no sidecar, and is replaced when the secret changes.
- **The Vault Agent Injector** adds Vault Agent as an init container and as a sidecar. The agent here is OpenBao’s fork.

The ratios in parentheses are relative to the Injector, so below 1× is better. CPU time is measured for the whole node.

${markdown(podCosts(peers))}

Both tools let you change [what a pod reserves](../reference/sizing.md#what-sidecars-reserve).

Much of the startup time is Kubernetes' overhead for any init container. With an init container that does nothing, one pod takes
${floor(ONE_POD)}, and ${many} pods take ${floor(manyPods)}. A sidecar also waits for [the kubelet's startup probe](../adr/0018-native-sidecar.md#when-the-app-starts).

A default pod that denies ingress, for example with a NetworkPolicy, starts in ${cell(peers, ONE_POD, CLOSED_POD)}.

The Injector can run without its sidecar too. That is not measured here, because such a pod never gets a changed secret.`;
}
