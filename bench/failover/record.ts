import { percentile } from '../report/statistics.ts';

/** The record of one pod. Times are milliseconds on the machine's monotonic clock. */
export interface PodRecord {
  /** When the benchmark began to send the status that says that its init container runs. */
  readonly startSent: number;
  /** Every push to it, in order, with the address of its sender. */
  readonly pushes: readonly { readonly at: number; readonly by: string }[];
}

/** The records of all pods until `endedAt`. */
export interface RunRecord {
  readonly pods: readonly PodRecord[];
  readonly endedAt: number;
}

/** A part of a run: from a fault of a controller until the next one. */
export interface Stretch {
  readonly from: number;
  readonly to: number;
}

/** The results of the pods that waited at any time in a stretch. Times are in milliseconds. */
export interface Silence {
  /** The longest wait of these pods, from the status to the first push. */
  readonly longestWait: number;
  /** The 99th percentile of these waits. */
  readonly p99Wait: number;
  /** Second and further pushes to a pod in the stretch. */
  readonly duplicates: number;
}

/** @throws RangeError when no pod waited */
export function silenceIn(record: RunRecord, stretch: Stretch): Silence {
  const { from, to } = stretch;
  const waits = waitingIn(record, stretch).map(({ since, until }) => until - since);
  const repeated = record.pods.flatMap(({ pushes }) => pushes.slice(1));
  return {
    longestWait: percentile(waits, 100),
    p99Wait: percentile(waits, 99),
    duplicates: repeated.filter(({ at }) => at >= from && at < to).length,
  };
}

/** The times of the pods that waited at any time in the stretch. */
function waitingIn({ pods, endedAt }: RunRecord, { from, to }: Stretch) {
  return pods
    .map(({ startSent, pushes }) => ({ since: startSent, until: pushes[0]?.at ?? endedAt }))
    .filter(({ since, until }) => since < to && until >= from);
}

/** When a push came after `from` from another address than that one. Undefined if there was none. */
export function firstPush(
  pods: readonly PodRecord[],
  from: number,
  butFrom: string,
): number | undefined {
  const times = pods
    .flatMap(({ pushes }) => pushes)
    .filter(({ at, by }) => at >= from && by !== butFrom)
    .map(({ at }) => at);
  return times.length === 0 ? undefined : Math.min(...times);
}

/** The number of pods without a push. */
export function unserved(pods: readonly PodRecord[]): number {
  return pods.filter(({ pushes }) => pushes.length === 0).length;
}
