import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aPod, manyPods } from '../../../support/delivery/pods.ts';
import {
  answered,
  leading,
  type Rig,
  vaultError,
  vaultProblem,
  WEB,
} from '../../../support/delivery/rig.ts';
import { namedRole } from '../../../support/delivery/roles.ts';

const TYPO = aPod().named('typo-1').inNamespace('shop').asking('wbe').at('10.0.0.2');

/** Pods of one namespace, each with another role that Vault does not have. */
function strangers(count: number) {
  return manyPods(count, (n) => aPod().named(`x-${n}`).inNamespace('evil').asking(`nothing-${n}`));
}

/** Answers every mint of a role that Vault does not have, and counts them. */
function refuseUnknown(rig: Rig): number {
  const mints = rig.open('mint').filter(({ role }) => role.name.startsWith('nothing-'));
  for (const mint of mints) mint.end(vaultError('missing'));
  return mints.length;
}

test('S14 a missing role is tried again with backoff; role, pod and Vault’s message are named', async () => {
  const rig = await leading([TYPO]);
  const pauses: unknown[] = [];
  for (let n = 0; n < 7; n += 1) {
    await rig.mintFails(TYPO, 'missing');
    pauses.push(await rig.until('mint'));
  }
  assert.deepEqual(pauses, [750, 1_500, 3_000, 6_000, 12_000, 22_500, 22_500]);
  const [told] = rig.reports('waiting');
  assert.equal(told?.pod.name, 'typo-1');
  assert.deepEqual(told?.symptom, {
    reason: 'role-missing',
    role: namedRole('wbe'),
    detail: 'Vault says missing',
  });
  assert.equal(rig.reports('waiting').length, 1);
  await rig.exchanges(TYPO);
  await rig.sees(TYPO.restarted());
  await rig.mintFails(TYPO, 'missing');
  assert.equal(await rig.until('mint'), 750, 'after a success, the pauses are short again');
});

for (const kind of ['missing', 'denied'] as const) {
  test(`S14 a role that has been ${kind} for long is served within its backoff once Vault accepts it`, async () => {
    const rig = await leading([WEB]);
    for (let n = 0; n < 200; n += 1) {
      await rig.mintFails(WEB, kind);
      if (kind === 'denied') await rig.ends('lookUpSelf', undefined);
      await rig.advance(30_000);
    }
    await rig.exchanges(WEB);
  });
}

test('S14 a missing role costs one mint for all its pods, and delays no other role', async () => {
  const typos = manyPods(100, (n) => TYPO.named(`typo-${n}`));
  const rig = await leading([...typos, WEB]);
  await rig.exchanges(WEB);
  await rig.mintFails(typos[0] ?? TYPO, 'missing');
  await rig.advance(700);
  assert.equal(rig.asked('mint').filter(({ role }) => role.name === 'wbe').length, 1);
  assert.equal(new Set(rig.reports('waiting').map(({ pod }) => pod.uid)).size, 100);
});

test('S14 the pods of a deleted role wait until it exists again', async () => {
  const [first, second] = [WEB, WEB.named('web-2').at('10.0.0.2')];
  const rig = await leading([first]);
  await rig.exchanges(first);
  await rig.sees(second);
  await rig.mintFails(second, 'missing');
  assert.deepEqual(rig.underway(second), []);
  await rig.advance(750);
  await rig.exchanges(second);
});

test('S14 five thousand roles that do not exist cost a bounded number of mints a second', async () => {
  const rig = await leading();
  await rig.lists(...strangers(5_000));
  let refused = refuseUnknown(rig);
  for (let second = 0; second < 30; second += 1) {
    const before = refused;
    for (let tick = 0; tick < 50; tick += 1) {
      await rig.advance(20);
      refused += refuseUnknown(rig);
    }
    assert.ok(refused - before <= (second === 0 ? 250 : 51), `${refused - before} in a second`);
  }
});

test('S14 while thousands of roles are missing, all other roles are served at full speed, and new ones in their turn', async () => {
  const rig = await answered('exchanged');
  await rig.lists(...strangers(5_000));
  for (let n = 0; n < 200; n += 1) {
    refuseUnknown(rig);
    await rig.advance(20);
    const known = WEB.named(`known-${n}`).at(`10.8.0.${n}`);
    await rig.sees(known);
    await rig.exchanges(known);
  }
  const fresh = aPod().named('fresh').inNamespace('bank').asking('money').at('10.9.0.1');
  await rig.sees(fresh);
  await rig.advance(40);
  await rig.exchanges(fresh);
});

test("S14 after a 403, one lookup of the controller's token decides for all refused roles", async () => {
  const roles = manyPods(20, (n) => aPod().named(`p-${n}`).asking(`role-${n}`));
  const rig = await leading(roles);
  for (const pod of roles) await rig.mintFails(pod, 'denied');
  assert.equal(rig.asked('lookUpSelf').length, 1);
  assert.equal(rig.reports('role-problem').length, 0);
  await rig.sees(WEB);
  await rig.exchanges(WEB);
  await rig.ends('lookUpSelf', undefined);
  assert.equal(rig.reports('role-problem').length, 20);
  assert.ok(rig.reports('role-problem').every(({ problem }) => problem.reason === 'role-denied'));
});

test("S30 if the controller's token is invalid, all mints pause until there is a new one", async () => {
  const other = aPod().named('other').inNamespace('bank').asking('money').at('10.0.0.3');
  const rig = await answered('exchanged');
  const next = WEB.named('web-2').at('10.0.0.2');
  await rig.sees(next);
  await rig.mintFails(next, 'denied');
  await rig.ends('lookUpSelf', vaultProblem('token-invalid'));
  await rig.sees(other);
  assert.deepEqual(rig.underway(), []);
  const [paused] = rig.reports('vault-paused');
  assert.equal(paused?.problem.cause, 'token-invalid');
  assert.equal(paused?.namespace, undefined);
  const waiting = rig.reports('waiting').map(({ pod }) => pod.name);
  assert.deepEqual(waiting.sort(), ['other', 'web-2']);
  await rig.advance(400);
  assert.deepEqual(rig.underway(), ['mint']);
  const first = rig.first('mint').pod.uid === next.uid ? next : other;
  await rig.exchanges(first);
  await rig.exchanges(first === next ? other : next);
  assert.equal(rig.reports('vault-resumed').length, 1);
});

test('S15 if the lookup of the own token fails, all mints wait for Vault', async () => {
  const rig = await leading([WEB]);
  await rig.mintFails(WEB, 'denied');
  await rig.ends('lookUpSelf', vaultProblem('sealed'));
  assert.deepEqual(
    rig.reports('vault-paused').map(({ problem }) => problem.cause),
    ['sealed'],
  );
  await rig.advance(400);
  await rig.exchanges(WEB);
});

test('S16 a role that Vault has never accepted is not named where metrics count failed mints', async () => {
  const rig = await leading([TYPO]);
  await rig.mintFails(TYPO, 'missing');
  await rig.sees(WEB);
  await rig.exchanges(WEB);
  const next = WEB.named('web-2').at('10.0.0.3');
  await rig.sees(next);
  await rig.mintFails(next, 'unavailable');
  assert.deepEqual(
    rig.reports('mint-failed').map(({ role }) => role?.name),
    [undefined, 'web'],
  );
});

test("S3 Vault's answer for a role is forgotten when no pod asks for the role any more", async () => {
  const rig = await leading([TYPO]);
  await rig.mintFails(TYPO, 'missing');
  await rig.loses(TYPO);
  await rig.advance(60_000);
  assert.equal(rig.clock.nextWake(), undefined);
  await rig.sees(TYPO);
  await rig.mintFails(TYPO, 'missing');
  assert.equal(rig.reports('role-problem').at(-1)?.retryInMs, 750);
});
