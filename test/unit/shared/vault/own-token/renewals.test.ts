import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  answering,
  count,
  kinds,
  ownTokenRig,
  statusOf,
} from '../../../../support/vault/own-token-rig.ts';
import type { VirtualClock } from '../../../../support/virtual-clock.ts';

test('S30 a token is checked with two requests, and then renewed at half its TTL', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 20 });
  const startedAt = rig.clock.now();
  await rig.advanceMs(0);
  assert.equal(rig.start.outcome, 'ready');
  assert.equal(rig.vault.requests.length, 2);
  await rig.advanceMs(60_000);
  const after = rig.askedAt('renew').map((at) => at - startedAt);
  assert.deepEqual(after, [10_000, 20_000, 30_000, 40_000, 50_000, 60_000]);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
  assert.equal(rig.vault.requests.length, 2 + 6);
});

test('S30 a token that has passed half its TTL when the controller starts is renewed at once', async () => {
  const before = (_: unknown, clock: VirtualClock) => clock.advance(12_000);
  const rig = ownTokenRig({ source: 'fixed', seconds: 20, before });
  const startedAt = rig.clock.now();
  await rig.advanceMs(12_000);
  assert.deepEqual(
    rig.askedAt('renew').map((at) => at - startedAt),
    [0, 10_000],
  );
  assert.ok(rig.isGood());
});

test('S30 the token is valid until the time that Vault granted, and the reason says so', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  assert.deepEqual(rig.keeper.status(), {
    kind: 'waiting',
    reason: 'not checked yet',
    leftMs: 0,
  });
  await rig.advanceMs(0);
  const { reason, leftMs } = rig.keeper.status();
  assert.deepEqual([reason, leftMs], ['valid until 2026-01-01T01:00:00Z', 3_600_000]);
});

test('S30 failed renewals are retried with backoff until the token really expires', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 100 });
  await rig.advanceMs(0);
  rig.vault.faults.order({ url: /renew-self$/, fault: { kind: 'answer', status: 503, body: '' } });
  await rig.advanceMs(99_999);
  assert.equal(statusOf(rig), 'valid');
  assert.match(
    rig.keeper.status().reason,
    /^valid until 2026-01-01T00:01:40Z, but renewals have been failing since 2026-01-01T00:00:50Z: .*HTTP 503/,
  );
  const tries = rig.askedAt('renew');
  const pauses = tries.slice(1).map((at, index) => at - (tries[index] ?? 0));
  assert.ok((pauses[0] ?? 0) <= 500, pauses.join());
  assert.ok(
    pauses.every((pause) => pause >= 250 && pause <= 10_000),
    pauses.join(),
  );
  assert.ok(tries.length >= 8 && tries.length <= 20, `${tries.length}`);
  await rig.advanceMs(1);
  assert.equal(statusOf(rig), 'expired');
  assert.match(rig.keeper.status().reason, /^expired at 2026-01-01T00:01:40Z: .*HTTP 503/);
  assert.equal(count(rig, 'renewal-failed'), tries.length);
  assert.equal(kinds(rig).at(-1), 'lost');
  await rig.advanceMs(5_000);
  assert.match(rig.keeper.status().reason, /^expired at 2026-01-01T00:01:40Z: .*HTTP 403/);
});

test('S30 if Vault is back before the token expires, the token is renewed, and nothing is lost', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 100 });
  await rig.advanceMs(0);
  const back = rig.vault.faults.order({ fault: { kind: 'drop' } });
  await rig.advanceMs(90_000);
  back();
  await rig.advanceMs(10_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
  assert.equal(rig.keeper.status().reason.includes('fails'), false);
  assert.equal(count(rig, 'lost'), 0);
});

test('S30 a hanging request does not use up the token’s remaining time', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 20 });
  await rig.advanceMs(0);
  rig.vault.faults.order({ url: /renew-self$/, fault: { kind: 'hang' }, times: 1 });
  await rig.advanceMs(20_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 if Vault still accepts a token that has expired by our clock, it is used again', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.advanceMs(0);
  const short = { auth: { lease_duration: 10, renewable: true } };
  answering(/renew-self$/, 200, short)(rig.vault);
  const away = rig.vault.faults.order({ url: /self$/, fault: { kind: 'drop' } });
  await rig.advanceMs(1_800_000 + 10_000);
  assert.equal(statusOf(rig), 'expired');
  away();
  await rig.advanceMs(30_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 a TTL of a second causes no tight loop', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 1 });
  await rig.advanceMs(60_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
  assert.ok(rig.vault.requests.length <= 2 + 2 * 60, `${rig.vault.requests.length}`);
});

test('S31 a renewal with an invalid answer is retried, and the report says what was wrong', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 20 });
  await rig.advanceMs(0);
  const body = { auth: { lease_duration: 'soon', renewable: true } };
  answering(/renew-self$/, 200, body, 2)(rig.vault);
  await rig.advanceMs(10_500);
  assert.match(rig.keeper.status().reason, /auth\.lease_duration is not a number/);
  await rig.advanceMs(5_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 the time left counts from the request, however late the answer comes', async () => {
  const fault = { kind: 'delay', ms: 3_000 } as const;
  const rig = ownTokenRig({
    source: 'fixed',
    before: ({ faults }) => faults.order({ url: /roles|renew/, fault }),
  });
  for (const ms of [3_000, 10_000]) {
    await rig.advanceMs(ms);
    assert.equal(rig.keeper.status().leftMs, 17_000);
  }
});

for (const [what, skipRoleCheck, but] of [
  ['the period of its role', false, { role: 'kubernetes-vault' }],
  ['its own period', true, { period: 20 }],
  ['its first TTL', true, { creation_ttl: 20 }],
] as const) {
  test(`S30 a token is renewed when half of ${what} is left`, async () => {
    const data = { policies: [], renewable: true, ttl: 14, creation_ttl: 14, ...but };
    const before = answering(/lookup-self$/, 200, { data });
    const rig = ownTokenRig({ source: 'fixed', skipRoleCheck, before });
    await rig.advanceMs(4_000);
    assert.deepEqual(rig.askedAt('renew'), [rig.clock.now()]);
  });
}

test('S30 after a denied renewal the token is looked up, and given up only if that is denied too', async () => {
  for (const [denials, status] of [
    [1, 'valid'],
    [2, 'invalid'],
  ] as const) {
    const rig = ownTokenRig({ source: 'fixed' });
    await rig.advanceMs(0);
    answering(/self$/, 403, { errors: ['permission denied'] }, denials)(rig.vault);
    await rig.advanceMs(10_000);
    assert.equal(statusOf(rig), status);
  }
});

test('S30 a revoked token is recognised as soon as it is checked', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.advanceMs(5_000);
  rig.revoke();
  assert.equal(statusOf(rig), 'valid');
  rig.keeper.recheck();
  await rig.advanceMs(0);
  assert.equal(statusOf(rig), 'invalid');
  assert.match(rig.keeper.status().reason, /^invalid: look up the token: HTTP 403/);
  assert.deepEqual(kinds(rig).at(-1), 'lost');
});

test('checks cost Vault one request a second at most', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.advanceMs(0);
  const before = rig.askedAt('look-up').length;
  for (let tenths = 0; tenths < 100; tenths += 1) {
    rig.keeper.recheck();
    await rig.advanceMs(100);
  }
  const asked = rig.askedAt('look-up').length - before;
  assert.ok(asked >= 8 && asked <= 10, `${asked}`);
});

test('S30 a check that is requested too early follows a little later, however often it is requested', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.advanceMs(0);
  rig.revoke();
  rig.keeper.recheck();
  await rig.advanceMs(999);
  rig.keeper.recheck();
  assert.equal(statusOf(rig), 'valid');
  await rig.advanceMs(1);
  assert.equal(statusOf(rig), 'invalid');
});

test('S30 a check without an answer is repeated', async () => {
  const rig = ownTokenRig({ source: 'approle', seconds: 3_600 });
  await rig.advanceMs(5_000);
  rig.revoke();
  const back = rig.vault.faults.order({ fault: { kind: 'drop' } });
  rig.keeper.recheck();
  await rig.advanceMs(60_000);
  const asked = rig.askedAt('look-up').length;
  assert.ok(asked <= 2 + 12, `${asked}`);
  assert.equal(statusOf(rig), 'valid');
  back();
  await rig.advanceMs(5_000);
  assert.deepEqual([statusOf(rig), rig.isGood()], ['valid', true]);
});

test('S30 a check that is requested during another one follows it', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  await rig.advanceMs(5_000);
  rig.vault.faults.order({ fault: { kind: 'delay', ms: 100 }, times: 1 });
  rig.keeper.recheck();
  await rig.advanceMs(50);
  rig.keeper.recheck();
  await rig.advanceMs(50);
  rig.revoke();
  await rig.advanceMs(1_000);
  assert.equal(statusOf(rig), 'invalid');
});

test('S30 a check corrects the time left, and one that is refused for another reason proves nothing', async () => {
  const data = { policies: [], ttl: 60, creation_ttl: 60 };
  for (const [status, leftMs] of [
    [200, 60_000],
    [400, 18_000],
  ] as const) {
    const rig = ownTokenRig({ source: 'fixed' });
    await rig.advanceMs(2_000);
    answering(/lookup-self$/, status, { data, errors: ['no'] })(rig.vault);
    rig.keeper.recheck();
    await rig.advanceMs(0);
    assert.equal(rig.keeper.status().leftMs, leftMs);
  }
});

test('S30 a token is not looked up while requests succeed, and its revocation is noticed a minute after the last one', async () => {
  const rig = ownTokenRig({ source: 'fixed', seconds: 3_600 });
  for (let requests = 0; requests < 10; requests += 1) {
    await rig.advanceMs(59_000);
    rig.keeper.accepted();
  }
  assert.equal(rig.askedAt('look-up').length, 1);
  rig.revoke();
  await rig.advanceMs(60_000);
  assert.equal(statusOf(rig), 'invalid');
});
