import { isHeartbeat } from '../core/replicating.ts';
import type { Request } from '../raft-messages.ts';
import {
  type Answer,
  type ConnectionDeps,
  openConnection,
  type RaftConnection,
  TransportError,
} from './connection.ts';

/** Sends requests to other servers. */
export interface RaftClient extends Disposable {
  /**
   * Sends a request to the server at `address` (host and port), and resolves with its answer.
   * Requests of the same kind to one server keep their order. Heartbeats never wait for other requests.
   * @throws TransportError
   */
  send(address: string, request: Request): Promise<Answer>;
}

export interface RaftClientDeps extends ConnectionDeps {
  /** The longest time for an answer. For a snapshot: for each 256 KiB. */
  readonly timeoutMs: number;
}

/** hashicorp's DefaultTimeoutScale. */
const SNAPSHOT_BYTES_PER_TIMEOUT = 256 * 1_024;

type Lane = 'heartbeats' | 'appends' | 'others';

/**
 * Keeps up to three connections to each server, so that appends to a slow disk delay neither heartbeats nor elections.
 * Each snapshot has its own connection.
 */
export function raftClient(deps: RaftClientDeps): RaftClient {
  const { timeoutMs } = deps;
  let isClosed = false;
  const connections = new Map<string, RaftConnection>();
  const snapshots = new Set<RaftConnection>();
  const connectionTo = (address: string, lane: Lane): RaftConnection => {
    const name = `${lane} ${address}`;
    const known = connections.get(name);
    if (known !== undefined && !known.hasEnded()) return known;
    // Most old addresses are never used again.
    for (const [past, { hasEnded }] of connections) if (hasEnded()) connections.delete(past);
    const opened = openConnection(deps, address);
    connections.set(name, opened);
    return opened;
  };
  const sendSnapshot = async (address: string, request: Request, bytes: number) => {
    const connection = openConnection(deps, address);
    snapshots.add(connection);
    const scale = Math.max(1, Math.ceil(bytes / SNAPSHOT_BYTES_PER_TIMEOUT));
    try {
      return await connection.send(request, timeoutMs * scale);
    } finally {
      connection.close();
      snapshots.delete(connection);
    }
  };
  return {
    async send(address, request) {
      if (isClosed) throw new TransportError('closed', address, 'this client is closed');
      if (request.kind === 'install-snapshot') {
        return sendSnapshot(address, request, request.data.length);
      }
      return connectionTo(address, laneOf(request)).send(request, timeoutMs);
    },
    [Symbol.dispose]() {
      isClosed = true;
      for (const connection of [...connections.values(), ...snapshots]) connection.close();
    },
  };
}

function laneOf(request: Request): Lane {
  if (isHeartbeat(request)) return 'heartbeats';
  return request.kind === 'append-entries' ? 'appends' : 'others';
}
