import type { Entry, HardState, Snapshot } from '../raft-messages.ts';

/** The state that a server must never lose while it keeps its id. */
export interface KeptState {
  readonly hardState: HardState;
  readonly snapshot: Snapshot | undefined;
  /** Without gaps. They may start before the end of the snapshot. */
  readonly entries: readonly Entry[];
}

export const NOTHING_KEPT: KeptState = {
  hardState: { term: 0, votedFor: undefined },
  snapshot: undefined,
  entries: [],
};

/** Whether the server is new: it has no log, and knows of no term. */
export function isNothing({ hardState, snapshot, entries }: KeptState): boolean {
  return hardState.term === 0 && snapshot === undefined && entries.length === 0;
}

/** Whether it has a list of servers. A server that has only voted has none. */
export function hasConfiguration({ snapshot, entries }: KeptState): boolean {
  return snapshot !== undefined || entries.some(({ kind }) => kind === 'configuration');
}

/** An atomic change of the state. Its parts are applied in this order. */
export interface StateChange {
  readonly hardState?: HardState;
  /** Replaces the snapshot before. */
  readonly snapshot?: Snapshot;
  /** Removes the entries after this index. */
  readonly truncateAfter?: number;
  readonly append?: readonly Entry[];
  /** Removes the entries up to this index. */
  readonly discardThrough?: number;
}

/** @throws RangeError for entries that would leave a gap */
export function withChange(state: KeptState, change: StateChange): KeptState {
  const { truncateAfter = Number.POSITIVE_INFINITY, discardThrough = 0, append = [] } = change;
  const kept = between(state.entries, 0, truncateAfter);
  checkContiguous([...kept.slice(-1), ...append]);
  const entries = kept.concat(append);
  return {
    hardState: change.hardState ?? state.hardState,
    snapshot: change.snapshot ?? state.snapshot,
    entries: between(entries, discardThrough, Number.POSITIVE_INFINITY),
  };
}

/** The entries after `after`, up to `last`. */
function between(entries: readonly Entry[], after: number, last: number): Entry[] {
  const first = entries[0]?.index ?? 0;
  return entries.slice(Math.max(0, after + 1 - first), Math.max(0, last + 1 - first));
}

function checkContiguous(entries: readonly Entry[]): void {
  for (const [position, { index }] of entries.entries()) {
    const before = entries[position - 1];
    if (before !== undefined && index !== before.index + 1) {
      throw new RangeError(`entry ${index} after entry ${before.index}`);
    }
  }
}
