import type { IncomingMessage } from 'node:http';
import type { Clock } from '../../base/clock.ts';
import { failedConnection } from '../../base/connection-problem.ts';
import { fieldsIn } from '../../base/json.ts';
import { readHead } from '../../base/read-head.ts';
import type { KubeCredentials } from './credentials.ts';
import { type HttpRequest, httpExchange } from './http-exchange.ts';
import { byteCollector, MalformedJsonError, parseJson } from './json-stream.ts';
import {
  FinalKubeError,
  isKubeError,
  type KubeError,
  RetryableKubeError,
  refusalError,
} from './kube-error.ts';
import type { KubeAccess } from './kubeconfig.ts';

export interface KubeRequest {
  /** Names the request in errors, such as `list pods`. */
  readonly name: string;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: { readonly contentType: string; readonly value: unknown };
  /** Time limit for the whole response, in milliseconds. Undefined for a watch. */
  readonly deadlineMs: number | undefined;
  readonly signal?: AbortSignal;
  /** Called after a 2xx status. A watch may have no events for minutes after it. */
  readonly onAccepted?: () => void;
}

/** Sends requests to the API server over a pool of keep-alive connections. */
export interface KubeClient {
  /**
   * Yields the body of a 2xx response as it arrives. Stopping early closes the connection.
   * @throws KubeError, also while the body is read; the signal's reason if it aborts
   */
  stream(request: KubeRequest): AsyncGenerator<Buffer, void>;
  /**
   * Returns the parsed body of a 2xx response.
   * @throws KubeError; the signal's reason if it aborts
   */
  json(request: KubeRequest): Promise<unknown>;
  /** Closes all connections. */
  close(): void;
}

/** etcd limits an object to 1.5 MB. In JSON, escaping can make it several times larger. */
export const LARGEST_OBJECT_BYTES = 16 * 1024 * 1024;
const LARGEST_REFUSAL_BYTES = 64 * 1024;

export function createKubeClient(credentials: KubeCredentials, clock: Clock): KubeClient {
  const exchange = httpExchange(clock);
  const open = new OpenRequests(clock);

  async function* stream(request: KubeRequest): AsyncGenerator<Buffer, void> {
    const sentAt = clock.now();
    const limit = open.add(request);
    try {
      const access = await credentials.access().catch((cause: unknown) => {
        const detail = `no credentials: ${failedConnection(cause).detail}`;
        throw new FinalKubeError('unauthorized', request.name, detail, { cause });
      });
      const answer = await exchange.send(httpRequest(access, request, limit.signal));
      if (answer.statusCode === 401) credentials.refused();
      if (Number(answer.statusCode) >= 300) throw await refusal(request, access, answer);
      limit.heard();
      request.onAccepted?.();
      for await (const chunk of answer) {
        limit.heard();
        yield chunk;
      }
    } catch (error) {
      request.signal?.throwIfAborted();
      const failure = kubeError(request, limit.signal.aborted ? limit.signal.reason : error);
      const isWatch = request.deadlineMs === undefined;
      if (failure.kind === 'unreachable' && !isWatch) open.endSilentSince(sentAt);
      throw failure;
    } finally {
      limit.cancel();
    }
  }
  const json = async (request: KubeRequest): Promise<unknown> => {
    try {
      const bytes = byteCollector('the answer', LARGEST_OBJECT_BYTES);
      for await (const part of stream(request)) bytes.add(part);
      return parseJson(bytes.take());
    } catch (error) {
      request.signal?.throwIfAborted();
      throw kubeError(request, error);
    }
  };
  return { stream, json, close: () => exchange.close() };
}

/** What can end a request besides its caller. */
interface Limit {
  readonly signal: AbortSignal;
  heard(): void;
  cancel(): void;
}

/** How long a busy server may take to accept a watch, or to send the next part of an answer. */
const BUSY_MS = 5_000;

/**
 * A connection can go silent without breaking, such as behind a proxy, and a watch may be silent for minutes
 * anyway. A failed request to the same server is a sign of that: requests without data since then are ended, and
 * their owners repeat them at once.
 */
class OpenRequests {
  readonly #clock: Clock;
  readonly #open = new Set<{ busyUntil: number; readonly end: AbortController }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add({ deadlineMs, signal }: KubeRequest): Limit {
    const clock = this.#clock;
    const one = { busyUntil: clock.now() + BUSY_MS, end: new AbortController() };
    this.#open.add(one);
    const late = () =>
      one.end.abort(new Error(`no complete answer within ${Number(deadlineMs) / 1_000} s`));
    const stopTimer =
      deadlineMs === undefined ? undefined : clock.callAt(clock.now() + deadlineMs, late);
    const ended = one.end.signal;
    return {
      signal: signal === undefined ? ended : AbortSignal.any([signal, ended]),
      heard: () => {
        one.busyUntil = clock.now() + (deadlineMs === undefined ? 0 : BUSY_MS);
      },
      cancel: () => {
        stopTimer?.();
        this.#open.delete(one);
      },
    };
  }

  /** @param time when the failed request was sent (ms, monotonic) */
  endSilentSince(time: number): void {
    const why = new Error('nothing heard since before another request to the API server failed');
    for (const { busyUntil, end } of this.#open) if (busyUntil < time) end.abort(why);
  }
}

function httpRequest(
  access: KubeAccess,
  { method = 'GET', path, query = {}, body }: KubeRequest,
  signal: AbortSignal,
): HttpRequest {
  const url = new URL(access.server.href.replace(/\/$/, '') + path);
  url.search = new URLSearchParams(query).toString();
  const authorization = access.token && { authorization: `Bearer ${access.token.reveal()}` };
  const payload = body && Buffer.from(JSON.stringify(body.value));
  return {
    url,
    method,
    tls: access.tls,
    proxy: access.proxy,
    headers: {
      accept: 'application/json',
      'user-agent': 'kubernetes-vault',
      ...access.headers,
      ...authorization,
      ...(body && { 'content-type': body.contentType }),
      // For DELETE, Node sends no content-length by itself, and the server would read the body as
      // the next request.
      ...(payload && { 'content-length': String(payload.length) }),
    },
    body: payload,
    signal,
  };
}

async function refusal(
  request: KubeRequest,
  access: KubeAccess,
  answer: IncomingMessage,
): Promise<KubeError> {
  const [code = 0, retryAfter] = [answer.statusCode, answer.headers['retry-after']];
  const body = await readHead(answer, LARGEST_REFUSAL_BYTES);
  // A proxy may answer with plain text or nothing instead of a Status object.
  const status = body.startsWith('{') ? fieldsIn(body) : { message: body };
  const secrets = access.token === undefined ? [] : [access.token];
  return refusalError(request.name, { code, retryAfter, status }, secrets);
}

function kubeError(request: KubeRequest, error: unknown): KubeError {
  if (isKubeError(error)) return error;
  const kind = error instanceof MalformedJsonError ? 'malformed' : 'unreachable';
  const { detail } = failedConnection(error);
  return new RetryableKubeError(kind, request.name, detail, { cause: error });
}
