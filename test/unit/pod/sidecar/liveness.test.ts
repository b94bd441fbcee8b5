/** SIGTERM from a failed liveness probe leaves the app its leases. SIGTERM at the end of the pod revokes them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aPod, USER_FILE } from '../../../support/secrets/started-pod.ts';

const PROBED = { secrets: USER_FILE, environment: { LIVENESS_PERIOD: '60s' } };
const PROBE = '/expiry?liveness';
/** The kubelet's shortest grace period, which is what the liveness probe asks for. */
const PROBE_GRACE_MS = 2_000;

for (const answered of [0, 3]) {
  test(`a sidecar that the kubelet restarts after ${answered} answered liveness probes resumes its token and lease`, async () => {
    using rig = await aPod(PROBED);
    for (let count = 0; count < answered; count += 1) {
      await rig.advanceSeconds(60);
      await rig.pod.sidecar.get(PROBE);
    }
    // The leader's polls and the readiness probes still arrive, and must not pass for liveness probes.
    await rig.advanceSeconds(120);
    rig.pod.stopSidecar(PROBE_GRACE_MS);
    await rig.advanceSeconds(30);
    assert.deepEqual(
      [rig.pod.runs.length, rig.pod.isReady, rig.vault.validTokens(), rig.pod.file('user')],
      [2, true, ['hvs.token-1'], 'user-1'],
    );
    assert.ok(rig.vault.hasUser('user-1'));
    assert.match(rig.log(), /missed liveness probes/);
  });
}

test('at the end of the pod, a sidecar that has answered its last liveness probe revokes at once', async () => {
  using rig = await aPod(PROBED);
  await rig.advanceSeconds(600);
  await rig.pod.sidecar.get(PROBE);
  await rig.advanceSeconds(60);
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  assert.deepEqual([rig.pod.sidecar.end(), rig.vault.validTokens()], [0, []]);
});

test('at the end of the pod, a sidecar that has missed its liveness probes revokes once it has outlived their grace period', async () => {
  using rig = await aPod(PROBED);
  await rig.advanceSeconds(600);
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(11);
  assert.deepEqual([rig.pod.sidecar.end(), rig.vault.validTokens()], [0, []]);
});

test('the liveness probe passes while Vault is away and a secret has expired', async () => {
  using rig = await aPod(PROBED, { lease: 60 });
  rig.vault.isAway = true;
  await rig.advanceSeconds(120);
  assert.deepEqual([rig.pod.isReady, (await rig.pod.sidecar.get(PROBE)).status], [false, 200]);
});
