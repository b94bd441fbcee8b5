import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PUSH_DEADLINE_MS } from '../../../../src/shared/wire/push-answer.ts';
import { manyPods } from '../../../support/delivery/pods.ts';
import {
  answered,
  leading,
  minted,
  REFUSED,
  type Rig,
  vaultError,
  WEB,
} from '../../../support/delivery/rig.ts';

/** The wrapping token's 60 s, and the longest time of an exchange. */
const AFTER_UNKNOWN = 60_000 + PUSH_DEADLINE_MS;

/** Lets time pass, and also counts the secret_ids that were destroyed before. */
async function assertDestroysOnly(rig: Rig, accessors: readonly string[]): Promise<void> {
  await rig.until('destroy');
  assert.deepEqual(rig.destroyed(), accessors);
}

test('S11 after a push with an unknown outcome, the secret_id is destroyed when its TTL and the push’s deadline are over', async () => {
  const outcomes = [
    (rig: Rig) => rig.connects(WEB),
    (rig: Rig) => rig.resets(WEB),
    (rig: Rig) => rig.answers(WEB, 'exchanged'),
  ];
  const ends = [
    (rig: Rig) => rig.sees(WEB.ended(1)),
    (rig: Rig) => rig.sees(WEB.restarted(1)),
    (rig: Rig) => rig.loses(WEB),
    (rig: Rig) => rig.lists(),
    (rig: Rig) => rig.sees(WEB.deleting()).then(() => rig.lists()),
  ];
  for (const outcome of outcomes) {
    for (const end of ends) {
      const rig = await minted();
      await outcome(rig);
      await end(rig);
      assert.equal(await rig.until('destroy'), AFTER_UNKNOWN, [outcome, end].join());
    }
  }
});

test('S11 a secret_id that was sent is destroyed later if the init container or its pod ends later', async () => {
  for (const end of [WEB.ended(1), WEB.restarted(1)]) {
    const rig = await minted();
    await rig.resets(WEB);
    await rig.advance(300_000);
    await rig.sees(end);
    assert.equal(await rig.until('destroy'), PUSH_DEADLINE_MS);
  }
});

test('S11 a secret_id that was sent is kept while the watch shows nothing of the pod, which may have succeeded', async () => {
  const rig = await minted();
  await rig.resets(WEB);
  await rig.advance(1_000);
  await rig.mints(WEB);
  await rig.resets(WEB);
  await rig.advance(2_000);
  await rig.mints(WEB);
  for (let n = 0; n < 100; n += 1) {
    if (rig.underway(WEB).includes('push')) await rig.refuses(WEB);
    if (rig.underway(WEB).includes('probe')) await rig.ends('probe', REFUSED);
    await rig.advance(10_000);
  }
  // Only the third, which was not sent.
  assert.deepEqual(rig.destroyed(), ['accessor-3']);
});

test('S11 a secret_id that was sent is destroyed if the init container still listens after the first push must have ended', async () => {
  const rig = await minted();
  await rig.resets(WEB);
  await rig.advance(PUSH_DEADLINE_MS);
  await rig.mints(WEB);
  await rig.resets(WEB);
  assert.equal(await rig.until('destroy'), AFTER_UNKNOWN - PUSH_DEADLINE_MS);
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
});

test('S11 a secret_id that was sent is kept if its init container has succeeded', async () => {
  const rig = await minted();
  await rig.resets(WEB);
  await rig.sees(WEB.ended(0));
  await assertDestroysOnly(rig, []);
  assert.equal(rig.reports('delivered')[0]?.accessor, 'accessor-1');
});

test('S11 a secret_id that was sent is kept after a success, even if the pod now asks for another role', async () => {
  const changed = WEB.asking('other');
  for (const meanwhile of [changed, WEB.asking('../bad'), WEB.at('10.0.0.9')]) {
    const rig = await minted();
    await rig.resets(WEB);
    await rig.sees(meanwhile, meanwhile.ended(0));
    await assertDestroysOnly(rig, []);
  }
});

test('S11 a secret_id that was sent is kept if a later start succeeded, which may have received the push', async () => {
  const rig = await minted();
  await rig.resets(WEB);
  await rig.sees(WEB.ended(1), WEB.restarted(1), WEB.restarted(1).ended(0));
  await assertDestroysOnly(rig, []);
});

test('S11 a secret_id that was sent is kept even if the watch shows a later, successful start only after its end', async () => {
  for (const outcome of ['connects', 'resets'] as const) {
    const rig = await minted();
    await rig[outcome](WEB);
    await rig.sees(WEB.restarted(137).ended(0));
    await assertDestroysOnly(rig, []);
  }
});

test('S11 a secret_id that was sent is kept if the next push follows right after a push that timed out', async () => {
  const rig = await minted();
  await rig.connects(WEB);
  await rig.advance(PUSH_DEADLINE_MS);
  await rig.resets(WEB);
  await rig.advance(1_000);
  await rig.mints(WEB);
  await rig.connects(WEB);
  await assertDestroysOnly(rig, []);
});

test('S11 a secret_id that was sent is destroyed at once if the later start is known to use another secret_id', async () => {
  const again = WEB.restarted(1);
  const rig = await minted();
  await rig.resets(WEB);
  await rig.sees(WEB.ended(1), again);
  await rig.exchanges(again);
  assert.deepEqual(rig.destroyed(), []);
  await rig.sees(again.ended(0));
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
});

for (const answer of ['busy', 'done'] as const) {
  test(`S11 if ${answer} follows an unknown outcome, the second secret_id is destroyed at once, and the first one later`, async () => {
    const rig = await minted();
    await rig.resets(WEB);
    await rig.advance(1_000);
    await rig.mints(WEB);
    await rig.answers(WEB, answer);
    assert.deepEqual(rig.destroyed(), ['accessor-2']);
    await rig.ends('destroy', undefined);
    await rig.sees(WEB.ended(0));
    const [delivered] = rig.reports('delivered');
    assert.equal(delivered?.accessor, 'accessor-1', 'the credential in use is the first one');
    await assertDestroysOnly(rig, ['accessor-2']);
  });
}

test('S11 if another controller pushed before, the accessor in use is unknown', async () => {
  const rig = await answered('done');
  await rig.sees(WEB.ended(0));
  assert.equal(rig.reports('delivered')[0]?.accessor, undefined);
});

test('S11 a push in flight continues when the init container succeeds', async () => {
  const rig = await minted();
  await rig.connects(WEB);
  await rig.sees(WEB.ended(0));
  assert.equal(rig.reports('delivered').length, 1);
  await rig.resets(WEB);
  assert.deepEqual(rig.abortedPushes(), []);
  await assertDestroysOnly(rig, []);
  assert.equal(rig.reports('push-failed').length, 0);
});

test('S11 a token is destroyed if its pod was deleted during the mint', async () => {
  const rig = await leading([WEB]);
  await rig.loses(WEB);
  await rig.mints(WEB);
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
});

test('S11 a token that was never sent is destroyed when the pod is served by another', async () => {
  const rig = await minted();
  await rig.refuses(WEB);
  await rig.sees(WEB.ended(0));
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
});

test('S11 a secret_id without a known accessor expires by its TTL', async () => {
  const rig = await leading([WEB]);
  await rig.mints(WEB, { accessor: undefined });
  await rig.answers(WEB, 'token-gone');
  assert.deepEqual(rig.asked('destroy'), []);
});

test('S11 destroying a secret_id is tried five times, then the failure is reported', async () => {
  const rig = await answered('write-failed', { tokenUsed: true });
  const pauses: (number | undefined)[] = [];
  for (let n = 0; n < 5; n += 1) {
    await rig.ends('destroy', vaultError('unreachable'));
    pauses.push(await rig.until('destroy'));
  }
  assert.deepEqual(pauses, [10_000, 20_000, 30_000, 40_000, undefined]);
  const [failed] = rig.reports('clean-up-failed');
  assert.equal(failed?.accessor, 'accessor-1');
});

test('S11 if the policy does not allow destroying a secret_id, that is reported at once', async () => {
  const rig = await answered('write-failed', { tokenUsed: true });
  await rig.ends('destroy', vaultError('denied'));
  assert.equal(rig.reports('clean-up-failed').length, 1);
  assert.equal(await rig.until('destroy'), undefined);
});

/** This many pods, each with a token that waits for its init container to listen. */
async function refused(count: number): Promise<Rig> {
  const rig = await leading();
  for (const pod of manyPods(count, (n) => WEB.named(`web-${n}`))) {
    await rig.sees(pod);
    await rig.mints(pod);
    await rig.refuses(pod);
  }
  return rig;
}

test('S17 few secret_ids are destroyed at once, so that no mint waits behind them', async () => {
  const rig = await refused(50);
  await rig.stops();
  assert.equal(rig.asked('destroy').length, 8);
  for (let n = 0; n < 50; n += 1) {
    await rig.ends('destroy', undefined);
  }
  assert.equal(new Set(rig.destroyed()).size, 50);
  assert.ok(rig.isStopped);
});

test('S15 no secret_id is destroyed while Vault is unavailable', async () => {
  const rig = await refused(20);
  const [a, b] = [WEB.inNamespace('a').at('10.0.0.2'), WEB.inNamespace('b').at('10.0.0.3')];
  await rig.sees(a, b);
  await rig.mintFails(a, 'unreachable');
  await rig.mintFails(b, 'unreachable');
  await rig.losesLeadership();
  assert.deepEqual(rig.asked('destroy'), []);
  await rig.advance(500);
  assert.equal(rig.asked('destroy').length, 8);
});

test('a secret_id that was sent is kept while its init container still runs', async () => {
  const rig = await minted();
  await rig.resets(WEB);
  await rig.sees(WEB);
  await assertDestroysOnly(rig, []);
});

test('a secret_id that was sent is kept if a later start says that it has a credential already', async () => {
  const again = WEB.restarted(1);
  const rig = await minted();
  await rig.resets(WEB);
  await rig.sees(WEB.ended(1), again);
  await rig.mints(again);
  await rig.answers(again, 'done');
  await rig.sees(again.ended(0));
  await assertDestroysOnly(rig, ['accessor-2']);
});
