import type { Occurrence } from './events-api.ts';

/** A notice that waits to be written. */
export interface QueuedEvent extends Occurrence {
  /** Identifies the Event: pod, reason and topic. */
  readonly key: string;
  /** It is delayed until then (ms, monotonic). */
  dueAt: number;
  /** Occurrences that the Event does not count yet. */
  count: number;
  attempts: number;
  readonly rank: number;
}

/**
 * Pods with a higher rank are written first and dropped last. A `correction` is a success after a
 * warning: without it, the pod's last Event would be untrue.
 */
export const EVENT_RANK = { normal: 0, patient: 1, usual: 2, correction: 3, urgent: 4 } as const;

interface WaitingPod {
  readonly uid: string;
  readonly entries: readonly [QueuedEvent, ...QueuedEvent[]];
  /** The highest rank of its entries. */
  readonly rank: number;
}

/** Not counting the pods with a correction or an urgent notice. */
const MAX_USUAL_PODS = 1_000;
export const MAX_QUEUED_PODS = 11_000;

/** The Events to write. Pods overtake each other, but the Events of one pod keep their order. */
export class EventQueue {
  readonly #pods = new Map<string, WaitingPod>();
  /** Pods by rank, so that a burst does not search the whole queue for each notice. */
  readonly #counts: number[] = Object.values(EVENT_RANK).map(() => 0);

  podsOfRank(rank: number): number {
    return this.#counts[rank] ?? 0;
  }

  entriesOf(uid: string): readonly QueuedEvent[] {
    return this.#pods.get(uid)?.entries ?? [];
  }

  /** An entry for the same Event is merged into the new one. Returns the entries dropped for it. */
  add(entry: QueuedEvent): readonly QueuedEvent[] {
    const { uid } = entry.notice.pod;
    const same = this.entriesOf(uid).findLast(({ key }) => key === entry.key);
    entry.firstAt = same?.firstAt ?? entry.firstAt;
    entry.count += same?.count ?? 0;
    entry.dueAt = Math.min(entry.dueAt, same?.dueAt ?? Infinity);
    const earlier = this.entriesOf(uid).filter((one) => one !== same);
    for (const one of earlier) one.dueAt = Math.min(one.dueAt, entry.dueAt);
    this.#set(uid, [...earlier, entry]);
    return this.#evictOverflow();
  }

  putBack(entry: QueuedEvent): void {
    const { uid } = entry.notice.pod;
    this.#set(uid, [entry, ...this.entriesOf(uid)]);
  }

  remove(uid: string, matches: (entry: QueuedEvent) => boolean): void {
    const others = this.entriesOf(uid).filter((entry) => !matches(entry));
    this.#set(uid, others);
  }

  /** The oldest pod of the highest rank that is due by `time`, or else the one that is due next. */
  next(time: number, skipped: ReadonlySet<string>): WaitingPod | undefined {
    let next: WaitingPod | undefined;
    let nextAt = Infinity;
    for (const pod of this.#pods.values()) {
      const at = Math.max(time, pod.entries[0].dueAt);
      const isBefore = at === nextAt ? pod.rank > (next?.rank ?? 0) : at < nextAt;
      if (isBefore && !skipped.has(pod.uid)) [next, nextAt] = [pod, at];
    }
    return next;
  }

  #set(uid: string, entries: readonly QueuedEvent[]): void {
    const before = this.#pods.get(uid);
    if (before !== undefined) this.#counts[before.rank] = this.podsOfRank(before.rank) - 1;
    const [first, ...others] = entries;
    if (first === undefined) return void this.#pods.delete(uid);
    const rank = Math.max(...entries.map((entry) => entry.rank));
    this.#counts[rank] = this.podsOfRank(rank) + 1;
    this.#pods.set(uid, { uid, entries: [first, ...others], rank });
  }

  #evictOverflow(): readonly QueuedEvent[] {
    const { size } = this.#pods;
    const usual =
      size - this.podsOfRank(EVENT_RANK.correction) - this.podsOfRank(EVENT_RANK.urgent);
    if (usual <= MAX_USUAL_PODS && size <= MAX_QUEUED_PODS) return [];
    const lowest = this.#counts.findIndex((count) => count > 0);
    for (const { uid, rank, entries } of this.#pods.values()) {
      if (rank !== lowest) continue;
      this.#set(uid, []);
      return entries;
    }
    return [];
  }
}

/** A map that forgets the entry that was set longest ago when it has more than `maxSize`. */
export class RecentMap<V> extends Map<string, V> {
  readonly #maxSize: number;

  constructor(maxSize: number) {
    super();
    this.#maxSize = maxSize;
  }

  override set(key: string, value: V): this {
    this.delete(key);
    const [oldest] = this.size < this.#maxSize ? [] : this.keys();
    if (oldest !== undefined) this.delete(oldest);
    return super.set(key, value);
  }
}
