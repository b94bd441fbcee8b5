import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCreationPath, checkToken } from '../../../../../src/pod/login/push/check-token.ts';
import { systemClock } from '../../../../../src/shared/base/clock.ts';
import { createLog } from '../../../../../src/shared/base/logger.ts';
import type { VaultClient } from '../../../../../src/shared/vault/client/vault-client.ts';
import { FinalVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';
import { parseRoleName, type RoleName } from '../../../../../src/shared/wire/role-name.ts';
import { aPush, aTarget } from '../../../../support/init/parts.ts';
import { LOOKED_UP } from '../../../../support/vault/vault-answers.ts';

const WEB = parseRoleName('web') ?? assert.fail('a role name');

/** The outcome, followed by the reason for a refusal, or else by the log. */
function verdictOn(path: string | undefined, role?: RoleName, mount = 'approle'): string {
  const lines: string[] = [];
  const log = createLog('debug', systemClock, (line) => lines.push(line));
  const outcome = checkCreationPath(path, { mount, role }, log);
  return `${outcome.kind} ${outcome.kind === 'refused' ? outcome.answer.reason : lines.join()}`;
}

test('S23 a secret_id of the mount is accepted, for any role if none is pinned', () => {
  const path = 'auth/approle/role/web/secret-id';
  assert.match(verdictOn(path), /^accepted .*"role":"web"/);
  assert.match(verdictOn(path, WEB), /^accepted .*"role":"web"/);
  const nested = verdictOn('auth/team/approle/role/a.b-c/secret-id', undefined, 'team/approle');
  assert.match(nested, /^accepted .*"role":"a.b-c"/);
});

for (const path of [
  'auth/approle/role/other/secret-id',
  'auth/approle/role/web-2/secret-id',
  'auth/approle/role/web/custom-secret-id',
  'auth/approle/role/web/role-id',
  'auth/approle/role/web/secret-id/',
  'auth/approle/role/web',
  'auth/approle2/role/web/secret-id',
  'auth/x/approle/role/web/secret-id',
  'auth/approle/role/x/role/web/secret-id',
  'xauth/approle/role/web/secret-id',
  'cubbyhole/auth/approle/role/web/secret-id',
  'sys/wrapping/wrap',
  'secret/data/auth/approle/role/web/secret-id',
  'auth/approle/role//secret-id',
  'auth/approle/role/../secret-id',
  '',
]) {
  test(`S23 a token for ${JSON.stringify(path)} is refused if the role web is pinned`, () => {
    assert.match(verdictOn(path, WEB), /^refused .{1,199}$/);
  });
}

test('S23 without a pinned role, a token that wraps no secret_id of the mount is still refused', () => {
  for (const path of ['sys/wrapping/wrap', 'auth/other/role/web/secret-id', 'cubbyhole/x']) {
    assert.match(verdictOn(path), /^refused/);
  }
});

test('S23 without a creation path from Vault, a token is accepted only if no role is pinned', () => {
  assert.match(verdictOn(undefined), /^accepted .*"warn"/);
  assert.match(verdictOn(undefined, WEB), /^refused/);
});

/** Checks a push with a namespace, while another one or none is pinned. */
async function checked(pushed: string, pinned: string | undefined) {
  const paths: string[] = [];
  const lines: string[] = [];
  const vault: VaultClient = {
    async send({ path }) {
      paths.push(path);
      return JSON.stringify(LOOKED_UP);
    },
    close() {},
  };
  const target = { ...aTarget(vault), namespace: pinned };
  const log = createLog('warn', systemClock, (line) => lines.push(line));
  const outcome = await checkToken({ ...aPush(), vaultNamespace: pushed }, target, log, {});
  return { outcome, paths, lines };
}

test('S24 if the controller’s namespace is not fixed, the token is refused unused, and the answer names the variable', async () => {
  const { outcome, paths } = await checked('team/a', undefined);
  assert.ok(outcome.kind === 'refused');
  const { result, reason, tokenUsed } = outcome.answer;
  assert.deepEqual([result, tokenUsed, paths], ['pin-mismatch', false, []]);
  assert.match(reason, /^VAULT_NAMESPACE is not set, .* team\/a: set VAULT_NAMESPACE to it$/);
});

for (const [pushed, pinned] of [
  ['team/a', '/team/a/'],
  ['root', undefined],
] as const) {
  test(`S24 the namespace ${pushed} is the pinned ${pinned}`, async () => {
    const { outcome, lines } = await checked(pushed, pinned);
    assert.deepEqual([outcome.kind, lines], ['accepted', []]);
  });
}

test('S24 a pinned namespace is used instead of the pushed one, and the log names both', async () => {
  const { outcome, lines } = await checked('team/a', 'team');
  assert.equal(outcome.kind, 'accepted');
  assert.match(lines.join(), /VAULT_NAMESPACE is team, but .* team\/a/);
});

test('a token is accepted unchecked only if Vault has no lookups, and no role is pinned', async () => {
  const log = createLog('error', systemClock, assert.fail);
  const kindAfter = async (error: FinalVaultError, role?: RoleName) => {
    const target = aTarget({ send: () => Promise.reject(error), close() {} });
    return (await checkToken(aPush(), { ...target, role }, log, {})).kind;
  };
  const noLookups = new FinalVaultError('rejected', 'look up', 'HTTP 400: missing client token', {
    reason: 'token-required',
  });
  assert.equal(await kindAfter(noLookups), 'accepted');
  assert.equal(await kindAfter(noLookups, WEB), 'refused');
  assert.equal(await kindAfter(new FinalVaultError('denied', 'look up', 'HTTP 403')), 'refused');
});
