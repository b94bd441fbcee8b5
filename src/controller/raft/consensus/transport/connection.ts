import type { Duplex } from 'node:stream';
import type { Cancel, Clock } from '../../../../shared/base/clock.ts';
import { messageOf } from '../../../../shared/base/errors.ts';
import { sanitize } from '../../../../shared/base/sanitize.ts';
import type { Request, Response } from '../raft-messages.ts';
import type { Sender } from '../wire/header.ts';
import { type ReplyReader, replyReader, type WireLimits } from '../wire/readers.ts';
import { encodeRequest } from '../wire/requests.ts';
import type { Reply } from '../wire/responses.ts';
import type { Streams } from './streams.ts';

export interface ConnectionDeps {
  readonly streams: Streams;
  /** Who we are. */
  readonly self: Sender;
  readonly clock: Clock;
  readonly limits: WireLimits;
  /** The most requests without an answer. A few more can wait in a queue. */
  readonly maxInFlight: number;
}

export interface Answer {
  readonly from: Sender;
  readonly response: Response;
}

/** A connection to one server. Answers come in the order of the requests. */
export interface RaftConnection {
  /**
   * @param timeoutMs for the answer. A late answer closes the connection.
   * @throws TransportError
   */
  send(request: Request, timeoutMs: number): Promise<Answer>;
  /** Whether it has ended. The next request then needs a new connection. */
  hasEnded(): boolean;
  close(): void;
}

/** The longest queue. */
const MAX_WAITING = 16;

interface Call extends PromiseWithResolvers<Answer> {
  readonly request: Request;
  readonly cancelDeadline: Cancel;
}

interface State {
  readonly deps: ConnectionDeps;
  readonly address: string;
  readonly replies: ReplyReader;
  readonly waiting: Call[];
  readonly sent: Call[];
  readonly abort: AbortController;
  stream: Duplex | undefined;
}

/** Starts to connect at once. Requests wait until it is connected. */
export function openConnection(deps: ConnectionDeps, address: string): RaftConnection {
  const state: State = {
    deps,
    address,
    replies: replyReader(deps.limits),
    waiting: [],
    sent: [],
    abort: new AbortController(),
    stream: undefined,
  };
  void dial(state);
  return {
    send: (request, timeoutMs) => send(state, request, timeoutMs),
    hasEnded: () => state.abort.signal.aborted,
    close: () => end(state, new TransportError('closed', address, 'we closed the connection')),
  };
}

async function dial(state: State): Promise<void> {
  const { deps, address, abort } = state;
  try {
    const stream = await deps.streams.dial(address, abort.signal);
    if (abort.signal.aborted) return void stream.destroy();
    follow(state, stream);
    writeNext(state);
  } catch (error) {
    end(state, transportError('unreachable', address, error));
  }
}

function follow(state: State, stream: Duplex): void {
  const { address } = state;
  state.stream = stream;
  stream.on('data', (chunk: Uint8Array) => take(state, chunk));
  stream.on('error', (error) => end(state, transportError('lost', address, error)));
  stream.on('close', () =>
    end(state, new TransportError('lost', address, 'the connection was closed')),
  );
}

function send(state: State, request: Request, timeoutMs: number): Promise<Answer> {
  const { address, abort, deps, waiting } = state;
  if (abort.signal.aborted) return Promise.reject(abort.signal.reason);
  if (waiting.length >= MAX_WAITING) {
    return Promise.reject(new TransportError('busy', address, 'too many requests are pending'));
  }
  const late = () =>
    end(state, new TransportError('late', address, `no answer within ${timeoutMs} ms`));
  const cancelDeadline = deps.clock.callAt(deps.clock.now() + timeoutMs, late);
  const call = { ...Promise.withResolvers<Answer>(), request, cancelDeadline };
  waiting.push(call);
  writeNext(state);
  return call.promise;
}

function writeNext({ deps, stream, replies, waiting, sent }: State): void {
  if (stream === undefined) return;
  while (sent.length < deps.maxInFlight) {
    const call = waiting.shift();
    if (call === undefined) return;
    sent.push(call);
    replies.expect(call.request.kind);
    stream.write(encodeRequest(deps.self, call.request));
  }
}

function take(state: State, chunk: Uint8Array): void {
  try {
    for (const reply of state.replies.push(chunk)) settle(state, reply);
  } catch (error) {
    return end(state, transportError('malformed', state.address, error));
  }
  writeNext(state);
}

function settle({ sent, address }: State, reply: Reply): void {
  const call = sent.shift();
  call?.cancelDeadline();
  if (reply.kind === 'answered') call?.resolve(reply);
  else call?.reject(new TransportError('refused', address, reply.message));
}

function end(state: State, error: TransportError): void {
  const { abort, stream, sent, waiting } = state;
  if (abort.signal.aborted) return;
  abort.abort(error);
  stream?.destroy();
  for (const call of [...sent.splice(0), ...waiting.splice(0)]) {
    call.cancelDeadline();
    call.reject(error);
  }
}

type TransportProblem =
  /** It could not connect. */
  | 'unreachable'
  /** The connection ended before the answer. */
  | 'lost'
  /** No answer in time. */
  | 'late'
  /** The answer is malformed. */
  | 'malformed'
  /** The server answered with an error. */
  | 'refused'
  /** Too many requests are waiting for that server. */
  | 'busy'
  /** This side closed the connection. */
  | 'closed';

/** A request without an answer. It may have been received, and can be sent again. */
export class TransportError extends Error {
  override readonly name = 'TransportError';
  readonly problem: TransportProblem;

  /** @param detail follows the address in the message. It may come from outside. */
  constructor(problem: TransportProblem, address: string, detail: string, cause?: unknown) {
    super(`${address}: ${sanitize(detail)}`, { cause });
    this.problem = problem;
  }
}

function transportError(
  problem: TransportProblem,
  address: string,
  cause: unknown,
): TransportError {
  if (cause instanceof TransportError) return cause;
  return new TransportError(problem, address, messageOf(cause), cause);
}
