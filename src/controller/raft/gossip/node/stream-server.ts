import type { Server, Socket } from 'node:net';
import type { ByteBudget } from '../../../../shared/base/byte-budget.ts';
import type { Clock } from '../../../../shared/base/clock.ts';
import { connectionLimit } from '../../../../shared/base/connection-limit.ts';
import type { ConnectionId } from '../core/gossip-io.ts';
import type { Endpoint } from '../messages.ts';
import { streamDecoder } from '../wire/stream-decoder.ts';
import { encodeStream, type StreamMessage } from '../wire/stream-messages.ts';
import { GossipWireError } from '../wire/wire-error.ts';
import type { Sealing } from './local-member.ts';
import { type DropReason, type NodeReport, StreamError } from './node-deps.ts';
import { closeAfter, readMessage, streamBudget } from './read-message.ts';

export interface StreamServerDeps {
  readonly sealing: Sealing;
  readonly clock: Clock;
  readonly report: (report: NodeReport) => void;
  /** The sender only gets an answer if `answer` is called before `heard` returns. */
  readonly heard: (connection: ConnectionId, from: Endpoint, message: StreamMessage) => void;
}

export interface StreamServer extends Disposable {
  answer(connection: ConnectionId, message: StreamMessage): void;
}

/** The most connections in all. A member rarely needs more than one at a time. */
const MAX_CONNECTIONS = 100;
/** The same as in memberlist. */
export const STREAM_MS = 10_000;

/** Reads the one message of each incoming connection, and sends the answer. */
export function streamServer(tcp: Server, deps: StreamServerDeps): StreamServer {
  const { sealing, clock, report, heard } = deps;
  const connections = connectionLimit(MAX_CONNECTIONS);
  const budget = streamBudget();
  const waiting = new Map<ConnectionId, Socket>();
  let count = 0;
  const serve = async (socket: Socket) => {
    const connection = count++;
    const from = endpointOf(socket);
    const message = await handleOrReport(deps, socket, budget);
    if (message === undefined) return void socket.destroy();
    waiting.set(connection, socket);
    heard(connection, from, message);
    // The other end closes the connection after an answer. Without an answer, it is closed here.
    if (waiting.delete(connection)) socket.destroy();
  };
  tcp.on('error', (error) => report({ kind: 'failed', error }));
  tcp.on('connection', (socket) => {
    connections.add(socket);
    closeAfter(socket, clock, STREAM_MS);
    void serve(socket);
  });
  return {
    answer(connection, message) {
      const bytes = encodeStream(message, sealing.envelope(), 'answerer', sealing.nonce());
      waiting.get(connection)?.write(bytes);
      waiting.delete(connection);
    },
    [Symbol.dispose]() {
      tcp.close();
      connections[Symbol.dispose]();
    },
  };
}

async function handleOrReport(
  { sealing, report }: StreamServerDeps,
  socket: Socket,
  budget: ByteBudget<Socket>,
): Promise<StreamMessage | undefined> {
  const from = endpointOf(socket);
  try {
    return await readMessage(socket, streamDecoder(sealing.envelope(), 'dialler'), budget);
  } catch (error) {
    const reason = reasonOf(error);
    // Port scans and health checks are not worth a report.
    const isSilent = reason === 'cut' && socket.bytesRead === 0;
    if (!isSilent) report({ kind: 'dropped', reason, from, error: error as Error });
    return undefined;
  }
}

function endpointOf({ remoteAddress = '', remotePort = 0 }: Socket): Endpoint {
  return { host: remoteAddress, port: remotePort };
}

function reasonOf(error: unknown): DropReason {
  if (error instanceof GossipWireError) return error.fault;
  return error instanceof StreamError && error.problem === 'late' ? 'late' : 'cut';
}
