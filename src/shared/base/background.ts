import type { Clock } from './clock.ts';

/**
 * Runs a task until the result is disposed of, which aborts the task's signal. An error before that
 * is a bug, and ends the process.
 */
export function inBackground(task: (signal: AbortSignal) => Promise<unknown>): Disposable {
  const stop = new AbortController();
  task(stop.signal).catch((error: unknown) => {
    if (!stop.signal.aborted) throw error;
  });
  return { [Symbol.dispose]: () => stop.abort() };
}

/**
 * Waits for the task, or for `ms` if it takes longer. Then it goes on like a task of `inBackground`.
 * @throws the signal's reason
 */
export async function waitAtMost(
  clock: Clock,
  ms: number,
  task: Promise<unknown>,
  signal: AbortSignal,
): Promise<void> {
  const { promise: waited, resolve } = Promise.withResolvers<void>();
  const cancel = clock.callAt(clock.now() + ms, resolve);
  task.finally(resolve).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
  await waited;
  cancel();
  signal.throwIfAborted();
}

/** Lets one loop sleep until its next work is due, or until it is woken for new work. */
export class Sleeper {
  readonly #clock: Clock;
  #wake = () => {};

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * @param at ms, monotonic; Infinity to wait only for `wake`
   * @throws the signal's reason, as soon as it aborts
   */
  async until(at: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    await new Promise<void>((resolve) => {
      const wake = () => {
        cancel?.();
        signal.removeEventListener('abort', wake);
        resolve();
      };
      const cancel = at === Infinity ? undefined : this.#clock.callAt(at, wake);
      signal.addEventListener('abort', wake);
      this.#wake = wake;
    });
    signal.throwIfAborted();
  }

  wake(): void {
    this.#wake();
  }
}
