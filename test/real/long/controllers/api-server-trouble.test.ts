import assert from 'node:assert/strict';
import { beforeEach, test } from 'node:test';
import type { Fault } from '../../../embedded/faults.ts';
import { isAllowed } from '../../../support/chart/chart-cluster.ts';
import { sharedInstallation } from '../../../support/installation/installation.ts';
import type { Pod } from '../../../support/installation/pod.ts';
import { messageFor } from '../../../support/messages.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { checksWatch, type FaultyProxy, isWatch } from '../../../support/servers/faulty-proxy.ts';
import { until } from '../../../support/until.ts';

const home = await sharedInstallation({ plane: startControlPlane(), proxied: true });
const controller = await home.controller();

const terms = () =>
  controller.said({
    msg: quoting(
      'src/controller/election/lease/reporter.ts',
      /^/,
      'this controller became the leader',
    ),
  }).length;
const watchFailures = () => controller.said({ msg: /^cannot (list|watch) pods/ }).length;

/** Whether a watch is open and no list is under way, so that nothing is left of the last test's trouble. */
function isWatching(): boolean {
  const last = controller
    .said({
      msg: quoting(
        'src/bin/controller/pod-watch.ts',
        /^/,
        'listed',
        / \d+ pods|^/,
        'the watch cannot be resumed',
      ),
    })
    .at(-1);
  const watch = home.servers.kubeProxy.callsTo(/\/pods\?/).findLast(isWatch);
  return last?.msg.startsWith('listed') === true && watch?.answer.includes('"ADDED"') === true;
}

let termsBefore = 0;
beforeEach(async () => {
  await until('the controller watches', async () => (await home.servedPod()) && isWatching());
  termsBefore = terms();
});

/**
 * How a try ends when Vault or the pod stalls, as they do on a busy machine. The trouble of these tests cannot cause
 * any of them: a delivery that it repeated would be aborted, or be answered with `busy` or `done`.
 */
const STALLS = [
  messageFor('VaultSecretFailed', 'vault-unreachable'),
  messageFor('VaultSecretFailed', 'token-gone'),
  messageFor('VaultSecretFailed', 'vault-unavailable', /^the pod /),
  messageFor('VaultSecretFailed', 'no-answer', 'the response timed out'),
  quoting(
    'src/controller/delivery/reporters/log-reporter.ts',
    /^/,
    'the wrapping token expired before',
  ),
];

/** Only a stall is a reason for another mint. A leader that stalls loses its term, and repeats the mint in the next. */
function assertMintedOnce(pods: readonly Pod[]): void {
  for (const { uid, name } of pods) {
    const mints = controller.said({ msg: /^minted/, uid }).length;
    const stalls = STALLS.flatMap((msg) => controller.said({ msg, uid, level: 'debug' })).length;
    const story = controller.said({ uid }).map(({ msg }) => msg);
    const most = 1 + terms() - termsBefore + stalls;
    assert.ok(mints >= 1 && mints <= most, `${mints} mints for ${name}:\n${story.join('\n')}`);
  }
}

const EXPIRED = { kind: 'Status', code: 410, reason: 'Expired', message: 'too old' };
const INTERNAL = { kind: 'Status', code: 500, message: 'etcdserver: no leader' };

/** The faults of the watch, and of the next request. */
const TROUBLES: readonly [string, (proxy: FaultyProxy) => void, Fault?][] = [
  ['ends', (proxy) => proxy.endWatches()],
  ['is reset', (proxy) => proxy.cutConnections()],
  ['ends with 410', (proxy) => proxy.endWatches({ type: 'ERROR', object: EXPIRED })],
  [
    'ends, and cannot be resumed for 410',
    (proxy) => proxy.endWatches(),
    { kind: 'answer', status: 410, body: JSON.stringify(EXPIRED) },
  ],
  [
    'is reset, and the next request meets 500',
    (proxy) => proxy.cutConnections(),
    { kind: 'answer', status: 500, body: JSON.stringify(INTERNAL) },
  ],
  [
    'is reset, and the next answer is cut',
    (proxy) => proxy.cutConnections(),
    { kind: 'cut', atByte: 300 },
  ],
];

for (const [what, trouble, next] of TROUBLES) {
  test(`S2 while the watch ${what}, every pod is served once, with few requests`, async () => {
    const proxy = home.servers.kubeProxy;
    const before = proxy.callsTo(/\/pods\?/).length;
    const since = performance.now();
    const started = home.pods(5);
    if (next !== undefined) proxy.faults.order({ fault: next, url: /\/pods\b/, times: 1 });
    trouble(proxy);
    const pods = [...(await started), ...(await home.pods(5))];
    await Promise.all(pods.map((pod) => pod.served()));
    assertMintedOnce(pods);
    const asked = proxy.callsTo(/\/pods\?/).length - before;
    // When a request for the Lease takes too long, the watch is opened again.
    const seconds = (performance.now() - since) / 1_000;
    assert.ok(asked <= 8 + seconds / 2, `${asked} requests in ${seconds} s`);
  });
}

test('S2 the watch is resumed where it ended, and all pods are listed again only after 410', async () => {
  const { kubeProxy } = home.servers;
  const lists = () =>
    kubeProxy.callsTo(/\/pods\?/).filter((call) => !isWatch(call) && !checksWatch(call)).length;
  const before = lists();
  kubeProxy.endWatches();
  await home.servedPod();
  assert.equal(lists(), before);
});

test('S7 pods that start while the controller cannot reach the API server are served afterwards', async () => {
  const { kubeProxy } = home.servers;
  const failures = watchFailures();
  await kubeProxy.stop();
  const pods = await home.pods(20);
  await until('the controller misses the API server', () => watchFailures() > failures);
  await kubeProxy.start();
  await Promise.all(pods.map((pod) => pod.served()));
  assertMintedOnce(pods);
});

test('S7 after a killed API server is back, waiting pods and new ones are served', async () => {
  const { plane, vaultProxy } = home.servers;
  // Only the controller knows which pods wait for Vault in the meantime.
  const back = vaultProxy.faults.order({ fault: { kind: 'answer', status: 503 } });
  const waiting = await home.pods(10);
  await controller.says({ msg: messageFor('VaultSecretFailed', 'vault-unavailable, unreachable') });
  const failures = watchFailures();
  await plane.killApiServer();
  await until('the controller misses the API server', () => watchFailures() > failures);
  const restarted = plane.startApiServer();
  back();
  await restarted;
  const others = await home.pods(10);
  await Promise.all([...waiting, ...others].map((pod) => pod.served()));
});

const BINDING = '/apis/rbac.authorization.k8s.io/v1/clusterrolebindings';

/** Removes the binding of the controller's ClusterRole, and returns a function that restores it. */
async function withdrawRights(): Promise<() => Promise<void>> {
  const { plane } = home.servers;
  const path = `${BINDING}/kubernetes-vault-pods`;
  type Binding = { roleRef: object; subjects: object[] };
  const { roleRef, subjects } = await plane.request<Binding>('GET', path);
  await plane.request('DELETE', path);
  // The API server authorizes from a cache.
  const right = { resource: 'pods', verb: 'watch', namespace: '' };
  await until(
    'the right is gone',
    async () => !(await isAllowed(plane, 'kubernetes-vault', right)),
  );
  return async () => {
    const metadata = { name: 'kubernetes-vault-pods' };
    await plane.request('POST', BINDING, { metadata, roleRef, subjects });
  };
}

test('a right that is missing at the start or removed later is named with its rule, and waited for', async () => {
  await controller.stop();
  const grant = await withdrawRights();
  const next = await home.startController();
  const line = await next.says({ level: 'error', msg: /^cannot list pods/ });
  assert.match(line.msg, /cannot list resource "pods".*ClusterRole.*resources.*\[pods\]/s);
  const early = await home.pod();
  await grant();
  await early.served();
  await next.says({ msg: quoting('src/bin/controller/pod-watch.ts', /^can list /, 'pods again') });

  const grantAgain = await withdrawRights();
  home.servers.kubeProxy.endWatches();
  await next.says({ level: 'error', msg: /cannot watch resource "pods"/ });
  const late = await home.pod();
  await grantAgain();
  await late.served();
});
