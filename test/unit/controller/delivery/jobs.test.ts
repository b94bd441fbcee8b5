import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeWatchedPod } from '../../../../src/controller/pods/watched-pod.ts';
import { leading, type Rig, replied } from '../../../support/delivery/rig.ts';
import { aPod } from '../../../support/kube/pods.ts';
import { messageFor } from '../../../support/messages.ts';

const NEW = aPod().annotated('web').withIp('10.0.0.1');
const FIRST = NEW.withInitRunning();
const DONE = FIRST.withInitEnded(0, 'delivered: to the sidecar');
const SIDECAR = NEW.withInitRunning('2026-01-01T00:00:31Z');
const STARTED = SIDECAR.sidecarStarted().running();
const MINUTE = 60_000;

async function exchange(rig: Rig): Promise<void> {
  await rig.ends('mint', rig.tokenFor(rig.first('mint')));
  rig.first('push').connect();
  await rig.ends('push', replied('exchanged'));
}

/** A leader whose push the Job's first container has exchanged. */
async function pushed(): Promise<Rig> {
  const rig = await leading();
  await rig.reads(FIRST.followedBy(NEW));
  await exchange(rig);
  return rig;
}

for (const [shows, states] of Object.entries({
  'each step': [NEW, SIDECAR, STARTED],
  'only the starting sidecar and its start': [SIDECAR, STARTED],
  'only the started sidecar': [STARTED],
})) {
  test(`a Job gets one secret_id and one Event if the watch shows ${shows}`, async () => {
    const rig = await pushed();
    for (const state of states) await rig.reads(DONE.followedBy(state));
    await rig.advance(10 * MINUTE);
    assert.equal(rig.events().length, 1);
    assert.match(rig.events().join(), messageFor('VaultSecretDelivered', 'delivered', '"web"'));
    assert.deepEqual([rig.asked('mint').length, rig.asked('probe').length], [1, 0]);
    assert.deepEqual([rig.destroyed(), rig.remembered()], [[], []]);
  });
}

test('the first container need not declare the default port, even if the annotation names it', async () => {
  const rig = await leading();
  await rig.reads(FIRST.followedBy(NEW.withInitPort(50_000)));
  assert.deepEqual(rig.underway(), ['mint']);
});

test('a sidecar that cannot use the token of the first container is asked, and then gets a push', async () => {
  const rig = await pushed();
  await rig.reads(DONE.followedBy(SIDECAR));
  assert.equal(await rig.until('probe', 'mint'), 10_000);
  await rig.ends('probe', { kind: 'listening' });
  await exchange(rig);
  await rig.reads(DONE.followedBy(STARTED));
  assert.equal(rig.reports('delivered').length, 2);
  assert.deepEqual(rig.remembered(), []);
});

test('a sidecar whose token is spent gets a push at once', async () => {
  const rig = await pushed();
  const restarted = STARTED.withInitRestarted(3).pending();
  await rig.reads(DONE.followedBy(STARTED), DONE.followedBy(restarted));
  await exchange(rig);
  await rig.reads(DONE.followedBy(restarted.sidecarStarted().running()));
  assert.equal(rig.reports('delivered').length, 2);
});

test('a secret_id that the sidecar never used is destroyed, although the first container has succeeded', async () => {
  const rig = await pushed();
  await rig.reads(DONE.followedBy(SIDECAR));
  await rig.until('probe');
  await rig.ends('probe', { kind: 'listening' });
  await exchange(rig);
  await rig.reads(DONE.followedBy(SIDECAR), DONE.followedBy(SIDECAR.withInitEnded(137)));
  await rig.until('destroy');
  assert.deepEqual(rig.destroyed(), ['accessor-2']);
});

test('the failure of a pod that never restarts becomes an Event', async () => {
  const rig = await leading();
  const ended = FIRST.withInitEnded(2, 'bad-settings: TIMEOUT is wrong');
  await rig.reads(FIRST.followedBy(NEW), ended.followedBy(NEW.failed()));
  assert.match(rig.events().join('\n'), /^.*TIMEOUT is wrong.*$/);
});

test('keep-alive and freshness see a pod with a sidecar, also before the sidecar runs', () => {
  const options = { authorization: undefined, allowLoopback: false };
  const done = FIRST.withInitEnded(0, 'delivered: token accessor=a ttl=60 secret-ttl=1');
  const seen = [NEW, STARTED].map((sidecar) => {
    const { claim, running } = decodeWatchedPod(done.followedBy(sidecar), options) ?? assert.fail();
    assert.ok(typeof running === 'object' && running.kind === 'sidecar');
    return [claim, running.target];
  });
  assert.deepEqual(seen, [
    [undefined, undefined],
    [undefined, { ip: '10.0.0.1', port: 50_000 }],
  ]);
});
