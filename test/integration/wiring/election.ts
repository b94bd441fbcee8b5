import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect, type ListenOptions, Server } from 'node:net';
import { mock, test } from 'node:test';
import { connect as connectByTls } from 'node:tls';
import { headline } from '../../../src/controller/status/headline.ts';
import { idle } from '../../support/installation/image.ts';
import { aPod } from '../../support/kube/pods.ts';
import { serviceEndpoints } from '../../support/kubelet/service-endpoints.ts';
import { aGossipKey, aLiveNode } from '../../support/raft/gossip/live-node.ts';
import { freePort } from '../../support/real/process/free-port.ts';
import { until } from '../../support/until.ts';
import { virtualClock } from '../../support/virtual-clock.ts';
import {
  create,
  home,
  kubeProxy,
  list,
  plane,
  pushedPod,
  untilEvent,
  vault,
  vaultProxy,
} from './cluster.ts';
import {
  advanceSeconds,
  advanceUntil,
  type LocalController,
  localController,
  localLeader,
} from './local-controller.ts';

const kubernetes = { serviceNamespace: 'default', service: 'leaders' };
const FIRST = { name: 'kv-0', address: home.anotherIp() };
const SECOND = { name: 'kv-1', address: home.anotherIp() };

/** All controllers use the same ports, so what would listen on all addresses gets only that of its pod. */
async function inPod(
  { name, address }: typeof FIRST,
  vaultSettings = {},
): Promise<LocalController> {
  await serviceEndpoints(plane, { namespace: 'default', service: 'leaders' })([FIRST, SECOND]);
  const change = {
    kubernetes,
    vault: vaultSettings,
    ports: { ...home.ports, metrics: await freePort() },
  };
  const listen: (options: ListenOptions) => Server = Reflect.get(Server.prototype, 'listen');
  const confined = mock.method(
    Server.prototype,
    'listen',
    function (this: Server, options: ListenOptions, ...rest: []) {
      const isEverywhere = typeof options === 'object' && options.host === undefined;
      return listen.call(this, isEverywhere ? { ...options, host: address } : options, ...rest);
    },
  );
  const start = name === FIRST.name ? localLeader : localController;
  return await start(home, change, { HOSTNAME: name, POD_IP: address }).finally(() =>
    confined.mock.restore(),
  );
}

async function unfitnessOf(controller: LocalController): Promise<string | undefined> {
  return (await controller.status()).controllers[0]?.unfit?.reason;
}

async function assertListening(port: number, host = '127.0.0.1'): Promise<void> {
  const socket = connect({ host, port });
  await once(socket, 'connect');
  socket.destroy();
}

test('the controllers find each other behind their Service, which names their Lease', async () => {
  await using first = await inPod(FIRST);
  assert.equal(await advanceUntil('it misses the other', () => unfitnessOf(first)), 'nodes');
  await using _second = await inPod(SECOND);
  await advanceUntil('it reaches the other', async () => !(await unfitnessOf(first)));
  await assertListening(home.ports.peer, FIRST.address);

  const { controllers } = await first.status();
  assert.deepEqual(
    controllers.map(({ pod }) => pod),
    ['kv-0', 'kv-1'],
  );
  await advanceUntil(
    'it has the health of the other',
    async () => (await first.status()).controllers[1]?.unreachable === null,
  );
  for (const name of ['kubernetes_discovered_nodes_total', 'raft_nodes_total'])
    assert.equal(await first.metric(name), 2);
  const leases = await list('/apis/coordination.k8s.io/v1/leases');
  assert.deepEqual(
    leases.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`),
    ['default/leaders'],
  );
  assert.ok(JSON.stringify(leases).includes(`${FIRST.address}:${home.ports.peer}`));
});

test('a leader without Vault steps aside, and says so', async () => {
  await using first = await inPod(FIRST);
  await using second = await inPod(SECOND, { addr: vault.addr, tls: { caCert: vault.caFile } });
  vaultProxy.faults.order({ fault: { kind: 'answer', status: 503 } });
  const { metadata } = await untilEvent('kv-0', 'VaultLeaderReplaced');
  assert.equal(metadata.namespace, 'default');
  assert.equal((await first.status()).controllers[0]?.steppedAside?.reason, 'vault');
  assert.partialDeepStrictEqual((await second.status()).leader, { pod: 'kv-1', previous: 'kv-0' });
  assert.equal(await second.metric('election_terms_total', { cause: 'unfit' }), 1);
  await pushedPod();
});

test('a controller that does not campaign keeps its connections to Vault and the API server in use', async () => {
  kubeProxy.faults.order({ url: /pods/, fault: { kind: 'answer', status: 503 } });
  await using _controller = await localController(home);
  const checks = () => vaultProxy.callsTo(/^sys\/health/).length;
  const reads = () => kubeProxy.callsTo(/leases\/kubernetes-vault/).length;
  await advanceSeconds(14);
  const expected = [checks() + 1, reads() + 1];
  await advanceSeconds(2);
  assert.deepEqual([checks(), reads()], expected);
});

test('a standby notices through the peer port that the leader is gone, before the Lease expires', async () => {
  await using first = new AsyncDisposableStack();
  first.use(await inPod(FIRST));
  await using second = await inPod(SECOND);
  await advanceSeconds(2);
  const repair = kubeProxy.faults.order({
    method: 'PATCH',
    fault: { kind: 'answer', status: 403 },
  });
  await first.disposeAsync();
  repair();
  await advanceUntil('it leads', async () => (await second.status()).leader?.pod === SECOND.name);
  assert.equal(await second.metric('election_terms_total', { cause: 'probe' }), 1);
});

const WATCH_FAULTS = [
  ['hangs is unfit', { kind: 'hang' }, 'watch'],
  ['is throttled stays fit', { kind: 'answer', status: 429 }, undefined],
] as const;

for (const [outcome, fault, unfitness] of WATCH_FAULTS) {
  test(`a controller whose watch ${outcome} when another sees a pod change`, async () => {
    await using _first = await inPod(FIRST);
    kubeProxy.faults.order({ url: /pods\?.*watch=true/, fault });
    await using second = await inPod(SECOND);
    await advanceSeconds(2);
    await home.createPod();
    await advanceSeconds(7);
    assert.equal(await unfitnessOf(second), unfitness);
  });
}

test('a leader on its own reconnects a watch that is behind, and shows that until it has helped', async () => {
  const repair = kubeProxy.faults.order({ url: /pods\?.*watch=true/, fault: { kind: 'hang' } });
  await using leader = await localLeader(home);
  assert.equal(await leader.metric('watch_behind'), 0);
  const pod = aPod({ namespace: 'shop', name: 'starting' }).pending().build();
  await create({ ...pod, spec: { ...pod.spec, nodeName: 'node-1' } });
  assert.equal(await advanceUntil('it is unfit', () => unfitnessOf(leader)), 'watch');
  assert.equal(await leader.metric('watch_behind'), 1);
  assert.equal(headline(await leader.status(), false).severity, 'problem');
  repair();
  await advanceUntil('it is fit', async () => !(await unfitnessOf(leader)), 20);
});

test('while a proxy buffers the watches of all controllers, the leader stays and serves pods', async () => {
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  kubeProxy.faults.order({ url: /pods\?.*watch=true/, fault: { kind: 'buffer', released } });
  await using first = await inPod(FIRST);
  // The second controller then makes its own comparisons later than it would replace the leader.
  await advanceSeconds(15);
  await using second = await inPod(SECOND);
  await advanceSeconds(2);
  await pushedPod();
  await advanceSeconds(60);
  await pushedPod();
  assert.deepEqual([await unfitnessOf(first), await unfitnessOf(second)], ['watch', 'watch']);
  assert.equal((await second.status()).leader?.pod, FIRST.name);
  release();
  await advanceUntil('it is fit', async () => !(await unfitnessOf(first)), 5);
});

test('a standby whose watch is behind replaces a leader that has lost Vault', async () => {
  kubeProxy.faults.order({ url: /pods\?.*watch=true/, fault: { kind: 'hang' } });
  await using _first = await inPod(FIRST);
  await using second = await inPod(SECOND, { addr: vault.addr, tls: { caCert: vault.caFile } });
  await advanceSeconds(2);
  await pushedPod();
  vaultProxy.faults.order({ fault: { kind: 'answer', status: 503 } });
  await advanceUntil('it leads', async () => (await second.status()).leader?.pod === SECOND.name);
  assert.equal(await unfitnessOf(second), 'watch');
});

test('a controller that stops writes its last Events, releases the Lease, and sends nothing more', async () => {
  const parts = {
    rollouts: { enabled: true },
    healing: { enabled: true },
    tokens: { keepAlive: true },
  };
  {
    await using _leader = await localLeader(home, parts);
    kubeProxy.faults.order({
      method: 'POST',
      url: /events/,
      fault: { kind: 'answer', status: 503 },
      times: 1,
    });
    await home.pod({ role: 'unlisted', image: idle });
    await advanceSeconds(0);
    assert.equal((await list('/api/v1/events')).length, 0);
  }
  assert.equal((await list('/api/v1/events')).length, 1);
  const [lease] = await list('/apis/coordination.k8s.io/v1/leases');
  assert.equal(lease.spec.holderIdentity ?? '', '');
  const requests = () => kubeProxy.calls.length + vaultProxy.calls.length;
  const before = requests();
  await advanceSeconds(120);
  assert.equal(requests(), before);
});

const KEY = aGossipKey(1);

for (const keys of [
  { keyFile: home.write('keys', KEY.export().toString('base64')) },
  { insecure: true },
]) {
  const [key] = Object.keys(keys);
  test(`Raft elects a leader, with its ports, its directory and cluster.${key}`, async (t) => {
    const [gossipPort, raftPort] = [await freePort(), await freePort()];
    const raftDir = home.file(`raft-${key}`);
    const election = { election: 'raft', cluster: { gossipPort, raftPort, ...keys } };
    await serviceEndpoints(plane, home.servers.home)([{ name: 'kv-0', address: '127.0.0.1' }]);
    await using leader = await localLeader(home, { election, raftDir });
    await pushedPod();
    assert.equal(await leader.metric('raft_leading'), 1);
    assert.equal(await leader.metric('kubernetes_discovered_nodes_total'), 1);
    assert.ok(existsSync(`${raftDir}/members.sock`));
    const { node, status } = await aLiveNode(t, {
      label: 'kubernetes-vault/kubernetes-vault',
      keyring: () => (key === 'keyFile' ? [KEY] : undefined),
      clock: virtualClock(),
    });
    node.join({ host: '127.0.0.1', port: gossipPort });
    await until('a member with the same key has joined', () => status(`127.0.0.1:${gossipPort}`));
    await assertListening(raftPort);
    // Only with keys does the port speak TLS, and refuse a client that has none.
    const [refusal] = await once(connectByTls({ host: '127.0.0.1', port: raftPort }), 'error');
    assert.equal(/^ERR_SSL_.*ALERT/.test(refusal.code), key === 'keyFile');
  });
}
