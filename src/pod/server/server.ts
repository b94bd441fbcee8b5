import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { byteBudget } from '../../shared/base/byte-budget.ts';
import { codeOf, messageOf } from '../../shared/base/errors.ts';
import { limitClients, REQUEST_OPTIONS } from '../../shared/base/http-clients.ts';
import { hostPort } from '../../shared/base/ip.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { MAX_PUSH_BYTES } from '../../shared/wire/push.ts';
import { InitError } from '../../shared/wire/termination.ts';
import type { KeyAndCertificate } from './self-signed-certificate.ts';

/** Slow clients are disconnected after these timeouts for the TLS handshake, the headers and the whole request. */
const TIMEOUTS = { handshakeTimeout: 5_000, headersTimeout: 5_000, requestTimeout: 10_000 };
const TIMEOUT_CHECK_INTERVAL_MS = 1_000;
const MAX_CONNECTIONS = 100;
/** For the bodies of all unanswered requests together. A push usually takes a few kilobytes. */
const MAX_BYTES_WAITING = 2 * MAX_PUSH_BYTES;
/** An oversized body is still read and discarded up to this size, so that its sender can receive the error reply. */
const MAX_DISCARDED_BYTES = 8 * MAX_PUSH_BYTES;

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
  /** Sets the endpoint for a path. A path such as `/livez/*` matches every request below `/livez/`. */
  serve(path: string, endpoint: Endpoint): void;
  /** Serves a connection that this container has opened itself. */
  accept(socket: Socket): void;
  /** Resolves when the replies to all fully received requests for the path have been handed to the operating system. */
  drained(path: string): Promise<void>;
}

/** A server that does nothing, for a container that gets neither pushes nor probes. */
export const NO_SERVER: Server = {
  address: { address: '', port: 0 },
  serve() {},
  accept() {},
  async drained() {},
  [Symbol.dispose]() {},
};

export interface ServerOptions {
  /** Without a host, Node listens on `::` for both families, or on 0.0.0.0 where there is no IPv6. */
  readonly host: string | undefined;
  readonly port: number;
  readonly identity: KeyAndCertificate;
  readonly log: Logger;
}

/**
 * Starts the HTTPS server, and resolves once it listens.
 * @throws InitError if it cannot listen, for example because the port is in use
 */
export async function startServer({ host, port, identity, log }: ServerOptions): Promise<Server> {
  const { key, certificate: cert } = identity;
  const server = createServer({
    key,
    cert,
    ...REQUEST_OPTIONS,
    ...TIMEOUTS,
    connectionsCheckingInterval: TIMEOUT_CHECK_INTERVAL_MS,
  });
  limitClients(server, MAX_CONNECTIONS);
  const budget = byteBudget<Socket>(MAX_BYTES_WAITING, () => new Error('too much data is waiting'));
  const endpoints = new Map<string, Endpoint>();
  const inFlight = new Set<{ readonly path: string; readonly sent: Promise<void> }>();
  const handleRequest = async (request: IncomingMessage, response: ServerResponse) => {
    const body = await readBody(request);
    if (body === undefined) return;
    const path = pathOf(request);
    const endpoint = endpoints.get(path) ?? endpoints.get(path.replace(/^(\/[^/]+\/).*/, '$1*'));
    const reply = endpoint?.(request, body) ?? textReply(404, 'Pushes go to /');
    const entry = {
      path,
      sent: Promise.resolve(reply).then((resolved) => send(response, resolved)),
    };
    inFlight.add(entry);
    await entry.sent.finally(() => inFlight.delete(entry));
  };
  server.on('request', (request, response) => {
    const { socket } = request;
    budget.spend(socket, roomForBody(request));
    void handleRequest(request, response).finally(() => budget.release(socket));
  });
  try {
    await once(server.listen({ host, port }), 'listening');
  } catch (cause) {
    const listenAddress = hostPort(host ?? '', port);
    throw new InitError('no-credential', {
      text: `cannot listen on ${listenAddress}: ${messageOf(cause)}`,
      ...(codeOf(cause) === 'EADDRINUSE' && { mistakes: [{ kind: 'port-in-use' }] }),
    });
  }
  // Accepting a connection can fail for lack of memory or file descriptors. The client will retry.
  server.on('error', ({ message }) =>
    log.warn({ reason: message }, 'could not accept a connection'),
  );
  return {
    address: server.address() as AddressInfo,
    serve: (path, endpoint) => void endpoints.set(path, endpoint),
    accept: (socket) => void server.emit('connection', socket),
    async drained(path) {
      await Promise.all(
        [...inFlight].filter((entry) => entry.path === path).map(({ sent }) => sent),
      );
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

function roomForBody({ headers }: IncomingMessage): number {
  const length = headers['transfer-encoding'] ? Infinity : Number(headers['content-length'] ?? 0);
  return Math.min(length, MAX_PUSH_BYTES);
}

/** Reads the whole body of a request. Resolves with undefined if the connection ended early. */
async function readBody(request: IncomingMessage): Promise<RequestBody | undefined> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of request as AsyncIterable<Buffer>) {
      size += chunk.length;
      if (size <= MAX_PUSH_BYTES) chunks.push(chunk);
      else chunks.length = 0;
      // Leaving the loop closes the connection.
      if (size > MAX_DISCARDED_BYTES) return undefined;
    }
  } catch {
    return undefined;
  }
  return size > MAX_PUSH_BYTES ? 'too-large' : Buffer.concat(chunks);
}
