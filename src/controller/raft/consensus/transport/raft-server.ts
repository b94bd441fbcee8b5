import type { Server, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { connectionLimit } from '../../../../shared/base/connection-limit.ts';
import type { Response } from '../raft-messages.ts';
import { RaftWireError, type Sender } from '../wire/header.ts';
import { type ReceivedRequest, requestReader, type WireLimits } from '../wire/readers.ts';
import { encodeRefusal, encodeResponse } from '../wire/responses.ts';
import type { Streams } from './streams.ts';

export interface RaftServerDeps {
  readonly streams: Streams;
  /** This server. */
  readonly self: Sender;
  readonly limits: WireLimits;
  /** Makes the server listen. */
  readonly listen: (server: Server) => Promise<void>;
  /** Answers a request. If it throws, the answer is a failure without the error's message. */
  readonly handle: (received: ReceivedRequest) => Promise<Response>;
  readonly report: (report: RaftServerReport) => void;
}

/** Failed connections, for logs and metrics. */
export type RaftServerReport =
  /** The other end does not belong to the cluster. */
  | { readonly kind: 'stranger'; readonly error: Error }
  | { readonly kind: 'malformed'; readonly error: RaftWireError }
  | { readonly kind: 'failed'; readonly error: unknown };

/** The most connections in all. */
const MAX_CONNECTIONS = 200;
const NO_ANSWER = encodeRefusal('this server cannot answer');

/**
 * Answers the requests of other servers, one at a time on each connection. Disposing of it closes the port and all
 * connections.
 * @throws what `listen` throws
 */
export async function startRaftServer(deps: RaftServerDeps): Promise<Disposable> {
  const connections = connectionLimit(MAX_CONNECTIONS);
  const server = deps.streams.server({
    onStream: (stream) => void answer(deps, stream),
    onStranger: (error) => deps.report({ kind: 'stranger', error }),
  });
  server.on('connection', (socket: Socket) => connections.add(socket));
  await deps.listen(server);
  server.on('error', (error) => deps.report({ kind: 'failed', error }));
  return {
    [Symbol.dispose]() {
      server.close();
      connections[Symbol.dispose]();
    },
  };
}

async function answer(deps: RaftServerDeps, stream: Duplex): Promise<void> {
  const reader = requestReader(deps.limits);
  stream.on('error', () => {});
  try {
    // Reading stops until the answer is sent, so a fast sender has to wait.
    for await (const chunk of stream) {
      for (const received of reader.push(chunk)) stream.write(await replyTo(deps, received));
    }
  } catch (error) {
    if (error instanceof RaftWireError) deps.report({ kind: 'malformed', error });
    // Other errors only say that a connection broke.
  } finally {
    stream.destroy();
  }
}

async function replyTo(deps: RaftServerDeps, received: ReceivedRequest): Promise<Uint8Array> {
  try {
    return encodeResponse(deps.self, await deps.handle(received));
  } catch (error) {
    deps.report({ kind: 'failed', error });
    return NO_ANSWER;
  }
}
