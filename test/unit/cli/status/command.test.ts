import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterStatus } from '../../../../src/cli/common/controllers/cluster-status.ts';
import { renderStatus } from '../../../../src/cli/status/terminal.ts';
import { askSidecar } from '../../../../src/controller/freshness/ask-sidecar.ts';
import { peerHealth } from '../../../../src/controller/status/collect/controllers.ts';
import { NO_ANSWER_YET, noControllerResponds } from '../../../../src/controller/status/headline.ts';
import { type Status, unreachable } from '../../../../src/controller/status/status.ts';
import { pause, systemClock } from '../../../../src/shared/base/clock.ts';
import { startHealthServer } from '../../../../src/shared/telemetry/health.ts';
import { freePort } from '../../../support/real/process/free-port.ts';
import { tcpPeer } from '../../../support/servers/tls-peer.ts';
import { aDelivery, aStatus, duringOutage } from '../../../support/status.ts';
import { recordedLog } from '../../../support/telemetry/recorded-log.ts';
import { until } from '../../../support/until.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const text = (status: Status) => renderStatus(status, { isFiltered: false, colours: false });

function cluster(answers: Record<string, Status | Promise<Status> | undefined>) {
  const clock = virtualClock();
  const sources = Object.keys(answers).map((name) => ({
    name,
    read: async () => answers[name] ?? assert.fail('refused'),
  }));
  return { answers, clock, read: clusterStatus(async () => sources, clock) };
}

test('the status follows the leader, and keeps the deliveries of one that has died', async () => {
  const { answers, read } = cluster({
    a: aStatus('a', 'b'),
    b: aStatus('b', 'b', { deliveries: [aDelivery('old', 10)] }),
  });
  await read('');
  assert.equal((await read('')).source, 'b');
  answers['a'] = aStatus('a', 'a', { deliveries: [aDelivery('new', 20)] });
  answers['b'] = undefined;
  const { source, deliveries, controllers } = await read('');
  assert.deepEqual([source, ...deliveries.map(({ name }) => name)], ['a', 'new', 'old']);
  assert.deepEqual(controllers[1], unreachable('b', 'refused'));
  assert.equal((await read('pod:old')).deliveries.length, 1);
  answers['a'] = undefined;
  await assert.rejects(read(''), {
    message: 'no controller responded\n  a: refused\n  b: refused',
  });
});

test('a controller that hangs delays the status by a second', async () => {
  const { read, clock } = cluster({ a: aStatus('a'), b: new Promise(() => {}) });
  const [status] = await Promise.all([read(''), clock.advanceAsync(1_000)]);
  assert.match(text(status), /^! The standby b does not answer/);
});

test('without a leader, a controller that hangs is waited for once, and again after it has answered', async () => {
  const clock = virtualClock();
  const leaderless = aStatus('a', 'a', { leader: null });
  let answer: Status | undefined;
  const slow = async () => {
    await pause(clock, 5_000);
    return answer ?? assert.fail('timed out');
  };
  const sources = [
    { name: 'a', read: async () => leaderless },
    { name: 'b', read: slow },
  ];
  const read = clusterStatus(async () => sources, clock);
  const timed = async () => {
    const start = clock.now();
    const asked = read('').then(({ source }) => `${source} after ${clock.now() - start}`);
    await clock.advanceAsync(5_000);
    return await asked;
  };
  assert.deepEqual([await timed(), await timed()], ['a after 5000', 'a after 1000']);
  answer = aStatus('b');
  assert.deepEqual([await timed(), await timed()], ['a after 1000', 'b after 5000']);
});

test('a quiet cluster takes a few lines', () => {
  const deliveries = Array.from({ length: 200 }, (_, at) => aDelivery('web', (at + 1) * 10));
  assert.equal(
    text(aStatus('a', 'a', { deliveries })),
    '✓ No pod is stuck\n✓ Vault is reachable, and the leader is a\n\nControllers\n✓ a  leader\n\nDeliveries\n  median 1,000 ms, p99 1,980 ms, over 200 deliveries\n',
  );
});

test('without a working leader, the status does not claim that all is well', () => {
  assert.match(
    text(aStatus('a', 'b\x1b[2J')),
    /^… This controller, a, is a standby. Only the leader, b\?\[2J, knows/,
  );
  assert.match(text(aStatus('a', 'a', { leader: null })), /^✗ There is no leader/);
  const silent = unreachable('b', 'refused');
  assert.match(text(aStatus('a', 'b', { controllers: [silent] })), /^! Cannot reach the leader, b/);
  const blind = { ...silent, unreachable: null, checks: [{ name: 'pods', problem: 'forbidden' }] };
  assert.match(
    text(aStatus('b', 'b', { controllers: [blind] })),
    /^✗ The leader is not ready: forb/,
  );
});

test('a controller reads the health checks of the others', async () => {
  const endpoint = { port: await freePort(), address: '127.0.0.1', portKey: '', addressKey: '' };
  const checks = [
    { name: 'pods', state: () => 'ok' as const },
    { name: 'vault-token', state: () => ({ reason: 'Vault is sealed' }) },
  ];
  using _ = await startHealthServer(endpoint, checks, recordedLog(systemClock).logger);
  const controllers = await peerHealth(endpoint.port, { clock: virtualClock() })([
    { ip: '127.0.0.1', podName: 'b' },
    { ip: '127.0.0.2', podName: 'c' },
  ]);
  assert.match(
    text(aStatus('a', 'a', { controllers })),
    /! b {2}standby, not ready\n +vault-token: Vault is sealed\n! c {2}no answer\n +cannot reach its health port/,
  );
});

test('a controller whose node has died is not shown as healthy, from an old answer', async () => {
  let isDead = false;
  await using peer = await tcpPeer((socket) => {
    if (!isDead) socket.end('HTTP/1.0 200 OK\r\n\r\n[+]pods ok\n');
  });
  const clock = virtualClock();
  using requests = new DisposableStack();
  const { signal } = requests.adopt(new AbortController(), (one) => one.abort());
  const healthOf = peerHealth(peer.port, { clock, signal });
  const read = () => healthOf([{ ip: '127.0.0.1', podName: 'b' }]);
  assert.match(text(aStatus('a', 'a', { controllers: await read() })), /✓ b {2}standby/);
  isDead = true;
  clock.advance(15_000);
  const [controllers] = await Promise.all([read(), clock.advanceAsync(250)]);
  assert.match(text(aStatus('a', 'a', { controllers })), /! b {2}no answer/);
});

test('S48 the status names a controller that is unfit to lead, and says that it has stepped down', async () => {
  const [own = assert.fail()] = aStatus('b').controllers;
  const unfit = { reason: 'vault', message: 'cannot use Vault: no answer', remedy: 'repair it' };
  const steppedAside = {
    time: '2030-01-01T11:58:00Z',
    reason: 'vault',
    message: 'could not use Vault',
  };
  const controllers = [{ ...own, unfit, steppedAside }];
  const { read } = cluster({ a: aStatus('a'), b: aStatus('b', 'a', { controllers }) });
  assert.match(
    text(await read('')),
    /^! The standby b cannot use Vault.*\n! b {2}standby, unfit to lead\n +stepped down 2m ago, because it could not use Vault\n +cannot use Vault: no answer\n +→ repair it\n/s,
  );
  assert.match(text(aStatus('b', 'b', { controllers })), /^✗ The leader cannot use Vault/);
});

test('a controller that stops hangs up on silent peers and sidecars', async () => {
  await using silent = await tcpPeer(() => {});
  const stop = new AbortController();
  const asking = { clock: virtualClock(), signal: stop.signal };
  const [ip, port] = ['127.0.0.1', silent.port];
  const asked = [
    peerHealth(port, asking)([{ ip, podName: 'b' }]),
    askSidecar({ ip, port }, asking),
  ];
  await until('both are connected', () => silent.open() === 2);
  stop.abort();
  await until('both have hung up', () => silent.open() === 0);
  await Promise.all(asked);
});

test('a filter that matches nothing gets no tick', () => {
  const filtered = (status: Status) => renderStatus(status, { isFiltered: true, colours: false });
  assert.match(filtered(aStatus('a')), /^… Nothing matches.*kubernetes-vault uses PATH\n/);
  const controllers = [unreachable('b', 'refused')];
  assert.match(filtered(aStatus('a', 'a', { controllers })), /^! The standby b does not answer/);
  assert.match(filtered(aStatus('a', 'a', { deliveries: [aDelivery('web', 10)] })), /^✓/);
});

test('an outage of Vault comes before the pods that are stuck, and no controller gets a tick', () => {
  const printed = text(duringOutage());
  assert.match(printed, /^✗ The leader cannot use Vault: .*sealed\n {2}→ .*\n✗ 1 pod is stuck\n\n/);
  assert.doesNotMatch(printed, /✓/);
});

test('a status that --watch cannot update shows its age, and no tick', () => {
  const outdated = { why: NO_ANSWER_YET, ageMs: 90_000 };
  const printed = renderStatus(aStatus('a'), { isFiltered: false, colours: false, outdated });
  assert.match(printed, /^! No current data.*\n… The data below is 1m30s old\n/);
  assert.doesNotMatch(printed, /✓/);
});

test('an old status keeps its outage first, with the remedy, and says that it is filtered', () => {
  const outdated = { why: NO_ANSWER_YET, ageMs: 9_000 };
  assert.match(
    renderStatus(duringOutage(), { isFiltered: true, colours: false, outdated }),
    /^✗ The leader cannot use Vault.*\n {2}→ unseal it\n! No current data.*\n✗ 1 matching pod is stuck\n… The data below is 9s old\n/,
  );
});

test('if no controller responds, that comes first, with what to do', () => {
  const why = noControllerResponds(new Error('refused'), 'look at them');
  assert.match(
    renderStatus(duringOutage(), {
      isFiltered: false,
      colours: false,
      outdated: { why, ageMs: 1 },
    }),
    /^✗ No controller responds.*\n {2}→ look at them\n✗ The leader cannot use Vault/,
  );
});
