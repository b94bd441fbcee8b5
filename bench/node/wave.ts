import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../e2e/support/eventually.ts';
import { kubectl } from '../../e2e/support/kubectl.ts';
import { podsOf } from '../../e2e/support/pods.ts';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { until } from '../../test/support/until.ts';
import { type ApiAccess, createApi } from '../rig/api.ts';
import { closeInitPort, requireReverseConnection } from './closed-port.ts';
import { type Costs, countCosts } from './costs.ts';
import { APP, admitted, injectedPod, NAMESPACE, PODS, type PodKind, SECRET } from './pod-kinds.ts';
import { type Reservation, reservationOf } from './reservation.ts';
import { type Sighting, wallClock, watchPods } from './sightings.ts';

/** Some pods that are created at the same moment. */
export interface WaveOrder {
  readonly kind: PodKind;
  readonly count: number;
  /** An extra wait after the previous wave's app was seen to run. */
  readonly delayMs?: number;
  /** Whether to count what they cost. */
  readonly withCosts?: true;
}

/** What became of them. */
export interface WaveResult {
  readonly kind: PodKind;
  /** How many had an init container that failed or ran again. */
  readonly faulty: number;
  /** From the first request to the last app that was seen to run, in milliseconds. */
  readonly allRun: number;
  readonly costs?: Costs & Reservation;
}

/** What all waves share. */
export interface Ground {
  readonly access: ApiAccess;
  readonly manifests: Readonly<Record<PodKind, KubeObject>>;
  readonly auditFile: string;
}

/** As many connections as pods that are ever posted at once. */
const CONNECTIONS = 64;
const RUN_WITHIN_MS = 180_000;
const GONE_WITHIN_MS = 120_000;
/** The time that the node gets to finish its work after a pod has started, or after the last one is gone from the API. */
const SETTLE_MS = { started: 300, gone: 1_000 };

/** Runs the waves one after the other. Their pods are removed together, because that takes as long as a start. */
export async function runWaves(
  ground: Ground,
  orders: readonly WaveOrder[],
): Promise<WaveResult[]> {
  const results: WaveResult[] = [];
  for (const order of orders) {
    await sleep(SETTLE_MS.started + (order.delayMs ?? 0));
    await using _closed = order.kind === 'closed' ? await closeInitPort() : undefined;
    results.push(await runWave(ground, order));
  }
  using api = createApi(ground.access, 1);
  await api.send('DELETE', PODS);
  await eventually('they are gone', noneLeft, GONE_WITHIN_MS);
  await sleep(SETTLE_MS.gone);
  return results;
}

/** Creates pods, waits until their apps run, and says how long that took. */
async function runWave(
  { access, manifests, auditFile }: Ground,
  { kind, count, withCosts }: WaveOrder,
): Promise<WaveResult> {
  const wave = randomUUID();
  const pod = structuredClone(manifests[kind]);
  pod.metadata.labels = { ...pod.metadata.labels, wave };
  const selector = `wave=${wave}`;
  const sightings = new Map<string, Sighting>();
  using api = createApi(access, CONNECTIONS);
  using watch = watchPods(access, selector, sightings);
  const endCount = withCosts && countCosts(auditFile);

  const start = wallClock();
  await Promise.all(
    Array.from({ length: count }, () => api.send('POST', PODS, JSON.stringify(pod))),
  );
  const allRun = () => sightings.size === count && [...sightings.values()].every(doesRun);
  await Promise.race([
    until(`${count} pods of the kind ${kind} run`, allRun, RUN_WITHIN_MS),
    watch.failed,
  ]);

  const pods = () => podsOf(NAMESPACE, selector);
  const costs = await endCount?.(await pods());
  if (kind === 'closed') await Promise.all((await pods()).map(requireReverseConnection));
  const seen = [...sightings.values()];
  return {
    kind,
    faulty: seen.filter(({ faulty }) => faulty).length,
    allRun: Math.max(...seen.map(({ appSeen = Number.NaN }) => appSeen)) - start,
    ...(costs && { costs: { ...costs, ...(await defaultReservation(kind, pod)) } }),
  };
}

/** The Injector's pods run here with less CPU than it requests by default. */
async function defaultReservation(kind: PodKind, pod: KubeObject): Promise<Reservation> {
  const { spec } = await admitted(kind === 'injector' ? injectedPod(SECRET, {}) : pod);
  return reservationOf(spec, APP);
}

async function noneLeft(): Promise<boolean> {
  return (await kubectl('get', 'pods', `--namespace=${NAMESPACE}`, '--output=name')) === '';
}

function doesRun({ appSeen }: Sighting): boolean {
  return appSeen !== undefined;
}
