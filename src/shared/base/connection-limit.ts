import type { Agent } from 'node:http';

/** The part of a socket that is needed here. */
export interface LimitedSocket {
  readonly remoteAddress?: string | undefined;
  once(event: 'close', listener: () => void): unknown;
  destroy(): unknown;
}

interface ConnectionLimit extends Disposable {
  add(member: LimitedSocket): void;
}

/**
 * Keeps at most `most` connections. Above that, it closes the oldest connection of the address that
 * has the most. Peers have few connections, so a client that opens many only loses its own, and
 * dead connections do not block new ones.
 */
export function connectionLimit(most: number): ConnectionLimit {
  /** By address, the oldest first. */
  const byAddress = new Map<string, Set<LimitedSocket>>();
  let size = 0;
  const remove = (address: string, member: LimitedSocket) => {
    const members = byAddress.get(address);
    if (!members?.delete(member)) return;
    size -= 1;
    if (members.size === 0) byAddress.delete(address);
  };
  return {
    add(member) {
      const address = member.remoteAddress ?? '';
      const members = byAddress.get(address) ?? new Set();
      byAddress.set(address, members.add(member));
      size += 1;
      member.once('close', () => remove(address, member));
      if (size <= most) return;
      const [crowded, [oldest = member]] = [...byAddress].reduce((a, b) =>
        b[1].size > a[1].size ? b : a,
      );
      // The close event may come only after the next connection.
      remove(crowded, oldest);
      oldest.destroy();
    },
    [Symbol.dispose]() {
      for (const members of byAddress.values()) for (const member of members) member.destroy();
    },
  };
}

export function closeIdle({ freeSockets }: Agent): void {
  for (const socket of Object.values(freeSockets).flat()) socket?.destroy();
}
