import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Secret } from '../../../../../src/shared/base/secret.ts';
import { isVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';
import {
  destroySecretId,
  lookupWrappingToken,
  mintSecretId,
  unwrapSecretId,
} from '../../../../../src/shared/vault/secret-id.ts';
import {
  loginAppRole,
  loginKubernetes,
  lookupSelf,
  readTokenRole,
  renewSelf,
  revokeSelf,
} from '../../../../../src/shared/vault/token.ts';
import { json } from '../../../../support/servers/answering-server.ts';
import { against } from '../../../../support/vault/against.ts';
import {
  LOGGED_IN,
  LOGIN,
  LOOKED_UP,
  MINT,
  MINTED,
  OWN,
  OWN_TOKEN,
  RENEWED,
  ROLE,
  SECRET_ID,
  SERVICE_ACCOUNT,
  TOKEN_ROLE,
  UNWRAPPED,
  WRAPPING_TOKEN,
} from '../../../../support/vault/vault-answers.ts';

test('a minted secret_id is wrapped, and has an accessor', async () => {
  const made = await against(json(MINTED), mintSecretId, MINT);
  assert.deepEqual(
    [made.method, made.path, made.body, made.headers['x-vault-wrap-ttl'], made.token],
    ['POST', '/v1/auth/approle/role/web/secret-id', {}, '60s', OWN_TOKEN.reveal()],
  );
  const { token, ...rest } = made.result;
  assert.equal(token.reveal(), WRAPPING_TOKEN.reveal());
  assert.deepEqual(rest, {
    accessor: MINTED.wrap_info.wrapped_accessor,
    creationTime: MINTED.wrap_info.creation_time,
    ttlSeconds: 60,
  });
});

test('an old Vault without accessor and creation path can mint, too', async () => {
  const { wrapped_accessor: _1, creation_path: _2, ...old } = MINTED.wrap_info;
  const { result } = await against(json({ wrap_info: old }), mintSecretId, MINT);
  assert.equal(result.accessor, undefined);
});

test('a secret_id is destroyed by its accessor', async () => {
  const minted = { mount: 'team/approle', role: ROLE, accessor: 'e8563b9e' };
  const made = await against({ status: 204 }, destroySecretId, minted);
  assert.equal(made.path, '/v1/auth/team/approle/role/web/secret-id-accessor/destroy');
  assert.deepEqual(made.body, { secret_id_accessor: 'e8563b9e' });
});

test('a secret_id that is gone already counts as destroyed, on OpenBao and on Vault', async () => {
  const words = 'failed to find accessor entry for secret_id_accessor: "e8563b9e"';
  const minted = { mount: 'approle', role: ROLE, accessor: 'e8563b9e' };
  for (const status of [404, 500]) {
    await against(json({ errors: [words] }, status), destroySecretId, minted);
  }
  await assert.rejects(
    against(json({ errors: ['disk full'] }, 500), destroySecretId, minted),
    isVaultError,
  );
});

test('S31 an unwrapped secret_id is refused, and not retried, because that would create more of them', async () => {
  const bare = json({ data: { secret_id: 'bare-secret-id' }, wrap_info: null });
  const mint = against(bare, mintSecretId, MINT);
  await assert.rejects(mint, { name: 'FinalVaultError', message: /X-Vault-Wrap-TTL/ });
  assert.doesNotMatch(await mint.then(String, String), /bare-secret-id/);
});

const GONE = json({ errors: ['wrapping token is not valid or does not exist'] }, 400);

test('S23 a wrapping token is looked up in the body, without any token in the header', async () => {
  const made = await against(json(LOOKED_UP), lookupWrappingToken, WRAPPING_TOKEN);
  assert.deepEqual(
    [made.path, made.body, made.token],
    ['/v1/sys/wrapping/lookup', { token: WRAPPING_TOKEN.reveal() }, undefined],
  );
  assert.deepEqual(made.result, {
    creationPath: 'auth/approle/role/web/secret-id',
    creationTtlSeconds: 60,
  });
});

test('S23 Vault before 0.8 has no creation path', async () => {
  const answer = json({ data: { creation_ttl: 60 } });
  const { result } = await against(answer, lookupWrappingToken, WRAPPING_TOKEN);
  assert.deepEqual(result, { creationPath: undefined, creationTtlSeconds: 60 });
});

test('S23 a used, expired or invalid wrapping token is a result of its own, not an error', async () => {
  const lookup = await against(GONE, lookupWrappingToken, WRAPPING_TOKEN);
  const unwrap = await against(GONE, unwrapSecretId, WRAPPING_TOKEN);
  assert.deepEqual([lookup.result, unwrap.result], [undefined, undefined]);
});

test('a wrapping token is exchanged for its secret_id', async () => {
  const made = await against(json(UNWRAPPED), unwrapSecretId, WRAPPING_TOKEN);
  assert.deepEqual(
    [made.path, made.token, made.body],
    ['/v1/sys/wrapping/unwrap', WRAPPING_TOKEN.reveal(), undefined],
  );
  assert.ok(made.result);
  assert.equal(made.result.secretId.reveal(), SECRET_ID.reveal());
  assert.equal(made.result.accessor, UNWRAPPED.data.secret_id_accessor);
});

test('a login with role_id and secret_id returns a client token', async () => {
  const made = await against(json(LOGGED_IN), loginAppRole, LOGIN);
  assert.deepEqual(
    [made.path, made.body, made.token],
    ['/v1/auth/approle/login', { role_id: 'role-id', secret_id: SECRET_ID.reveal() }, undefined],
  );
  const { token, ...rest } = made.result;
  assert.equal(token.reveal(), LOGGED_IN.auth.client_token);
  assert.deepEqual(rest, {
    accessor: LOGGED_IN.auth.accessor,
    leaseDurationSeconds: 2_764_800,
    renewable: true,
    uses: 0,
  });
});

test('a batch token has no accessor', async () => {
  const auth = { ...LOGGED_IN.auth, accessor: '' };
  const { result } = await against(json({ auth }), loginAppRole, LOGIN);
  assert.equal(result.accessor, '');
});

test('a login with a service account’s token returns a client token', async () => {
  const made = await against(json(LOGGED_IN), loginKubernetes, SERVICE_ACCOUNT);
  assert.deepEqual(
    [made.path, made.body, made.token],
    [
      '/v1/auth/cluster/a/login',
      { role: 'kubernetes-vault', jwt: SERVICE_ACCOUNT.jwt.reveal() },
      undefined,
    ],
  );
  assert.equal(made.result.token.reveal(), LOGGED_IN.auth.client_token);
});

test('S21 the error of a denied login mentions the user lockout, which Vault does not report', async () => {
  const denied = json({ errors: ['permission denied'] }, 403);
  const login = against(denied, loginAppRole, LOGIN);
  await assert.rejects(login, { kind: 'denied', detail: /permission denied; .*user lockout/ });
});

test('S31 login MFA is reported as the reason of a failed login, which is not retried', async () => {
  // OpenBao 2.7 answers this with 200.
  const mfa = { mfa_request_id: '22afea79', mfa_constraints: { all: { any: [{ type: 'totp' }] } } };
  const auth = { client_token: '', accessor: '', lease_duration: 0, renewable: false };
  const answer = json({ auth: { ...auth, mfa_requirement: mfa } });
  const login = against(answer, loginAppRole, LOGIN);
  await assert.rejects(login, { retryable: false, detail: /auth\/approle enforces login MFA/ });
});

test('the own token can be looked up, and revoked', async () => {
  const own = await against(json(OWN), lookupSelf);
  assert.deepEqual(
    [own.method, own.path, own.token],
    ['GET', '/v1/auth/token/lookup-self', OWN_TOKEN.reveal()],
  );
  assert.deepEqual(own.result, {
    policies: ['default'],
    renewable: true,
    ttlSeconds: 100,
    creationTtlSeconds: 3600,
    periodSeconds: 3600,
    explicitMaxTtlSeconds: 7200,
    usesLeft: 9,
    role: 'kubernetes-vault',
  });

  const ended = await against({ status: 204 }, revokeSelf, WRAPPING_TOKEN);
  assert.deepEqual([ended.path, ended.token], ['/v1/auth/token/revoke-self', 'hvs.wrapping-token']);
});

test('S30 fields that a lookup omits are 0, false or undefined', async () => {
  const { policies, ttl, creation_ttl } = OWN.data;
  const plain = { data: { policies, ttl, creation_ttl } };
  const other = new Secret('hvs.another');
  const { result, token } = await against(json(plain), lookupSelf, other);
  assert.equal(token, other.reveal());
  const { renewable, periodSeconds, explicitMaxTtlSeconds, usesLeft, role } = result;
  assert.deepEqual(
    [renewable, periodSeconds, explicitMaxTtlSeconds, usesLeft, role],
    [false, 0, 0, 0, undefined],
  );
});

test('S30 a token can renew itself and read its role, with the field names of any version', async () => {
  const renewed = await against(json(RENEWED), renewSelf, OWN_TOKEN);
  assert.deepEqual(
    [renewed.method, renewed.path, renewed.token],
    ['POST', '/v1/auth/token/renew-self', OWN_TOKEN.reveal()],
  );
  assert.deepEqual(renewed.result, { ttlSeconds: 3600, renewable: true });

  const old = { data: { renewable: true, period: 60, explicit_max_ttl: 90 } };
  const both = { data: { ...old.data, token_period: 70, token_explicit_max_ttl: 0 } };
  for (const [answer, period, max] of [
    [TOKEN_ROLE, 3600, 0],
    [old, 60, 90],
    [both, 70, 90],
    [{ data: { renewable: true } }, 0, 0],
  ] as const) {
    const read = await against(json(answer), readTokenRole, 'own', OWN_TOKEN);
    assert.equal(read.path, '/v1/auth/token/roles/own');
    const { renewable, periodSeconds, explicitMaxTtlSeconds } = read.result;
    assert.deepEqual([renewable, periodSeconds, explicitMaxTtlSeconds], [true, period, max]);
  }
});

for (const field of ['renewable', 'period', 'explicit_max_ttl', 'num_uses', 'role']) {
  test(`S31 the own token: ${field} can be missing, but not have a wrong type`, async () => {
    const scalars = [field === 'renewable' ? 7 : true, field === 'role' ? 7 : '7'];
    const message = new RegExp(`: data.${field} is not `);
    for (const bad of [{ x: 1 }, [7], ...scalars]) {
      const answer = json({ data: { ...OWN.data, [field]: bad } });
      await assert.rejects(against(answer, lookupSelf), { kind: 'malformed', message });
    }
  });
}
