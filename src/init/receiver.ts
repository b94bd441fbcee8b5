import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Cancel, Clock } from '../base/clock.ts';
import type { LimitedSocket } from '../base/connection-limit.ts';
import { messageOf } from '../base/errors.ts';
import { hostPort } from '../base/ip.ts';
import type { Logger } from '../base/logger.ts';
import { type Answer, encodeAnswer, type Result, STATUS_OF } from '../wire/answer.ts';
import { EXPIRY_PATH } from '../wire/expiry.ts';
import { BadPushError, LARGEST_PUSH_BYTES, type Push, parsePush } from '../wire/push.ts';
import { EndError } from '../wire/termination.ts';
import { refusal } from './intake.ts';
import type { SecretFiles } from './secret-files.ts';
import type { SelfSigned } from './self-signed-certificate.ts';
import type { Sidecar } from './sidecar.ts';

/** Limits for the TLS handshake, the request's headers and the whole request. */
const SLOW = { handshakeTimeout: 5_000, headersTimeout: 5_000, requestTimeout: 10_000 };
/** How often the server checks these limits. */
const LOOK_FOR_SLOW_MS = 1_000;
/** Above this, the connection that has waited longest without a complete request is closed. */
const MOST_CONNECTIONS = 100;
/** Keeps reading a body that is too large up to this limit, so that its sender can read the answer. */
const MOST_DISCARDED_BYTES = 8 * LARGEST_PUSH_BYTES;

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
  /** For `/readyz` and the status page. Without a sidecar there are no such paths. */
  readonly sidecar?: Pick<Sidecar, 'unready' | 'expiry'> | undefined;
  /** For `/livez/CONTAINER`. */
  readonly secrets?: SecretFiles | undefined;
}

/** The HTTPS server that receives pushes. */
export class Receiver {
  readonly #parts: ReceiverParts;
  readonly #server: Server;
  readonly #limit = new IdleConnectionLimit(MOST_CONNECTIONS);
  readonly #underWay = new Set<Promise<void>>();
  readonly #cancelWarning: Cancel | undefined;

  constructor(parts: ReceiverParts) {
    const { identity, clock, log, sidecar } = parts;
    const { key, certificate: cert } = identity;
    const options = { key, cert, ...SLOW, connectionsCheckingInterval: LOOK_FOR_SLOW_MS };
    this.#parts = parts;
    this.#server = createServer(options);
    this.#server.on('request', (request, response) => void this.#serve(request, response));
    this.#server.on('connection', (socket) => this.#limit.opened(socket));
    this.#cancelWarning =
      sidecar && clock.callAt(clock.now() + FIRST_PROBE_MS, () => log.warn({}, NOT_PROBED));
  }

  /**
   * Without a host, Node listens on `::` for both families, or on 0.0.0.0 where there is no IPv6.
   * @throws EndError, if the port is in use, say
   */
  async listen(host: string | undefined, port: number): Promise<AddressInfo> {
    try {
      await once(this.#server.listen({ host, port }), 'listening');
    } catch (cause) {
      const where = hostPort(host ?? '', port);
      throw new EndError('no-credential', `cannot listen on ${where}: ${messageOf(cause)}`);
    }
    // Too little memory or too few file descriptors, say. The peer will retry.
    this.#server.on('error', (error) =>
      this.#parts.log.warn({ reason: error.message }, 'could not accept a connection'),
    );
    return this.#server.address() as AddressInfo;
  }

  /** Resolves when the answers to all complete requests are handed to the operating system. */
  async drained(): Promise<void> {
    await Promise.all(this.#underWay);
  }

  close(): void {
    this.#cancelWarning?.();
    this.#server.close();
    this.#server.closeAllConnections();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    if (request.url?.startsWith('/readyz')) this.#cancelWarning?.();
    const body = await readBody(request);
    if (body === undefined) return;
    this.#limit.requested(request.socket);
    const answered = reply(this.#parts, request, body).then((it) => send(response, it));
    this.#underWay.add(answered);
    await answered.finally(() => this.#underWay.delete(answered));
  }
}

interface Reply {
  readonly status: number;
  readonly type: string;
  readonly body: string;
  /** The allowed methods, for a 405. */
  readonly allow?: string;
}

async function reply(parts: ReceiverParts, request: IncomingMessage, body: Body): Promise<Reply> {
  const { sidecar, secrets } = parts;
  const path = request.url?.split('?', 1)[0];
  if (path === '/') return await replyToPush(parts, request, body);
  if (path === '/readyz' && sidecar !== undefined) {
    return replyToProbe(request, await sidecar.unready(request.headers['user-agent']));
  }
  if (path?.startsWith('/livez/') && secrets !== undefined) {
    return replyToProbe(request, await secrets.probeApp(path.slice('/livez/'.length), request));
  }
  if (path === EXPIRY_PATH && sidecar !== undefined) {
    return { status: 200, type: 'application/json', body: JSON.stringify(sidecar.expiry()) };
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
    if (body === 'too-large') throw new BadPushError('the body is larger than 1 MiB');
    const answer = await take(parsePush(body.toString('utf8')));
    log[AS_EXPECTED.includes(answer.result) ? 'debug' : 'warn']({ ...answer }, 'answered a push');
    return json(answer);
  } catch (error) {
    const reason = messageOf(error);
    if (error instanceof BadPushError) {
      log.warn({ reason }, 'refused a push');
      return json(refusal('bad-push', reason));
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

type Body = Buffer | 'too-large';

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
  return size > LARGEST_PUSH_BYTES ? 'too-large' : Buffer.concat(chunks);
}

/** The part of a socket that the limit needs. */
export interface Connection extends LimitedSocket {
  readonly localAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/** Limits a server's connections, so that slow or idle peers cannot block it. */
export class IdleConnectionLimit {
  /** How many more connections may be open. */
  #room: number;
  /** Without a complete request, in the order of their arrival. */
  readonly #waiting = new Map<string, Connection>();

  constructor(most: number) {
    this.#room = most;
  }

  opened(connection: Connection): void {
    const key = keyOf(connection);
    this.#room -= 1;
    this.#waiting.set(key, connection);
    connection.once('close', () => {
      this.#room += 1;
      this.#waiting.delete(key);
    });
    const [longest] = this.#waiting.values();
    if (this.#room < 0) longest?.destroy();
  }

  /** A complete request has arrived: the connection is no longer closed to make room. */
  requested(connection: Connection): void {
    this.#waiting.delete(keyOf(connection));
  }
}

/** A TLS socket and the connection below it are two objects; their addresses are the same. */
function keyOf({ localAddress, remoteAddress, remotePort }: Connection): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}
