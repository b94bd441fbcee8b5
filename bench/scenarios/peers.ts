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
import type { Figure, Target } from '../report/figure.ts';
import { median } from '../report/statistics.ts';
import type { Lab } from '../rig/lab.ts';
import type { Scenario, Values } from './scenario.ts';

/** The heading of each kind's column, in the order of their turns. */
const COLUMNS: Readonly<Record<PodKind, string>> = {
  sidecar: 'default pod',
  injector: 'Vault Agent Injector',
  rollout: 'pod with rollouts',
  floor: 'empty init container',
};
const KINDS = Object.keys(COLUMNS) as readonly PodKind[];
const OURS = ['sidecar', 'rollout'] as const;

const MEASURES = [
  ['one', 'one pod: time until the app runs', 's'],
  ['all', 'many pods: time until all apps run', 's'],
  ['cpu', 'CPU per pod', 'ms'],
  ['memory', 'memory that stays in each pod', 'MB'],
  ['requests', 'Vault requests per pod', 'requests'],
  ['image', 'image', 'MB'],
] as const satisfies readonly (readonly [string, string, Figure['unit']])[];

type Measure = (typeof MEASURES)[number][0];

interface Ratio {
  readonly measure: Measure;
  readonly to: 'injector' | 'floor';
  readonly atMost?: Partial<Record<PodKind, number>>;
}

/** No init container starts faster than an empty one, so the targets for the times are ratios to that. */
const RATIOS: readonly Ratio[] = [
  { measure: 'one', to: 'injector' },
  { measure: 'one', to: 'floor', atMost: { sidecar: 2, rollout: 1.5 } },
  { measure: 'all', to: 'injector', atMost: { rollout: 0.75 } },
  { measure: 'all', to: 'floor', atMost: { sidecar: 2, rollout: 1.5 } },
  { measure: 'cpu', to: 'injector' },
  { measure: 'memory', to: 'injector' },
  { measure: 'requests', to: 'injector' },
  { measure: 'image', to: 'injector' },
];

interface Size {
  /** How many pods of each kind are started one after the other, and how many at once, in each run. */
  readonly singles: number;
  readonly many: number;
}

/** The same pods and the same secret on a real node, with the programs that people choose between. */
export function peers(size: Size): Scenario {
  return {
    name: 'peers',
    title: 'A pod on a real node, compared with the Injector',
    method: methodOf(size),
    figures: figures(size.many),
    withoutFloor: true,
    runSeconds: Math.round(KINDS.length * (size.singles * 5 + 12 + size.many * 1.1)),
    prepareSeconds: 120,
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
      let order = KINDS;
      return {
        async measure() {
          const values = { ...sizes };
          for (const kind of order) Object.assign(values, await measureKind(node, kind, size));
          order = order.toReversed();
          return { ...values, ...ratiosOf(values) };
        },
        [Symbol.asyncDispose]: () => node[Symbol.asyncDispose](),
      };
    },
  };
}

function methodOf({ singles, many }: Size): string {
  const { openbao, 'vault-k8s': injector } = servers;
  return (
    'The quick start’s Vault and three controllers run on the single node of the end-to-end tests. ' +
    'Each app gets the same secret as a file, and just sleeps.\n\n' +
    '- **The default pod** names its secret and a named AppRole in annotations. The admission policies give it the sidecar.\n' +
    '- **The pod with rollouts** also has `vault-on-change: rollout`, so its init container exits. It belongs to no ' +
    'workload; the scenario `rollouts` has the leader’s share.\n' +
    `- **The Vault Agent Injector** (vault-k8s ${injector.version}) adds OpenBao ${openbao.version}’s fork of Vault ` +
    'Agent as both an init container and a sidecar. It keeps its defaults, apart from the CPU requests and limits, ' +
    'which would leave room for only a few pods. The admission policies ignore its pods.\n' +
    '- **The empty init container** is the floor. It runs `node --version` and fetches no secret, which shows ' +
    'what any init container costs.\n\n' +
    `For each kind, a run takes the median of ${singles} pods started one by one, at moments spread evenly over the ` +
    'kubelet’s one-second cycle ([why a sidecar waits longer](../docs/adr/0018-native-sidecar.md#when-the-app-starts)), ' +
    `and then starts ${many} pods at once. The order of the kinds is reversed after each run, and ratios are taken ` +
    'within a run. The clock runs from the request that creates the first pod until a watch shows the last app ' +
    'running. CPU time and requests cover the whole machine, including Kubernetes, Vault and the controllers, until ' +
    '10 s after that. The memory is the private memory of whatever keeps running beside the app. Image sizes are ' +
    'gzipped; the agent’s image holds only its binary and a shell.'
  );
}

function figures(many: number): Figure[] {
  const named = MEASURES.map(([measure, label, unit]) => ({
    measure,
    label: label.replace('many', String(many)),
    unit,
  }));
  const rows = named.flatMap(({ measure, label, unit }) => [
    ...KINDS.map((kind) => ({ id: idOf(kind, measure), label, unit, program: COLUMNS[kind] })),
    ...RATIOS.filter((ratio) => ratio.measure === measure).flatMap((ratio) =>
      OURS.map((kind) => ratioFigure(kind, label, ratio)),
    ),
  ]);
  const faults = OURS.map(
    (kind): Figure => ({
      id: idOf(kind, 'faulty'),
      label: 'pods whose init container failed',
      unit: 'pods',
      target: { kind: 'zero' },
      program: COLUMNS[kind],
    }),
  );
  return [...rows, ...faults];
}

function ratioFigure(kind: PodKind, label: string, { measure, to, atMost }: Ratio): Figure {
  const limit = atMost?.[kind];
  const target: Target | undefined =
    limit === undefined ? limit : { kind: 'absolute', atMost: limit };
  return {
    id: idOf(kind, `${measure}/${to}`),
    label: `${label}, ratio to the ${to === 'floor' ? 'floor' : 'Injector'}`,
    unit: 'times',
    program: COLUMNS[kind],
    ...(target && { target }),
  };
}

function idOf(kind: PodKind, measure: string): string {
  return `${kind}-${measure}`;
}

async function measureKind(node: NodeProcess, kind: PodKind, size: Size): Promise<Values> {
  const singles = await oneByOne(node, kind, size.singles);
  const wave = await node.ask({ kind, count: size.many, withCosts: true });
  if (wave.costs === undefined) throw new Error('the process on the node has counted no costs');
  return {
    [idOf(kind, 'one')]: median(singles.map(({ allRun }) => allRun / 1_000)),
    [idOf(kind, 'all')]: wave.allRun / 1_000,
    [idOf(kind, 'cpu')]: wave.costs.cpuMs,
    [idOf(kind, 'memory')]: wave.costs.staysMb,
    [idOf(kind, 'requests')]: wave.costs.vaultRequests,
    [idOf(kind, 'faulty')]: [...singles, wave].reduce((sum, { faulty }) => sum + faulty, 0),
  };
}

function ratiosOf(values: Values): Values {
  const read = (kind: PodKind, measure: Measure) => values[idOf(kind, measure)] ?? Number.NaN;
  const ratios = RATIOS.flatMap(({ measure, to }) =>
    OURS.map((kind) => [idOf(kind, `${measure}/${to}`), read(kind, measure) / read(to, measure)]),
  );
  return Object.fromEntries(ratios);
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
  return Object.fromEntries(
    KINDS.map((kind) => [idOf(kind, 'image'), kind === 'injector' ? agents : our]),
  );
}
