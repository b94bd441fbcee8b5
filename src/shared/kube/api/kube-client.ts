import type { IncomingMessage } from 'node:http';
import type { Clock } from '../../base/clock.ts';
import { failedConnection } from '../../base/connection-problem.ts';
import { type OpenCall, sendRequest } from '../../base/http-request.ts';
import { fieldsIn, isObject } from '../../base/json.ts';
import type { Patience } from '../../base/patience.ts';
import { readHead } from '../../base/read-head.ts';
import { readInSlices } from '../../base/time-slices.ts';
import { isTimeout, timeoutRemedy } from '../../base/timeouts.ts';
import type { KubeCredentials } from './credentials.ts';
import { byteCollector, MalformedJsonError, parseJson } from './json-stream.ts';
import {
  FinalKubeError,
  isKubeError,
  type KubeError,
  RetryableKubeError,
  refusalError,
} from './kube-error.ts';
import { KubePool } from './kube-pool.ts';
import type { KubeAccess } from './kubeconfig.ts';
import { BUSY_MS, OpenRequests } from './open-requests.ts';

export interface KubeRequest {
  /** Names the request in errors, such as `list pods`. */
  readonly name: string;
  readonly method?: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: { readonly contentType: string; readonly value: unknown };
  /** The media type of the answer, if it is not `application/json`. */
  readonly accept?: string | undefined;
  /** What `json` parses the answer with, if not `parseJson`. */
  readonly parse?: typeof parseJson;
  /** Time limit for the whole response, in milliseconds. By default, `json` has 10 s, and `stream` is a watch, which has none. */
  readonly deadlineMs?: number | undefined;
  /** Time limit for the TCP and TLS handshakes, if not the usual 10 s. */
  readonly connectMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called after a 2xx status, with the header `Date`. A watch may have no events for minutes after it. */
  readonly onAccepted?: (date?: string) => void;
}

/** Sends requests to the API server over a pool of keep-alive connections. */
export interface KubeClient {
  /**
   * Yields the body of a 2xx response as it arrives. Stopping early closes the connection.
   * @throws KubeError, also while the body is read; the signal's reason if it aborts
   */
  stream(request: KubeRequest): AsyncGenerator<Buffer, void>;
  /**
   * Returns the JSON object in a 2xx response. Nothing checks that it is a `T`.
   * @throws KubeError; the signal's reason if it aborts
   */
  json<T = unknown>(request: KubeRequest): Promise<T>;
  /** Closes all connections. */
  close(): void;
}

/** etcd limits an object to 1.5 MB. In JSON, escaping can make it several times larger. */
export const MAX_OBJECT_BYTES = 16 * 1024 * 1024;
const MAX_REFUSAL_BYTES = 64 * 1024;
export const JSON_DEADLINE_MS = 10_000;
/** Time limit for the TCP and TLS handshakes. */
const CONNECT_DEADLINE_MS = 10_000;
/**
 * Node then sends a TCP keepalive probe each second and gives up after 10: a dead peer is noticed
 * after 25 s.
 */
const PROBE_AFTER_IDLE_MS = 15_000;
/**
 * Refusals that every API server would give. Any other may come from one bad server: even 401 and 403, if it has just
 * started, or lacks a signing key of the others.
 */
const ABOUT_THE_REQUEST: readonly number[] = [400, 404, 409, 410, 422];

export function createKubeClient(
  credentials: KubeCredentials,
  clock: Clock,
  pool: KubePool = new KubePool(),
): KubeClient {
  const connections = new Connections(credentials, clock, pool);
  return {
    stream: (request) => connections.stream(request),
    async json<T>({ deadlineMs = JSON_DEADLINE_MS, ...request }: KubeRequest) {
      try {
        const bytes = byteCollector('the answer', MAX_OBJECT_BYTES);
        for await (const part of connections.stream({ ...request, deadlineMs })) bytes.add(part);
        const answer = (request.parse ?? parseJson)(bytes.take());
        if (!isObject(answer)) throw new MalformedJsonError('not a JSON object');
        return answer as T;
      } catch (error) {
        request.signal?.throwIfAborted();
        throw kubeError(request, error);
      }
    },
    close: () => pool.close(),
  };
}

/** For commands, whose requests change nothing and have no retries of their own. A body that breaks off stays an error. */
export function patientKubeClient(client: KubeClient, patiently: Patience): KubeClient {
  return {
    json: (request) => patiently((connectMs) => client.json({ ...request, connectMs })),
    async *stream(request) {
      const { first, rest } = await patiently(async (connectMs) => {
        const chunks = client.stream({ ...request, connectMs });
        return { first: await chunks.next(), rest: chunks };
      });
      try {
        if (!first.done) yield first.value;
        yield* rest;
      } finally {
        await rest.return();
      }
    },
    close: () => client.close(),
  };
}

interface Sent extends OpenCall {
  /** Resolves when the response headers have arrived. A later failure is thrown to the reader of the body. */
  readonly reply: Promise<IncomingMessage>;
}

/** The requests that are open on a pool. */
class Connections {
  readonly #credentials: KubeCredentials;
  readonly #clock: Clock;
  readonly #pool: KubePool;
  readonly #open: OpenRequests;

  constructor(credentials: KubeCredentials, clock: Clock, pool: KubePool) {
    this.#credentials = credentials;
    this.#clock = clock;
    this.#pool = pool;
    this.#open = new OpenRequests(clock);
  }

  async *stream(request: KubeRequest): AsyncGenerator<Buffer, void> {
    // Before the deadline starts, because a login plugin may wait for its user.
    const access = await this.#credentials.access().catch((cause: unknown) => {
      request.signal?.throwIfAborted();
      const detail = `no credentials: ${failedConnection(cause).detail}`;
      throw new FinalKubeError('unauthorized', request.name, detail, { cause });
    });
    const isWatch = request.deadlineMs === undefined;
    const clock = this.#clock;
    const sentAt = clock.now();
    let sent: Sent | undefined;
    // Not `using`: on macOS, the demo runs this file on a Node that lacks it.
    const open = this.#open.add(request.name, (reason) => sent?.fail(reason));
    const heard = () => open.heard(isWatch ? 0 : BUSY_MS);
    let leaveIfUnread: (() => void) | undefined;
    try {
      sent = this.#send(request, access);
      const answer = await sent.reply;
      if (answer.statusCode === 401) this.#credentials.refused();
      if (Number(answer.statusCode) >= 300) throw await refusal(request, access, answer);
      heard();
      leaveIfUnread = sent.leaveNode;
      request.onAccepted?.(answer.headers.date);
      for await (const chunk of readInSlices<Buffer>(clock, answer)) {
        heard();
        yield chunk;
      }
      leaveIfUnread = undefined;
    } catch (error) {
      request.signal?.throwIfAborted();
      const failure = kubeError(request, error);
      if (failure.kind === 'unreachable' && !isWatch) this.#open.suspectSilentSince(sentAt);
      throw failure;
    } finally {
      // The answer broke off, or its reader has given up, as on a watch that is silent or has sent an error.
      leaveIfUnread?.();
      open[Symbol.dispose]();
    }
  }

  #send(request: KubeRequest, access: KubeAccess): Sent {
    const { method = 'GET', path, query = {}, deadlineMs, signal } = request;
    const url = new URL(access.server.href.replace(/\/$/, '') + path);
    url.search = new URLSearchParams(query).toString();
    const body = request.body && Buffer.from(JSON.stringify(request.body.value));
    const usual = this.#pool.optionsFor(access);
    const options = {
      ...usual,
      method,
      headers: { ...headersOf(request, body), ...usual.headers },
    };
    const deadlineAt = deadlineMs === undefined ? undefined : this.#clock.now() + deadlineMs;
    const connectMs = request.connectMs ?? CONNECT_DEADLINE_MS;
    const call = { url, options, body, deadlineAt, connectMs, signal };
    const { promise: reply, resolve, reject } = Promise.withResolvers<IncomingMessage>();
    let answer: IncomingMessage | undefined;
    const onResponse = (response: IncomingMessage) => {
      const { statusCode: code = 0 } = response;
      if (code >= 300 && !ABOUT_THE_REQUEST.includes(code)) sent.leaveNode();
      answer = response;
      resolve(response);
    };
    const sent = sendRequest(this.#clock, call, onResponse, (error) => {
      // If one connection failed, the idle ones may be dead too, and a request on them would hang.
      this.#pool.closeIdle();
      answer?.destroy(error as Error);
      reject(error);
    });
    // A caller aborts a watch whose server stays silent.
    reply.catch(sent.leaveNode);
    sent.request.once('socket', (socket) => {
      if (socket.connecting) socket.setKeepAlive(true, PROBE_AFTER_IDLE_MS);
    });
    return { ...sent, reply };
  }
}

function headersOf({ accept, body }: KubeRequest, payload: Buffer | undefined) {
  return {
    accept: accept ?? 'application/json',
    ...(body && { 'content-type': body.contentType }),
    // For DELETE, Node sends no content-length by itself, and the server would read the body as
    // the next request.
    ...(payload && { 'content-length': String(payload.length) }),
  };
}

async function refusal(
  request: KubeRequest,
  access: KubeAccess,
  answer: IncomingMessage,
): Promise<KubeError> {
  const [code = 0, retryAfter] = [answer.statusCode, answer.headers['retry-after']];
  const body = await readHead(answer, MAX_REFUSAL_BYTES);
  // A proxy may answer with plain text or nothing instead of a Status object.
  const status = body.startsWith('{') ? fieldsIn(body) : { message: body };
  const secrets = access.token === undefined ? [] : [access.token];
  return refusalError(request.name, { code, retryAfter, status }, secrets);
}

function kubeError(request: KubeRequest, error: unknown): KubeError {
  if (isKubeError(error)) return error;
  const kind = error instanceof MalformedJsonError ? 'malformed' : 'unreachable';
  const { problem, detail } = failedConnection(error);
  const advice = isTimeout(problem)
    ? `; ${timeoutRemedy(problem, undefined, 'the API server')}`
    : '';
  return new RetryableKubeError(kind, request.name, detail + advice, { cause: error });
}
