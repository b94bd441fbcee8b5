import type { Clock } from '../../../../shared/base/clock.ts';
import type { ConnectionId } from '../core/gossip-io.ts';
import type { Endpoint } from '../messages.ts';
import type { SerfAction } from '../serf/serf-io.ts';
import type { StreamMessage } from '../wire/stream-messages.ts';
import { handleMessages, type IntakeDeps, takeState } from './intake.ts';
import type { GossipSockets } from './listening.ts';
import type { Sealing } from './local-member.ts';
import { packets } from './packets.ts';
import { asking, streamClient } from './stream-client.ts';
import { streamServer } from './stream-server.ts';

export interface GossipWireDeps extends IntakeDeps {
  readonly sealing: Sealing;
  readonly clock: Clock;
  /** The longest useful time for an answer to a ping over TCP. */
  readonly pingMs: number;
}

/** The actions that send something. */
export type SendAction = Extract<
  SerfAction,
  { readonly kind: 'send' | 'push-pull' | 'pull' | 'stream-ping' | 'stream-ack' }
>;

export interface GossipWire extends Disposable {
  carryOut(action: SendAction): void;
}

/** Sends messages to other members, and gives theirs to the core, until it is disposed of. */
export function gossipWire({ udp, tcp }: GossipSockets, deps: GossipWireDeps): GossipWire {
  const stack = new DisposableStack();
  const heard = (from: Endpoint, messages: Parameters<typeof handleMessages>[2]) =>
    handleMessages(deps, from, messages);
  const datagrams = stack.use(packets(udp, { ...deps, heard }));
  const heardOnStream = (connection: ConnectionId, from: Endpoint, message: StreamMessage) =>
    handleStream(deps, connection, from, message);
  const server = stack.use(streamServer(tcp, { ...deps, heard: heardOnStream }));
  const client = stack.use(streamClient(deps));
  const ask = asking({ ...deps, client });
  return {
    carryOut(action) {
      switch (action.kind) {
        case 'send':
          return datagrams.send(action);
        case 'pull':
          return server.answer(action.connection, { kind: 'push-pull', state: action.state });
        case 'stream-ack':
          return server.answer(action.connection, action.ack);
        case 'push-pull':
          return ask.pushPull(action.to, action.state);
        case 'stream-ping':
          return ask.ping(action.to, action.ping);
      }
    },
    [Symbol.dispose]: () => stack.dispose(),
  };
}

function handleStream(
  deps: IntakeDeps,
  connection: ConnectionId,
  from: Endpoint,
  message: StreamMessage,
): void {
  switch (message.kind) {
    case 'push-pull':
      return deps.feed({ kind: 'pushed', connection, state: takeState(deps, from, message) });
    case 'ping':
      return deps.feed({ kind: 'stream-pinged', connection, ping: message });
    case 'user':
      return handleMessages(deps, from, [message]);
    default:
      // An answer without a request.
      return;
  }
}
