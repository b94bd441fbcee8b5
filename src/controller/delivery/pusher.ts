/**
 * The controller's HTTPS client for init containers. It sends (pushes) them a Vault wrapping token that holds an
 * AppRole secret_id, and probes whether they are listening.
 */

import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import type { Clock } from '../../shared/base/clock.ts';
import { failedConnection } from '../../shared/base/connection-problem.ts';
import { hostPort } from '../../shared/base/ip.ts';
import { readHead } from '../../shared/base/read-head.ts';
import { encodePush, type Push } from '../../shared/wire/push.ts';
import {
  LARGEST_ANSWER_BYTES,
  PUSH_DEADLINE_MS,
  parseReply,
  type Reply,
} from '../../shared/wire/push-answer.ts';
import { PROBE_WARNING_PREFIX } from '../../shared/wire/secret-problem.ts';
import type { WrappingToken } from './credential-source.ts';
import type { PushTarget } from './eligibility.ts';

/** The result of a probe. `detail` is already sanitised. */
export type ProbeOutcome =
  | { readonly kind: 'unreachable'; readonly detail: string }
  | { readonly kind: 'listening' }
  /** The answer at `/readyz` shows a native sidecar that has already logged in to Vault. */
  | { readonly kind: 'ready' };

/** The result of a push. `detail` and the texts in `reply` are already sanitised. */
export type PushOutcome =
  /** No byte of the body was sent, so only this controller has the token. */
  | { readonly kind: 'unsent'; readonly detail: string }
  /** At least part of the body was sent, and no answer came. */
  | { readonly kind: 'unanswered'; readonly detail: string }
  | { readonly kind: 'replied'; readonly reply: Reply };

/** Connects to init containers. Neither method throws. */
export interface Pusher {
  /**
   * Sends the wrapping token to the init container. It calls `onConnected` just before it sends the body. If that call
   * aborts the signal, nothing is sent.
   */
  push(
    target: PushTarget & Pick<Push, 'kubeletVersion'>,
    token: WrappingToken,
    events: { readonly signal: AbortSignal; readonly onConnected: () => void },
  ): Promise<PushOutcome>;
  /** Asks whether the init container is ready, in the same way as the kubelet probes a native sidecar. */
  probe(target: PushTarget, signal: AbortSignal): Promise<ProbeOutcome>;
}

/** The settings that are sent to the init container along with the token. */
type PushSettings = Pick<Push, 'vaultAddr' | 'vaultCas' | 'appRoleMount' | 'vaultNamespace'>;

/**
 * The deadline for the TCP and TLS handshakes together. They usually take milliseconds, but a lost SYN costs a second.
 */
const CONNECT_DEADLINE_MS = 3_000;
/** The deadline for a whole probe, including the connection. */
const PROBE_DEADLINE_MS = 2 * CONNECT_DEADLINE_MS;

/**
 * These are Node's default key exchange groups. Listing them explicitly keeps OpenSSL from generating a spare P-384
 * key, which takes half the CPU time of a handshake.
 */
const TLS_GROUPS = 'X25519MLKEM768:SecP384r1MLKEM1024:P-384:P-521:P-256:X25519';
export const TLS_FOR_PODS = contextForPods();

/** Pods have self-signed certificates, so there is no need to load the system's CAs. */
function contextForPods(): SecureContext {
  try {
    return createSecureContext({ ca: [], ecdhCurve: TLS_GROUPS });
  } catch {
    // The OpenSSL of a distribution's Node may lack one of the groups.
    return createSecureContext({ ca: [] });
  }
}

/**
 * The init container's certificate is not verified, because it is self-signed. The protection comes from Vault instead:
 * the token works only once, and its secret_id is useless without the role_id.
 */
export function httpsPusher(settings: () => PushSettings, clock: Clock): Pusher {
  return {
    async push(target, token, { signal, onConnected }) {
      const { secret, role, creationTime, ttlMs } = token;
      const shared = settings();
      const appRoleMount = role.kind === 'namespace' ? role.mount : shared.appRoleMount;
      const ttl = ttlMs / 1_000;
      const push = {
        ...shared,
        token: secret,
        creationTime,
        ttl,
        role: role.name,
        appRoleMount,
        kubeletVersion: target.kubeletVersion,
      };
      let isSent = false;
      using connection = connectTo(target, PUSH_DEADLINE_MS, clock, signal);
      try {
        await connection.secured;
        onConnected();
        if (signal.aborted) throw new Error('aborted');
        isSent = true;
        const response = await connection.request(PUSH_REQUEST, encodePush(push));
        return { kind: 'replied', reply: await readReply(response, token) };
      } catch (error) {
        const { detail } = failedConnection(error as Error);
        return { kind: isSent ? 'unanswered' : 'unsent', detail };
      }
    },
    async probe(target, signal) {
      let isConnected = false;
      using connection = connectTo(target, PROBE_DEADLINE_MS, clock, signal);
      try {
        await connection.secured;
        isConnected = true;
        const response = await connection.request(PROBE_REQUEST, '');
        return { kind: (await hasCredential(response)) ? 'ready' : 'listening' };
      } catch (error) {
        if (isConnected) return { kind: 'listening' };
        return { kind: 'unreachable', detail: failedConnection(error as Error).detail };
      }
    },
  };
}

/** A sidecar that reports a problem with its secrets has logged in, even if that problem makes it unready. */
async function hasCredential(response: IncomingMessage): Promise<boolean> {
  if (response.statusCode === 200) return true;
  return (await readHead(response, PROBE_WARNING_PREFIX.length)) === PROBE_WARNING_PREFIX;
}

interface Connection extends Disposable {
  /** Resolves when TLS is ready. */
  readonly secured: Promise<unknown>;
  /** Resolves when the response's headers have arrived. */
  request(
    route: typeof PUSH_REQUEST | typeof PROBE_REQUEST,
    body: string,
  ): Promise<IncomingMessage>;
}

const PUSH_REQUEST = { method: 'POST', path: '/', headers: { 'content-type': 'application/json' } };
const PROBE_REQUEST = { method: 'GET', path: '/readyz', headers: {} };

/**
 * Opens a TLS connection. It is closed if the handshake takes too long, after `withinMs`, or when the signal aborts.
 */
function connectTo(
  { ip, port }: PushTarget,
  withinMs: number,
  clock: Clock,
  signal: AbortSignal,
): Connection {
  const socket = connect({
    host: ip,
    port,
    rejectUnauthorized: false,
    secureContext: TLS_FOR_PODS,
  });
  const closeWith = (detail: string) => () => void socket.destroy(new Error(detail));
  const now = clock.now();
  const cancelConnecting = clock.callAt(
    now + CONNECT_DEADLINE_MS,
    closeWith('timed out connecting'),
  );
  const cancelAnswer = clock.callAt(now + withinMs, closeWith('timed out waiting for an answer'));
  const abort = closeWith('aborted');
  if (signal.aborted) abort();
  else signal.addEventListener('abort', abort, { once: true });
  const { promise: failure, reject: fail } = Promise.withResolvers<never>();
  // The socket can fail after the last caller has stopped waiting, which must not be an unhandled rejection.
  failure.catch(() => {});
  socket.on('error', fail);
  socket.once('close', () => fail(new Error('connection closed')));
  socket.once('secureConnect', cancelConnecting);
  return {
    secured: Promise.race([once(socket, 'secureConnect'), failure]),
    request({ headers, ...route }, body) {
      const request = httpRequest({
        ...route,
        headers: { host: hostPort(ip, port), ...headers, connection: 'close' },
        maxHeaderSize: LARGEST_ANSWER_BYTES,
        createConnection: () => socket,
      });
      request.on('error', fail);
      const answered = new Promise<IncomingMessage>((resolve) => request.once('response', resolve));
      request.end(body);
      return Promise.race([answered, failure]);
    },
    [Symbol.dispose]() {
      cancelConnecting();
      cancelAnswer();
      signal.removeEventListener('abort', abort);
      socket.destroy();
    },
  };
}

async function readReply(response: IncomingMessage, { secret }: WrappingToken): Promise<Reply> {
  const text = await readHead(response, LARGEST_ANSWER_BYTES);
  return parseReply(response.statusCode ?? 0, text, [secret]);
}
