import { connect, type Socket } from 'node:net';
import type { Clock } from '../../../../shared/base/clock.ts';
import { hostPort } from '../../../../shared/base/ip.ts';
import type { Endpoint, Ping, PushPull } from '../messages.ts';
import { streamDecoder } from '../wire/stream-decoder.ts';
import { encodeStream, type StreamMessage } from '../wire/stream-messages.ts';
import { GossipWireError } from '../wire/wire-error.ts';
import { type IntakeDeps, takeState } from './intake.ts';
import type { Sealing } from './local-member.ts';
import { StreamError } from './node-deps.ts';
import { closeAfter, readMessage, streamBudget } from './read-message.ts';
import { STREAM_MS } from './stream-server.ts';

interface StreamClientDeps {
  readonly sealing: Sealing;
  readonly clock: Clock;
}

interface StreamClient extends Disposable {
  /**
   * Sends a message over a new connection, and returns the answer.
   * @param ms the timeout for all of it
   * @throws GossipWireError, StreamError, or the socket's error
   */
  ask(to: Endpoint, message: StreamMessage, ms: number): Promise<StreamMessage>;
}

/** Disposing of it closes all connections. */
export function streamClient({ sealing, clock }: StreamClientDeps): StreamClient {
  const budget = streamBudget();
  const open = new Set<Socket>();
  return {
    async ask(to, message, ms) {
      const envelope = sealing.envelope();
      const socket = connect({ host: to.host, port: to.port, noDelay: true });
      open.add(socket);
      socket.once('close', () => open.delete(socket));
      closeAfter(socket, clock, ms);
      try {
        socket.write(encodeStream(message, envelope, 'dialler', sealing.nonce()));
        const answer = await readMessage(socket, streamDecoder(envelope, 'answerer'), budget);
        if (answer === undefined)
          throw new StreamError('answer', 'it closed the stream without an answer');
        return answer;
      } finally {
        socket.destroy();
      }
    },
    [Symbol.dispose]() {
      for (const socket of open) socket.destroy();
    },
  };
}

interface AskingDeps extends IntakeDeps {
  readonly client: StreamClient;
  /** The longest useful time for an answer to a ping over TCP. */
  readonly pingMs: number;
}

/** Requests over TCP. Answers go to the core, and failures are reported. */
interface Asking {
  pushPull(to: Endpoint, state: PushPull): void;
  ping(to: Endpoint, ping: Ping): void;
}

interface Question<Kind extends StreamMessage['kind']> {
  readonly message: StreamMessage;
  /** The expected kind of answer. */
  readonly expects: Kind;
  readonly ms: number;
}

export function asking(deps: AskingDeps): Asking {
  const { feed, pingMs } = deps;
  const exchanging = new Set<string>();
  const exchange = async (to: Endpoint, state: PushPull) => {
    const message = { kind: 'push-pull', state } as const;
    const answer = await ask(deps, to, { message, expects: 'push-pull', ms: STREAM_MS });
    if (answer === undefined) return;
    feed({ kind: 'pulled', isJoin: state.isJoin, state: takeState(deps, to, answer) });
  };
  const ping = async (to: Endpoint, message: Ping) => {
    const answer = await ask(deps, to, { message, expects: 'ack', ms: pingMs });
    if (answer !== undefined) feed({ kind: 'stream-acked', sequence: answer.sequence });
  };
  return {
    pushPull(to, state) {
      // A slow member gets no second request before it has answered.
      const what = `${hostPort(to.host, to.port)} ${state.isJoin}`;
      if (exchanging.has(what)) return;
      exchanging.add(what);
      void exchange(to, state).finally(() => exchanging.delete(what));
    },
    ping: (to, message) => void ping(to, message),
  };
}

/** Undefined if there was no valid answer, which is then reported. */
async function ask<Kind extends StreamMessage['kind']>(
  { client, report }: AskingDeps,
  to: Endpoint,
  { message, expects, ms }: Question<Kind>,
): Promise<Extract<StreamMessage, { readonly kind: Kind }> | undefined> {
  try {
    const answer = await client.ask(to, message, ms);
    if (isOf(expects, answer)) return answer;
    const words = answer.kind === 'error' ? answer.words : `it answered with ${answer.kind}`;
    throw new StreamError('answer', words);
  } catch (error) {
    if (error instanceof GossipWireError) {
      report({ kind: 'dropped', reason: error.fault, from: to, error });
    } else report({ kind: 'unreached', to, error: error as Error });
    return undefined;
  }
}

function isOf<Kind extends StreamMessage['kind']>(
  kind: Kind,
  message: StreamMessage,
): message is Extract<StreamMessage, { readonly kind: Kind }> {
  return message.kind === kind;
}
