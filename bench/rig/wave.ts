import { setTimeout as sleep } from 'node:timers/promises';
import { Delivery, type Summary, summarise } from './ledger.ts';
import { monotonicMs } from './monotonic.ts';
import type { BenchPod, Kubelet } from './pods.ts';
import { createBackground } from './pool.ts';
import type { Program } from './program.ts';
import type { Receiver } from './receiver.ts';

/** How many reports of ended init containers are under way at once, beside what is measured. */
const ENDING_AT_ONCE = 32;

/** Has every pod's start reported, at its own pace; resolves when all reports have been taken. */
export type Pace = <Pod>(
  pods: readonly Pod[],
  report: (pod: Pod) => Promise<void>,
) => Promise<void>;

export interface Wave {
  readonly kubelet: Pick<Kubelet, 'reportStarted' | 'reportRunning'>;
  readonly receiver: Pick<Receiver, 'listen' | 'died'>;
  readonly program: Pick<Program, 'died'>;
  readonly pods: readonly BenchPod[];
  readonly pace: Pace;
  /** When to give up on pods that get no push, in milliseconds from now. */
  readonly withinMs: number;
  /** How long pushes too many are waited for after everything has been delivered, in milliseconds. */
  readonly settleMs: number;
}

/**
 * Starts the init containers of some pods and follows each until it has been pushed to and has
 * ended. Pods that get no push in time are the summary's to show.
 * @throws when the program or the receiver dies, the API server refuses, or a push is malformed
 */
export async function runWave(wave: Wave): Promise<Summary> {
  const { kubelet, receiver, program } = wave;
  const pods = wave.pods.map((pod) => Object.assign(new Delivery(), pod));
  const podAt = new Map(pods.map((pod) => [pod.ip, pod]));
  const ending = createBackground(ENDING_AT_ONCE, async (pod: BenchPod & Delivery) => {
    await kubelet.reportRunning(pod);
    pod.endTaken = monotonicMs();
  });
  const allPushed = Promise.withResolvers<void>();
  let [waiting, strays] = [pods.length, 0];
  receiver.listen(({ ip, at }) => {
    const pod = podAt.get(ip);
    if (pod === undefined) strays += 1;
    if (pod?.pushes.push(at) !== 1) return;
    ending.add(pod);
    waiting -= 1;
    if (waiting === 0) allPushed.resolve();
  });
  const reported = wave.pace(pods, async (pod) => {
    await kubelet.reportStarted(pod, () => {
      pod.startSent = monotonicMs();
    });
    pod.startTaken = monotonicMs();
  });
  const delivered = Promise.all([reported, allPushed.promise]);
  const failure = [program.died, receiver.died];
  await Promise.race([delivered, sleep(wave.withinMs, undefined, { ref: false }), ...failure]);
  await ending.drained();
  await Promise.race([sleep(wave.settleMs), ...failure]);
  return summarise(pods, strays);
}
