import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answering, ownTokenRig, statusOf } from '../../../support/vault/own-token-rig.ts';

test('S30 a revoked token is recognised as soon as it is checked', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.passes(5_000);
  rig.revoke(rig.keeper.token()?.reveal() ?? '');
  assert.equal(statusOf(rig), 'valid');
  rig.keeper.recheck();
  await rig.passes(0);
  assert.equal(statusOf(rig), 'invalid');
  assert.match(rig.keeper.status().reason, /^invalid: look up the token: HTTP 403/);
  assert.deepEqual(rig.reports.at(-1)?.kind, 'lost');
});

test('checks cost Vault one request a second at most', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.passes(0);
  const before = rig.askedAt('look-up').length;
  for (let tenths = 0; tenths < 100; tenths += 1) {
    rig.keeper.recheck();
    await rig.passes(100);
  }
  const asked = rig.askedAt('look-up').length - before;
  assert.ok(asked >= 8 && asked <= 10, `${asked}`);
});

test('S30 a check that is requested too early follows a little later, however often it is requested', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.passes(0);
  rig.revoke(rig.keeper.token()?.reveal() ?? '');
  rig.keeper.recheck();
  await rig.passes(999);
  rig.keeper.recheck();
  assert.equal(statusOf(rig), 'valid');
  await rig.passes(1);
  assert.equal(statusOf(rig), 'invalid');
});

test('S30 a check without an answer is repeated', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.passes(5_000);
  rig.revoke(rig.keeper.token()?.reveal() ?? '');
  const back = rig.vault.faults.order({ fault: { kind: 'drop' } });
  rig.keeper.recheck();
  await rig.passes(60_000);
  const asked = rig.askedAt('look-up').length;
  assert.ok(asked <= 2 + 12, `${asked}`);
  assert.equal(statusOf(rig), 'valid');
  back();
  await rig.passes(5_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 a check that is requested during another one follows it', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.passes(5_000);
  rig.vault.faults.order({ fault: { kind: 'delay', ms: 100 }, times: 1 });
  rig.keeper.recheck();
  await rig.passes(50);
  rig.keeper.recheck();
  await rig.passes(50);
  rig.revoke(rig.keeper.token()?.reveal() ?? '');
  await rig.passes(1_000);
  assert.equal(statusOf(rig), 'invalid');
});

test('S30 a check corrects the time left, and one that is refused for another reason proves nothing', async () => {
  const data = { policies: [], ttl: 60, creation_ttl: 60 };
  for (const [status, leftMs] of [
    [200, 60_000],
    [400, 18_000],
  ] as const) {
    const rig = ownTokenRig({ source: 'fixed' });
    await rig.passes(2_000);
    answering(/lookup-self$/, status, { data, errors: ['no'] })(rig.vault);
    rig.keeper.recheck();
    await rig.passes(0);
    assert.equal(rig.keeper.status().leftMs, leftMs);
  }
});
