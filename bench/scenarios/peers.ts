import { basename } from 'node:path';
import { builtArchives } from '../../e2e/cluster/cluster.ts';
import { buildPeerImages } from '../../e2e/support/injector-images.ts';
import { unpackArchive } from '../../tools/images/engine/archive.ts';
import { measured } from '../../tools/images/measure.ts';
import { servers } from '../../tools/servers/table.ts';
import { requireNodeAndInjector, startOnNode } from '../node/on-node.ts';
import type { PodKind } from '../node/pod-kinds.ts';
import type { WaveOrder, WaveResult } from '../node/wave.ts';
import type { Lab } from '../rig/lab.ts';
import {
  ALL_KINDS,
  COSTED_KINDS,
  type ImageSizes,
  peerFigures,
  peerValues,
} from './peer-figures.ts';
import type { Scenario } from './scenario.ts';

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
    figures: peerFigures(size.many),
    withoutFloor: true,
    runSeconds: Math.round(size.singles * 20 + COSTED_KINDS.length * (8 + size.many * 1.1)),
    prepareSeconds: 120,
    require: requireNodeAndInjector,
    async prepare(lab) {
      const archives = await buildPeerImages(() => lab.folder());
      const sizes = await imageSizes(lab, archives[0]);
      await using undo = new AsyncDisposableStack();
      const node = undo.use(
        await startOnNode<readonly WaveOrder[], WaveResult[]>(
          new URL('../node/process.ts', import.meta.url),
          archives,
        ),
      );
      lab.noteVersions(node.versions);
      // The first pods warm up the node, and make the leader create the namespace's role.
      await node.ask((['closed', 'injector'] as const).map((kind) => ({ kind, count: 1 })));
      const kept = undo.move();
      let run = 0;
      return {
        async measure() {
          const results: WaveResult[] = [];
          for (const round of roundsOf(run, size)) results.push(...(await node.ask(round)));
          run += 1;
          return peerValues(results, sizes);
        },
        [Symbol.asyncDispose]: () => kept.disposeAsync(),
      };
    },
  };
}

/**
 * The waves of one run, in rounds that each begin on an empty node. The kubelet lists containers once a second, so pods
 * that simply followed each other would all wait about equally long for the next listing, which can be anything from
 * 0 to 1 s. That is why the pauses between single pods are spread evenly over a second. The previous pod is the
 * reference, because it started at a listing. The wall clock won't do, because the listings drift against it.
 */
export function roundsOf(run: number, { singles, many }: Size): WaveOrder[][] {
  const first = Math.random();
  const oneByOne = Array.from({ length: singles }, (_, round) => {
    const delayMs = ((first + round) / singles) * 1_000;
    return rotated(ALL_KINDS, run * singles + round).map((kind) => ({ kind, count: 1, delayMs }));
  });
  const atOnce = rotated(COSTED_KINDS, run).map((kind): WaveOrder[] => [
    { kind, count: many, withCosts: true },
  ]);
  return [...oneByOne, ...atOnce];
}

function rotated(kinds: readonly PodKind[], steps: number): PodKind[] {
  const at = steps % kinds.length;
  return [...kinds.slice(at), ...kinds.slice(0, at)];
}

function methodOf({ singles, many }: Size): string {
  const { openbao, 'vault-k8s': injector } = servers;
  return (
    'kubernetes-vault is installed with `setup`, [as in the installation guide](../docs/start/install.md), on the ' +
    'single node of the end-to-end tests. Vault runs outside the cluster, in memory, with TLS and an audit log. ' +
    'Each app gets the same secret as a file, requests 128 MiB of memory and no CPU, and does nothing else.\n\n' +
    '- **The default pod** requests its secret with an annotation, and uses its namespace’s role. The admission ' +
    'policies add the sidecar.\n' +
    '- **The pod with rollouts** also has `vault-on-change: rollout`, so its init container exits. It belongs to ' +
    'no workload, so the leader’s work for rollouts is measured separately, in the `mix` scenarios.\n' +
    `- **The Vault Agent Injector** (vault-k8s ${injector.version}) adds OpenBao ${openbao.version}’s fork of ` +
    'Vault Agent as both an init container and a sidecar. It keeps its defaults, except for the CPU requests and ' +
    'limits, with which only a few pods would fit on the node. The admission policies ignore its pods.\n' +
    '- **The empty init container** is the floor. It runs `node --version` and fetches no secret, which shows ' +
    'what any init container costs.\n' +
    '- **The closed pod** is a default pod that no other pod can reach: the node drops the packets to its port, ' +
    'as a NetworkPolicy would. Its log must show that it received its push over a reverse connection.\n\n' +
    `The kinds of pod take turns, in a rotating order. For each kind, a run takes the mean of ${singles} pods ` +
    'that start one by one, at times spread evenly over the kubelet’s one-second cycle. That cycle makes single ' +
    'pods [differ by up to a second](../docs/adr/0018-native-sidecar.md#when-the-app-starts). The run then starts ' +
    `${many} pods at once.\n\n` +
    '- **Time** is measured from the request that creates the first pod until a watch shows the last app running.\n' +
    '- **CPU time** covers the whole machine, including Kubernetes, Vault and the controllers, until 6 s after ' +
    'that.\n' +
    '- **Requests** are those in the audit log during the same time, except for the controllers’ routine lookups ' +
    'of their own token.\n' +
    '- **Memory** is the private memory of any container that is still running besides the app.\n' +
    '- **Reserved resources** are the pod’s resource requests in a dry run, added up as the scheduler does, minus ' +
    'the app’s own requests. For this figure, the Injector keeps all of its defaults.\n' +
    '- **Image sizes** are after compression with gzip. The agent’s image contains only its binary and a shell.'
  );
}

/** What a node pulls for a pod that is the first of its kind. */
async function imageSizes(lab: Lab, agent: string): Promise<ImageSizes> {
  const ours = builtArchives().find((archive) => basename(archive) === 'kubernetes-vault-init.tar');
  if (ours === undefined) throw new Error('the image of the init container was not built');
  const images = [ours, agent].map(async (archive) => {
    return { name: '', archive, layers: await unpackArchive(archive, lab.folder()) };
  });
  const sizes = measured(await Promise.all(images)).map(({ layers }) =>
    layers.reduce((sum, { gzip }) => sum + gzip / 1e6, 0),
  );
  return { ours: sizes[0] ?? Number.NaN, agent: sizes[1] ?? Number.NaN };
}
