import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { codeOf } from '../../../../src/shared/base/errors.ts';

const LOWEST = 15_000;
const COUNT = 7_500;

/**
 * A free TCP port of `address`. It is below the ports of outgoing connections: those could take it while a
 * server is stopped, and a client that keeps connecting to it could even reach itself. Test files run side by
 * side, so this process reserves the port until it ends, by listening on another one `COUNT` above it.
 */
export async function freePort(address = '127.0.0.1'): Promise<number> {
  for (let attempt = 0; attempt < 100; attempt++) {
    const port = LOWEST + randomInt(COUNT);
    const reservation = await listen(port + COUNT, '127.0.0.1');
    reservation?.unref();
    if (reservation !== undefined && (await isFree(port, address))) return port;
  }
  throw new Error(`no free port found on ${address} between ${LOWEST} and ${LOWEST + COUNT}`);
}

/**
 * Checks the port of a server before its start, because another program there would answer for it.
 * @throws Error if it is in use
 */
export async function requireFree(port: number, address: string): Promise<void> {
  if (!(await isFree(port, address))) {
    throw new Error(`port ${port} of ${address} is taken by another program`);
  }
}

async function isFree(port: number, address: string): Promise<boolean> {
  const server = await listen(port, address);
  await server?.[Symbol.asyncDispose]();
  return server !== undefined;
}

/** Undefined if the port is in use. */
async function listen(port: number, address: string): Promise<Server | undefined> {
  const server = createServer();
  try {
    await once(server.listen(port, address), 'listening');
    return server;
  } catch (error) {
    if (codeOf(error) === 'EADDRINUSE') return undefined;
    throw error;
  }
}
