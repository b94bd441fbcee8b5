import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { findPodUid } from '../../../../src/pod/sidecar/state-owner.ts';
import { ModelPod, type ModelPodSpec } from '../../../support/secrets/model-pod.ts';
import { aPod, DATABASE, USER_FILE } from '../../../support/secrets/started-pod.ts';

const ENV = `${DATABASE}\nA = secret/data/app#a`;

function withUid(POD_UID: string, spec: ModelPodSpec = {}): ModelPodSpec {
  const environment = { POD_UID, WRITE_TOKEN: 'true', SUBPATH_COPY: 'true', ...spec.environment };
  return { env: ENV, secrets: USER_FILE, ...spec, environment };
}

/** Fills a new pod's volumes with those of the original, and then applies `change`. */
function restoredFrom(original: ModelPod, change?: (copy: ModelPod) => void): ModelPodSpec {
  return {
    beforeStart(copy) {
      for (const name of ['volume', 'state'])
        cpSync(original.path(name), copy.path(name), { recursive: true, verbatimSymlinks: true });
      change?.(copy);
    },
  };
}

function asOldBackupWithoutOwner(copy: ModelPod): void {
  rmSync(copy.path('state/owner.json'), { force: true });
  utimesSync(copy.path('state/token.json'), 1_000, 1_000);
}

function withPendingRestart(copy: ModelPod): void {
  writeFileSync(copy.path('volume/.restart-app'), '');
}

for (const [what, spec, change] of [
  ['a pod with a sidecar', {}],
  ['a pod that logs in by itself', { logsIn: true }],
  ['a Job', { isJob: true }],
  ['a pod whose app was about to restart', { restarts: true }, withPendingRestart],
  ['a pod whose state names no owner', {}, asOldBackupWithoutOwner],
  ['a pod without STATE_PATH', { environment: { STATE_PATH: '' } }],
] as const) {
  test(`the restored copy of ${what} gets its own token and secrets, and revokes only those`, async () => {
    using rig = await aPod(withUid('original', spec));
    await rig.advanceSeconds(30);
    const tokens = rig.vault.validTokens();
    rig.vault.kv.set('app', { a: 'rotated' });
    const restored = { ...spec, ...restoredFrom(rig.pod, change) };
    using copy = new ModelPod(rig.clock, rig.vault, withUid('copy', restored));
    await rig.advanceSeconds(90);
    assert.deepEqual([copy.variables?.['A'], copy.appStarts], ['rotated', 1]);
    assert.notEqual(copy.variables?.['DB_USER'], rig.pod.variables?.['DB_USER']);
    assert.notEqual(copy.file('vault-token'), rig.pod.file('vault-token'));
    copy.sidecar.stop();
    await rig.advanceSeconds(5);
    assert.deepEqual(rig.vault.validTokens(), tokens);
  });
}

test("a copy that can't log in keeps none of the original's files, and its app doesn't start", async () => {
  using rig = await aPod(withUid('original'));
  rig.vault.isAway = true;
  using copy = new ModelPod(rig.clock, rig.vault, withUid('copy', restoredFrom(rig.pod)));
  await rig.advanceSeconds(90);
  assert.equal(copy.appStarts, 0);
  assert.deepEqual(readdirSync(copy.path('volume')), ['..files']);
  assert.equal(copy.file('..files'), undefined, 'it is a dangling link');
  assert.deepEqual(readdirSync(copy.path('state')), ['gate', 'owner.json']);
  assert.match(copy.sidecar.saidAt('warn').join(), /files of another pod.*discarding/);
});

test("a copy fails in every run if it can't remove the original's state", async () => {
  using rig = await aPod(withUid('original'));
  const restored = restoredFrom(rig.pod, (pod) => mkdirSync(pod.path('state/trial.json')));
  using copy = new ModelPod(rig.clock, rig.vault, withUid('copy', restored));
  await rig.advanceSeconds(15);
  assert.deepEqual(
    copy.runs.map((run) => run.end()),
    [1, 1],
  );
  assert.match(copy.sidecar.termination() ?? '', /another pod.*replace this pod/);
});

test('a sidecar continues from its own state, even if an earlier release saved it without an owner', async () => {
  using rig = await aPod(withUid('original'));
  rmSync(rig.pod.path('state/owner.json'));
  for (const state of ['without an owner', 'with an owner']) {
    rig.pod.killSidecar();
    await rig.advanceSeconds(30);
    assert.deepEqual([rig.pod.isReady, rig.vault.tokens.size], [true, 1], state);
  }
});

test("without POD_UID, the pod's UID comes from the kubelet's mounts", () => {
  const uid = '0b1f6c3e-5d52-4c1a-9a77-3f0e8d2b6a41';
  for (const [mount, expected] of [
    [`/var/lib/kubelet/pods/${uid}/etc-hosts /etc/hosts`, uid],
    [`/pods/${uid}/containers/vault/5c1d22aa /dev/termination-log`, uid],
    [`/var/lib/containerd/sandboxes/${'ab'.repeat(32)}/hostname /etc/hostname`, undefined],
  ]) {
    const readFile = () => `812 790 8:1 ${mount} rw,relatime - ext4 /dev/sda1 rw\n`;
    assert.equal(findPodUid({ environment: {}, readFile }), expected);
  }
});
