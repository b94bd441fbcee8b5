import type { Message } from '../messages.ts';

/** A message for all members. Each member passes it on to a few others. */
export interface QueuedBroadcast {
  readonly message: Message;
  /** The member that it is about. Newer news of that member replace it. Undefined: a message of serf's layer. */
  readonly about: string | undefined;
  readonly bytes: number;
  readonly token: string | undefined;
}

interface Entry extends QueuedBroadcast {
  readonly number: number;
  readonly sent: number;
}

/** The messages to send now, and the tokens of those that have then been sent often enough. */
export interface TakenBroadcasts {
  readonly messages: readonly Message[];
  readonly finished: readonly string[];
}

/** The overhead of a compound message, for each part and in all. */
const BYTES_EACH = 2;
export const COMPOUND_BYTES = 2;

/**
 * The messages that wait to be sent. News of members come first, then those sent least often, the largest and the
 * newest. Each is sent a limited number of times (memberlist, TransmitLimitedQueue).
 */
export interface BroadcastQueue {
  readonly size: number;
  /** Returns the tokens of the messages that it replaces or drops. */
  add(broadcast: QueuedBroadcast): string[];
  /** Takes what fits into `bytes`. Each message is sent `limit` times at most. */
  take(bytes: number, limit: number): TakenBroadcasts;
}

export function broadcastQueue(most: number): BroadcastQueue {
  let entries: Entry[] = [];
  let added = 0;
  return {
    get size() {
      return entries.length;
    },
    add(broadcast) {
      const { about } = broadcast;
      const outdated = (entry: Entry) => about !== undefined && entry.about === about;
      const gone = entries.filter(outdated);
      if (gone.length > 0) entries = entries.filter((entry) => !outdated(entry));
      added += 1;
      entries.push({ ...broadcast, number: added, sent: 0 });
      entries.sort(inOrder);
      gone.push(...entries.splice(most));
      return tokensOf(gone);
    },
    take(bytes, limit) {
      const chosen = chooseThatFit(entries, bytes);
      const sent = chosen.map((entry) => ({ ...entry, sent: entry.sent + 1 }));
      const chosenOnes = new Set(chosen);
      entries = entries.filter((entry) => !chosenOnes.has(entry));
      entries.push(...sent.filter((entry) => entry.sent < limit));
      entries.sort(inOrder);
      return {
        messages: chosen.map(({ message }) => message),
        finished: tokensOf(sent.filter((entry) => entry.sent >= limit)),
      };
    },
  };
}

function chooseThatFit(entries: readonly Entry[], bytes: number): Entry[] {
  let left = bytes;
  return entries.filter((entry) => {
    const needs = entry.bytes + BYTES_EACH;
    if (needs > left) return false;
    left -= needs;
    return true;
  });
}

function inOrder(one: Entry, other: Entry): number {
  return (
    Number(one.about === undefined) - Number(other.about === undefined) ||
    one.sent - other.sent ||
    other.bytes - one.bytes ||
    other.number - one.number
  );
}

function tokensOf(entries: readonly Entry[]): string[] {
  return entries.flatMap(({ token }) => (token === undefined ? [] : [token]));
}
