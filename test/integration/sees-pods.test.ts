import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import { heldClock } from '../support/init/held-clock.ts';
import { initWithinOn } from '../support/installation/image.ts';
import { type PodWish, sharedInstallation } from '../support/installation/installation.ts';
import type { Pod } from '../support/installation/pod.ts';
import { EXCHANGED, exchanging, receiver } from '../support/installation/receiver.ts';
import { messageFor } from '../support/messages.ts';
import { checksWatch, isWatch } from '../support/servers/faulty-proxy.ts';
import { until } from '../support/until.ts';

const podNamespaces = ['shop', 'shop-2', 'elsewhere'];
const home = await sharedInstallation({ roles: ['web', 'office'], podNamespaces, proxied: true });
const controller = await home.controller({ kubernetes: { watchNamespace: '~^shop' } });

function mintsFor(pod: Pod): number {
  return controller.said({ msg: /^minted/, uid: pod.uid }).length;
}

/** Serves a pod. After that, the controller has processed all earlier events. */
async function serveAnother(): Promise<void> {
  await home.servedPod();
}

test('S1 pods are served one after another, over one watch', async () => {
  const { kubeProxy } = home.servers;
  // A controller is ready after its list, so only a first pod shows that its watch has begun.
  await serveAnother();
  const requests = () => kubeProxy.callsTo(/\/pods\?/).filter((call) => !checksWatch(call));
  const before = requests();
  for (let count = 0; count < 10; count++) await serveAnother();
  assert.deepEqual(requests(), before);
  assert.equal(before.filter(isWatch).length, 1);
});

test('S4 pods with the same name in two namespaces, and a recreated pod, are served separately', async () => {
  const first = await home.servedPod({ name: 'twin', namespace: 'shop' });
  const second = await home.servedPod({ name: 'twin', namespace: 'shop-2' });
  await home.users.remove(first.builder);
  const recreated = await home.servedPod({ name: 'twin', namespace: 'shop' });
  const pods = [first, second, recreated];
  assert.equal(new Set(pods.map((pod) => pod.uid)).size, 3);
  assert.equal(new Set(pods.map((pod) => pod.token().clientToken)).size, 3);
  assert.deepEqual(pods.map(mintsFor), [1, 1, 1]);
});

/** Pods that must get nothing, and the controller's log about them, if any. */
const NO_CUSTOMERS: readonly [string, PodWish, RegExp | undefined][] = [
  ['has no IP', { but: (pod) => pod.withoutIp() }, undefined],
  ['lives in another namespace', { namespace: 'elsewhere' }, undefined],
  [
    'names no role',
    { but: (pod) => pod.withAnnotation(ANNOTATION.approle, undefined) },
    messageFor('VaultSecretFailed', 'no-approle-annotation'),
  ],
  [
    'names no init container',
    { but: (pod) => pod.withAnnotation(ANNOTATION.initContainer, undefined) },
    messageFor('VaultSecretFailed', 'unsupported'),
  ],
  [
    'names an init container that it does not have',
    { but: (pod) => pod.withAnnotation(ANNOTATION.initContainer, 'instal') },
    messageFor('VaultSecretFailed', 'init-container-absent', '"instal"'),
  ],
];

for (const [what, wish, words] of NO_CUSTOMERS) {
  test(`S5 a pod that ${what} gets no push`, async () => {
    const silent = receiver(() => undefined);
    const pod = await home.pod({ ...wish, image: silent.image });
    if (words === undefined) await serveAnother();
    else await controller.says({ uid: pod.uid, msg: words });
    assert.equal(silent.pushes.length, 0);
    assert.equal(mintsFor(pod), 0);
    silent.exit(1);
  });
}

test('S5 a pod that is being deleted, or whose init container does not run, gets no push', async () => {
  const silent = [receiver(() => undefined), receiver(() => undefined)] as const;
  const deleting = await home.createPod({ image: silent[0].image });
  await home.users.remove(deleting.builder, 30);
  await deleting.start();
  const waiting = await home.createPod({ image: silent[1].image });
  await serveAnother();
  assert.deepEqual([deleting, waiting].map(mintsFor), [0, 0]);
  for (const { pushes, exit } of silent) {
    assert.equal(pushes.length, 0);
    exit(1);
  }
});

test('S6 a pod with the former IP address of a waiting pod gets nothing that was meant for that pod', async () => {
  const { vault } = home.servers;
  await vault.request('DELETE', 'auth/approle/role/office');
  const moved = exchanging();
  const waits = await home.pod({ role: 'office', image: () => ({ ended: moved.ended }) });
  await controller.says({ uid: waits.uid, reason: 'role-missing' });
  const newIp = home.anotherIp();
  await waits.report((pod) => pod.withIp(newIp));
  moved.listen(newIp, home.initPort);
  // It keeps listening, so that it would receive anything meant for the other pod.
  const newcomer = receiver(({ answer }) => answer(200, EXCHANGED));
  await home.pod({ role: 'web', ip: waits.ip, image: newcomer.image });
  await until('the newcomer has its own', () => newcomer.pushes.length > 0);
  await vault.request('POST', 'auth/approle/role/office', {});
  await waits.served();
  newcomer.exit(0);
  const pushed = [moved, newcomer].map(({ pushes }) => pushes.map(({ role }) => role));
  assert.deepEqual(pushed, [['office'], ['web']]);
});

test('S8 an init container that runs again while the phase stays Running is served again', async () => {
  const pod = await home.servedPod();
  const { clientToken } = pod.token();
  await pod.start();
  assert.equal(pod.builder.build().status['phase'], 'Running');
  await pod.served();
  assert.notEqual(pod.token().clientToken, clientToken);
  assert.equal(mintsFor(pod), 2);
});

test('S12 an init container that failed and runs again is served again', async () => {
  const clock = heldClock();
  const environment = { VAULT_ROLE_ID: 'wrong', TIMEOUT: '1s' };
  const pod = await home.pod({ image: initWithinOn(clock), environment });
  await controller.says({
    uid: pod.uid,
    reason: 'answered',
    msg: messageFor('VaultSecretFailed', 'login-refused'),
  });
  clock.start();
  assert.equal(await pod.ended(), 1);
  await pod.start(exchanging().image);
  await pod.served();
  await controller.says({ uid: pod.uid, msg: /^delivered/ });
});

test('S12 an init container that has its credential and still runs gets no other one', async () => {
  const slow = receiver(({ answer }) => answer(200, EXCHANGED));
  const pod = await home.pod({ image: slow.image });
  await until('it has been pushed to', () => slow.pushes.length > 0);
  await home.users.change(pod.builder, { labels: { touched: 'yes' } });
  await serveAnother();
  slow.exit(0);
  await controller.says({ uid: pod.uid, msg: /^delivered/ });
  assert.equal(slow.pushes.length, 1);
  assert.equal(mintsFor(pod), 1);
});
