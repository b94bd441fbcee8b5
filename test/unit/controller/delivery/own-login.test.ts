import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsWithoutSidecar } from '../../../../src/controller/freshness/problems.ts';
import { decodeWatchedPod } from '../../../../src/controller/pods/watched-pod.ts';
import { leading } from '../../../support/delivery/rig.ts';
import { listWaiting } from '../../../support/delivery/waiting.ts';
import { aSidecarPod, FreshnessRig, saying } from '../../../support/freshness.ts';
import { ENDED } from '../../../support/kube/pod-json.ts';
import { aPod } from '../../../support/kube/pods.ts';

const POD = aPod().annotated('').withVaultRole('web').withIp('10.0.0.1').withInitRunning();

test('a pod with vault-role gets no push, and no Event while all is well', async () => {
  const rig = await leading([], { authorization: [] });
  await rig.reads(POD.build());
  await rig.advance(60_000);
  await rig.reads(POD.withInitEnded(0).running().build());
  assert.deepEqual([rig.underway(), rig.events(), rig.remembered()], [[], [], []]);
});

test('the failure of a pod with vault-role becomes one Event, and is listed on the status page', async () => {
  const rig = await leading();
  const failed = POD.withInitEnded(1, 'secret-missing: secret/shop/db does not exist');
  await rig.reads(POD.build(), failed.build(), failed.build());
  assert.match(rig.events().join('\n'), /^.*secret\/shop\/db.*$/);
  const [listed] = listWaiting(rig.controller.waitingPods(), rig.clock);
  assert.deepEqual([listed?.subject.role, listed?.reason], ['web', 'secret-missing']);
});

test('a login that takes minutes is a problem on the status page', async () => {
  const rig = await leading();
  await rig.reads(POD.build());
  await rig.advance(180_000);
  const [listed] = listWaiting(rig.controller.waitingPods(), rig.clock);
  assert.deepEqual([listed?.reason, listed?.severity], ['own-login', 'problem']);
});

test('the sidecar of a pod with vault-role does not count as waiting after the kubelet has forgotten its start', async () => {
  const rig = await leading();
  await rig.reads(POD.nativeSidecar().running().sidecarForgotten().build());
  assert.deepEqual([...rig.controller.waitingPods()], []);
});

test('the leader reports the stale secret of a sidecar that it can reach, and nothing of one that it cannot', async () => {
  const rig = new FreshnessRig([1, 2].map((number) => aSidecarPod(number).withVaultRole('web')));
  rig.answer = (ip) => (ip.endsWith('.1') ? saying('denied', 'db') : undefined);
  rig.leads();
  await rig.advanceSeconds(60);
  assert.match(rig.events().join('\n'), /^web-1 Warning VaultSecretStale db.*$/);
  assert.equal(rig.findings()?.unchecked, 0);
});

test('the controllers do not keep the token of a pod with vault-role alive, so its leases need the sidecar', () => {
  const done = POD.withInitEnded(0, 'delivered: token accessor=a ttl=60 use=leases').running();
  const options = { authorization: undefined, allowLoopback: false };
  const { claim, running } = decodeWatchedPod(done.build(), options) ?? assert.fail();
  assert.equal(claim, undefined);
  assert.ok(typeof running === 'object' && running.kind === 'no-sidecar');
  const keepAlive = { outlook: () => undefined };
  const troubles = problemsWithoutSidecar(running, keepAlive, Date.parse(ENDED) + 50_000);
  assert.match(JSON.stringify(troubles), /"secret-not-renewed".*vault-renew/);
});
