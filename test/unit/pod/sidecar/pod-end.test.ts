/** SIGTERM from a failed probe leaves the app its leases. SIGTERM at the end of the pod revokes them. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import type { ModelPodSpec } from '../../../support/secrets/model-pod.ts';
import { aPod, USER_FILE } from '../../../support/secrets/started-pod.ts';

const PROBED = {
  secrets: USER_FILE,
  environment: { LIVENESS_PERIOD: '60s', STARTUP_GRACE_PERIOD: '1s' },
};
const PROBE = '/expiry?liveness';
/** The kubelet's shortest grace period, which is what the probes ask for. */
const PROBE_GRACE_MS = 2_000;
const POD_GRACE_MS = 30_000;

/** A pod whose app runs, and whose restarted sidecar gets no probe. */
async function aCutOffPod(spec: ModelPodSpec) {
  const rig = await aPod(spec);
  rig.pod.isReachable = false;
  rig.pod.killSidecar();
  await rig.advanceSeconds(15);
  return rig;
}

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
    assert.match(rig.log(), /missed probes/);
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

for (const [manifest, environment, graceMs] of [
  ['a grace period of its own', PROBED.environment, PROBE_GRACE_MS],
  ["the pod's grace period", { LIVENESS_PERIOD: '60s' }, POD_GRACE_MS],
  ['no liveness probe beside it', {}, POD_GRACE_MS],
] as const) {
  for (const seconds of [0, 600]) {
    test(`a startup probe with ${manifest} that gives up after ${seconds} s leaves the running app its lease`, async () => {
      using rig = await aCutOffPod({ secrets: USER_FILE, environment });
      await rig.advanceSeconds(seconds);
      rig.pod.stopSidecar(graceMs);
      await rig.advanceSeconds(60);
      assert.deepEqual(
        [rig.pod.runs.length, rig.vault.validTokens(), rig.vault.hasUser('user-1')],
        [3, ['hvs.token-1'], true],
      );
    });
  }
}

test('without STATE_PATH, the startup probe leaves the running app the lease in its file', async () => {
  using rig = await aCutOffPod({ secrets: USER_FILE, environment: { STATE_PATH: '' } });
  rig.pod.stopSidecar(POD_GRACE_MS);
  await rig.advanceSeconds(1);
  assert.deepEqual([rig.pod.file('user'), rig.vault.hasUser('user-2')], ['user-2', true]);
});

test('the startup probe leaves the running app its lease while the restarted sidecar waits for a secret', async () => {
  const spec = {
    secrets: `${USER_FILE}\nkey = secret/app#a`,
    environment: { ...PROBED.environment, WAIT_FOR_SECRETS: 'true' },
  };
  using rig = await aPod(spec);
  rig.pod.killSidecar();
  rig.vault.kv.delete('app');
  rmSync(rig.pod.path('state/secrets.json'));
  await rig.advanceSeconds(30);
  assert.match(rig.log(), /waiting, because/);
  rig.pod.stopSidecar(PROBE_GRACE_MS);
  await rig.advanceSeconds(30);
  assert.deepEqual([rig.vault.validTokens(), rig.vault.hasUser('user-1')], [['hvs.token-1'], true]);
});

test('a restarted sidecar keeps the lease if its first liveness probe restarts it again', async () => {
  using rig = await aPod(PROBED);
  rig.pod.killSidecar();
  await rig.advanceSeconds(40);
  assert.ok(rig.pod.isReady);
  rig.pod.stopSidecar(PROBE_GRACE_MS);
  await rig.advanceSeconds(30);
  assert.deepEqual([rig.vault.validTokens(), rig.vault.hasUser('user-1')], [['hvs.token-1'], true]);
});

test('at the end of the pod, a restarted sidecar that gets no probe revokes once it has outlived their grace period', async () => {
  using rig = await aCutOffPod(PROBED);
  const { sidecar } = rig.pod;
  sidecar.stop();
  await rig.advanceSeconds(11);
  assert.deepEqual([sidecar.end(), rig.vault.validTokens()], [0, []]);
});

test("a Job that ends before its sidecar's first liveness probe revokes at once", async () => {
  using rig = await aPod({ ...PROBED, isJob: true });
  await rig.advanceSeconds(20);
  assert.ok(rig.pod.isReady);
  rig.pod.sidecar.stop();
  await rig.advanceSeconds(1);
  assert.deepEqual([rig.pod.sidecar.end(), rig.vault.validTokens()], [0, []]);
});

test('the liveness probe passes while Vault is away and a secret has expired', async () => {
  using rig = await aPod(PROBED, { lease: 60 });
  rig.vault.isAway = true;
  await rig.advanceSeconds(120);
  assert.deepEqual([rig.pod.isReady, (await rig.pod.sidecar.get(PROBE)).status], [false, 200]);
});
