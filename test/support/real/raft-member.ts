import { AdminClient } from './admin-client.ts';
import { freePort } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import type { ScratchFolder } from './scratch-folder.ts';

/** A server of hashicorp/raft: tools/servers/raft-member/main.go. */
export interface RaftMember {
  readonly id: string;
  /** Its Raft address, `host:port`. */
  readonly address: string;
  readonly process: ServerProcess;
  status(): Promise<MemberStatus>;
  /** The content of its log. */
  log(): Promise<readonly MemberEntry[]>;
  /** @throws RequestFailed if the server refuses it */
  act(action: MemberAction, query?: Readonly<Record<string, string>>): Promise<void>;
}

export type MemberAction =
  'bootstrap' | 'add-nonvoter' | 'add-voter' | 'transfer' | 'snapshot' | 'apply';

export interface MemberStatus {
  readonly role: 'Follower' | 'Candidate' | 'Leader' | 'Shutdown';
  readonly term: number;
  /** Its address. */
  readonly leader: string;
  readonly lastIndex: number;
  readonly commit: number;
  /** The entries that it has applied. */
  readonly commands: readonly string[];
  /** The number of snapshots that it has received. */
  readonly restored: number;
}

export interface MemberEntry {
  readonly index: number;
  readonly term: number;
  /** hashicorp/raft's LogType. */
  readonly kind: number;
  /** Base64. */
  readonly data: string | null;
}

/** Starts one on 127.0.0.1, without a cluster. */
export async function startRaftMember(
  program: 'raft-member' | 'old-raft-member',
  id: string,
  folder: ScratchFolder,
): Promise<RaftMember> {
  const address = `127.0.0.1:${await freePort()}`;
  const control = `127.0.0.1:${await freePort()}`;
  const client = new AdminClient(`http://${control}`, {});
  const status = () => client.request<MemberStatus>('GET', '/status');
  const follows = async () => (await status()).role === 'Follower';
  const process = await ServerProcess.start(program, [id, address, control], folder, follows);
  return {
    id,
    address,
    process,
    status,
    log: () => client.request('GET', '/log'),
    act: (action, query = {}) =>
      client.request('POST', `/${action}?${new URLSearchParams(query).toString()}`),
  };
}
