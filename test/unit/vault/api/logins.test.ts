import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FinalVaultError } from '../../../../src/vault/client/vault-error.ts';
import { loginAppRole, loginKubernetes } from '../../../../src/vault/login.ts';
import { json } from '../../../support/servers/answering-server.ts';
import { against } from '../../../support/vault/against.ts';
import {
  LOGGED_IN,
  LOGIN,
  SECRET_ID,
  SERVICE_ACCOUNT,
} from '../../../support/vault/vault-answers.ts';

test('a login with role_id and secret_id returns a client token', async () => {
  const made = await against(json(LOGGED_IN), (vault) => loginAppRole(vault, LOGIN));
  assert.deepEqual(
    [made.path, made.body, made.token],
    ['/v1/auth/approle/login', { role_id: 'role-id', secret_id: SECRET_ID.reveal() }, undefined],
  );
  assert.equal(made.result.token.reveal(), LOGGED_IN.auth.client_token);
  assert.deepEqual(
    { ...made.result, token: undefined },
    {
      token: undefined,
      accessor: LOGGED_IN.auth.accessor,
      leaseDurationSeconds: 2_764_800,
      renewable: true,
      uses: 0,
    },
  );
});

test('a batch token has no accessor', async () => {
  const auth = { ...LOGGED_IN.auth, accessor: '' };
  const { result } = await against(json({ auth }), (vault) => loginAppRole(vault, LOGIN));
  assert.equal(result.accessor, '');
});

test('a login with a service account’s token returns a client token', async () => {
  const made = await against(json(LOGGED_IN), (vault) => loginKubernetes(vault, SERVICE_ACCOUNT));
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
  await assert.rejects(
    against(denied, (vault) => loginAppRole(vault, LOGIN)),
    (error: unknown) =>
      error instanceof FinalVaultError &&
      error.kind === 'denied' &&
      /permission denied; .*user lockout/.test(error.detail),
  );
});

test('S31 login MFA is reported as the reason of a failed login, which is not retried', async () => {
  // OpenBao 2.7 answers this with 200.
  const mfa = { mfa_request_id: '22afea79', mfa_constraints: { all: { any: [{ type: 'totp' }] } } };
  const auth = { client_token: '', accessor: '', lease_duration: 0, renewable: false };
  const answer = json({ auth: { ...auth, mfa_requirement: mfa } });
  await assert.rejects(
    against(answer, (vault) => loginAppRole(vault, LOGIN)),
    (error: unknown) =>
      error instanceof FinalVaultError && /auth\/approle enforces login MFA/.test(error.detail),
  );
});
