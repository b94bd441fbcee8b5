import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { LookUpOutcome } from '../../../../../src/pod/login/push/push-selector.ts';
import type { Answer, Result } from '../../../../../src/shared/wire/push-answer.ts';
import { aPush, aPushSelector } from '../../../../support/init/parts.ts';

const BUDGET_MS = 20_000;
const ACCEPTED: LookUpOutcome = { kind: 'accepted' };
const GONE: LookUpOutcome = { kind: 'gone' };
const failed = (reason: string): LookUpOutcome => ({ kind: 'failed', reason });
const answerOf = (result: Result): Answer => ({ result, reason: 'because', tokenUsed: false });
const REFUSED: LookUpOutcome = { kind: 'refused', answer: answerOf('pin-mismatch') };

/**
 * Creates a selector whose lookups and exchanges are completed by the test. Each input returns its effects as short
 * strings.
 */
function anAdmission() {
  const seen: string[] = [];
  const pending = new Set<number>();
  const lookUps = new Map<number, (outcome: LookUpOutcome) => void>();
  const exchanges = new Map<number, (answer: Answer) => void>();
  const { selector, clock, released, nextWake } = aPushSelector({
    lookUp({ push }, { signal }) {
      const id = Number(push.role);
      seen.push(`look-up ${id}`);
      signal?.addEventListener('abort', () => lookUps.delete(id) && seen.push(`cancel ${id}`));
      return new Promise((resolve) => {
        lookUps.set(id, resolve);
        // Vault's answer may already be on its way.
        signal?.addEventListener('abort', () => resolve(ACCEPTED));
      });
    },
    exchange({ push }) {
      seen.push(`exchange ${push.role}`);
      return new Promise((resolve) => exchanges.set(Number(push.role), resolve));
    },
  });
  const advance = async (ms: number) => {
    await clock.advanceAsync(ms);
    return seen.splice(0).sort();
  };
  const end = <T>(running: Map<number, (result: T) => void>, id: number, result: T) => {
    running.get(id)?.(result);
    running.delete(id);
    return advance(0);
  };
  return {
    state: { pending, lookUps, exchanges, released },
    push(id: number, budgetMs = BUDGET_MS) {
      pending.add(id);
      void selector.submit({ ...aPush(budgetMs / 1_000), role: String(id) }).then(({ result }) => {
        pending.delete(id);
        seen.push(`${id}: ${result}`);
      });
      return advance(0);
    },
    lookedUp: (id: number, outcome: LookUpOutcome) => end(lookUps, id, outcome),
    exchanged: (id: number, answer: Answer) => end(exchanges, id, answer),
    /** Advances the clock to the next timer, and returns that time. */
    async sleep() {
      const at = nextWake() ?? assert.fail('it sleeps forever');
      return { at, actions: await advance(at - clock.now()) };
    },
    advance,
    wake: nextWake,
  };
}

test('S22 a push is looked up, exchanged and answered, and the next one gets done', async () => {
  const door = anAdmission();
  assert.deepEqual(await door.push(1), ['look-up 1']);
  assert.deepEqual(await door.lookedUp(1, ACCEPTED), ['exchange 1']);
  assert.deepEqual(await door.exchanged(1, answerOf('exchanged')), ['1: exchanged']);
  assert.equal(door.wake(), undefined);
  assert.deepEqual(await door.push(2), ['2: done']);
});

test('S22 of two simultaneous pushes, the first accepted one is exchanged, and the other gets busy', async () => {
  const door = anAdmission();
  await door.push(1);
  assert.deepEqual(await door.push(2), ['look-up 2']);
  assert.deepEqual(await door.lookedUp(2, ACCEPTED), ['1: busy', 'cancel 1', 'exchange 2']);
  assert.deepEqual(await door.push(3), ['3: busy']);
});

const FAILURES = ['login-refused', 'vault-unreachable', 'token-gone', 'write-failed'] as const;

for (const result of FAILURES) {
  test(`S21 after an exchange that ended in ${result} it waits for another push`, async () => {
    const door = anAdmission();
    await door.push(1);
    await door.lookedUp(1, ACCEPTED);
    assert.deepEqual(await door.exchanged(1, answerOf(result)), [`1: ${result}`]);
    assert.deepEqual(await door.push(2), ['look-up 2']);
  });
}

test('S22 up to four tokens are looked up at once, and the fifth waits for a slot', async () => {
  const door = anAdmission();
  for (const id of [1, 2, 3, 4]) assert.deepEqual(await door.push(id), [`look-up ${id}`]);
  assert.deepEqual(await door.push(5), []);
  assert.deepEqual(await door.lookedUp(3, REFUSED), ['3: pin-mismatch', 'look-up 5']);
});

test('S22 slow lookups make room for a waiting push, and continue', async () => {
  const door = anAdmission();
  for (const id of [1, 2, 3, 4]) await door.push(id);
  await door.advance(100);
  assert.deepEqual(await door.push(5), []);
  assert.deepEqual(await door.sleep(), { at: 250, actions: ['look-up 5'] });
  await door.advance(1);
  assert.deepEqual(await door.push(6), ['look-up 6']);
});

test('S22 while Vault is slow, forged pushes before and after the real one do not end its lookup', async () => {
  const door = anAdmission();
  for (let id = 1; id <= 100; id += 1) {
    await door.push(id);
    await door.advance(200);
  }
  assert.ok(door.state.lookUps.has(60), 'the lookup that began 8 s ago has been aborted');
  assert.ok((await door.lookedUp(60, ACCEPTED)).includes('exchange 60'));
});

test('S22 hanging lookups continue while no push waits', async () => {
  const door = anAdmission();
  for (const id of [1, 2, 3, 4]) await door.push(id);
  assert.equal(door.wake(), BUDGET_MS);
});

test('S23 a token that Vault does not know is looked up three more times before it counts as gone', async () => {
  const door = anAdmission();
  await door.push(1);
  const asked: number[] = [];
  for (let again = 0; again < 3; again += 1) {
    assert.deepEqual(await door.lookedUp(1, GONE), []);
    const { at, actions } = await door.sleep();
    assert.deepEqual(actions, ['look-up 1']);
    asked.push(at);
  }
  assert.deepEqual(asked, [100, 400, 1_000]);
  assert.deepEqual(await door.lookedUp(1, GONE), ['1: token-gone']);
});

test('S23 a token that a standby did not know yet is exchanged as soon as it does', async () => {
  const door = anAdmission();
  await door.push(1);
  await door.lookedUp(1, GONE);
  await door.sleep();
  assert.deepEqual(await door.lookedUp(1, ACCEPTED), ['exchange 1']);
});

test('S22 a token that waits for its next lookup holds no slot, and new tokens go first', async () => {
  const door = anAdmission();
  for (const id of [1, 2, 3, 4]) {
    await door.push(id);
    assert.deepEqual(await door.lookedUp(id, GONE), []);
  }
  for (const id of [5, 6, 7, 8]) assert.deepEqual(await door.push(id), [`look-up ${id}`]);
  await door.advance(100);
  await door.push(9);
  assert.deepEqual(await door.lookedUp(5, GONE), ['look-up 9']);
});

test('S26 a Vault that does not answer is retried until the push’s time is over', async () => {
  const door = anAdmission();
  await door.push(1, 5_000);
  const asked: number[] = [];
  for (;;) {
    await door.lookedUp(1, failed('unreachable: no route'));
    const { at, actions } = await door.sleep();
    if (actions[0] !== 'look-up 1') {
      assert.deepEqual([at, actions], [5_000, ['1: vault-unreachable']]);
      break;
    }
    asked.push(at);
  }
  assert.deepEqual(asked, [100, 300, 700, 1_500, 2_500, 3_500, 4_500]);
});

for (const [when, prepare, result] of [
  ['while it is looked up', () => {}, ['1: vault-unreachable', 'cancel 1']],
  ['after Vault did not know it', (door) => door.lookedUp(1, GONE), ['1: token-gone']],
] satisfies [string, (door: ReturnType<typeof anAdmission>) => unknown, string[]][]) {
  test(`S25 a push whose TTL ends ${when} is answered then`, async () => {
    const door = anAdmission();
    await door.push(1, 50);
    await prepare(door);
    assert.deepEqual(await door.sleep(), { at: 50, actions: result });
  });
}

test('S25 a push whose TTL is over when it arrives is not looked up', async () => {
  assert.deepEqual(await anAdmission().push(1, 0), ['1: busy']);
});

test('S20 if there are more pushes than there can be controllers, the oldest waiting one is refused', async () => {
  const door = anAdmission();
  for (let id = 1; id <= 50; id += 1) await door.push(id);
  assert.deepEqual(await door.push(51), ['5: busy']);
});

test('S20 S22 an invalid push that waits for its next lookup makes room for a new push', async () => {
  const door = anAdmission();
  for (let id = 1; id <= 50; id += 1) {
    await door.push(id);
    await door.lookedUp(id, failed('unreachable'));
  }
  assert.deepEqual(await door.push(51), ['1: busy', 'look-up 51']);
});

type Move =
  | { readonly kind: 'push'; readonly budgetMs: number }
  | { readonly kind: 'result'; readonly pick: number; readonly outcome: LookUpOutcome }
  | { readonly kind: 'end'; readonly result: Result }
  | { readonly kind: 'pass'; readonly ms: number };

const moves = fc.array(
  fc.oneof(
    fc.record({ kind: fc.constant('push' as const), budgetMs: fc.integer({ min: 1, max: 5_000 }) }),
    fc.record({
      kind: fc.constant('result' as const),
      pick: fc.nat(),
      outcome: fc.constantFrom(ACCEPTED, GONE, failed('x'), REFUSED),
    }),
    fc.record({
      kind: fc.constant('end' as const),
      result: fc.constantFrom<Result>('exchanged', 'login-refused', 'write-failed'),
    }),
    fc.record({ kind: fc.constant('pass' as const), ms: fc.integer({ min: 1, max: 700 }) }),
  ),
  { maxLength: 120 },
);

/**
 * Runs the moves, and checks that every push has one answer, and that at most one is exchanged at a time.
 */
async function play(script: readonly Move[]): Promise<void> {
  const door = anAdmission();
  const { pending, lookUps, exchanges, released } = door.state;
  let kept = 0;
  const end = (result: Result) => {
    if (result === 'exchanged') kept += exchanges.size;
    return door.exchanged([...exchanges.keys()][0] ?? 0, answerOf(result));
  };
  let pushes = 0;
  for (const move of script) {
    if (move.kind === 'push') await door.push(++pushes, move.budgetMs);
    else if (move.kind === 'end') await end(move.result);
    else if (move.kind === 'pass') await door.advance(move.ms);
    else await door.lookedUp([...lookUps.keys()][move.pick % lookUps.size] ?? 0, move.outcome);
    for (const id of lookUps.keys()) assert.ok(pending.has(id), `${id} is answered already`);
    assert.ok(lookUps.size <= 50 && exchanges.size <= 1);
  }
  await end('login-refused');
  await door.advance(BUDGET_MS);
  assert.deepEqual([[...pending], released.length + kept, door.wake()], [[], pushes, undefined]);
}

test('S20 S22 in any order of events, each push is answered once, and in time', async () => {
  await fc.assert(fc.asyncProperty(moves, play), { numRuns: 1_000 });
});
