/** A healthy pod whose kubelet takes minutes to report that the init container has succeeded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProbeOutcome } from '../../../../src/controller/delivery/pusher.ts';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { answered, leading, type Rig, replied, WEB } from '../../../support/delivery/rig.ts';
import { aPod } from '../../../support/kube/pods.ts';
import { messageFor } from '../../../support/messages.ts';

const REFUSED: ProbeOutcome = { kind: 'unreachable', detail: 'ECONNREFUSED', isRefused: true };

function warnings(rig: Rig): string[] {
  return rig.reported
    .flatMap((report) => eventForReport(report) ?? [])
    .flatMap(({ reason, message }) => (reason === 'VaultSecretFailed' ? message : []));
}

test('S23 an init container that has exited with 0 gets one warning, which blames no one and no network', async () => {
  const rig = await answered('exchanged');
  await rig.advance(30_000);
  await rig.ends('probe', REFUSED);
  await rig.advance(1_000);
  await rig.mints(WEB);
  for (let n = 0; n < 20; n += 1) {
    await rig.refuses(WEB);
    await rig.advance(2_000);
  }
  await rig.sees(WEB.ended(0));
  const [warning = '', ...others] = warnings(rig);
  assert.deepEqual(others, []);
  assert.match(warning, messageFor('VaultSecretFailed', 'not-finished'));
  assert.equal(rig.reports('delivered').length, 1);
});

test('S23 a sidecar that is too busy for a probe, and still has its credential, is no interception', async () => {
  const rig = await answered('exchanged');
  await rig.advance(30_000);
  await rig.ends('probe', { kind: 'listening' });
  await rig.advance(1_000);
  await rig.mints(WEB);
  await rig.answers(WEB, 'done');
  await rig.ends('isGone', false);
  await rig.sees(WEB.asSidecar(true));
  assert.deepEqual([rig.reports('interception'), rig.reports('delivered').length], [[], 1]);
});

test('S21 a native sidecar is not told to become one', async () => {
  const rig = await leading([], { onCall: { probe: (call) => call.end({ kind: 'ready' }) } });
  await rig.reads(
    aPod().annotated('web').withIp('10.0.0.1').nativeSidecar().withInitRunning().build(),
  );
  await rig.ends('mint', rig.tokenFor(rig.first('mint')));
  rig.first('push').connect();
  await rig.ends('push', replied('exchanged'));
  await rig.advance(30_000);
  const [warning = '', ...others] = warnings(rig);
  assert.deepEqual(others, []);
  assert.doesNotMatch(warning, /restartPolicy|KEEP_RENEWING/);
  assert.match(warning, messageFor('VaultSecretFailed', 'keeps-running, native sidecar'));
});
