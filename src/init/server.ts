import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { messageOf } from '../base/errors.ts';
import { hostPort } from '../base/ip.ts';
import type { Logger } from '../base/logger.ts';
import { LARGEST_PUSH_BYTES } from '../wire/push.ts';
import { InitError } from '../wire/termination.ts';
import { IdleConnectionLimit } from './idle-connection-limit.ts';
import type { SelfSigned } from './self-signed-certificate.ts';

/** Limits for the TLS handshake, the request's headers and the whole request. */
const SLOW = { handshakeTimeout: 5_000, headersTimeout: 5_000, requestTimeout: 10_000 };
/** How often the server checks these limits. */
const LOOK_FOR_SLOW_MS = 1_000;
/** Above this, the connection that has waited longest without a complete request is closed. */
const MOST_CONNECTIONS = 100;
/** Keeps reading a body that is too large up to this limit, so that its sender can read the answer. */
const MOST_DISCARDED_BYTES = 8 * LARGEST_PUSH_BYTES;

export type RequestBody = Buffer | 'too-large';

export interface HttpReply {
  readonly status: number;
  readonly type: string;
  readonly body: string;
  /** The allowed methods, for a 405. */
  readonly allow?: string;
}

/** Answers the requests for one path. */
export type Endpoint = (
  request: IncomingMessage,
  body: RequestBody,
) => HttpReply | Promise<HttpReply>;

/** The init container's HTTPS server, for the controller's pushes and the kubelet's probes. */
export interface Server extends Disposable {
  readonly address: Pick<AddressInfo, 'address' | 'port'>;
  /** A path that ends in `*` also gets the requests for all that begin like it, such as `/livez/*`. */
  serve(path: string, endpoint: Endpoint): void;
  /** Resolves when the replies to all complete requests for that path are handed to the operating system. */
  drained(path: string): Promise<void>;
}

/** For a container that gets neither pushes nor probes. */
export const NO_SERVER: Server = {
  address: { address: '', port: 0 },
  serve() {},
  async drained() {},
  [Symbol.dispose]() {},
};

export interface ServerOptions {
  /** Without a host, Node listens on `::` for both families, or on 0.0.0.0 where there is no IPv6. */
  readonly host: string | undefined;
  readonly port: number;
  readonly identity: SelfSigned;
  readonly log: Logger;
}

/** @throws InitError, if the port is in use, say */
export async function startServer({ host, port, identity, log }: ServerOptions): Promise<Server> {
  const { key, certificate: cert } = identity;
  const server = createServer({
    key,
    cert,
    ...SLOW,
    connectionsCheckingInterval: LOOK_FOR_SLOW_MS,
  });
  const limit = new IdleConnectionLimit(MOST_CONNECTIONS);
  const endpoints = new Map<string, Endpoint>();
  const underWay = new Set<{ readonly path: string; readonly sent: Promise<void> }>();
  const answer = async (request: IncomingMessage, response: ServerResponse) => {
    const body = await readBody(request);
    if (body === undefined) return;
    limit.requested(request.socket);
    const path = pathOf(request);
    const endpoint = endpoints.get(path) ?? endpoints.get(path.replace(/^(\/[^/]+\/).*/, '$1*'));
    const reply = endpoint?.(request, body) ?? textReply(404, 'Pushes go to /');
    const entry = { path, sent: Promise.resolve(reply).then((it) => send(response, it)) };
    underWay.add(entry);
    await entry.sent.finally(() => underWay.delete(entry));
  };
  server.on('request', (request, response) => void answer(request, response));
  server.on('connection', (socket) => limit.opened(socket));
  try {
    await once(server.listen({ host, port }), 'listening');
  } catch (cause) {
    const where = hostPort(host ?? '', port);
    throw new InitError('no-credential', `cannot listen on ${where}: ${messageOf(cause)}`);
  }
  // Too little memory or too few file descriptors, say. The peer will retry.
  server.on('error', ({ message }) =>
    log.warn({ reason: message }, 'could not accept a connection'),
  );
  return {
    address: server.address() as AddressInfo,
    serve: (path, endpoint) => void endpoints.set(path, endpoint),
    async drained(path) {
      await Promise.all([...underWay].filter((one) => one.path === path).map(({ sent }) => sent));
    },
    [Symbol.dispose]() {
      server.close();
      server.closeAllConnections();
    },
  };
}

export function pathOf({ url = '' }: IncomingMessage): string {
  return url.split('?', 1)[0] ?? '';
}

export function textReply(status: number, body: string): HttpReply {
  return { status, type: 'text/plain', body };
}

export function methodNotAllowed(allow: string, body: string): HttpReply {
  return { ...textReply(405, body), allow };
}

/** Resolves when the reply is handed to the operating system, or the peer is gone. */
function send(response: ServerResponse, { status, type, body, allow }: HttpReply): Promise<void> {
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

/** The complete body of a request; undefined if the connection ended early. */
async function readBody(request: IncomingMessage): Promise<RequestBody | undefined> {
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
