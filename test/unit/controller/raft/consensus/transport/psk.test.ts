import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { test } from 'node:test';
import {
  connect as connectTls,
  createServer as createTlsServer,
  getCACertificates,
  setDefaultCACertificates,
} from 'node:tls';
import { TransportError } from '../../../../../../src/controller/raft/consensus/transport/connection.ts';
import {
  type PskKeyring,
  pskOf,
  pskStreams,
} from '../../../../../../src/controller/raft/consensus/transport/psk-streams.ts';
import { IDENTITY } from '../../../../../support/servers/tls-peer.ts';
import { until, within } from '../../../../../support/until.ts';
import {
  aClient,
  agreeTo,
  aKey,
  aServer,
  aSnapshotRequest,
  failsAs,
  heartbeat,
  listenAnywhere,
  sent,
} from './rig.ts';

const [OLD, NEW, OTHER] = [aKey(1), aKey(2), aKey(3)];
const CLUSTER = { id: '0c6f2a4e-6c5e-4a37-8a0e-3f6f0d5ce1aa', epoch: 1 };
const streams = pskStreams(() => [OLD], CLUSTER);

test('a client with the key gets answers, also to a snapshot', async (t) => {
  const { address, reports } = await aServer(t, { streams });
  const client = aClient(t, { streams });
  for (const request of [heartbeat, aSnapshotRequest(500_000)]) {
    assert.deepEqual(await sent(client, address, request), agreeTo(request));
  }
  assert.deepEqual(reports, []);
});

const ROTATION: readonly (readonly [what: string, client: PskKeyring, server: PskKeyring])[] = [
  ['the new key is added behind the old one, here first', [OLD, NEW], [OLD]],
  ['the new key is added behind the old one, there first', [OLD], [OLD, NEW]],
  ['the new key is used here first', [NEW, OLD], [OLD, NEW]],
  ['the new key is used there first', [OLD, NEW], [NEW, OLD]],
  ['the old key is gone here first', [NEW], [NEW, OLD]],
];
for (const [what, clientKeys, serverKeys] of ROTATION) {
  test(`servers understand each other during a key rotation: ${what}`, async (t) => {
    const { address } = await aServer(t, { streams: pskStreams(() => serverKeys, CLUSTER) });
    const client = aClient(t, { streams: pskStreams(() => clientKeys, CLUSTER) });
    assert.deepEqual(await sent(client, address, heartbeat), agreeTo(heartbeat));
  });
}

test('a removed key is refused from the next connection on', async (t) => {
  let keys: PskKeyring = [NEW, OLD];
  const { address, reports } = await aServer(t, { streams: pskStreams(() => keys, CLUSTER) });
  await within('the answer', aClient(t, { streams }).send(address, heartbeat));
  keys = [NEW];
  await failsAs('unreachable', sent(aClient(t, { streams }), address, heartbeat));
  await until('it is counted', () => reports.length === 1);
});

for (const [what, key, cluster] of [
  ['another key', OTHER, CLUSTER],
  ['the key, but is of another cluster', OLD, { ...CLUSTER, id: 'another' }],
  ['the key, but is of an earlier epoch', OLD, { ...CLUSTER, epoch: 0 }],
] as const) {
  test(`a client is refused that has ${what}`, async (t) => {
    const { address, reports } = await aServer(t, { streams });
    const client = aClient(t, { streams: pskStreams(() => [key], cluster) });
    await failsAs('unreachable', sent(client, address, heartbeat));
    await until('it is counted', () => reports.length === 1);
    assert.equal(reports[0]?.kind, 'stranger');
  });
}

test('the name of a key is not enough to connect', async (t) => {
  const { port, reports } = await aServer(t, { streams });
  const impostor = connectTls({
    port,
    host: '127.0.0.1',
    pskCallback: () => ({ identity: pskOf(OLD, CLUSTER).identity, psk: pskOf(OTHER, CLUSTER).psk }),
  });
  await within('the handshake fails', once(impostor, 'error'));
  await until('it is counted', () => reports.length === 1);
  assert.equal(reports[0]?.kind, 'stranger');
});

test('a client without TLS or without a key fails in the handshake', async (t) => {
  const { address, port, reports } = await aServer(t, { streams });
  const plain = aClient(t).send(address, heartbeat);
  await assert.rejects(within('it fails', plain), TransportError);
  const keyless = connectTls({ port, host: '127.0.0.1', rejectUnauthorized: false });
  await within('the handshake fails', once(keyless, 'error'));
  await until('both are counted', () => reports.length === 2);
  assert.deepEqual(
    reports.map(({ kind }) => kind),
    ['stranger', 'stranger'],
  );
});

test('a server with a certificate is refused', async (t) => {
  const { certificate, key } = IDENTITY;
  const trusted = getCACertificates('default');
  setDefaultCACertificates([...trusted, certificate]);
  t.after(() => setDefaultCACertificates(trusted));
  let requests = 0;
  const server = createTlsServer({ cert: certificate, key }, (socket) => {
    socket.on('error', () => {});
    socket.on('data', () => {
      requests += 1;
    });
  });
  t.after(() => server.close());
  const address = `127.0.0.1:${await listenAnywhere(server)}`;
  const client = aClient(t, { streams });
  const error = await within('it fails', client.send(address, heartbeat)).catch((cause) => cause);
  assert.match(String(error), /it presented a certificate instead of the shared key/);
  assert.equal(requests, 0);
});

test('a client that disconnects during the handshake is not counted', async (t) => {
  const { address, port, reports } = await aServer(t, { streams });
  const leaving = connect(port, '127.0.0.1');
  leaving.on('connect', () => leaving.resetAndDestroy());
  await within('it has left', once(leaving, 'close'));
  const stranger = aClient(t, { streams: pskStreams(() => [OTHER], CLUSTER) });
  await failsAs('unreachable', sent(stranger, address, heartbeat));
  await until('the one who came later is counted', () => reports.length > 0);
  assert.equal(reports.length, 1);
});

test('a silent stranger does not block other clients', async (t) => {
  const { address, port } = await aServer(t, { streams });
  const silent = connect(port, '127.0.0.1');
  t.after(() => silent.destroy());
  assert.deepEqual(await sent(aClient(t, { streams }), address, heartbeat), agreeTo(heartbeat));
});

test('the names of keys reveal nothing about the keys', () => {
  const { identity, psk } = pskOf(OLD, CLUSTER);
  const key = OLD.export().toString('hex');
  assert.match(identity, /^[0-9a-f]{32}$/);
  assert.ok(!key.includes(identity) && !psk.toString('hex').includes(identity));
  assert.notEqual(psk.toString('hex'), key);
  assert.notEqual(identity, pskOf(NEW, CLUSTER).identity);
});
