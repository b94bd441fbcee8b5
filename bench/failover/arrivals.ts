import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../test/support/until.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import type { BenchPod } from '../rig/pods.ts';
import { createBackground } from '../rig/pool.ts';
import { type PodRecord, type RunRecord, unserved } from './record.ts';
import type { Stage } from './stage.ts';

/** From one pod's arrival to the next one's, however long each takes. */
const EVERY_MS = 50;
/** The most reports of ended init containers at once. */
const ENDING_AT_ONCE = 32;
const SERVED_WITHIN_MS = 30_000;
const SETTLE_MS = 1_000;

/** Pods that keep arriving, whatever happens to the controllers. */
export interface Arrivals {
  /** What has happened so far. */
  readonly pods: readonly PodRecord[];
  /** Rejects when the test rig fails, or a push is malformed. */
  readonly failed: Promise<never>;
  /** Stops the arrivals. Waits for the remaining pushes, and then a moment for unneeded ones. */
  end(): Promise<RunRecord>;
}

interface Arrived {
  readonly pod: BenchPod;
  startSent: number;
  readonly pushes: { readonly at: number; readonly by: string }[];
}

export function startArrivals({ rig, receiver, nextPod }: Stage): Arrivals {
  const { kubelet } = rig;
  const arrived = new Map<string, Arrived>();
  const pods: Arrived[] = [];
  const failure = Promise.withResolvers<never>();
  let isOver = false;
  failure.promise.catch(() => {
    isOver = true;
  });
  const ending = createBackground(ENDING_AT_ONCE, (pod: BenchPod) => kubelet.reportRunning(pod));
  const arrive = async (pod: BenchPod) => {
    await kubelet.create(pod);
    const entry: Arrived = { pod, startSent: Number.NaN, pushes: [] };
    arrived.set(pod.ip, entry);
    await kubelet.reportStarted(pod, () => {
      entry.startSent = monotonicMs();
      pods.push(entry);
    });
  };
  receiver.listen(({ ip, by, at }) => {
    const entry = arrived.get(ip);
    if (entry === undefined) failure.reject(new Error(`a push to ${ip}, which no pod has`));
    else if (entry.pushes.push({ at, by }) === 1) ending.add(entry.pod);
  });
  const keepArriving = async () => {
    const underWay: Promise<void>[] = [];
    for (let due = monotonicMs() + EVERY_MS; !isOver; due += EVERY_MS) {
      underWay.push(arrive(nextPod()).catch(failure.reject));
      await sleep(Math.max(0, due - monotonicMs()));
    }
    await Promise.all(underWay);
  };
  const all = keepArriving();
  receiver.died.catch(failure.reject);
  return {
    pods,
    failed: failure.promise,
    async end() {
      isOver = true;
      await all;
      const isDone = () => unserved(pods) === 0;
      await until('all pods have a push', isDone, SERVED_WITHIN_MS).catch(() => undefined);
      await ending.drained();
      await Promise.race([sleep(SETTLE_MS), failure.promise]);
      return { pods, endedAt: monotonicMs() };
    },
  };
}
