import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import type {
  ConnectionEnd,
  PeerEvents,
  PeerTransport,
} from '../../../../../src/controller/election/peer-port.ts';
import { watchPeer } from '../../../../../src/controller/election/peer-watch.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

/** No test waits until a heartbeat is due. */
const helloOf = (identity: string) => JSON.stringify({ identity, heartbeatMs: 3_600_000 });
const HOLDER = { identity: 'controller-0_1', peer: '10.0.0.1:45680' };

/** A watch over connections that the test ends by hand. */
function watching({ holder = HOLDER, onGone = () => {} } = {}) {
  const clock = virtualClock();
  const connections: { events: PeerEvents; disposed: boolean }[] = [];
  const gone = mock.fn(onGone);
  const connect: PeerTransport['connect'] = (address, events) => {
    assert.deepEqual(address, { host: '10.0.0.1', port: 45_680 });
    const connection = Object.assign(new DisposableStack(), { events });
    connections.push(connection);
    return connection;
  };
  const watch = watchPeer(holder, gone, { clock, random: () => 1, transport: { connect } });
  const last = () => connections.at(-1) ?? assert.fail('it never connected');
  return {
    clock,
    watch,
    connections,
    last,
    gone: () => gone.mock.callCount(),
    ends: (end: ConnectionEnd) => last().events.onEnded(end),
  };
}

test('S41 the runner opens the connections of the core, and reports their events', () => {
  const { clock, connections, last, gone, ends } = watching();
  last().events.onHello(helloOf('controller-0_1'));
  clock.advance(60_000);
  ends('closed');
  assert.equal(connections.length, 2);
  ends('refused');
  assert.equal(gone(), 1);
  clock.advance(1_000);
  last().events.onHello(helloOf('controller-0_2'));
  assert.ok(last().disposed);
  assert.equal(gone(), 2);
});

test('S43 a connection without an answer is closed, and a later one opened', () => {
  const { clock, connections, gone } = watching();
  clock.advance(1_020);
  assert.deepEqual(
    connections.map(({ disposed }) => disposed),
    [true, false],
  );
  assert.equal(gone(), 0);
});

test('S43 a disposed watch closes its connection and leaves no timer', () => {
  const { clock, watch, connections, last } = watching();
  watch[Symbol.dispose]();
  assert.ok(last().disposed);
  assert.equal(clock.nextWake(), undefined);
  clock.advance(60_000);
  assert.equal(connections.length, 1);
});

test('S43 the callback can dispose of the watch', () => {
  const here = watching({ onGone: () => here.watch[Symbol.dispose]() });
  here.last().events.onHello(helloOf('controller-0_2'));
  assert.equal(here.gone(), 1);
  assert.equal(here.clock.nextWake(), undefined);
});

test('S43 a holder without a valid peer address is never connected to', () => {
  const { clock, connections, gone } = watching({ holder: { ...HOLDER, peer: 'leader:45680' } });
  clock.advance(60_000);
  assert.deepEqual([connections.length, gone(), clock.nextWake()], [0, 0, undefined]);
});
