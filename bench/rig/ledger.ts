/**
 * An init container that has not ended by then is one that did not get its credential, to a
 * controller, which is to push again: no fault of its own if the rig was late.
 */
const PROOF_WITHIN_MS = 30_000;

/** One pod's delivery. Times are milliseconds on the machine's monotonic clock, and NaN until then. */
export class Delivery {
  /** When the status that says Running began to be sent, and when the API server had taken it. */
  startSent = Number.NaN;
  startTaken = Number.NaN;
  /** When each push was received. */
  readonly pushes: number[] = [];
  /** When the API server had taken the report that the init container has ended. */
  endTaken = Number.NaN;
}

export interface Summary {
  /** Pods without a push. */
  readonly lost: number;
  /** Pushes beyond each pod's first, but for those that a late end called for, and pushes to no pod. */
  readonly duplicates: number;
  /** From the sending of the status write to the push received, one a pod, in ms. */
  readonly fromSent: readonly number[];
  /** The same from the API server's answer to the write; below zero where the push was faster. */
  readonly fromTaken: readonly number[];
  /** The longest that a report of an ended init container came after its push, in ms: the rig's own delay. */
  readonly slowestEnd: number;
  /** From the first status write sent to the last first push received, in ms. */
  readonly totalMs: number;
  /** When the last first push was received, on the machine's monotonic clock. */
  readonly lastPushAt: number;
}

/** @param strays the number of pushes to an address that none of these pods has */
export function summarise(all: readonly Delivery[], strays: number): Summary {
  const pushed = all.filter(({ pushes }) => pushes.length > 0);
  const lastPushAt = pushed.length === 0 ? Number.NaN : Math.max(...pushed.map(firstPush));
  return {
    lost: all.length - pushed.length,
    duplicates: pushed.flatMap(unneededPushes).length + strays,
    fromSent: pushed.map((one) => firstPush(one) - one.startSent),
    fromTaken: pushed.map((one) => firstPush(one) - one.startTaken),
    slowestEnd: Math.max(0, ...pushed.map((one) => one.endTaken - firstPush(one))),
    lastPushAt,
    totalMs: lastPushAt - Math.min(...all.map(({ startSent }) => startSent)),
  };
}

function firstPush({ pushes }: Delivery): number {
  return pushes[0] ?? Number.NaN;
}

function unneededPushes(delivery: Delivery): number[] {
  const dueAt = firstPush(delivery) + PROOF_WITHIN_MS;
  return delivery.pushes.slice(1).filter((at) => at < dueAt || delivery.endTaken < dueAt);
}
