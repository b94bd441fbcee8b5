import { connect } from 'node:net';
import type { Timing } from '../../base/clock.ts';
import { type Driver, drive } from '../../base/driver.ts';
import { type HostPort, parseHostPort } from '../../base/ip.ts';
import { fieldsIn } from '../../base/json.ts';
import type { Holder } from '../lease/messages.ts';
import { type ConnectionEnd, type Hello, type PeerInput, PeerWatch } from './core.ts';
import { KEEP_ALIVE } from './server.ts';

export interface PeerTransport {
  /**
   * Opens a connection; disposing of it closes it. Calls no event before `connect` has returned, and
   * none after the connection was disposed of.
   */
  connect(address: HostPort, events: PeerEvents): Disposable;
}

export interface PeerEvents {
  /** Called once, with the first line, or with the start of a line that is too long. */
  readonly onHello: (line: string) => void;
  /** Called for whatever comes after the hello. */
  readonly onHeartbeat: () => void;
  /** Called once. No event follows. */
  readonly onEnded: (end: ConnectionEnd) => void;
}

export interface WatchPeerParts extends Timing {
  readonly transport: PeerTransport;
}

/**
 * Watches the process that holds the Lease, and calls `report` again and again while it has ended or is
 * silent; `report` may dispose of the watch. Watches nothing unless the holder's peer is `address:port`:
 * a host name from a Lease, which others can write, must not cause DNS queries.
 */
export function watchPeer(
  holder: Holder,
  report: (sign: 'gone' | 'silent') => void,
  parts: WatchPeerParts,
): Disposable {
  const address = parseHostPort(holder.peer);
  if (address === undefined) return new DisposableStack();
  const { transport, clock, random } = parts;
  let open: Disposable | undefined;
  const connectTo = (connection: number) => {
    open = transport.connect(address, {
      onHello: (line) => driver.feed({ kind: 'hello', connection, hello: readHello(line) }),
      onHeartbeat: () => driver.feed({ kind: 'heartbeat', connection }),
      onEnded: (end) => driver.feed({ kind: 'ended', connection, end }),
    });
  };
  const driver: Driver<PeerInput> = drive({
    core: new PeerWatch(holder.identity),
    clock,
    random,
    perform(action) {
      if (action.kind === 'connect') connectTo(action.connection);
      else if (action.kind === 'close') open?.[Symbol.dispose]();
      else report(action.kind);
    },
  });
  driver.feed({ kind: 'wake' });
  return {
    [Symbol.dispose]() {
      driver.stop();
      open?.[Symbol.dispose]();
    },
  };
}

/** A hello is shorter: an identity has at most 290 characters. */
export const LONGEST_HELLO_BYTES = 1_024;

/** Undefined if the line is not a hello. */
export function readHello(line: string): Hello | undefined {
  const { identity, heartbeatMs } = fieldsIn(line);
  if (typeof identity !== 'string' || identity === '') return undefined;
  const isInterval = typeof heartbeatMs === 'number' && heartbeatMs >= 100;
  return { identity, heartbeatMs: isInterval ? heartbeatMs : undefined };
}

export const tcpTransport: PeerTransport = {
  connect(address, events) {
    const socket = connect({ ...address, ...KEEP_ALIVE, noDelay: true });
    let isDisposed = false;
    let isEstablished = false;
    let code: string | undefined;
    socket.once('connect', () => {
      isEstablished = true;
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      code = error.code;
    });
    const read = helloReader(events);
    socket.on('data', (bytes: Buffer) => {
      if (!isDisposed && !read(bytes)) socket.destroy();
    });
    socket.once('close', () => {
      if (isDisposed) return;
      events.onEnded(isEstablished ? 'closed' : code === 'ECONNREFUSED' ? 'refused' : 'failed');
    });
    return {
      [Symbol.dispose]() {
        isDisposed = true;
        socket.destroy();
      },
    };
  },
};

/** Returns false when the peer has sent more at once than any peer does. */
function helloReader({ onHello, onHeartbeat }: PeerEvents): (bytes: Buffer) => boolean {
  let received: Buffer | undefined = Buffer.alloc(0);
  return (bytes) => {
    if (received === undefined) {
      onHeartbeat();
      return bytes.length <= LONGEST_HELLO_BYTES;
    }
    received = Buffer.concat([received, bytes]);
    const end = received.indexOf('\n');
    const isTooLong = received.length > LONGEST_HELLO_BYTES;
    if (end < 0 && !isTooLong) return true;
    const line = received.toString('utf8', 0, end >= 0 ? end : received.length);
    received = undefined;
    onHello(line);
    return !isTooLong;
  };
}
