import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { DEFAULT_SETTINGS } from '../../../src/controller/raft/consensus/core/raft-io.ts';
import {
  type RaftNode,
  startRaftNode,
} from '../../../src/controller/raft/consensus/node/raft-node.ts';
import type { RaftNodeDeps } from '../../../src/controller/raft/consensus/node/running-node.ts';
import type { Entry } from '../../../src/controller/raft/consensus/raft-messages.ts';
import { nodeFolder } from '../../../src/controller/raft/consensus/storage/folder.ts';
import { openStorage } from '../../../src/controller/raft/consensus/storage/storage.ts';
import { tcpStreams } from '../../../src/controller/raft/consensus/transport/streams.ts';
import { systemClock, systemRandom } from '../../../src/shared/base/clock.ts';

/** A server on 127.0.0.1, with its data in a folder. */
export interface LiveNode {
  readonly node: RaftNode;
  readonly address: string;
  /** The error that has stopped it. */
  readonly failures: readonly Error[];
  /** The content of its log. The server must be stopped. */
  log(): Promise<readonly Entry[]>;
}

/** Starts a server with the data in `folder`. */
export async function startLiveNode(
  folder: string,
  port: number,
  parts: Partial<RaftNodeDeps> = {},
): Promise<LiveNode> {
  const address = `127.0.0.1:${port}`;
  const failures: Error[] = [];
  const node = await startRaftNode({
    storage: await openStorage(await nodeFolder(folder), randomUUID),
    bootstrap: false,
    address,
    streams: tcpStreams,
    listen: async (server) => {
      server.listen(port, '127.0.0.1');
      await once(server, 'listening');
    },
    settings: DEFAULT_SETTINGS,
    clock: systemClock,
    random: systemRandom,
    changed: () => undefined,
    failed: (error) => failures.push(error),
    report: () => undefined,
    ...parts,
  });
  return { node, address, failures, log: () => logIn(folder) };
}

async function logIn(folder: string): Promise<readonly Entry[]> {
  const storage = await openStorage(await nodeFolder(folder), randomUUID);
  await storage.close();
  return storage.restored.entries;
}
