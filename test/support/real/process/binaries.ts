import { cachedPath, pathOfObtained } from '../../../../tools/servers/cache.ts';
import type { Server } from '../../../../tools/servers/server.ts';
import { type ServerName, servers } from '../../../../tools/servers/table.ts';

/**
 * The executable of a real server, from its environment variable or from the cache of `make servers`.
 * @throws Error in one line that says what is missing and what to do
 */
export function findBinary(name: ServerName): string {
  const server: Server = servers[name];
  const found = pathOfObtained(server, process.env);
  if (found) return found;
  const path = cachedPath(server, process.env);
  const advice = `run 'tools/node tools/servers/obtain.ts ${name}', or name one in ${server.env}`;
  throw new Error(`${name} ${server.version} is missing (no ${path}): ${advice}`);
}
