/**
 * Long work must make room for other work on the same thread. Renewing the Lease takes several turns of the event loop, and
 * a standby takes over from a leader that hangs for a second.
 */
import { type Clock, pause } from './clock.ts';

const SLICE_MS = 20;

/**
 * Work that fits into one slice is done before this call returns, unless it returns a promise, which is awaited.
 * @throws the signal's reason, if it aborts between two slices
 */
export async function forEachInSlices<Item>(
  clock: Clock,
  items: Iterable<Item>,
  work: (item: Item) => unknown,
  signal?: AbortSignal,
): Promise<void> {
  let endsAt = clock.now() + SLICE_MS;
  for (const item of items) {
    const result = work(item);
    if (result instanceof Promise) await result;
    if (clock.now() < endsAt) continue;
    await pause(clock, 0, signal);
    endsAt = clock.now() + SLICE_MS;
  }
}

/** Pauses whenever the reader has worked for a slice. Node would pass on up to 2 MiB from a socket in one turn. */
export async function* readInSlices<Chunk>(
  clock: Clock,
  chunks: AsyncIterable<Chunk>,
): AsyncGenerator<Chunk, void> {
  let busyMs = 0;
  for await (const chunk of chunks) {
    const since = clock.now();
    yield chunk;
    busyMs += clock.now() - since;
    if (busyMs < SLICE_MS) continue;
    await new Promise((resolve) => setImmediate(resolve));
    busyMs = 0;
  }
}
