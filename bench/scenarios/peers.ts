import { basename } from 'node:path';
import { builtArchives } from '../../e2e/cluster/cluster.ts';
import { buildPeerImages } from '../../e2e/support/injector-images.ts';
import { findBinary } from '../../test/support/real/process/binaries.ts';
import { unpackArchive } from '../../tools/images/engine/archive.ts';
import { measured } from '../../tools/images/measure.ts';
import { groups } from '../../tools/servers/groups.ts';
import { servers } from '../../tools/servers/table.ts';
import { type NodeProcess, oneByOne, requireNode, startOnNode } from '../node/on-node.ts';
import type { PodKind } from '../node/pod-kinds.ts';
import type { Figure } from '../report/figure.ts';
import { median, ratiosByPair } from '../report/statistics.ts';
import type { Lab } from '../rig/lab.ts';
import type { OnNode } from './node.ts';
import type { Scenario, Values } from './scenario.ts';

/** What is compared, each with the kind of its pods. */
const PEERS = {
  sidecar: 'kubernetes-vault',
  rollout: 'kubernetes-vault, with rollouts',
  secret: 'kubernetes-vault, without sidecar',
  agent: 'OpenBao agent as init container',
  injector: 'Vault Agent Injector',
  plain: 'no secret',
  'no-policy': 'no secret, no admission policy',
} as const satisfies Partial<Record<PodKind, string>>;

type Peer = keyof typeof PEERS;
const KINDS = Object.keys(PEERS) as readonly Peer[];

/** Their ratio has a target, so these two take turns, and are measured more often than the others. */
const PAIR: readonly Peer[] = ['rollout', 'injector'];

interface Size extends OnNode {
  /** How often the pair starts its pods at once, in each run. */
  readonly pairs: number;
}

/** The same pods and the same secret, with the programs that people choose between. */
export function peers(size: Size): Scenario {
  const { singles, many, pairs } = size;
  return {
    name: 'peers',
    title: 'Compared with the agent and the Injector',
    method: methodOf(size),
    figures: figuresOf(many),
    withoutFloor: true,
    runSeconds: KINDS.length * singles * 5 + (KINDS.length + 2 * (pairs - 1)) * (10 + many),
    require() {
      requireNode();
      for (const name of groups['peers'] ?? []) findBinary(name);
    },
    async prepare(lab) {
      const archives = await buildPeerImages(() => lab.folder());
      const sizes = await imageSizes(lab, archives[0]);
      const node = await startOnNode(archives);
      lab.noteVersions(node.versions);
      for (const kind of KINDS) await node.ask({ kind, count: 1 });
      let run = 0;
      return {
        async measure() {
          const values = { ...sizes };
          for (const kind of KINDS) {
            values[idOf(kind, 'one')] = await oneAtATime(node, kind, singles);
          }
          const waves = new Map(KINDS.map((kind): [Peer, Wave[]] => [kind, []]));
          for (const kind of orderOfWaves(run, pairs)) {
            waves.get(kind)?.push(await allAtOnce(node, kind, many));
          }
          run += 1;
          return { ...values, ...mediansOf(waves) };
        },
        [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
      };
    },
  };
}

/** `no-policy` comes first, so that the API server has long compiled the policies again when the pairs begin. */
function orderOfWaves(run: number, pairs: number): Peer[] {
  const others = KINDS.filter((kind) => !PAIR.includes(kind)).toReversed();
  const inTurns = Array.from({ length: pairs }, (_, turn) =>
    (run + turn) % 2 === 0 ? PAIR : PAIR.toReversed(),
  );
  return [...others, ...inTurns.flat()];
}

function methodOf({ singles, many, pairs }: Size): string {
  const { openbao, 'vault-k8s': injector } = servers;
  return (
    'On the same real node, each app starts with the same Vault secret in a file. ' +
    'kubernetes-vault uses annotations and its admission policy. With rollouts, a pod has no sidecar and ' +
    'reports the version of its secret; the scenario `rollouts` has the leader’s share. The agent, OpenBao ' +
    `${openbao.version}’s fork of Vault Agent, logs in with the pod’s service account and ` +
    `renders a template. The Vault Agent Injector (vault-k8s ${injector.version}) adds that ` +
    'agent as both an init container and a sidecar. It keeps its defaults, apart from the CPU ' +
    'requests and limits, which would leave room for only a few pods. Our admission policies ignore ' +
    'its pods.\n\nEach run takes the ' +
    `median of ${singles} pods started one by one, at moments spread evenly over the kubelet’s ` +
    'one-second cycle ([why a sidecar waits longer](../docs/adr/0018-native-sidecar.md#when-the-app-starts)), ' +
    `and then starts ${many} at once. For rollouts and the Injector, it does so ${pairs} times, in ` +
    'pairs of alternating order, and takes the medians of the times and of the pairs’ ratios. ' +
    'The target for that ratio is at most 0.75. CPU time covers ' +
    'the whole machine, including Kubernetes, Vault and the controllers, until 10 s after the ' +
    'last app is running. The memory is the private memory of whatever keeps running beside the ' +
    'app. Image sizes are gzipped; the agent’s image holds only its binary and a shell.'
  );
}

const MEASURES = [
  ['one', '1 pod: request → app runs', 's'],
  ['all', 'pods: first request → all apps run', 's'],
  ['ratio', 'pods: compared with the Injector', 'times'],
  ['cpu', 'CPU per pod', 'ms'],
  ['memory', 'memory that stays in each pod', 'MB'],
  ['requests', 'Vault requests per pod', 'requests'],
  ['image', 'image', 'MB'],
] as const satisfies readonly (readonly [string, string, Figure['unit']])[];

type Measure = (typeof MEASURES)[number][0];

function figuresOf(many: number): Figure[] {
  return MEASURES.flatMap(([measure, label, unit]) =>
    (measure === 'ratio' ? (['rollout'] as const) : KINDS).map((kind) => ({
      id: idOf(kind, measure),
      label: label.startsWith('pods:') ? `${many} ${label}` : label,
      unit,
      program: PEERS[kind],
    })),
  );
}

function idOf(kind: Peer, measure: Measure): string {
  return `${kind}-${measure}`;
}

/** In seconds. */
async function oneAtATime(node: NodeProcess, kind: Peer, count: number): Promise<number> {
  return median((await oneByOne(node, kind, count)).map(({ allRun }) => allRun / 1_000));
}

const OF_WAVE = ['all', 'cpu', 'memory', 'requests'] as const;

type Wave = Record<(typeof OF_WAVE)[number], number>;

async function allAtOnce(node: NodeProcess, kind: Peer, count: number): Promise<Wave> {
  const { allRun, costs } = await node.ask({ kind, count, withCosts: true });
  if (costs === undefined) throw new Error('the process on the node has counted no costs');
  const { cpuMs: cpu, staysMb: memory, vaultRequests: requests } = costs;
  return { all: allRun / 1_000, cpu, memory, requests };
}

function mediansOf(waves: ReadonlyMap<Peer, readonly Wave[]>): Values {
  const each = (kind: Peer, measure: keyof Wave) =>
    (waves.get(kind) ?? []).map((wave) => wave[measure]);
  const medians = KINDS.flatMap((kind) =>
    OF_WAVE.map((measure) => [idOf(kind, measure), median(each(kind, measure))]),
  );
  const ratios = ratiosByPair(each('rollout', 'all'), each('injector', 'all'));
  return { ...Object.fromEntries(medians), [idOf('rollout', 'ratio')]: median(ratios) };
}

/** What a node pulls for a pod that is the first of its kind. */
async function imageSizes(lab: Lab, agent: string): Promise<Values> {
  const ours = builtArchives().find((archive) => basename(archive) === 'kubernetes-vault-init.tar');
  if (ours === undefined) throw new Error('the image of the init container was not built');
  const images = [ours, agent].map(async (archive) => {
    return { name: '', archive, layers: await unpackArchive(archive, lab.folder()) };
  });
  const sizes = measured(await Promise.all(images)).map(({ layers }) =>
    layers.reduce((sum, { gzip }) => sum + gzip / 1e6, 0),
  );
  const [our = Number.NaN, agents = Number.NaN] = sizes;
  const all: Record<Peer, number> = {
    sidecar: our,
    rollout: our,
    secret: our,
    agent: agents,
    injector: agents,
    plain: 0,
    'no-policy': 0,
  };
  return Object.fromEntries(KINDS.map((kind) => [idOf(kind, 'image'), all[kind]]));
}
