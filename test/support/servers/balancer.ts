import dns, { type LookupAddress } from 'node:dns';
import {
  connect,
  getDefaultAutoSelectFamilyAttemptTimeout,
  type Socket,
  setDefaultAutoSelectFamilyAttemptTimeout,
} from 'node:net';
import type { TestContext } from 'node:test';
import { type Peer, tcpPeer } from './tls-peer.ts';

/** A TCP load balancer without health checks, like a Service that publishes pods that are not ready. */
export interface Balancer extends Peer {
  /** With the scheme and the host of its nodes. */
  readonly origin: string;
  /** For each connection so far, the index of its node. */
  readonly chosen: readonly number[];
  /** Gives the next connection to this node, and goes on from there. */
  turnTo(index: number): void;
}

/** Gives each connection to the next of these origins, which differ only in their ports. */
export async function balancer(origins: readonly string[]): Promise<Balancer> {
  const nodes = origins.map((origin) => new URL(origin));
  const [{ protocol, hostname }] = nodes as [URL];
  const chosen: number[] = [];
  let next = 0;
  const peer = await tcpPeer((client) => {
    relay(client, nodes[next] as URL);
    chosen.push(next);
    next = (next + 1) % nodes.length;
  }, hostname);
  const turnTo = (index: number) => {
    next = index;
  };
  return { ...peer, origin: `${protocol}//${hostname}:${peer.port}`, chosen, turnTo };
}

/** Each name gets new loopback addresses, because the process remembers which ones have failed. */
let used = 1;

/**
 * A name like that of a headless Service, until the test ends: it has an IP address for each of these http:// origins,
 * always in the same order.
 */
export async function nameWithAddresses(
  t: TestContext,
  origins: readonly string[],
): Promise<string> {
  const addresses: LookupAddress[] = [];
  let port = 0;
  for (const origin of origins) {
    used += 1;
    const address = `127.0.53.${used}`;
    const peer = await tcpPeer((client) => relay(client, new URL(origin)), address, port);
    t.after(() => peer[Symbol.asyncDispose]());
    port = peer.port;
    addresses.push({ address, family: 4 });
  }
  type Done = (error: null, found: LookupAddress[]) => void;
  t.mock.method(dns, 'lookup', (_: string, __: object, done: Done) =>
    setImmediate(done, null, addresses),
  );
  // Node turns to the next address after 250 ms, even if this process was only waiting for the CPU.
  const usualMs = getDefaultAutoSelectFamilyAttemptTimeout();
  setDefaultAutoSelectFamilyAttemptTimeout(60_000);
  t.after(() => setDefaultAutoSelectFamilyAttemptTimeout(usualMs));
  return `http://nodes.test:${port}`;
}

export function relay(client: Socket, { port, hostname }: URL): void {
  const node = connect(Number(port), hostname);
  client.pipe(node).pipe(client);
  node.on('error', () => client.destroy());
  client.once('close', () => node.destroy());
}
