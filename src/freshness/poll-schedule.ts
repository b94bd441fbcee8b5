import { FairQueue } from '../delivery/fair-queue.ts';
import type { ServedPod } from './running-pod.ts';

/** How long a sidecar is left alone after a question, unless there is a sign of a change. */
const REST_MS = 30_000;
/** Questions a second. Those to healthy sidecars are what the leader pays all the time (docs/adr/0025). */
const BUDGET = { signalled: 20, troubled: 20, others: 10 };

/** Decides which sidecars to ask next. Each kind has a budget of its own, so that none can starve another. */
export class Rounds {
  /** Fair, because anyone who may write Events in a namespace can send signals. */
  readonly #signalled = new FairQueue<ServedPod>();
  /** By UID, with the time of the last question, the earliest first. */
  readonly #troubled = new Map<string, number>();
  readonly #healthy = new Map<string, number>();
  readonly #notYetPolled = new Set<string>();

  /** How many sidecars still wait for their first question. */
  get notYetPolled(): number {
    return this.#notYetPolled.size;
  }

  /** All sidecars have been asked since then (ms, monotonic), except the `notYetPolled`. */
  get askedSince(): number {
    const [[troubled = Infinity], [healthy = Infinity]] = [
      this.#troubled.values(),
      this.#healthy.values(),
    ];
    return Math.min(troubled, healthy);
  }

  add({ uid }: ServedPod): void {
    this.#notYetPolled.add(uid);
  }

  /** There is a sign that the sidecar has something new to say. */
  signal(pod: ServedPod): void {
    this.#signalled.add(pod);
  }

  /** Puts the sidecar at the end of its round. */
  asked({ uid }: ServedPod, isTroubled: boolean, now: number): void {
    this.#leave(uid);
    (isTroubled ? this.#troubled : this.#healthy).set(uid, now);
  }

  remove(pod: ServedPod): void {
    this.#leave(pod.uid);
    this.#signalled.remove(pod);
  }

  /** The UIDs of the pods to ask in this second. Their turns come again until `asked` is called. */
  next(now: number, isBeingAsked: (uid: string) => boolean): Set<string> {
    const chosen = new Set<string>();
    for (let turns = 0; turns < BUDGET.signalled; turns += 1) {
      const pod = this.#signalled.take(() => true);
      if (pod !== undefined) chosen.add(pod.uid);
    }
    const choose = (most: number, uids: Iterable<string>) => {
      const full = chosen.size + most;
      for (const uid of uids) {
        if (chosen.size === full) break;
        if (!isBeingAsked(uid)) chosen.add(uid);
      }
      return full - chosen.size;
    };
    choose(BUDGET.troubled, rested(this.#troubled, now));
    const left = choose(BUDGET.others, this.#notYetPolled);
    choose(left, rested(this.#healthy, now));
    return chosen;
  }

  #leave(uid: string): void {
    for (const round of [this.#troubled, this.#healthy, this.#notYetPolled]) round.delete(uid);
  }
}

function* rested(round: ReadonlyMap<string, number>, now: number): Generator<string> {
  for (const [uid, askedAt] of round) {
    if (askedAt + REST_MS > now) return;
    yield uid;
  }
}
