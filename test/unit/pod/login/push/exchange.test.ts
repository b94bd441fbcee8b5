import assert from 'node:assert/strict';
import { test } from 'node:test';
import { exchange } from '../../../../../src/pod/login/push/exchange.ts';
import type { Mode } from '../../../../../src/pod/settings/settings.ts';
import { pause } from '../../../../../src/shared/base/clock.ts';
import { createLog } from '../../../../../src/shared/base/logger.ts';
import { Secret } from '../../../../../src/shared/base/secret.ts';
import { LateError } from '../../../../../src/shared/base/timeouts.ts';
import type {
  CallOptions,
  VaultClient,
  VaultRequest,
} from '../../../../../src/shared/vault/client/vault-client.ts';
import {
  FinalVaultError,
  RetryableVaultError,
} from '../../../../../src/shared/vault/client/vault-error.ts';
import type { Answer } from '../../../../../src/shared/wire/push-answer.ts';
import { aPush, aTarget } from '../../../../support/init/parts.ts';
import { virtualClock } from '../../../../support/virtual-clock.ts';

const WRAPPING_TOKEN = new Secret('hvs.wrapping-token');
const SECRET_ID = '9f1c-the-secret-id';
const UNWRAPPED = JSON.stringify({ data: { secret_id: SECRET_ID, secret_id_accessor: 'acc-1' } });
const LOGGED_IN = JSON.stringify({
  auth: { client_token: 'hvs.client', accessor: 'acc-2', lease_duration: 60, renewable: true },
});
const BUDGET_MS = 20_000;

/** An answer that never comes. */
const HANGS = Symbol('hangs');
type Reaction = string | Error | typeof HANGS;

/** A Vault that answers each path with its reactions in turn, and then repeats the last one. */
function aVault(script: Readonly<Record<string, readonly Reaction[]>>) {
  const calls: { path: string; at: number; deadlineMs: number | undefined }[] = [];
  const clock = virtualClock();
  const vault: VaultClient = {
    async send({ path }: VaultRequest, { deadlineMs }: CallOptions = {}) {
      const before = calls.filter((call) => call.path === path).length;
      calls.push({ path, at: clock.now(), deadlineMs });
      const reactions = script[path] ?? assert.fail(`no request to ${path} is expected`);
      const reaction = reactions[Math.min(before, reactions.length - 1)] ?? HANGS;
      if (reaction === HANGS) {
        await pause(clock, deadlineMs ?? 0);
        throw away(true);
      }
      if (reaction instanceof Error) throw reaction;
      return reaction;
    },
    close() {},
  };
  return { vault, clock, calls };
}

interface Outcome {
  readonly credential?: unknown;
  readonly answer?: Answer;
  readonly calls: ReturnType<typeof aVault>['calls'];
}

async function exchanged(
  script: Readonly<Record<string, readonly Reaction[]>>,
  { mode = 'token', budgetMs = BUDGET_MS }: { mode?: Mode; budgetMs?: number } = {},
): Promise<Outcome> {
  const { vault, clock, calls } = aVault(script);
  const push = { ...aPush(), token: WRAPPING_TOKEN };
  const target = { ...aTarget(vault), mount: 'team/approle' };
  const job = { push, target, deadlineAt: budgetMs, extendsTo: budgetMs };
  let outcome: Outcome | undefined;
  const log = createLog('error', clock, () => {});
  void exchange({ clock, random: () => 0, log }, { mode, roleId: 'role-id' }, job).then((end) => {
    outcome = 'result' in end ? { answer: end, calls } : { credential: end, calls };
  });
  await clock.advanceAsync(budgetMs + 1);
  return outcome ?? assert.fail('it has not ended within its time');
}

const UNWRAP = 'sys/wrapping/unwrap';
const LOGIN = 'auth/team/approle/login';
const GONE = new FinalVaultError(
  'rejected',
  'unwrap a secret_id',
  'wrapping token is not valid or does not exist',
  { reason: 'wrapping-token-gone' },
);
const away = (maybeDone: boolean) =>
  new RetryableVaultError('unreachable', 'the request', 'ECONNRESET', { maybeDone });

test('S20 an internal error in an exchange is answered so that the controller pushes again', async () => {
  const { answer } = await exchanged({ [UNWRAP]: [new TypeError('a bug')] });
  const reason = 'the exchange failed unexpectedly';
  assert.deepEqual(answer, { result: 'vault-unreachable', reason, tokenUsed: true });
});

test('the answer names the step that timed out, though the last attempt had too little time to reach it', async () => {
  const cause = new LateError('tls-timeout', 6_000);
  const stalled = new RetryableVaultError('unreachable', 'unwrap', cause.message, { cause });
  const { answer, calls } = await exchanged({ [UNWRAP]: [stalled, HANGS] }, { budgetMs: 200 });
  assert.deepEqual([calls.length, answer?.diagnosis?.cause], [2, 'tls-timeout']);
});

test('S26 an unwrap and a login produce a client token', async () => {
  const { credential, calls } = await exchanged({ [UNWRAP]: [UNWRAPPED], [LOGIN]: [LOGGED_IN] });
  assert.deepEqual(
    calls.map(({ path }) => path),
    [UNWRAP, LOGIN],
  );
  assert.partialDeepStrictEqual(credential, { kind: 'token' });
});

test('RETRIEVE_TOKEN=false stops after the unwrap', async () => {
  const { credential } = await exchanged({ [UNWRAP]: [UNWRAPPED] }, { mode: 'secret-id' });
  assert.partialDeepStrictEqual(credential, { kind: 'secret-id', accessor: 'acc-1' });
});

test('UNWRAP_SECRET=false sends no request to Vault', async () => {
  const { credential, calls } = await exchanged({}, { mode: 'wrapped-secret-id' });
  assert.deepEqual(credential, {
    kind: 'wrapped-secret-id',
    wrappingToken: WRAPPING_TOKEN,
    ttlSeconds: 60,
  });
  assert.deepEqual(calls, []);
});

for (const kind of ['unreachable', 'unavailable', 'throttled', 'malformed'] as const) {
  test(`S26 unwrap and login are retried while Vault is ${kind}`, async () => {
    const error = new RetryableVaultError(kind, 'the request', 'not now');
    const { credential, calls } = await exchanged({
      [UNWRAP]: [error, error, UNWRAPPED],
      [LOGIN]: [error, error, error, LOGGED_IN],
    });
    assert.notEqual(credential, undefined);
    assert.equal(calls.length, 7);
  });
}

test('S26 the pauses between attempts double, and none starts after the time limit', async () => {
  const { answer, calls } = await exchanged({ [UNWRAP]: [away(false)] }, { budgetMs: 5_000 });
  assert.deepEqual(
    calls.map(({ at }) => at),
    [0, 50, 150, 350, 750, 1_550, 2_550, 3_550, 4_550],
  );
  assert.deepEqual(answer, {
    result: 'vault-unreachable',
    reason: 'the request: ECONNRESET',
    tokenUsed: false,
  });
});

test('S26 an attempt without an answer leaves time for others, and none exceeds the time limit', async () => {
  const { calls } = await exchanged({ [UNWRAP]: [HANGS] });
  assert.deepEqual(
    calls.map(({ deadlineMs }) => deadlineMs),
    [10_000, 9_950],
  );
});

test('S26 a token that seems used up is tried once more, since the lookup found it', async () => {
  const { answer, calls } = await exchanged({ [UNWRAP]: [GONE] });
  assert.deepEqual([answer?.result, answer?.tokenUsed, calls.length], ['token-gone', false, 2]);
});

test('S26 a token that a standby does not know yet is unwrapped a little later', async () => {
  const { credential } = await exchanged({ [UNWRAP]: [GONE, UNWRAPPED], [LOGIN]: [LOGGED_IN] });
  assert.notEqual(credential, undefined);
});

test('S26 a token that this container may have used itself is not reported as gone', async () => {
  const { answer } = await exchanged({ [UNWRAP]: [away(true), GONE] });
  assert.deepEqual([answer?.result, answer?.tokenUsed], ['vault-unreachable', true]);
  const sure = await exchanged({ [UNWRAP]: [away(false), GONE] });
  assert.deepEqual([sure.answer?.result, sure.answer?.tokenUsed], ['token-gone', false]);
});

/** A secret_id for this many logins. 0 means any number. */
function goodFor(uses: number): string {
  const { data } = JSON.parse(UNWRAPPED);
  return JSON.stringify({ data: { ...data, secret_id_num_uses: uses } });
}

for (const [uses, logins] of [
  [1, 1],
  [2, 2],
  [0, 4],
] as const) {
  test(`S26 a secret_id for ${uses || 'any number of'} logins is not used more often, even if answers are lost`, async () => {
    const { answer, calls } = await exchanged({
      [UNWRAP]: [goodFor(uses)],
      [LOGIN]: [away(true), away(true), away(true), LOGGED_IN],
    });
    assert.equal(calls.filter(({ path }) => path === LOGIN).length, logins);
    const told = answer && [answer.result, answer.tokenUsed];
    assert.deepEqual(told, uses === 0 ? undefined : ['vault-unreachable', true]);
  });
}

test('S26 a login that was certainly not done is retried, however many uses the secret_id has', async () => {
  const { credential } = await exchanged({
    [UNWRAP]: [goodFor(1)],
    [LOGIN]: [away(false), away(false), LOGGED_IN],
  });
  assert.notEqual(credential, undefined);
});

test('S21 after a refused login, the answer says so, and that the token is used', async () => {
  const refused = new FinalVaultError('rejected', 'log in', 'invalid role or secret ID');
  const { answer, calls } = await exchanged({ [UNWRAP]: [UNWRAPPED], [LOGIN]: [refused] });
  assert.deepEqual(answer, {
    result: 'login-refused',
    reason: 'log in: invalid role or secret ID',
    tokenUsed: true,
  });
  assert.equal(calls.length, 2);
});

test('S21 after a login that Vault did not answer for too long, the answer says that the token is used', async () => {
  const { answer } = await exchanged({ [UNWRAP]: [UNWRAPPED], [LOGIN]: [away(false)] });
  assert.deepEqual([answer?.result, answer?.tokenUsed], ['vault-unreachable', true]);
});

test('S21 if an unwrap is refused for another reason, the answer has that reason', async () => {
  const denied = new FinalVaultError('denied', 'unwrap a secret_id', 'permission denied');
  const { answer } = await exchanged({ [UNWRAP]: [denied] });
  assert.deepEqual([answer?.result, answer?.tokenUsed], ['login-refused', false]);
});

test('S18 Vault’s error at the login is repeated without the secrets of the unwrap', async () => {
  const words = `bad ${WRAPPING_TOKEN.reveal()} and ${SECRET_ID}`;
  const refused = new FinalVaultError('rejected', 'log in', words);
  const { answer } = await exchanged({ [UNWRAP]: [UNWRAPPED], [LOGIN]: [refused] });
  assert.equal(answer?.reason, 'log in: bad [secret] and [secret]');
});
