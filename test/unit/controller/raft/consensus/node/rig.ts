import { mock } from 'node:test';
import { DEFAULT_SETTINGS } from '../../../../../../src/controller/raft/consensus/core/raft-io.ts';
import { startRaftNode } from '../../../../../../src/controller/raft/consensus/node/raft-node.ts';
import type {
  RaftNodeDeps,
  RaftNodeReport,
} from '../../../../../../src/controller/raft/consensus/node/running-node.ts';
import type {
  Request,
  Response,
} from '../../../../../../src/controller/raft/consensus/raft-messages.ts';
import {
  openStorage,
  type Storage,
} from '../../../../../../src/controller/raft/consensus/storage/storage.ts';
import type { StorageError } from '../../../../../../src/controller/raft/consensus/storage/storage-error.ts';
import { raftClient } from '../../../../../../src/controller/raft/consensus/transport/raft-client.ts';
import { startRaftServer } from '../../../../../../src/controller/raft/consensus/transport/raft-server.ts';
import { WIRE_LIMITS } from '../../../../../../src/controller/raft/consensus/wire/readers.ts';
import { memoryNetwork } from '../../../../../support/raft/memory-network.ts';
import { type SimFolder, simFolder } from '../../../../../support/raft/sim-folder.ts';
import { virtualClock } from '../../../../../support/virtual-clock.ts';

/** A disk whose writes a test can hold up. */
export class SlowDisk {
  readonly folder: SimFolder;
  isClosed = false;
  #gate: PromiseWithResolvers<void> | undefined;

  constructor(folder = simFolder()) {
    this.folder = folder;
  }

  /** From now on, writes wait until `release` is called. */
  hold(): void {
    this.#gate = Promise.withResolvers();
  }

  release(): void {
    this.#gate?.resolve();
  }

  async open(serverId: string): Promise<Storage> {
    const storage = await openStorage(this.folder, () => serverId);
    return {
      ...storage,
      save: async (change) => void (await Promise.all([storage.save(change), this.#gate?.promise])),
      close: () => {
        this.isClosed = true;
        return storage.close();
      },
    };
  }
}

type Deps = Partial<RaftNodeDeps> & { readonly disk?: SlowDisk };
export type TestNode = Awaited<ReturnType<World['node']>>;

/** The servers of a test. They are in memory and on virtual time, so nothing has to be closed. */
export class World {
  readonly clock = virtualClock();
  readonly network = memoryNetwork();

  /** The server `name`, whose id is its name, at `<name>:1`. */
  async node(name: string, { disk = new SlowDisk(), ...deps }: Deps = {}) {
    const address = `${name}:1`;
    const reports: RaftNodeReport[] = [];
    const failures: StorageError[] = [];
    const changed = mock.fn();
    const node = await startRaftNode({
      storage: await disk.open(name),
      bootstrap: false,
      address,
      streams: this.network.streams,
      listen: this.network.listen(address),
      settings: DEFAULT_SETTINGS,
      clock: this.clock,
      random: () => 0.5,
      changed,
      failed: (error) => failures.push(error),
      report: (report) => reports.push(report),
      ...deps,
    });
    return { world: this, node, address, disk, reports, failures, changes: changed.mock };
  }

  /** Another server, which the test plays. Returns the list of the requests that it gets. */
  async peer(name: string, answer: (request: Request) => Response | undefined): Promise<Request[]> {
    const asked: Request[] = [];
    await startRaftServer({
      streams: this.network.streams,
      self: { id: name, address: `${name}:1` },
      limits: WIRE_LIMITS,
      listen: this.network.listen(`${name}:1`),
      handle: async ({ request }) => {
        asked.push(request);
        return answer(request) ?? new Promise(() => undefined);
      },
      report: () => undefined,
    });
    return asked;
  }

  /** Returns a function that sends requests to server `a` in that name. */
  client(id: string, address = `${id}:1`): (request: Request) => Promise<Response> {
    const { clock, network } = this;
    const limits = { limits: WIRE_LIMITS, maxInFlight: 2, timeoutMs: 60_000 };
    const client = raftClient({
      streams: network.streams,
      self: { id, address },
      clock,
      ...limits,
    });
    return async (request) => (await client.send('a:1', request)).response;
  }
}

/** Server `a` in a world of its own. */
export function aNode(deps: Deps = {}): Promise<TestNode> {
  return new World().node('a', deps);
}

/** Server `a`, which has started a cluster and leads it. */
export async function aLeader(deps: Deps = {}): Promise<TestNode> {
  const leader = await aNode({ bootstrap: true, ...deps });
  await leader.world.clock.advanceAsync(0);
  return leader;
}

/** The present state of a promise. */
export function watched<T>(promise: Promise<T>): { value: T | undefined; error: unknown } {
  const seen: { value: T | undefined; error: unknown } = { value: undefined, error: undefined };
  promise.then(
    (value) => {
      seen.value = value;
    },
    (error: unknown) => {
      seen.error = error;
    },
  );
  return seen;
}
