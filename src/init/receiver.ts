import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo, ListenOptions } from 'node:net';
import type { Clock } from '../base/clock.ts';
import type { Member } from '../base/connection-limit.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import { type Answer, encodeAnswer, type Result, STATUS_OF } from '../wire/answer.ts';
import { EXPIRY_PATH, type Expiry } from '../wire/expiry.ts';
import { BadPushError, LARGEST_PUSH_BYTES, type Push, parsePush } from '../wire/push.ts';
import type { SecretFiles } from './secret-files.ts';
import type { SelfSigned } from './self-signed-certificate.ts';

/** Limits for the TLS handshake, the request's headers and the whole request. */
const SLOW = { handshakeTimeout: 5_000, headersTimeout: 5_000, requestTimeout: 10_000 };
/** How often the server checks these limits. */
const LOOK_FOR_SLOW_MS = 1_000;

/** Twice the default period of probes. */
const FIRST_PROBE_MS = 20_000;
/** A container cannot see its own restartPolicy, but of all init containers, only native sidecars can have probes. */
const NOT_PROBED =
  'KEEP_RENEWING is true, but no probe has asked for /readyz: this init container needs restartPolicy: Always (Kubernetes 1.29 or later) and a startupProbe. Without restartPolicy, the pod stays in Init';

/** Results that are no reason for a warning. */
const AS_EXPECTED: readonly Result[] = ['exchanged', 'busy', 'done'];

export interface ReceiverParts {
  readonly identity: SelfSigned;
  readonly clock: Clock;
  readonly log: Logger;
  /** @throws BadPushError */
  readonly take: (push: Push) => Promise<Answer>;
  /**
   * For `/readyz`: why the app has no valid token; undefined if it has one. Without this function
   * there is no such path.
   */
  readonly unready?: ((userAgent?: string) => Promise<string | undefined>) | undefined;
  /** For the status page. */
  readonly expiry?: (() => Expiry) | undefined;
  /** For `/livez/CONTAINER`. */
  readonly probeApp?: SecretFiles['probeApp'] | undefined;
}

/** The HTTPS server that receives pushes. */
export interface Receiver {
  /**
   * Listens on `address`, or else on all: IPv6 and IPv4, or IPv4 alone where IPv6 is off.
   * @throws Node's error, such as EADDRINUSE
   */
  listen(address: string | undefined, port: number): Promise<AddressInfo>;
  /** Resolves when the answers to all complete requests are handed to the operating system. */
  drained(): Promise<void>;
  close(): void;
}

export function createReceiver(parts: ReceiverParts): Receiver {
  const { key, certificate: cert } = parts.identity;
  const options = { key, cert, ...SLOW, connectionsCheckingInterval: LOOK_FOR_SLOW_MS };
  const limit = idleConnectionLimit(MOST_CONNECTIONS);
  const underWay = new Set<Promise<void>>();
  const { clock, log, unready } = parts;
  const cancelWarning =
    unready && clock.callAt(clock.now() + FIRST_PROBE_MS, () => log.warn({}, NOT_PROBED));
  const serve = async (request: IncomingMessage, response: ServerResponse) => {
    if (request.url?.startsWith('/readyz')) cancelWarning?.();
    const body = await readBody(request);
    if (body === undefined) return;
    limit.requested(request.socket);
    const answered = reply(parts, request, body).then((it) => send(response, it));
    underWay.add(answered);
    await answered.finally(() => underWay.delete(answered));
  };
  const server = createServer(options, (request, response) => void serve(request, response));
  server.on('connection', (socket) => limit.opened(socket));
  return {
    listen: (address, port) => listen(server, { host: address, port }, log),
    drained: async () => void (await Promise.all(underWay)),
    close() {
      cancelWarning?.();
      server.close();
      server.closeAllConnections();
    },
  };
}

async function listen(server: Server, place: ListenOptions, log: Logger): Promise<AddressInfo> {
  // Without a host, Node listens on `::` for both families, or on 0.0.0.0 where there is no IPv6.
  await once(server.listen(place), 'listening');
  // Too little memory or too few file descriptors, say. The peer will retry.
  server.on('error', (error) =>
    log.warn({ reason: error.message }, 'could not accept a connection'),
  );
  return server.address() as AddressInfo;
}

interface Reply {
  readonly status: number;
  readonly type: string;
  readonly body: string;
  /** The allowed methods, for a 405. */
  readonly allow?: string;
}

async function reply(parts: ReceiverParts, request: IncomingMessage, body: Body): Promise<Reply> {
  const path = request.url?.split('?', 1)[0];
  if (path === '/') return await replyToPush(parts, request, body);
  if (path === '/readyz' && parts.unready !== undefined) {
    return replyToProbe(request, await parts.unready(request.headers['user-agent']));
  }
  if (path?.startsWith('/livez/') && parts.probeApp !== undefined) {
    return replyToProbe(request, await parts.probeApp(path.slice('/livez/'.length), request));
  }
  if (path === EXPIRY_PATH && parts.expiry !== undefined) {
    return { status: 200, type: 'application/json', body: JSON.stringify(parts.expiry()) };
  }
  return text(404, 'Pushes go to /');
}

function replyToProbe({ method = '' }: IncomingMessage, unready: string | undefined): Reply {
  if (!['GET', 'HEAD'].includes(method)) return notAllowed('GET, HEAD', 'Use GET for probes');
  return unready === undefined ? text(200, 'ok') : text(503, unready);
}

async function replyToPush(
  { log, take }: ReceiverParts,
  { method }: IncomingMessage,
  body: Body,
): Promise<Reply> {
  if (method !== 'POST') return notAllowed('POST', 'Use POST for pushes');
  try {
    if (body.kind === 'too-large') throw new BadPushError('the body is larger than 1 MiB');
    const answer = await take(parsePush(body.text));
    log[AS_EXPECTED.includes(answer.result) ? 'debug' : 'warn']({ ...answer }, 'answered a push');
    return json(answer);
  } catch (error) {
    const reason = messageOf(error);
    if (error instanceof BadPushError) {
      log.warn({ reason }, 'refused a push');
      return json({ result: 'bad-push', reason, tokenUsed: false });
    }
    // A bug here must not keep the pod from its next push.
    log.error({ reason }, 'could not process a push');
    return text(500, 'The push could not be processed');
  }
}

function text(status: number, body: string): Reply {
  return { status, type: 'text/plain', body };
}

function notAllowed(allow: string, body: string): Reply {
  return { ...text(405, body), allow };
}

function json(answer: Answer): Reply {
  return { status: STATUS_OF[answer.result], type: 'application/json', body: encodeAnswer(answer) };
}

/** Resolves when the reply is handed to the operating system, or the peer is gone. */
function send(response: ServerResponse, { status, type, body, allow }: Reply): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  if (response.closed) resolve();
  response.once('finish', resolve);
  response.once('close', resolve);
  response.writeHead(status, {
    'content-type': type,
    'content-length': Buffer.byteLength(body),
    ...(allow === undefined ? {} : { allow }),
    connection: 'close',
  });
  response.end(body);
  return promise;
}

/** Keeps reading a body that is too large up to this limit, so that its sender can read the answer. */
const MOST_DISCARDED_BYTES = 8 * LARGEST_PUSH_BYTES;

type Body = { readonly kind: 'text'; readonly text: string } | { readonly kind: 'too-large' };

/** The complete body of a request; undefined if the connection ended early. */
async function readBody(request: IncomingMessage): Promise<Body | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size <= LARGEST_PUSH_BYTES) chunks.push(chunk);
      else chunks.length = 0;
      // Leaving the loop closes the connection.
      if (size > MOST_DISCARDED_BYTES) return undefined;
    }
  } catch {
    return undefined;
  }
  if (size > LARGEST_PUSH_BYTES) return { kind: 'too-large' };
  return { kind: 'text', text: Buffer.concat(chunks).toString('utf8') };
}

/** Above this, the connection that has waited longest without a complete request is closed. */
const MOST_CONNECTIONS = 100;

/** The part of a socket that the limit needs. */
export interface Connection extends Member {
  readonly localAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/** Limits a server's connections, so that slow or idle peers cannot block it. */
interface IdleConnectionLimit {
  opened(connection: Connection): void;
  /** A complete request has arrived: the connection is no longer closed to make room. */
  requested(connection: Connection): void;
}

export function idleConnectionLimit(most: number): IdleConnectionLimit {
  let open = 0;
  /** Without a complete request, in the order of their arrival. */
  const waiting = new Map<string, Connection>();
  return {
    opened(connection) {
      const key = keyOf(connection);
      open += 1;
      waiting.set(key, connection);
      connection.once('close', () => {
        open -= 1;
        waiting.delete(key);
      });
      if (open <= most) return;
      const [longest] = waiting.values();
      longest?.destroy();
    },
    requested(connection) {
      waiting.delete(keyOf(connection));
    },
  };
}

/** A TLS socket and the connection below it are two objects; their addresses are the same. */
function keyOf({ localAddress, remoteAddress, remotePort }: Connection): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
