import { readFileSync } from 'node:fs';
import { execute } from '../../test/support/execute.ts';
import { AdminClient } from '../../test/support/real/admin-client.ts';
import { isOwnCluster } from '../support/own-cluster.ts';
import { API_SERVER, files } from './layout.ts';

let client: AdminClient | undefined;

/** Lists objects as the administrator. Use it for polling, where each start of kubectl would take CPU time from the cluster. */
export async function list<T>(path: string, query: Record<string, string> = {}): Promise<T[]> {
  const url = `${path}?${new URLSearchParams(query).toString()}`;
  if (!isOwnCluster())
    return JSON.parse((await execute('kubectl', ['get', '--raw', url])).stdout).items;
  client ??= connect();
  return (await client.request<{ items: T[] }>('GET', url)).items;
}

function connect(): AdminClient {
  const { token } = JSON.parse(readFileSync(files.adminKubeconfig(), 'utf8')).users[0].user;
  const ca = readFileSync(files.pki('ca.crt'), 'utf8');
  return new AdminClient(API_SERVER, { authorization: `Bearer ${token}` }, ca);
}
