import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VaultErrorKind } from '../../../../src/shared/vault/client/vault-error.ts';
import { aPod, manyPods } from '../../../support/delivery/pods.ts';
import { answered, leading, type Rig, vaultError, WEB } from '../../../support/delivery/rig.ts';

const TROUBLE: readonly VaultErrorKind[] = ['unavailable', 'throttled', 'unreachable', 'malformed'];

/** Fails every open mint. */
function failMints(rig: Rig, kind: VaultErrorKind): Promise<void> {
  for (const mint of rig.open('mint')) mint.end(vaultError(kind));
  return rig.advance();
}

/** Each in its own namespace and with its own role. */
function neighbours(count: number) {
  return manyPods(count, (n) =>
    aPod().named(`n-${n}`).inNamespace(`space-${n}`).asking(`role-${n}`),
  );
}

for (const kind of TROUBLE) {
  test(`S15 while Vault is ${kind} it gets fewer and fewer requests, and afterwards all pods are served`, async () => {
    const pods = neighbours(100);
    const rig = await leading(pods);
    const pauses: unknown[] = [];
    for (let n = 0; n < 6; n += 1) {
      await failMints(rig, kind);
      pauses.push(await rig.until('mint'));
      assert.deepEqual(rig.underway(), ['mint'], 'one trial');
    }
    assert.deepEqual(pauses, [375, 750, 1_500, 3_000, 3_750, 3_750]);
    assert.equal(rig.reports('vault-paused').filter(({ namespace }) => !namespace).length, 1);
    while (rig.open('mint').length > 0) {
      const pod = pods.find(({ uid }) => uid === rig.first('mint').pod.uid) ?? assert.fail();
      await rig.exchanges(pod);
      await rig.sees(pod.ended(0));
    }
    assert.equal(rig.reports('delivered').length, 100);
    assert.equal(rig.reports('vault-resumed').length, 1);
    await rig.sees(...pods.map((pod) => pod.restarted()));
    await failMints(rig, kind);
    assert.equal(await rig.until('mint'), 375, 'the next pause is short again');
  });
}

test('S15 one pod alone is served within 5 s of Vault’s return, however long Vault was away', async () => {
  const rig = await leading([WEB]);
  const start = rig.now;
  while (rig.now < start + 3_600_000) {
    await rig.mintFails(WEB, 'unreachable');
    await rig.advance(5_000);
  }
  await rig.exchanges(WEB);
  await rig.sees(WEB.ended(0));
  assert.equal(rig.reports('delivered').length, 1);
});

test('S15 each pod that waits for Vault gets that reason once', async () => {
  const rig = await leading([WEB]);
  await rig.mintFails(WEB, 'unavailable');
  await rig.sees(WEB.named('web-2').at('10.0.0.2'));
  await rig.advance(400);
  await rig.mintFails(WEB, 'unavailable');
  await rig.advance(5_000);
  const told = rig.reports('waiting').map(({ pod, symptom }) => `${pod.name} ${symptom.reason}`);
  assert.deepEqual(told, ['web-1 vault-unavailable', 'web-2 vault-unavailable']);
});

test('S15 pushes continue while Vault is unavailable', async () => {
  const [first, second] = [WEB, WEB.named('web-2').inNamespace('bank').at('10.0.0.2')];
  const rig = await leading([first]);
  await rig.mints(first);
  await rig.sees(second);
  await rig.mintFails(second, 'unreachable');
  await rig.refuses(first);
  await rig.advance(20);
  await rig.answers(first, 'exchanged');
  await rig.sees(first.ended(0));
  assert.equal(rig.reports('delivered').length, 1);
});

test('S15 the pause of one namespace grows with each failed trial, not with mints that were in flight', async () => {
  const rig = await answered('exchanged');
  await rig.sees(...manyPods(5, (n) => WEB.named(`more-${n}`)));
  for (const pause of [375, 750, 1_500]) {
    await failMints(rig, 'unavailable');
    assert.deepEqual([await rig.until('mint'), rig.underway()], [pause, ['mint']]);
  }
});

test('S15 an unexpected error counts as a failure of Vault, and is reported', async () => {
  const rig = await leading([WEB]);
  await rig.ends('mint', new TypeError('a fault of ours'));
  assert.equal(rig.reports('mint-failed')[0]?.detail, 'internal error: TypeError: a fault of ours');
  assert.equal(await rig.until('mint'), 375);
});

test('S17 a pod that alone makes Vault fail delays no other namespace', async () => {
  const bad = aPod().named('bad').inNamespace('evil').asking('tarpit').at('10.6.6.6');
  const rig = await leading([bad]);
  for (let n = 0; n < 100; n += 1) {
    const good = manyPods(1, () => WEB.named(`good-${n}`))[0] ?? assert.fail();
    if (rig.underway(bad).includes('mint')) await rig.mintFails(bad, 'unavailable');
    await rig.sees(good);
    await rig.exchanges(good);
    await rig.sees(good.ended(0));
    await rig.advance(100);
  }
  assert.equal(rig.reports('delivered').length, 100);
  assert.deepEqual(
    rig.reports('vault-paused').map(({ namespace }) => namespace),
    ['evil'],
  );
});
