import { setTimeout as sleep } from 'node:timers/promises';
import { APPS } from '../../e2e/support/apps.ts';
import { eventually } from '../../e2e/support/eventually.ts';
import { kubectl } from '../../e2e/support/kubectl.ts';
import { podsOf } from '../../e2e/support/pods.ts';
import { until } from '../../test/support/until.ts';
import { type Api, type ApiAccess, createApi } from '../rig/api.ts';
import { type Watch, watchLines } from '../rig/watch-lines.ts';
import { type Costs, countCosts } from './peers/costs.ts';
import { LABEL, type PodKind, podOf, type Template } from './pod-kinds.ts';
import { type Sighting, see } from './sightings.ts';

/** Some pods that are created at the same moment. */
export interface WaveOrder {
  readonly kind: PodKind;
  readonly count: number;
  /** Creates them when the wall clock is next that many milliseconds past a full second. */
  readonly phaseMs?: number;
  /** Whether to count what they cost. */
  readonly withCosts?: true;
}

/** What became of them. */
export interface WaveResult {
  /** How many had an init container that failed or ran again. */
  readonly faulty: number;
  /** From the first request to the last app that was seen to run, in milliseconds. */
  readonly allRun: number;
  readonly costs?: Costs;
}

/** What all waves share. */
export interface Ground {
  readonly access: ApiAccess;
  readonly template: Template;
  nextName(): string;
}

/** As many connections as pods that are ever posted at once. */
const CONNECTIONS = 64;
const RUN_WITHIN_MS = 180_000;
/** More than any one wave is known to have taken. */
const WATCHES = 10;
const GONE_WITHIN_MS = 120_000;
/** What the node does after the last pod is gone from the API is over by then: so long, and for each pod. */
const SETTLE_MS = 500;
const SETTLE_MS_PER_POD = 50;
const PODS = `/api/v1/namespaces/${APPS}/pods`;
const SELECTOR = encodeURIComponent(`${LABEL.name}=${LABEL.value}`);

/** Creates pods, waits until their apps run, says how long that took, and removes them. */
export async function runWave(ground: Ground, order: WaveOrder): Promise<WaveResult> {
  const { kind, count, phaseMs, withCosts } = order;
  const { access, template, nextName } = ground;
  const sightings = new Map<string, Sighting>();
  using api = createApi(access, CONNECTIONS);
  using watch = watchPods(access, sightings);
  const names = Array.from({ length: count }, nextName);
  const bodies = names.map((name) => [name, JSON.stringify(podOf(kind, name, template))] as const);
  const costs = withCosts && (await countCosts());
  if (phaseMs !== undefined) await sleep((phaseMs + 1_000 - (Date.now() % 1_000)) % 1_000);
  const posted = await post(api, bodies);
  const allRun = () => sightings.size === count && [...sightings.values()].every(doesRun);
  await Promise.race([until(`${count} pods run`, allRun, RUN_WITHIN_MS), watch.failed]);
  const cost = await costs?.(await podsOf(APPS, `${LABEL.name}=${LABEL.value}`));
  const result = { ...resultOf(posted, sightings), ...(cost && { costs: cost }) };
  await api.send('DELETE', `${PODS}?labelSelector=${SELECTOR}`);
  await eventually('they are gone', noneLeft, GONE_WITHIN_MS);
  await sleep(SETTLE_MS + count * SETTLE_MS_PER_POD);
  return result;
}

/**
 * Keeps the sightings up to date. An API server that is short of time ends the watch of a client:
 * the next one begins with all pods as they are.
 */
function watchPods(access: ApiAccess, sightings: Map<string, Sighting>): Watch {
  const { promise: failed, reject } = Promise.withResolvers<never>();
  failed.catch(() => {});
  const path = `${PODS}?watch=1&labelSelector=${SELECTOR}`;
  let [left, isOver] = [WATCHES, false];
  const open = () => {
    left -= 1;
    const watch = watchLines(access, path, (line) => see(sightings, line, wallClock()));
    watch.failed.catch((error) => {
      if (left === 0) reject(error);
      else if (!isOver) current = open();
    });
    return watch;
  };
  let current = open();
  return {
    failed,
    [Symbol.dispose]() {
      isOver = true;
      current[Symbol.dispose]();
    },
  };
}

async function noneLeft(): Promise<boolean> {
  const which = [`--namespace=${APPS}`, `--selector=${LABEL.name}=${LABEL.value}`];
  return (await kubectl('get', 'pods', ...which, '--output=name')) === '';
}

/** When each was sent, by its name. */
async function post(api: Api, bodies: readonly (readonly [string, string])[]) {
  const posted = new Map<string, number>();
  const creations = bodies.map(([name, body]) =>
    api.send('POST', PODS, body, () => posted.set(name, wallClock())),
  );
  await Promise.all(creations);
  return posted;
}

function resultOf(
  posted: ReadonlyMap<string, number>,
  sightings: ReadonlyMap<string, Sighting>,
): WaveResult {
  const all = [...sightings.values()];
  const last = Math.max(...all.map(({ appSeen = Number.NaN }) => appSeen));
  const allRun = last - Math.min(...posted.values());
  return { faulty: all.filter(({ faulty }) => faulty).length, allRun };
}

function doesRun({ appSeen }: Sighting): boolean {
  return appSeen !== undefined;
}

/** In milliseconds, with fractions. */
function wallClock(): number {
  return performance.timeOrigin + performance.now();
}
