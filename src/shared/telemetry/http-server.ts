import { once } from 'node:events';
import type {
  Server as HttpServer,
  IncomingMessage,
  RequestListener,
  ServerResponse,
} from 'node:http';
import type { Server } from 'node:net';
import { limitClients, REQUEST_OPTIONS } from '../base/http-clients.ts';

/** Limits for slow clients. A scrape or a probe takes milliseconds. */
export const SERVER_LIMITS = {
  ...REQUEST_OPTIONS,
  headersTimeout: 10_000,
  requestTimeout: 10_000,
  /** Longer than the usual scrape interval, so that connections are reused. */
  keepAliveTimeout: 75_000,
  /** How often Node checks the timeouts above. */
  connectionsCheckingInterval: 5_000,
} as const;

/** Each can hold a response that its client doesn't read, and the metrics of a large cluster take a megabyte. */
const MAX_CONNECTIONS = 32;

export interface TextAnswer {
  readonly status: number;
  readonly type: string;
  readonly text: string | Buffer;
}

/** Handlers of GET requests, by path. */
export type Routes = Readonly<
  Record<string, (query: URLSearchParams) => TextAnswer | Promise<TextAnswer>>
>;

/** Answers GET and HEAD: 404 for unknown paths, 405 for other methods, 500 if a handler throws. */
export function textHandler(routes: Routes, onFault: (error: unknown) => void): RequestListener {
  return (request, response) => {
    respond(routes, request)
      .catch((error: unknown) => {
        onFault(error);
        return plainTextAnswer(500, 'internal error\n');
      })
      .then((answer) => send(request, response, answer))
      .catch(onFault);
  };
}

async function respond(routes: Routes, request: IncomingMessage): Promise<TextAnswer> {
  const [path = '', query = ''] = (request.url ?? '').split('?', 2);
  const route = Object.hasOwn(routes, path) ? routes[path] : undefined;
  if (route === undefined) return plainTextAnswer(404, `try ${Object.keys(routes).join(', ')}\n`);
  if (!isRead(request)) return plainTextAnswer(405, 'GET or HEAD only\n');
  return await route(new URLSearchParams(query));
}

function isRead({ method }: IncomingMessage): boolean {
  return method === 'GET' || method === 'HEAD';
}

export function plainTextAnswer(status: number, text: string): TextAnswer {
  return { status, type: 'text/plain; charset=utf-8', text };
}

function send(request: IncomingMessage, response: ServerResponse, answer: TextAnswer): void {
  const { status, type, text } = answer;
  response.writeHead(status, {
    'content-type': type,
    'content-length': Buffer.byteLength(text),
    'cache-control': 'no-store',
    'x-content-type-options': 'nosniff',
    ...(status === 405 ? { allow: 'GET, HEAD' } : {}),
    // The request body is not read, so the connection cannot be reused.
    ...(isRead(request) ? {} : { connection: 'close' }),
  });
  response.end(text);
}

/** Where a server listens, and the names of the settings for it. */
export interface ListenAddress {
  readonly port: number;
  /** An IP address. Undefined: all. */
  readonly address?: string | undefined;
  readonly portKey: string;
  /** Only if the address has a setting of its own. */
  readonly addressKey?: string;
}

/** The message names the setting to change. */
export class ListenError extends Error {
  override readonly name = 'ListenError';
}

/**
 * Listens until the result is disposed of, which also closes all connections.
 * @throws ListenError
 */
export async function serve(server: HttpServer, endpoint: ListenAddress): Promise<Disposable> {
  limitClients(server, MAX_CONNECTIONS);
  await listenOn(server, endpoint);
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

/** @throws ListenError */
export async function listenOn(
  server: Server,
  endpoint: ListenAddress,
  backlog?: number,
): Promise<void> {
  const { port, address } = endpoint;
  const listening = once(server, 'listening');
  server.listen({ port, host: address, backlog });
  try {
    await listening;
  } catch (cause) {
    throw new ListenError(explain(endpoint, cause as NodeJS.ErrnoException), { cause });
  }
}

function explain(
  { port, address, portKey, addressKey = portKey }: ListenAddress,
  { code, message }: NodeJS.ErrnoException,
) {
  const place = `port ${port}${address === undefined ? '' : ` of ${address}`}`;
  switch (code) {
    case 'EADDRINUSE':
      return `${place} is in use: set ${portKey} to a free port`;
    case 'EACCES':
      return `this process doesn't have permission to listen on ${place}: set ${portKey} to 1024 or higher, or set the pod's sysctl net.ipv4.ip_unprivileged_port_start to 0`;
    case 'EADDRNOTAVAIL':
      return `${address} is not an address of this machine: correct ${addressKey}`;
    default:
      return `cannot listen on ${place} (${portKey}): ${message}`;
  }
}
