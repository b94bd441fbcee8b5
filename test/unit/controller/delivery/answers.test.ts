import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import type { Reply, Result } from '../../../../src/shared/wire/push-answer.ts';
import { answered, leading, minted, WEB } from '../../../support/delivery/rig.ts';

/** Half of a backoff of 1 s is jitter, and the rig uses the middle. */
const BACKOFF = 750;
/** The time until the next mint if the pod's status does not confirm the answer: the timeout, and then the backoff. */
const UNPROVEN = 30_000 + BACKOFF;

const FOREIGN = [200, 302, 404, 500].map(
  (status): Reply => ({ kind: 'foreign', status, text: '' }),
);

/**
 * `asks` lists the requests that go to Vault at once. `nextMint` is the time in ms from the answer to the next mint, or
 * undefined if there is none within two hours.
 */
type Row = [Result | Reply, tokenUsed: boolean, asks: string[], nextMint: number | undefined];

const ANSWERS: readonly Row[] = [
  ['exchanged', true, [], UNPROVEN],
  [{ kind: 'taken' }, false, [], UNPROVEN],
  ['bad-push', false, ['destroy', 'isGone'], BACKOFF],
  ['pin-mismatch', false, ['destroy', 'isGone'], BACKOFF],
  ['busy', false, ['destroy', 'isGone'], 1_000],
  ['done', false, ['destroy', 'isGone'], UNPROVEN],
  ['token-gone', false, ['destroy', 'isGone'], BACKOFF],
  ['login-refused', true, ['destroy'], BACKOFF],
  ['vault-unreachable', false, ['destroy', 'isGone'], BACKOFF],
  ['vault-unreachable', true, ['destroy'], BACKOFF],
  ['write-failed', true, ['destroy'], undefined],
  ...FOREIGN.map((reply): Row => [reply, false, ['destroy', 'isGone'], BACKOFF]),
];

for (const [reply, tokenUsed, asks, nextMint] of ANSWERS) {
  test(`S10 S11 S21 the answer ${JSON.stringify(reply)}${tokenUsed ? ', the token used,' : ''} is handled, and its token never pushed again`, async () => {
    const rig = await minted({ onCall: { probe: (call) => call.end({ kind: 'listening' }) } });
    await rig.answers(WEB, reply, { tokenUsed });
    const asked = (['destroy', 'isGone'] as const).filter((kind) => rig.asked(kind).length > 0);
    assert.deepEqual(asked, asks);
    const reason = typeof reply === 'string' ? reply : 'foreign-answer';
    assert.equal(
      rig.reports('waiting')[0]?.symptom.reason,
      nextMint === UNPROVEN ? undefined : reason,
    );
    assert.equal(await rig.until('mint'), nextMint);
    assert.equal(rig.asked('push').length, 1);
  });
}

test('S21 a sidecar that is not native gets one secret_id, raises no alarm, and gets advice about restartPolicy', async () => {
  const rig = await minted({ onCall: { probe: (call) => call.end({ kind: 'ready' }) } });
  await rig.answers(WEB, 'exchanged');
  assert.equal(await rig.until('mint', 'destroy'), undefined);
  const [event, ...others] = rig.reported.flatMap((report) => eventForReport(report) ?? []);
  assert.match(event?.message ?? '', /restartPolicy: Always/);
  assert.deepEqual(others, []);
  await rig.sees(WEB.ended(1));
  assert.equal(rig.reports('interception').length, 1, 'S23 anyone can say that it is ready');
});

test("S21 a positive answer counts only when the pod's status shows exit code 0", async () => {
  for (const result of ['exchanged', 'done'] as const) {
    const rig = await answered(result);
    assert.equal(rig.reports('delivered').length, 0);
    await rig.advance(29_999);
    await rig.sees(WEB.ended(0));
    assert.equal(rig.reports('delivered').length, 1, result);
    assert.deepEqual([...rig.controller.waitingPods()], []);
  }
});

test('S21 without exit code 0 within 30 s, the pod is served again, and the reason is reported', async () => {
  const rig = await answered('exchanged');
  await rig.advance(30_000);
  await rig.ends('probe', { kind: 'listening' });
  assert.deepEqual(
    rig.reports('waiting').map(({ symptom }) => symptom.reason),
    ['not-finished'],
  );
  assert.equal(rig.reports('not-finished').length, 1);
});

test('S22 after busy, the next try is in 1 s, doubling to 60 s', async () => {
  const rig = await leading([WEB]);
  const pauses: unknown[] = [];
  for (let n = 0; n < 8; n += 1) {
    await rig.mints(WEB);
    await rig.answers(WEB, 'busy');
    pauses.push(await rig.until('mint'));
  }
  assert.deepEqual(pauses, [1_000, 2_000, 4_000, 8_000, 16_000, 32_000, 60_000, 60_000]);
});

test('S21 after write-failed only a new start of the init container helps', async () => {
  const rig = await answered('write-failed', { tokenUsed: true });
  await rig.advance(240_000);
  assert.deepEqual(rig.underway(WEB), []);
  await rig.sees(WEB.ended(1), WEB.restarted(1));
  assert.deepEqual(rig.underway(WEB), ['mint']);
});

test('S21 each reason is reported once for each start', async () => {
  const rig = await leading([WEB]);
  for (let n = 0; n < 4; n += 1) {
    await rig.mints(WEB);
    await rig.answers(WEB, 'login-refused', { tokenUsed: true });
    await rig.advance(60_000);
  }
  assert.equal(rig.reports('waiting').length, 1);
  assert.equal(rig.reports('push-failed').length, 4);
});

test('S21 a pod whose logins Vault rejects logs in three times in 16 minutes, so that it locks no role', async () => {
  const rig = await leading([WEB]);
  const reason = 'log in with the AppRole: HTTP 400 from https://vault: invalid role or secret ID';
  const refused = { tokenUsed: true, reason };
  for (let n = 0; n < 3; n += 1) {
    await rig.mints(WEB);
    await rig.answers(WEB, 'login-refused', refused);
    await rig.advance(10_000);
  }
  assert.deepEqual(rig.underway(WEB), []);
  await rig.advance(300_000);
  await rig.sees(WEB.ended(1), WEB.restarted(1));
  assert.deepEqual(rig.underway(WEB), [], 'a restart changes nothing');
  await rig.advance(16 * 60_000 - 300_000);
  assert.deepEqual(rig.underway(WEB), ['mint']);
});

test('a pod that reaches Vault again, and meets its rate limit, gets a new warning', async () => {
  const rig = await leading([WEB]);
  for (const diagnosis of [{ text: 'ECONNREFUSED' }, { text: 'HTTP 429', cause: 'throttled' }]) {
    await rig.mints(WEB);
    await rig.answers(WEB, 'vault-unreachable', { tokenUsed: true, diagnosis });
    await rig.advance(60_000);
  }
  assert.equal(rig.reports('waiting').length, 2);
});
