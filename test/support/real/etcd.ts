import { AdminClient } from './admin-client.ts';
import { freePort } from './process/free-port.ts';
import { ServerProcess } from './process/server-process.ts';
import type { ScratchFolder } from './scratch-folder.ts';

/** A running etcd. */
export interface Etcd {
  readonly url: string;
  readonly process: ServerProcess;
  /** Forgets every revision but the latest. */
  compact(): Promise<void>;
}

/** Starts an etcd on 127.0.0.1 with its data in `folder`, which need not survive a power failure. */
export async function startEtcd(folder: ScratchFolder): Promise<Etcd> {
  const url = `http://127.0.0.1:${await freePort()}`;
  const peerUrl = `http://127.0.0.1:${await freePort()}`;
  const args = [
    `--data-dir=${folder.file('etcd')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
    `--initial-cluster=default=${peerUrl}`,
    '--unsafe-no-fsync',
    '--log-level=warn',
  ];
  const client = new AdminClient(url, {});
  const isHealthy = async () => (await client.request<string>('GET', '/health')).includes('"true"');
  const process = await ServerProcess.start('etcd', args, folder, isHealthy);
  return { url, process, compact: () => compact(client) };
}

/** Uses the JSON gateway of etcd's API. */
async function compact(client: AdminClient): Promise<void> {
  const anyKey = { key: Buffer.from('\0').toString('base64') };
  type Range = { header: { revision: string } };
  const { header } = await client.request<Range>('POST', '/v3/kv/range', anyKey);
  await client.request('POST', '/v3/kv/compaction', { revision: header.revision });
}
