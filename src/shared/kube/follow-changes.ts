/** Follows a collection that can be large, and whose follower keeps its own state for each object. */
import type { Timing } from '../base/clock.ts';
import { asKubeError } from './api/kube-error.ts';
import { listEach } from './collections.ts';
import { brokenWatch, type Collection, type WatchEvent, watchOnce } from './list-watch.ts';
import type { Retries } from './retries.ts';

/** A new list recovers from what no watch reports, such as an API server that was restored from a backup. */
const RELIST_MS = 8 * 60_000;
const PROVEN_AFTER_MS = 1_000;

interface Follower<T, Key> extends Timing {
  readonly collection: Collection<T>;
  readonly retries: Retries;
  /** What is needed to remove the object. Its `uid` identifies it. */
  readonly keyOf: (object: T) => Key;
  /** Is also called for an unchanged object, with each list. */
  readonly onSet: (object: T) => void;
  readonly onDelete: (key: Key) => void;
  readonly onListed: () => void;
}

/** @throws the KubeError on which `retries` gives up; the signal's reason */
export async function followChanges<T, Key extends { readonly uid: string }>(
  follower: Follower<T, Key>,
  signal: AbortSignal,
): Promise<never> {
  const { collection, retries, clock, random, keyOf, onSet, onDelete } = follower;
  const known = new Map<string, Key>();
  const set = (object: T): string => {
    const key = keyOf(object);
    known.set(key.uid, key);
    onSet(object);
    return key.uid;
  };
  const remove = (key: Key) => known.delete(key.uid) && onDelete(key);

  const listAndWatch = async () => {
    const missing = new Map(known);
    let version = await listEach(collection, {}, (one) => missing.delete(set(one)), signal);
    missing.forEach(remove);
    follower.onListed();
    const onEvent = (event: WatchEvent<T>) => {
      version = event.version;
      if (event.object && event.type === 'DELETED') remove(keyOf(event.object));
      else if (event.object) set(event.object);
    };
    const onProven = () => retries.succeeded();
    for (const relistAt = clock.now() + RELIST_MS; clock.now() < relistAt;) {
      const startedAt = clock.now();
      const watch = { clock, random, version, provenAfterMs: PROVEN_AFTER_MS, onProven, onEvent };
      const { error } = await watchOnce(collection, watch, signal);
      if (error) throw error;
      if (clock.now() < startedAt + PROVEN_AFTER_MS)
        throw brokenWatch(collection, 'the watch ended immediately');
    }
  };
  for (;;) {
    await listAndWatch().catch((error: unknown) => {
      signal.throwIfAborted();
      return retries.pauseAfter(asKubeError(error), signal);
    });
  }
}
