import { type Backoff, backoffDelay } from '../../shared/base/backoff.ts';
import type { Timing } from '../../shared/base/clock.ts';
import { type Driver, drive, type PureCore } from '../../shared/base/driver.ts';
import { parseHostPort } from '../../shared/base/ip.ts';
import type { Holder } from './lease/messages.ts';
import { type ConnectionEnd, type Hello, type PeerTransport, readHello } from './peer-port.ts';

/** `connection` is the number of the connection that the input is about. */
export type PeerInput =
  /** Also the first input. */
  | { readonly kind: 'wake' }
  /** The first line of the peer. Undefined: it is not a hello. */
  | { readonly kind: 'hello'; readonly connection: number; readonly hello: Hello | undefined }
  | { readonly kind: 'heartbeat'; readonly connection: number }
  | { readonly kind: 'ended'; readonly connection: number; readonly end: ConnectionEnd };

export type PeerAction =
  | { readonly kind: 'connect'; readonly connection: number }
  | { readonly kind: 'close'; readonly connection: number }
  /** The process has ended. Repeated each second while that is so. */
  | { readonly kind: 'gone' }
  /** Heartbeats are missing. Repeated twice a second while that is so. */
  | { readonly kind: 'silent' };

/** For connecting and the hello. A healthy peer takes milliseconds. */
const HELLO_DEADLINE_MS = 1_000;
/** After a result that says nothing. Short at first, because a dying process resets before it refuses. */
const UNKNOWN_BACKOFF: Backoff = { baseMs: 20, capMs: 1_000 };
const GONE_PAUSE_MS = 1_000;
/** After a connection that lasted this long, the next one starts at once. */
const LASTING_MS = 1_000;
const MISSED_HEARTBEATS = 3;
/** After a wake-up that is this late, heartbeats may wait to be read: this process was paused itself. */
const PAUSED_MS = 100;
const SILENT_REPEAT_MS = 500;

type State =
  | { readonly kind: 'pausing'; readonly until: number }
  | { readonly kind: 'connecting'; readonly connection: number; readonly until: number }
  | { readonly kind: 'watching'; readonly connection: number; readonly since: number };

/**
 * Watches whether the process with this identity runs, by a connection to its peer port. It has ended if
 * the port refuses after it once sent its hello, or if another process sends one. (A firewall would refuse
 * from the start.) Missing heartbeats are a weaker sign: the network between the two may be broken.
 */
export class PeerWatch implements PureCore<PeerInput, PeerAction> {
  readonly #identity: string;
  #state: State = { kind: 'pausing', until: Number.NEGATIVE_INFINITY };
  #connections = 0;
  /** Connections in a row that did not last. */
  #failures = 0;
  /** The last hello of the process. */
  #hello: Hello | undefined;
  /** When to report that it is silent. Undefined: it sends no heartbeats. */
  #silentAt: number | undefined;

  constructor(identity: string) {
    this.#identity = identity;
  }

  step(input: PeerInput, now: number, random: number): readonly PeerAction[] {
    const actions = this.#handle(input, now, random);
    if (this.#silentAt === undefined || now < this.#silentAt) return actions;
    const wasPaused = now >= this.#silentAt + PAUSED_MS;
    this.#silentAt = now + (wasPaused ? PAUSED_MS : SILENT_REPEAT_MS);
    return wasPaused ? actions : [...actions, { kind: 'silent' }];
  }

  nextWake(): number | undefined {
    if (this.#state.kind === 'watching') return this.#silentAt;
    return Math.min(this.#state.until, this.#silentAt ?? Infinity);
  }

  #handle(input: PeerInput, now: number, random: number): PeerAction[] {
    const state = this.#state;
    if (input.kind === 'wake') {
      if (state.kind === 'watching' || state.until > now) return [];
      if (state.kind === 'pausing') return this.#connect(now);
      return this.#retryLater(now, random, { kind: 'close', connection: state.connection });
    }
    const { connection } = input;
    if (state.kind === 'pausing' || state.connection !== connection) return [];
    if (input.kind === 'ended') return this.#onEnded(input.end, now, random);
    if (state.kind === 'connecting') {
      const hello = input.kind === 'hello' ? input.hello : undefined;
      const close: PeerAction = { kind: 'close', connection };
      if (hello === undefined) return this.#retryLater(now, random, close);
      if (hello.identity !== this.#identity) return this.#reportGone(now, close);
      this.#state = { kind: 'watching', connection, since: now };
      this.#hello = hello;
    }
    this.#silentAt = this.#hello && now + MISSED_HEARTBEATS * this.#hello.heartbeatMs;
    return [];
  }

  #onEnded(end: ConnectionEnd, now: number, random: number): PeerAction[] {
    if (this.#state.kind !== 'watching') {
      const isGone = end === 'refused' && this.#hello !== undefined;
      return isGone ? this.#reportGone(now) : this.#retryLater(now, random);
    }
    if (now - this.#state.since >= LASTING_MS) this.#failures = 0;
    // A server with too many connections closes them after its hello: do not reconnect in a tight loop.
    if (this.#failures > 0) return this.#retryLater(now, random);
    this.#failures += 1;
    return this.#connect(now);
  }

  #connect(now: number): PeerAction[] {
    const connection = ++this.#connections;
    this.#state = { kind: 'connecting', connection, until: now + HELLO_DEADLINE_MS };
    return [{ kind: 'connect', connection }];
  }

  #retryLater(now: number, random: number, ...actions: PeerAction[]): PeerAction[] {
    this.#failures += 1;
    const until = now + backoffDelay(UNKNOWN_BACKOFF, this.#failures, random);
    this.#state = { kind: 'pausing', until };
    return actions;
  }

  #reportGone(now: number, ...actions: PeerAction[]): PeerAction[] {
    this.#state = { kind: 'pausing', until: now + GONE_PAUSE_MS };
    this.#silentAt = undefined;
    return [...actions, { kind: 'gone' }];
  }
}

/**
 * Watches the process that holds the Lease, and calls `report` again and again while it has ended or is
 * silent; `report` may dispose of the watch. Watches nothing unless the holder's peer is `address:port`:
 * a host name from a Lease, which others can write, must not cause DNS queries.
 */
export function watchPeer(
  holder: Holder,
  report: (sign: 'gone' | 'silent') => void,
  { transport, clock, random }: Timing & { readonly transport: PeerTransport },
): Disposable {
  const address = parseHostPort(holder.peer);
  if (address === undefined) return new DisposableStack();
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
