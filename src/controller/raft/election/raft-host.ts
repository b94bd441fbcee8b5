import { type Clock, pause } from '../../../shared/base/clock.ts';
import type { RaftNode } from '../consensus/node/raft-node.ts';
import type { ClusterName } from '../consensus/raft-messages.ts';
import { hasConfiguration } from '../consensus/storage/kept-state.ts';
import type { Storage } from '../consensus/storage/storage.ts';

export interface RaftHostDeps {
  /** Opens or creates this cluster's data, and deletes the data of other clusters. */
  readonly open: (cluster: ClusterName) => Promise<Storage>;
  /** Owns the storage from then on, and closes it if it cannot start. `failed`: the server has stopped by itself. */
  readonly start: (run: NodeRun) => Promise<RaftNode>;
  /** A server has started. */
  readonly started: () => void;
  readonly opened: (cluster: ClusterName, serverId: string, isEmpty: boolean) => void;
  /** Takes the reason why no server can run. Undefined: one runs again. */
  readonly trouble: (error: Error | undefined) => void;
  readonly clock: Clock;
}

export interface NodeRun {
  readonly storage: Storage;
  readonly cluster: ClusterName;
  readonly bootstrap: boolean;
  readonly failed: (error: Error) => void;
}

/** Runs the Raft server of this process: for one cluster at a time. */
export interface RaftHost {
  /** Undefined while none runs. */
  node(): RaftNode | undefined;
  open(cluster: ClusterName): void;
  run(cluster: ClusterName, bootstrap: boolean): void;
  /** Resolves when the server has stopped and its folder is closed. */
  stop(): Promise<void>;
}

/** The usual causes need a person, as a full disk or missing permissions, or another process, which has the port. */
const RETRY_MS = 5_000;

interface Host {
  readonly deps: RaftHostDeps;
  /** Aborts the present work when a newer call replaces it. */
  current: AbortController;
  storage: Storage | undefined;
  node: RaftNode | undefined;
  isInTrouble: boolean;
  /** The end of the queue: calls are carried out one after the other. */
  last: Promise<void>;
}

export function createRaftHost(deps: RaftHostDeps): RaftHost {
  const host: Host = {
    deps,
    current: new AbortController(),
    storage: undefined,
    node: undefined,
    isInTrouble: false,
    last: Promise.resolve(),
  };
  return {
    node: () => host.node,
    open: (cluster) => enqueue(host, (signal) => open(host, cluster, signal)),
    run: (cluster, bootstrap) => {
      const { signal } = host.current;
      host.last = host.last.then(() => run(host, { cluster, bootstrap }, signal));
    },
    stop() {
      enqueue(host, () => release(host));
      return host.last;
    },
  };
}

/** Queues `work`, in place of all earlier calls. */
function enqueue(host: Host, work: (signal: AbortSignal) => Promise<void>): void {
  host.current.abort();
  host.current = new AbortController();
  const { signal } = host.current;
  host.last = host.last.then(() => work(signal));
}

async function open(host: Host, cluster: ClusterName, signal: AbortSignal): Promise<void> {
  await release(host);
  const storage = await openWithRetry(host, cluster, signal);
  if (storage === undefined) return;
  host.storage = storage;
  const isEmpty = !hasConfiguration(storage.restored);
  if (!signal.aborted) host.deps.opened(cluster, storage.serverId, isEmpty);
}

/** Tries until it can be opened. Undefined: a newer call came first. */
async function openWithRetry(
  host: Host,
  cluster: ClusterName,
  signal: AbortSignal,
): Promise<Storage | undefined> {
  while (!signal.aborted) {
    try {
      return await host.deps.open(cluster);
    } catch (error) {
      inTrouble(host, error);
      await retryDelay(host, signal);
    }
  }
  return undefined;
}

async function run(host: Host, run: Omit<NodeRun, 'storage' | 'failed'>, signal: AbortSignal) {
  const { storage, deps } = host;
  if (storage === undefined || signal.aborted) return;
  host.storage = undefined;
  const failed = (error: unknown) => openAgain(host, run.cluster, signal, error);
  let node: RaftNode;
  try {
    node = await deps.start({ ...run, storage, failed });
  } catch (error) {
    return failed(error);
  }
  if (signal.aborted) return await node.stop();
  host.node = node;
  if (host.isInTrouble) deps.trouble(undefined);
  host.isInTrouble = false;
  deps.started();
}

/** After a failure the disk must be read again: part of the last write may be there. */
function openAgain(host: Host, cluster: ClusterName, signal: AbortSignal, error: unknown): void {
  if (signal.aborted) return;
  host.node = undefined;
  enqueue(host, async (next) => {
    await retryDelay(host, next);
    await open(host, cluster, next);
  });
  inTrouble(host, error);
}

function retryDelay({ deps: { clock } }: Host, signal: AbortSignal): Promise<void> {
  return pause(clock, RETRY_MS, signal).catch(() => {});
}

function inTrouble(host: Host, error: unknown): void {
  host.isInTrouble = true;
  host.deps.trouble(error instanceof Error ? error : new Error(String(error)));
}

async function release(host: Host): Promise<void> {
  const { node, storage } = host;
  host.node = undefined;
  host.storage = undefined;
  await node?.stop();
  // No server has run on it, so there is nothing to lose.
  await storage?.close().catch(() => {});
}
