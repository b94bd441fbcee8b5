import { type ClientRequest, request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { Clock } from '../../base/clock.ts';
import { failedConnection, LateError } from '../../base/connection-problem.ts';
import { explainFailure } from './connection-failure.ts';
import type { VaultAgents } from './vault-agents.ts';

/** Far above any documented answer: five times a CA bundle of a hundred certificates. */
const LARGEST_ANSWER_BYTES = 1024 * 1024;

export interface HttpCall {
  readonly method: 'GET' | 'POST';
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** On `clock`. */
  readonly deadlineAt: number;
  readonly signal?: AbortSignal | undefined;
}

export interface HttpAnswer {
  /** Scheme, host and port that it came from, and the proxy on the way. */
  readonly origin: string;
  readonly status: number;
  readonly location: string | undefined;
  /** X-Vault-Index: the state of Vault's storage that the answer is from. */
  readonly index?: string | undefined;
  readonly date?: string | undefined;
  readonly body: string;
}

/**
 * A call without a complete HTTP answer. The message names the address and what to check, and repeats nothing of
 * the answer.
 */
export class HttpFailure extends Error {
  override readonly name = 'HttpFailure';
  /** Whether the answer was not HTTP or too large; otherwise there was no complete answer. */
  readonly foreign: boolean;
  /** Whether the request had a connection to go out on. */
  readonly maybeSent: boolean;

  constructor(problem: string, about: { foreign: boolean; maybeSent: boolean }, cause?: unknown) {
    super(problem, cause === undefined ? undefined : { cause });
    this.foreign = about.foreign;
    this.maybeSent = about.maybeSent;
  }
}

/**
 * One HTTP request and its whole answer.
 * @throws HttpFailure when there is none, or the signal's reason
 */
export function roundTrip(clock: Clock, agents: VaultAgents, call: HttpCall): Promise<HttpAnswer> {
  const { promise, resolve, reject } = Promise.withResolvers<HttpAnswer>();
  const { url, signal, deadlineAt, method, headers } = call;
  const { origin, protocol } = url;
  const through = agents.through(url);
  const address = through === undefined ? origin : `${origin} through ${through}`;
  const send = protocol === 'https:' ? httpsRequest : httpRequest;
  const request = send(url, { method, headers, ...agents.requestOptions(url) });
  const connected = connection(request, url);
  const end = (error: unknown) => {
    reject(error);
    request.destroy();
  };
  const fail = (error: Error) => {
    const foreign =
      error instanceof OversizeError || failedConnection(error).problem === 'not-http';
    const about = { foreign, maybeSent: connected() };
    // A parser's error holds the bytes that could not be parsed, and so perhaps a secret.
    end(new HttpFailure(explainFailure(error, address), about, foreign ? undefined : error));
  };

  request.once('response', (response) => read(response, address, resolve, fail));
  request.on('error', fail);
  const withinMs = deadlineAt - clock.now();
  const stopTimer = clock.callAt(deadlineAt, () => fail(new LateError(withinMs)));
  const abort = () => end(signal?.reason);
  signal?.addEventListener('abort', abort, { once: true });
  if (signal?.aborted) abort();
  else request.end(call.body);
  return promise.finally(() => {
    stopTimer();
    signal?.removeEventListener('abort', abort);
  });
}

/** Whether the request has got a connection: a reused one, or a new one after its TLS handshake. */
function connection(request: ClientRequest, url: URL): () => boolean {
  let made = false;
  request.once('socket', (socket) => {
    // A connection through a proxy is handed over after its handshake.
    made = request.reusedSocket || ('authorized' in socket && socket.authorized === true);
    // A socket outlives its requests: one that is connected would only collect listeners.
    if (made) return;
    socket.once(url.protocol === 'https:' ? 'secureConnect' : 'connect', () => {
      made = true;
    });
  });
  return () => made;
}

class OversizeError extends Error {
  override readonly name = 'OversizeError';
}

function read(
  response: IncomingMessage,
  origin: string,
  done: (answer: HttpAnswer) => void,
  fail: (error: Error) => void,
): void {
  const chunks: Buffer[] = [];
  let size = 0;
  response.on('data', (chunk: Buffer) => {
    size += chunk.length;
    if (size > LARGEST_ANSWER_BYTES) fail(new OversizeError('the answer is larger than 1 MiB'));
    else chunks.push(chunk);
  });
  response.on('end', () => {
    const { statusCode: status = 0, headers } = response;
    const body = Buffer.concat(chunks).toString('utf8');
    const index = headers['x-vault-index']?.toString();
    done({ origin, status, location: headers.location, index, date: headers.date, body });
  });
  response.on('error', fail);
}
