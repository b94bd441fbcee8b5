/** One HTTPS request to our container in a pod, over a connection that either side has opened. */
import { request as httpRequest, type IncomingMessage } from 'node:http';
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import { type Clock, pause } from '../../shared/base/clock.ts';
import { hostPort } from '../../shared/base/ip.ts';
import { LateError, timeoutAt } from '../../shared/base/timeouts.ts';
import { MAX_ANSWER_BYTES } from '../../shared/wire/push-answer.ts';
import type { PushTarget } from './eligibility.ts';
import type { ReverseConnections } from './reverse-connections.ts';

/**
 * The deadline for the TCP and TLS handshakes together. They usually take milliseconds, but a lost SYN costs a second.
 */
export const CONNECT_DEADLINE_MS = 3_000;
/** The direct connection gets a head start, because an answer at the pod's port is the better proof of who answers. */
const HEAD_START_MS = 50;

/**
 * These are Node's default key exchange groups. Listing them explicitly keeps OpenSSL from generating a spare P-384
 * key, which takes half the CPU time of a handshake.
 */
const TLS_GROUPS = 'X25519MLKEM768:SecP384r1MLKEM1024:P-384:P-521:P-256:X25519';
const TLS_FOR_PODS = contextForPods();

/** Pods have self-signed certificates, so there is no need to load the system's CAs. */
function contextForPods(): SecureContext {
  try {
    return createSecureContext({ ca: [], ecdhCurve: TLS_GROUPS });
  } catch {
    // The OpenSSL of a distribution's Node may lack one of the groups.
    return createSecureContext({ ca: [] });
  }
}

export interface ConnectionDeps {
  readonly clock: Clock;
  readonly reverse?: ReverseConnections | undefined;
  readonly signal?: AbortSignal;
}

interface Route {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Connection extends Disposable {
  /** Resolves when TLS is ready. */
  readonly secured: Promise<unknown>;
  /** Call it once `secured` has resolved. Resolves when the response's headers have arrived. */
  request(route: Route, body?: string): Promise<IncomingMessage>;
}

type Handshake = (options: ConnectionOptions) => Promise<TLSSocket>;

/**
 * Opens a TLS connection. It is closed if the handshake takes too long, after `withinMs`, or when the signal aborts.
 */
export function connectToPod(
  target: PushTarget,
  withinMs: number,
  deps: ConnectionDeps,
): Connection {
  const { clock, signal } = deps;
  const sockets = new Set<TLSSocket>();
  let winner: TLSSocket | undefined;
  let closedWith: Error | undefined;
  const close = (error: Error) => {
    closedWith ??= error;
    for (const socket of sockets) socket.destroy(closedWith);
  };
  const closeAfter = (ms: number) =>
    clock.callAt(clock.now() + ms, () => close(lateError([...sockets], ms)));
  const handshake: Handshake = (options) =>
    new Promise((resolve, reject) => {
      const socket = connect({
        ...options,
        rejectUnauthorized: false,
        secureContext: TLS_FOR_PODS,
      });
      sockets.add(socket.on('error', reject));
      socket.once('close', () => reject(new Error('connection closed')));
      socket.once('secureConnect', () => {
        winner = socket;
        cancelConnecting();
        for (const other of sockets) if (other !== socket) other.destroy();
        resolve(socket);
      });
    });

  const cancelConnecting = closeAfter(CONNECT_DEADLINE_MS);
  const cancelAnswer = closeAfter(withinMs);
  const isDecided = () => Boolean(winner ?? closedWith);
  // A reverse connection that has stalled says more than a direct one that was refused before.
  const secured = eitherWay(target, handshake, isDecided, deps).catch((error: unknown) => {
    throw closedWith ?? error;
  });
  const abort = () => close(new Error('aborted'));
  if (signal?.aborted) abort();
  else signal?.addEventListener('abort', abort, { once: true });
  return {
    secured,
    request: ({ headers, ...route }, body = '') =>
      new Promise((resolve, reject) => {
        const request = httpRequest({
          ...route,
          headers: { host: hostPort(target.ip, target.port), ...headers, connection: 'close' },
          maxHeaderSize: MAX_ANSWER_BYTES,
          createConnection: () => winner,
        });
        winner?.on('error', reject).once('close', () => reject(new Error('connection closed')));
        request.on('error', reject).once('response', resolve).end(body);
      }),
    [Symbol.dispose]() {
      cancelConnecting();
      cancelAnswer();
      signal?.removeEventListener('abort', abort);
      for (const socket of sockets) socket.destroy();
    },
  };
}

/**
 * Names the step of the connection that has got furthest.
 * @param sockets the direct connection, and then the reverse ones
 */
function lateError([direct, ...reverse]: readonly TLSSocket[], ms: number): LateError {
  const open = reverse.find(({ destroyed }) => !destroyed);
  const note = open ? ', on a connection that the pod had opened' : '';
  return new LateError(timeoutAt(open ?? direct), ms, note);
}

/**
 * Races the direct connection against the pod's reverse connections. Only a complete handshake wins, so a way that is
 * broken can't keep the other one from working.
 * @throws the error of the direct connection
 */
function eitherWay(
  { ip, port, connectsFrom }: PushTarget,
  handshake: Handshake,
  isDecided: () => boolean,
  { clock, reverse }: ConnectionDeps,
): Promise<TLSSocket> {
  const direct = handshake({ host: ip, port });
  if (connectsFrom === undefined || reverse === undefined) return direct;
  const directEnded = new AbortController();
  const { signal } = directEnded;
  const tryReverse = async () => {
    // Some network plugins refuse the direct connection at once. A connection that is already held is then still tried.
    while (!signal.aborted) {
      await pause(clock, HEAD_START_MS, signal).catch(() => {});
      await reverse.arrival(connectsFrom, signal);
      const socket = isDecided() ? undefined : reverse.take(connectsFrom);
      const secured = socket && (await handshake({ socket }).catch(() => undefined));
      if (secured) return secured;
    }
    return await direct;
  };
  const reversed = tryReverse();
  return Promise.race([direct.finally(() => directEnded.abort()).catch(() => reversed), reversed]);
}
