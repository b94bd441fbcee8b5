import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pause } from '../../../../src/shared/base/clock.ts';
import { patience } from '../../../../src/shared/base/patience.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../../src/shared/vault/client/vault-error.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const throttled = (retryAfterMs = 0) =>
  new RetryableVaultError('throttled', 'ask', 'HTTP 429', { retryAfterMs });
const SEALED = new RetryableVaultError('unavailable', 'ask', 'sealed');

/** Sends requests at the same time to a server whose `fault` is given the time of each attempt. */
async function run(requests: number, fault: (now: number) => Error | undefined, takesMs = 0) {
  const clock = virtualClock();
  const [attempts, lines]: [number[], string[]] = [[], []];
  const patiently = patience('Vault', clock, (line) => lines.push(line));
  const attempt = async () => {
    attempts.push(clock.now());
    const error = fault(clock.now());
    await pause(clock, takesMs);
    if (error !== undefined) throw error;
  };
  const all = Promise.allSettled(Array.from({ length: requests }, () => patiently(attempt)));
  await clock.advanceAsync(600_000);
  const failed = (await all).filter(({ status }) => status === 'rejected').length;
  return { attempts, lines, failed };
}

test('a failure that another node may not have is repeated at once, six times in all', async () => {
  assert.deepEqual(await run(1, () => SEALED), {
    attempts: [0, 0, 0, 0, 0, 0],
    lines: [],
    failed: 1,
  });
});

test('a server that never answers costs two deadlines', async () => {
  assert.deepEqual((await run(1, () => SEALED, 10_000)).attempts, [0, 10_000]);
});

test('a refusal and a bug are not repeated', async () => {
  for (const error of [new FinalVaultError('denied', 'ask', 'no'), new TypeError('a bug')]) {
    assert.deepEqual((await run(1, () => error)).attempts, [0]);
  }
});

test('30 requests pass a quota of 3 a second in the shortest time, and few are refused twice', async () => {
  const used = new Map<number, number>();
  const { attempts, lines, failed } = await run(30, (now) => {
    const second = Math.floor(now / 1_000);
    used.set(second, (used.get(second) ?? 0) + 1);
    return (used.get(second) ?? 0) > 3 ? throttled() : undefined;
  });
  assert.deepEqual([failed, attempts.at(-1), attempts.length], [0, 9_000, 30 + 27 + 8]);
  assert.deepEqual(lines, [
    "waiting for Vault's rate limit, up to 1m (ask: HTTP 429)",
    "waiting for Vault's rate limit, 5s of at most 1m (ask: HTTP 429)",
  ]);
});

test('the pause is as long as Retry-After says', async () => {
  const { attempts, failed } = await run(2, (now) =>
    now < 20_000 ? throttled(20_000) : undefined,
  );
  assert.deepEqual([attempts, failed], [[0, 0, 20_000, 20_000], 0]);
});

test('all requests together wait for a minute at most, and one line says what to do', async () => {
  const { attempts, lines, failed } = await run(5, () => throttled());
  assert.deepEqual([failed, attempts.at(-1)], [5, 60_000]);
  assert.deepEqual(
    lines.filter((line) => !line.startsWith('waiting')),
    ["Vault's rate limit lasts over 1m: raise the limit, or try again later"],
  );
});

test('a pause that would end after that minute is not begun', async () => {
  const { attempts, failed } = await run(1, () => throttled(3_600_000));
  assert.deepEqual([attempts, failed], [[0], 1]);
});

test('a standby that lags is asked again soon, and for 10 s', async () => {
  const lag = new RetryableVaultError('unavailable', 'ask', 'HTTP 412', { status: 412 });
  const brief = await run(1, (now) => (now < 100 ? lag : undefined));
  assert.deepEqual([brief.attempts, brief.failed], [[0, 0, 50, 150], 0]);
  const stalled = await run(1, () => lag);
  assert.deepEqual([stalled.attempts.at(-1), stalled.failed], [10_000, 1]);
});
