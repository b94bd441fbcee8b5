import { bootstrapped } from '../core/configuration.ts';
import type { ConfChange, RaftResult, RaftStatus } from '../core/raft-io.ts';
import { isNothing, type KeptState } from '../storage/kept-state.ts';
import { startRaftServer } from '../transport/raft-server.ts';
import { WIRE_LIMITS } from '../wire/readers.ts';
import {
  answer,
  createRunningNode,
  feedRaft,
  halt,
  hasHalted,
  nodeStatusOf,
  type RaftNodeDeps,
  type RunningNode,
  wakeInTime,
} from './running-node.ts';

/** A running server of a Raft cluster, with its disk and its port. */
export interface RaftNode {
  readonly id: string;
  /**
   * The present status. `leadsUntil` is only set when everything it depends on is on our own disk. After a stop, the
   * node is a follower without a leader.
   */
  status(): RaftStatus;
  change(change: ConfChange): RaftResult;
  /** Hands over to `to`, or to the voter with the longest log. */
  transfer(to?: string): RaftResult;
  /** The leader's process has ended, so there is no need to wait for the election timeout. */
  onLeaderExit(leader: string): void;
  /** Stops sending at once. Resolves when the storage is closed. Never rejects. */
  stop(): Promise<void>;
}

/**
 * Starts a server with the state in `storage`. Nothing that depends on a write is sent before the write is on the disk.
 * @throws StorageError; what `listen` throws
 */
export async function startRaftNode(deps: RaftNodeDeps): Promise<RaftNode> {
  const { storage } = deps;
  try {
    const running = createRunningNode(deps, await beginning(deps));
    await startServer(running);
    return nodeOf(running);
  } catch (error) {
    await storage.close().catch(() => undefined);
    throw error;
  }
}

async function beginning({ storage, bootstrap, address }: RaftNodeDeps): Promise<KeptState> {
  const { restored, serverId } = storage;
  if (!bootstrap || !isNothing(restored)) return restored;
  const first = bootstrapped(serverId, address);
  await storage.save({ hardState: first.hardState, append: first.entries });
  return first;
}

async function startServer(running: RunningNode): Promise<void> {
  const { storage, streams, address, listen, report } = running.deps;
  const server = await startRaftServer({
    streams,
    self: { id: storage.serverId, address },
    limits: WIRE_LIMITS,
    listen,
    handle: (received) => answer(running, received),
    report: (each) => {
      if (!hasHalted(running)) report(each);
    },
  });
  // A request that came at once may already have met a failing disk.
  if (hasHalted(running)) server[Symbol.dispose]();
  else running.server = server;
  wakeInTime(running);
}

const NOT_LEADER: RaftResult = { kind: 'refused', why: 'not-leader' };

function nodeOf(running: RunningNode): RaftNode {
  return {
    id: running.deps.storage.serverId,
    status: () => nodeStatusOf(running),
    change: (change) => feedRaft(running, { kind: 'change', change }) ?? NOT_LEADER,
    transfer: (to) =>
      feedRaft(running, to === undefined ? { kind: 'transfer' } : { kind: 'transfer', to }) ??
      NOT_LEADER,
    onLeaderExit: (leader) => void feedRaft(running, { kind: 'leader-gone', leader }),
    stop: () => halt(running),
  };
}
