/**
 * Several nodes of Vault or of the API server can share one address. A load balancer chooses the node for each
 * connection, and DNS may return all of them. So the way to another node is a new connection, to another IP address if
 * the name has one.
 */
import type { LookupAddress, LookupOptions } from 'node:dns';
import type { Agent, ClientRequest } from 'node:http';
import { getDefaultAutoSelectFamilyAttemptTimeout, type LookupFunction } from 'node:net';
import type { Clock } from './clock.ts';
import { closeIdle } from './connection-limit.ts';

/** More than the nodes of Vault and of the API server together, with two address families each. */
const MAX_REMEMBERED = 32;

/** The IP addresses that were left, the latest last. All clients share them, because some live for one request only. */
let left: readonly string[] = [];

/** Node gives up on each address but the last after 250 ms, which is too soon for a server on another continent. */
const MIN_ATTEMPT_MS = 1_000;

/** The options of a connection to a name that may have several addresses. */
export function addressOptions(): {
  lookup: LookupFunction;
  autoSelectFamilyAttemptTimeout: number;
} {
  const attemptMs = Math.max(MIN_ATTEMPT_MS, getDefaultAutoSelectFamilyAttemptTimeout());
  return { lookup: lookUpOthersFirst, autoSelectFamilyAttemptTimeout: attemptMs };
}

/** Node connects to the first address that accepts, as a sealed Vault does. This puts the addresses that were left last. */
export const lookUpOthersFirst: LookupFunction = (hostname, options, done) => {
  lookUpShared(hostname, options, (error, found) => {
    if (error) return done(error, []);
    const sorted = found.toSorted((a, b) => left.indexOf(a.address) - left.indexOf(b.address));
    if (options.all) return done(null, sorted);
    const [{ address, family }] = sorted as [LookupAddress];
    done(null, address, family);
  });
};

type OnAddresses = (error: NodeJS.ErrnoException | null, found: LookupAddress[]) => void;

/** The callers of each lookup that is under way. */
const lookups = new Map<string, OnAddresses[]>();

/**
 * Joins a lookup of the same name if one is under way. Node runs only two lookups at a time, and can't cancel one. If
 * DNS is silent, each takes 10 s or more, so the retries for one name would queue up in front of every other name.
 */
function lookUpShared(hostname: string, options: LookupOptions, done: OnAddresses): void {
  const key = `${hostname} ${options.family} ${options.hints}`;
  const underWay = lookups.get(key);
  if (underWay !== undefined) return void underWay.push(done);
  const callers = [done];
  // An import would load the promise API of DNS as well, in every pod.
  const dns = process.getBuiltinModule('node:dns');
  dns.lookup(hostname, { ...options, all: true }, (error, found) => {
    lookups.delete(key);
    for (const caller of callers) caller(error, found);
  });
  lookups.set(key, callers);
}

/**
 * Returns the function that leads later requests away from the node that gets this one. To keep the connection out of
 * the pool, call it before Node has seen the end of the response.
 */
export function followNode(request: ClientRequest, pool?: Agent): () => void {
  let address: string | undefined;
  let hasServed = false;
  request.once('socket', (socket) => {
    hasServed = socket.bytesRead > 0;
    // A socket that is closed no longer knows its peer.
    const remember = () => {
      address = socket.remoteAddress;
    };
    if (!socket.connecting) return remember();
    // Otherwise, a silent address would delay every new connection.
    socket.once('connect', remember).on('connectionAttemptTimeout', leave);
  });
  return () => {
    request.shouldKeepAlive = false;
    // A node that has turned bad may have more connections in the pool. One that was bad from the start has none, and
    // closing the others would only give the load balancer more chances to choose it.
    if (hasServed && pool !== undefined) closeIdle(pool);
    if (address !== undefined) leave(address);
  };
}

function leave(address: string): void {
  left = [...left.filter((one) => one !== address), address].slice(-MAX_REMEMBERED);
}

/** The kernel still accepts connections for a node that hangs, but the TLS handshake does not end. */
const QUICK_CONNECT_MS = 2_000;

/** Gets the time that it may spend on connecting, or undefined if it should wait as long as usual. */
export type Attempt<T> = (connectMs: number | undefined) => Promise<T>;

/** Attempts are counted from 1, and times are on the monotonic clock. */
interface AttemptRules {
  readonly isLast: (attempts: number) => boolean;
  /** No attempt begins later. */
  readonly until: number;
  /** A handshake is only cut short if that happens by this time. */
  readonly quickUntil?: number;
  /** Hears of every failure. Returns whether another node may serve the request, and whether it is safe to ask. */
  readonly mayRepeat: (error: unknown, attempts: number) => boolean;
}

/**
 * Repeats a request at once, in the hope of another node. Only the last attempt waits for a slow handshake, so that
 * nodes that hang leave time for others.
 * @throws the error of the last attempt
 */
export async function onAnyNode<T>(
  clock: Clock,
  rules: AttemptRules,
  attempt: Attempt<T>,
): Promise<T> {
  const { until, quickUntil = Infinity, mayRepeat } = rules;
  for (let attempts = 1; ; attempts += 1) {
    const isLast = rules.isLast(attempts);
    const isQuick = !isLast && clock.now() + QUICK_CONNECT_MS <= quickUntil;
    try {
      return await attempt(isQuick ? QUICK_CONNECT_MS : undefined);
    } catch (error) {
      if (!mayRepeat(error, attempts) || isLast || clock.now() >= until) throw error;
    }
  }
}
