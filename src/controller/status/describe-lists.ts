/** Shortens the lists that grow with the cluster, for both the page and the terminal. */
import { notShown, number } from './describe.ts';
import type { CountedList } from './status.ts';

/** More healthy entries than this would bury the problems, so they are only counted. */
const MAX_HEALTHY = 10;

export interface ShownList<Entry> {
  readonly entries: readonly Entry[];
  /** Sentences that count the other entries. */
  readonly notes: readonly string[];
}

export function shorten<Entry>(
  { count, healthy }: CountedList,
  all: readonly Entry[],
  words: { readonly noun: string; readonly areHealthy: string },
): ShownList<Entry> {
  const counted = healthy > MAX_HEALTHY ? healthy : 0;
  const entries = all.slice(0, count - counted);
  const notes = [
    notShown(count - counted - entries.length, words.noun),
    counted > 0 &&
      `${number(counted)} ${words.noun}s ${words.areHealthy}. To see one, filter by its name.`,
  ];
  return { entries, notes: notes.filter((note) => typeof note === 'string') };
}
