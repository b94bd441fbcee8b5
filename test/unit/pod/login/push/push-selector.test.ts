import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import type { PushSelectorDeps } from '../../../../../src/pod/login/push/push-selector.ts';
import { BadPushError } from '../../../../../src/shared/wire/push.ts';
import type { Answer } from '../../../../../src/shared/wire/push-answer.ts';
import { aPush, aPushSelector, EXCHANGED } from '../../../../support/init/parts.ts';
import { type VirtualClock, virtualClock } from '../../../../support/virtual-clock.ts';

/** An answer, and its time. */
function timed(clock: VirtualClock, answer: Promise<Answer>) {
  const seen: { at?: number; result?: string } = {};
  void answer.then(({ result }) => Object.assign(seen, { at: clock.now(), result }));
  return seen;
}

test('S21 a push is answered with the result of its exchange, and its target is released unless the login needs it', async () => {
  const refused: Answer = { result: 'login-refused', reason: 'invalid role', tokenUsed: true };
  const answers = [refused, EXCHANGED];
  const { selector, released } = aPushSelector({
    exchange: async () => answers.shift() ?? refused,
  });
  assert.deepEqual([await selector.submit(aPush()), released.length], [refused, 1]);
  assert.deepEqual([await selector.submit(aPush()), released.length], [EXCHANGED, 1]);
});

test('while the pod waits, a new leader gets the reason, and a stranger does not', async () => {
  const waiting: Answer = { result: 'write-failed', reason: 'secret/late', tokenUsed: true };
  const written = Promise.withResolvers<Answer>();
  const { selector, clock } = aPushSelector({
    lookUp: async ({ push }) => ({ kind: push.ttl === 60 ? 'accepted' : 'gone' }),
    exchange(accepted) {
      accepted.answerEarly(waiting);
      return written.promise;
    },
  });
  assert.deepEqual(await selector.submit(aPush()), waiting);
  assert.deepEqual(await selector.submit(aPush()), { ...waiting, tokenUsed: false });
  const stranger = selector.submit(aPush(59));
  await clock.advanceAsync(2_000);
  assert.equal((await stranger).result, 'token-gone');
  written.resolve(EXCHANGED);
  assert.equal((await selector.submit(aPush())).result, 'done');
});

for (const [ttl, at] of [
  [3, 3_000],
  [60, 20_000],
] as const) {
  test(`S25 a push with a TTL of ${ttl} s is answered after ${at} ms at the latest, by the monotonic clock`, async () => {
    const { selector, clock, released, nextWake } = aPushSelector({
      lookUp: async () => ({ kind: 'failed', reason: 'unreachable' }),
    });
    const answer = timed(clock, selector.submit(aPush(ttl)));
    await clock.advanceAsync(60_000);
    assert.deepEqual(answer, { at, result: 'vault-unreachable' });
    assert.deepEqual([released, nextWake()], [[at], undefined]);
  });
}

test("the answer names the step that timed out, not that of a lookup which the push's deadline has cut short", async () => {
  const timers = virtualClock();
  // On a real clock, the lookup's timer can fire before that of the push.
  let aheadMs = 0;
  let lookUps = 0;
  const { selector } = aPushSelector({
    clock: { ...timers, now: () => timers.now() + aheadMs },
    async lookUp() {
      lookUps += 1;
      if (lookUps > 1) aheadMs = 3_000;
      const cause = lookUps > 1 ? 'dns-timeout' : 'tls-timeout';
      return { kind: 'failed', reason: cause, diagnosis: { text: cause, cause } };
    },
  });
  const answer = selector.submit(aPush(3));
  await timers.advanceAsync(3_000);
  assert.deepEqual([lookUps > 1, (await answer).diagnosis?.cause], [true, 'tls-timeout']);
});

test('S22 a lookup can take 10 s, but no longer than its push has left', async () => {
  const deadlines: unknown[] = [];
  const lookUp: PushSelectorDeps['lookUp'] = async (_pending, { deadlineMs }) => {
    deadlines.push(deadlineMs);
    return { kind: 'gone' };
  };
  const { selector, clock } = aPushSelector({ lookUp });
  void selector.submit(aPush(10.05));
  await clock.advanceAsync(5_000);
  assert.deepEqual(deadlines, [10_000, 9_950, 9_650, 9_050]);
});

test('S22 the lookup of a push that has lost is aborted', async () => {
  const signals: (AbortSignal | undefined)[] = [];
  const lookUp: PushSelectorDeps['lookUp'] = async (_pending, { signal }) => {
    signals.push(signal);
    if (signals.length === 1) await new Promise(() => {});
    return { kind: 'accepted' };
  };
  const { selector } = aPushSelector({ lookUp });
  const first = selector.submit(aPush());
  assert.equal((await selector.submit(aPush())).result, 'exchanged');
  assert.equal((await first).result, 'busy');
  assert.deepEqual(
    signals.map((signal) => signal?.aborted),
    [true, false],
  );
});

test('S20 a push without a usable Vault is refused, and leaves nothing behind', async () => {
  const { selector, nextWake } = aPushSelector({
    resolveTarget() {
      throw new BadPushError('vaultAddr is none');
    },
  });
  await assert.rejects(selector.submit(aPush()), BadPushError);
  assert.equal(nextWake(), undefined);
});

test('S20 a lookup is repeated after an internal error', async () => {
  const lookUp = mock.fn<PushSelectorDeps['lookUp']>(async () => ({ kind: 'accepted' }));
  lookUp.mock.mockImplementationOnce(() => Promise.reject(new TypeError('lookup')));
  const { selector, clock } = aPushSelector({ lookUp });
  const answer = timed(clock, selector.submit(aPush()));
  await clock.advanceAsync(1_000);
  assert.deepEqual([answer.result, lookUp.mock.callCount()], ['exchanged', 2]);
});

test('S28 a push that waits when the container’s time is over is answered with its last failure', async () => {
  const { selector, clock } = aPushSelector({
    timeoutAt: 5_000,
    lookUp: async () => ({ kind: 'failed', reason: 'the certificate has expired' }),
  });
  const answers: Answer[] = [];
  void selector.submit(aPush()).then((answer) => answers.push(answer));
  await clock.advanceAsync(5_000);
  assert.deepEqual(answers, [
    { result: 'vault-unreachable', reason: 'the certificate has expired', tokenUsed: false },
  ]);
});
