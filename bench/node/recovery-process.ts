/** Starts pods on the node before their secrets exist, and writes those later: `on-node.ts` starts it there. */

import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { kubectl } from '../../e2e/support/kubectl.ts';
import { type PodSeen, podsOf } from '../../e2e/support/pods.ts';
import type { VaultLine } from '../../test/faults/rig/read-audit.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { until } from '../../test/support/until.ts';
import type { Values } from '../report/figure.ts';
import { median } from '../report/statistics.ts';
import { createApi } from '../rig/api.ts';
import { serveParent } from '../rig/serve-parent.ts';
import { type RecoveryOrder, WAITING_KINDS, type WaitingKind } from '../scenarios/recovery.ts';
import { requestsForPods } from './costs.ts';
import { FOLDER, injectedPod, NAMESPACE, ourPod, PODS, podWithRealSecret } from './pod-kinds.ts';
import { type SideBySide, startSideBySide } from './side-by-side.ts';
import { type Sighting, wallClock, watchPods } from './sightings.ts';

interface WaitingPod {
  readonly kind: WaitingKind;
  /** Also the name of its secret. */
  readonly name: string;
}

const MANIFESTS: Readonly<Record<WaitingKind, (secret: string) => KubeObject>> = {
  ours: (secret) => ourPod(`${FOLDER}/${secret}`),
  secret: podWithRealSecret,
  injector: (secret) => injectedPod(`${FOLDER}/${secret}`),
};
/** Longer than the five minutes that the kubelet may wait before it restarts a container. */
const RUN_WITHIN_MS = 360_000;

await serveParent<RecoveryOrder, Values>(async () => {
  const node = await startSideBySide();
  return { ...node, answer: (order) => measure(node, order) };
});

async function measure(node: SideBySide, order: RecoveryOrder): Promise<Values> {
  const run = randomUUID();
  const all = Array.from({ length: order.pods }).flatMap((_, index) =>
    WAITING_KINDS.map((kind) => ({ kind, name: `${kind}-${index}-${run}` })),
  );
  const sightings = new Map<string, Sighting>();
  using watch = watchPods(node.access, `run=${run}`, sightings);
  for (const pod of all) await createPod(node, pod, run);

  // The first half of the wait has the logins, which are not a cost of waiting.
  const halfMs = (order.waitSeconds * 1_000) / 2;
  await sleep(halfMs);
  const requests = await requestsDuring(node, halfMs);

  const recoveries = all.map(async (pod, index) => {
    await sleep((order.spreadSeconds * 1_000 * index) / all.length);
    const appSeen = () => sightings.get(pod.name)?.appSeen;
    if (appSeen()) throw new Error(`${pod.name} runs without its secret`);
    const writtenAt = wallClock();
    await writeSecret(node, pod);
    const ranAt = await until(`${pod.name} runs`, appSeen, RUN_WITHIN_MS);
    return { ...pod, seconds: (ranAt - writtenAt) / 1_000 };
  });
  const recovered = await Promise.race([Promise.all(recoveries), watch.failed]);

  const pods = await podsOf(NAMESPACE, `run=${run}`);
  await kubectl('delete', 'pods', '--all', `--namespace=${NAMESPACE}`);
  const kindOf = (pod?: PodSeen) => all.find(({ name }) => name === pod?.metadata.name)?.kind;
  // A request from none of these pods is from our controllers.
  const senders = requests.map(
    ({ request }) =>
      kindOf(pods.find(({ status }) => status.podIP === request.remote_address)) ?? 'ours',
  );
  const values = WAITING_KINDS.flatMap((kind) => {
    const times = recovered.filter((pod) => pod.kind === kind).map(({ seconds }) => seconds);
    const sent = senders.filter((sender) => sender === kind).length;
    return [
      [`${kind}-median`, median(times)],
      [`${kind}-slowest`, Math.max(...times)],
      [`${kind}-restarts`, restartsOf(pods.filter((pod) => kindOf(pod) === kind)) / order.pods],
      [`${kind}-requests`, sent / order.pods / (halfMs / 60_000)],
    ];
  });
  return Object.fromEntries(values);
}

async function createPod(node: SideBySide, { kind, name }: WaitingPod, run: string): Promise<void> {
  const pod = MANIFESTS[kind](name);
  const metadata = { ...pod.metadata, name, labels: { ...pod.metadata.labels, run } };
  await post(node, PODS, { ...pod, metadata });
}

async function writeSecret(node: SideBySide, { kind, name }: WaitingPod): Promise<void> {
  const data = { greeting: 'hello' };
  const secrets = `/api/v1/namespaces/${NAMESPACE}/secrets`;
  if (kind === 'secret') await post(node, secrets, { metadata: { name }, stringData: data });
  else await node.vault.request('POST', `${FOLDER}/${name}`, { data });
}

async function post({ access }: SideBySide, path: string, object: object): Promise<void> {
  using api = createApi(access, 1);
  await api.send('POST', path, JSON.stringify(object));
}

async function requestsDuring({ vault }: SideBySide, ms: number): Promise<VaultLine[]> {
  const requests = () => requestsForPods(readFileSync(vault.auditFile, 'utf8'));
  const before = requests().length;
  await sleep(ms);
  return requests().slice(before);
}

function restartsOf(pods: readonly PodSeen[]): number {
  return pods
    .flatMap(({ status }) => [
      ...(status.initContainerStatuses ?? []),
      ...(status.containerStatuses ?? []),
    ])
    .reduce((sum, { restartCount }) => sum + restartCount, 0);
}
