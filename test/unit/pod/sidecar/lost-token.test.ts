/** An app whose secrets don't depend on the token keeps serving while its sidecar can't get a new one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ModelPodSpec } from '../../../support/secrets/model-pod.ts';
import { aPod, DATABASE } from '../../../support/secrets/started-pod.ts';

type Rig = Awaited<ReturnType<typeof aPod>>;

const KV: ModelPodSpec = { env: 'A = secret/app#a', restarts: true };
const HOUR = 3_600;

/** Lets time pass, and returns for how many seconds of it the pod was unready. */
async function unreadySeconds({ pod, advanceSeconds }: Rig, seconds: number): Promise<number> {
  let unready = 0;
  for (let passed = 0; passed < seconds; passed += 5) {
    await advanceSeconds(5);
    if (!pod.isReady) unready += 5;
  }
  return unready;
}

function setOutage({ pod, vault }: Rig, outage: string | undefined): void {
  pod.hasController = outage !== 'no controller runs';
  pod.controllerFault = outage === 'the leader has no token' ? 'no-token' : undefined;
  vault.acceptedJwt = outage === 'its service account cannot log in' ? 'other' : 'first-jwt';
}

async function assertRecovers(rig: Rig, withinSeconds: number): Promise<void> {
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(withinSeconds);
  assert.deepEqual(rig.pod.latestVariables(), { A: 'two' });
  await rig.advanceSeconds(120);
  assert.deepEqual([rig.pod.isReady, rig.pod.variables], [true, { A: 'two' }]);
  assert.deepEqual(await rig.problems(), []);
}

for (const [role, spec, outage] of [
  ['a named AppRole', KV, 'no controller runs'],
  ['a named AppRole', KV, 'the leader has no token'],
  ['a named AppRole in a Job', { ...KV, isJob: true }, 'no controller runs'],
  ['a namespace role', { ...KV, usesNamespaceRole: true }, 'its service account cannot log in'],
  ['an existing role', { ...KV, logsIn: true }, 'its service account cannot log in'],
] as const) {
  test(`a pod with ${role} keeps serving without a token while ${outage}, and then recovers`, async () => {
    using rig = await aPod(spec);
    await rig.advanceSeconds(20);
    const runs = rig.pod.runs.length;
    setOutage(rig, outage);
    rig.vault.revokeAll('tokens');
    assert.equal(await unreadySeconds(rig, HOUR), 0);
    assert.deepEqual([rig.pod.runs.length, rig.pod.appStarts], [runs, 1]);
    assert.deepEqual(await rig.problems(), ['token-lost A']);
    assert.equal((await rig.pod.sidecar.expiry()).tokenMs, undefined);
    assert.ok(rig.warned(/no valid Vault token/));
    assert.doesNotMatch(rig.log(), /could not renew a secret|hvs\./);

    rig.pod.restartApp();
    await rig.advanceSeconds(5);
    assert.deepEqual([rig.pod.appStarts, rig.pod.variables], [2, { A: 'one' }]);
    setOutage(rig, undefined);
    await assertRecovers(rig, 60);
  });
}

for (const [what, spec] of Object.entries({
  'the token': { ...KV, environment: { WRITE_TOKEN: 'true' } },
  'the token in a variable': { env: 'A = auth/token/lookup-self#id' },
  'a lease': { env: `${KV.env}\n${DATABASE}` },
})) {
  test(`an app that got ${what} is unready and cannot restart until there is a new token`, async () => {
    using rig = await aPod(spec);
    rig.pod.hasController = false;
    rig.vault.revokeAll('tokens');
    await rig.advanceSeconds(70);
    assert.equal(rig.pod.runs[0]?.end(), 3);
    assert.equal(await unreadySeconds(rig, 600), 600);
    assert.ok(rig.pod.isBlocked);
  });
}

test('a token near its max TTL still refreshes the secrets while no controller runs', async () => {
  using rig = await aPod({ secrets: 'a = secret/app#a' }, { token: 600, maxToken: 1_000 });
  rig.pod.hasController = false;
  await rig.advanceSeconds(810);
  rig.vault.kv.set('app', { a: 'two' });
  await rig.advanceSeconds(100);
  assert.deepEqual([rig.pod.file('a'), await rig.pod.sidecar.expiry()], ['two', {}]);
  assert.equal(await unreadySeconds(rig, 300), 0);
  assert.deepEqual(await rig.problems(), ['token-lost a']);
});

test('a token that is replaced at its max TTL causes no warning', async () => {
  using rig = await aPod(KV, { token: 600, maxToken: 1_000 });
  await rig.advanceSeconds(HOUR);
  assert.ok(rig.pod.runs.length > 2);
  assert.deepEqual([rig.pod.warnings, rig.pod.appStarts], [[], 1]);
});

test('if restarts bring no push, they are rare, and the app is not restarted', async () => {
  using rig = await aPod(KV);
  rig.pod.controllerFault = 'no-push';
  rig.vault.revokeAll('tokens');
  const unready = await unreadySeconds(rig, HOUR);
  const restarts = rig.pod.runs.length - 1;
  assert.ok(restarts >= 3 && restarts <= 6 && unready <= restarts * 50, `${restarts}, ${unready}`);
  assert.equal(rig.pod.appStarts, 1);
  assert.match(rig.log(), /"nextAttemptIn":"1\dm[^}]*VaultSecretFailed/);
  rig.pod.controllerFault = undefined;
  await assertRecovers(rig, 22 * 60);
});

for (const [role, spec, outage, recoverySeconds] of [
  ['an AppRole', KV, 'no controller runs', 60],
  ['an existing role', { ...KV, logsIn: true }, 'its service account cannot log in', 40],
] as const) {
  test(`after all containers restart without a token, the app of a pod with ${role} starts with its saved values`, async () => {
    using rig = await aPod(spec);
    setOutage(rig, outage);
    rig.vault.revokeAll('tokens');
    rig.pod.address = '10.0.0.2';
    rig.pod.restartAll(0);
    await rig.advanceSeconds(50);
    assert.deepEqual([rig.pod.appStarts, rig.pod.variables], [2, { A: 'one' }]);
    assert.equal(await unreadySeconds(rig, HOUR), 0);
    assert.deepEqual([await rig.problems(), rig.pod.runs.length], [['token-lost A'], 2]);
    assert.ok(rig.warned(/no valid Vault token/));
    setOutage(rig, undefined);
    await assertRecovers(rig, recoverySeconds);
  });
}

for (const isRestarted of [false, true]) {
  test(`a pod with a certificate serves until that expires, ${isRestarted ? 'also after a restart of its sidecar' : 'without a token'}`, async () => {
    using rig = await aPod({ secrets: 'crt = pki/issue/web#serial_number common_name=web' });
    rig.pod.hasController = false;
    rig.vault.revokeAll('tokens');
    if (isRestarted) rig.pod.killSidecar();
    await rig.advanceSeconds(60);
    assert.equal(await unreadySeconds(rig, HOUR - 100), 0);
    await rig.advanceSeconds(100);
    assert.deepEqual([rig.pod.isReady, rig.pod.isBlocked], [false, true]);
    assert.deepEqual(await rig.problems(), ['expired crt', 'token-lost crt']);
    rig.pod.hasController = true;
    await rig.advanceSeconds(70);
    assert.deepEqual([rig.pod.isReady, rig.pod.file('crt')], [true, '2']);
  });
}

/** A pod whose sidecar has crashed while it had no token and no controller ran, and that serves with its saved secrets. */
async function crashedWithoutToken(spec: ModelPodSpec): Promise<Rig> {
  const rig = await aPod(spec);
  rig.pod.hasController = false;
  rig.vault.revokeAll('tokens');
  rig.pod.killSidecar();
  await rig.advanceSeconds(60);
  assert.deepEqual([rig.pod.isReady, await rig.problems()], [true, ['token-lost A']]);
  return rig;
}

test('a sidecar that has crashed without a token gets one as soon as the controllers return', async () => {
  using rig = await crashedWithoutToken({ ...KV, restarts: false });
  rig.pod.hasController = true;
  await rig.advanceSeconds(50);
  assert.deepEqual([rig.pod.runs.length, rig.pod.isReady, await rig.problems()], [3, true, []]);
});

test("with restart, such a sidecar waits until the kubelet's backoff has ended", async () => {
  using rig = await crashedWithoutToken(KV);
  rig.pod.hasController = true;
  await rig.advanceSeconds(540);
  assert.equal(rig.pod.runs.length, 2);
  await assertRecovers(rig, 90);
});

test('if that restart brings no push, the next ones are rare', async () => {
  using rig = await crashedWithoutToken({ ...KV, restarts: false });
  rig.pod.hasController = true;
  rig.pod.controllerFault = 'no-push';
  await rig.advanceSeconds(600);
  assert.equal(rig.pod.runs.length, 3);
});

test('vault-refresh-at makes a sidecar without a token try again, once a controller is there', async () => {
  using rig = await crashedWithoutToken({ ...KV, refreshAt: '' });
  rig.pod.setRefreshAt('now');
  await rig.advanceSeconds(60);
  assert.equal(rig.pod.runs.length, 2);
  rig.pod.hasController = true;
  await assertRecovers(rig, 50);
});
