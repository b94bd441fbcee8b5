import type { Cancel, Clock } from '../../base/clock.ts';

/** How long a busy server may take to accept a watch, or to send the next part of an answer. */
export const BUSY_MS = 5_000;
/**
 * The additional silence that a request is allowed after none, one, or more requests of its name were ended. The
 * last exceeds the deadline of every request, so even the slowest list finishes at its third attempt.
 */
const GRACE_MS = [0, 15_000, 60_000];
/** Longer than the last grace, so that the grace stays for as long as an overload lasts. */
const REMEMBERED_MS = 120_000;

export interface OpenRequest extends Disposable {
  /** Data has arrived, and silence is normal for the next `quietMs`. */
  heard(quietMs: number): void;
}

interface Entry {
  readonly name: string;
  readonly abort: (reason: Error) => void;
  /** Monotonic, in milliseconds. */
  quietUntil: number;
  /** Set while the request is suspected of being dead, and a timer is about to end it. */
  cancelEnd: Cancel | undefined;
}

/**
 * Ends requests whose connections are probably dead, so that their owners repeat them at once.
 *
 * A connection can go silent without breaking, such as behind a proxy, and a failed request to the same server is a
 * sign of that. But an overloaded server looks the same, and there every repeat starts its work again. So a repeat
 * gets more time than the request that it replaces.
 */
export class OpenRequests {
  readonly #clock: Clock;
  readonly #open = new Set<Entry>();
  /** By the name of the request: how many were ended in a row, and when the last one was. */
  readonly #ended = new Map<string, { readonly count: number; readonly at: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(name: string, abort: Entry['abort']): OpenRequest {
    const clock = this.#clock;
    const entry: Entry = { name, abort, quietUntil: clock.now() + BUSY_MS, cancelEnd: undefined };
    this.#open.add(entry);
    return {
      heard(quietMs) {
        entry.cancelEnd?.();
        entry.cancelEnd = undefined;
        entry.quietUntil = clock.now() + quietMs;
      },
      [Symbol.dispose]: () => {
        entry.cancelEnd?.();
        this.#open.delete(entry);
      },
    };
  }

  /** A request that was sent at `sentAt` has failed. Those that were already overdue then end after their grace. */
  suspectSilentSince(sentAt: number): void {
    const now = this.#clock.now();
    for (const [name, { at }] of this.#ended)
      if (at + REMEMBERED_MS < now) this.#ended.delete(name);
    const suspects = [...this.#open]
      .filter(({ quietUntil, cancelEnd }) => quietUntil < sentAt && cancelEnd === undefined)
      .map((entry) => ({ entry, count: this.#ended.get(entry.name)?.count ?? 0 }));
    for (const { entry, count } of suspects) {
      const endAt = entry.quietUntil + (GRACE_MS[Math.min(count, GRACE_MS.length - 1)] ?? 0);
      if (endAt <= now) this.#end(entry, count);
      else entry.cancelEnd = this.#clock.callAt(endAt, () => this.#end(entry, count));
    }
  }

  #end(entry: Entry, endedBefore: number): void {
    this.#open.delete(entry);
    this.#ended.set(entry.name, { count: endedBefore + 1, at: this.#clock.now() });
    entry.abort(new Error('nothing heard since before another request to the API server failed'));
  }
}
