import assert from 'node:assert/strict';
import { test } from 'node:test';
import { about } from '../../../../../src/cli/doctor/finding.ts';
import { startProgress } from '../../../../../src/cli/doctor/progress.ts';
import { GaveUpError, VaultPace } from '../../../../../src/cli/doctor/vault/pace.ts';
import { pause } from '../../../../../src/shared/base/clock.ts';
import { patience } from '../../../../../src/shared/base/patience.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../../../src/shared/vault/client/vault-error.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const TIMEOUT = new RetryableVaultError('unreachable', 'read', 'the response timed out');
const REACHABLE = about('vault.reachable').ok('it is Vault');

function timedVault() {
  const clock = virtualClock();
  const pace = new VaultPace(clock);
  const once = pace.limit((attempt) => attempt(undefined));
  const respond = async (ms: number, error?: Error) => {
    await pause(clock, ms);
    if (error) throw error;
  };
  return {
    clock,
    pace,
    /** Sends `count` requests at once, each of which takes `ms`. Returns whether they were sent. */
    async ask(ms: number, { error, count = 1 }: { error?: Error; count?: number } = {}) {
      const all = Promise.allSettled(
        Array.from({ length: count }, () => once(() => respond(ms, error))),
      );
      await clock.advanceAsync(ms);
      return !(await all).some((one) => 'reason' in one && one.reason instanceof GaveUpError);
    },
    verdict: (finding = REACHABLE) => pace.reportIn([finding], 'vault').map(inShort).join('\n'),
  };
}

test('the doctor sends no request after 12 s of slow responses, and fails', async () => {
  for (const ms of [3_100, 4_000, 8_000, 9_900]) {
    const { ask, verdict } = timedVault();
    let sent = 0;
    while (sent < 100 && (await ask(ms))) sent += 1;
    assert.equal(sent, Math.ceil(12_000 / ms));
    assert.match(verdict(), new RegExp(`^failed .* is slow: a response took ${ms / 1_000}s`));
  }
});

test('thousands of requests with an occasional slow one are all sent, without a warning', async () => {
  const { ask, verdict } = timedVault();
  for (let at = 0; at < 2_000; at += 1) assert.ok(await ask(at % 10 === 0 ? 4_000 : 3_000));
  assert.match(verdict(), /^ok /);
});

test('fast responses neither hide a slow node, nor build up credit', async () => {
  const { ask } = timedVault();
  for (let at = 0; at < 100; at += 1) await ask(5);
  const sent = [];
  for (const ms of [8_000, 5, 5, 8_000, 5]) sent.push(await ask(ms));
  assert.deepEqual(sent, [true, true, true, true, false]);
});

test('requests that wait together count once, and a response of 5 s is worth a warning', async () => {
  const { ask, verdict } = timedVault();
  await ask(5_000, { count: 5 });
  assert.ok(await ask(5));
  assert.match(verdict(), /^warning .* a response took 5s/);
});

test('a Vault that stops responding is told from one that denies slowly', async () => {
  for (const [error, says] of [
    [TIMEOUT, /^failed vault\.reachable: vault does not serve requests: .*timed out/],
    [new FinalVaultError('denied', 'read', 'permission denied'), /^failed .* is slow/],
  ] as const) {
    const { ask, verdict } = timedVault();
    await ask(4_000);
    await ask(10_000, { error });
    assert.equal(await ask(5), false);
    assert.match(verdict(), says);
  }
});

test('a timeout is forgotten when another node responds quickly', async () => {
  const { ask, verdict } = timedVault();
  for (let times = 0; times < 3; times += 1) {
    assert.ok(await ask(10_000, { error: TIMEOUT }));
    assert.ok(await ask(5));
  }
  assert.match(verdict(), /^ok /);
});

test('a node that hangs in the health check is excused only beside a fast one', async () => {
  for (const [ms, goesOn] of [
    [5, true],
    [9_000, false],
  ] as const) {
    const { ask, pace } = timedVault();
    await ask(ms);
    await ask(10_000, { error: TIMEOUT });
    pace.excuseBadNode();
    await ask(2_000, { error: TIMEOUT });
    assert.equal(await ask(5), goesOn);
  }
});

test('the wait for a rate limit does not make Vault slow', async () => {
  const { clock, pace, verdict } = timedVault();
  const limit = new RetryableVaultError('throttled', 'read', 'HTTP 429', { retryAfterMs: 40_000 });
  const asking = pace.limit(patience('Vault', clock, () => {}))(async () => {
    if (clock.now() === 0) throw limit;
  });
  await clock.advanceAsync(40_000);
  await asking;
  assert.match(verdict(), /^ok /);
});

test('the warning replaces no other problem of the health check', async () => {
  const { ask, verdict } = timedVault();
  await ask(8_000);
  const it = about('vault.reachable');
  assert.match(verdict(it.failed('not Vault', 'correct it')), /^failed .* not Vault → correct it$/);
  assert.match(verdict(it.warning('a bad node', 'repair it')), /is slow.*\nwarning .* a bad node/);
});

const ERASE = '\r\u001b[K';

for (const [showsProgress, expected] of [
  [
    true,
    [
      `${ERASE}Checking for 1s, waiting for Vault (responses so far: 0)`,
      ERASE,
      'kubernetes-vault: a rate limit\n',
      `${ERASE}Checking for 2s`,
      ERASE,
    ],
  ],
  [false, ['kubernetes-vault: a rate limit\n']],
] as const) {
  test(`${showsProgress ? 'on a terminal, one line shows the progress' : 'without a terminal, no progress is shown'}, and notes stay`, async () => {
    const { clock, pace, ask } = timedVault();
    const written: string[] = [];
    {
      const complain = (text: string) => void written.push(text);
      using progress = startProgress(pace, clock, { complain, showsProgress });
      await ask(1_500);
      progress.note('a rate limit');
      clock.advance(500);
    }
    assert.deepEqual(written, expected);
    assert.equal(clock.pending(), 0);
  });
}
