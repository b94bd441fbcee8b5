/** A pod starts as long as Vault answers each request within the 10 s that the manual allows. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { pause } from '../../../src/shared/base/clock.ts';
import type { VaultClient } from '../../../src/shared/vault/client/vault-client.ts';
import { RetryableVaultError } from '../../../src/shared/vault/client/vault-error.ts';
import { PUSH_DEADLINE_MS } from '../../../src/shared/wire/push-answer.ts';
import { virtualPod } from '../../support/init/virtual-pod.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { ModelVault } from '../../support/secrets/model-vault.ts';
import { CREDS } from '../../support/secrets/started-pod.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const NAMESPACE_ROLE = { VAULT_ROLE_ID: '', VAULT_ROLE_ID_LOGIN: 'role-id', VAULT_APPROLE: 'shop' };

const APPROLE_DATA: Readonly<Record<string, object>> = {
  'sys/wrapping/lookup': {
    creation_path: 'auth/approle/role/shop/secret-id',
    creation_ttl: 60,
    creation_time: '2026-01-01T00:00:00Z',
  },
  'sys/wrapping/unwrap': { secret_id: 'id', secret_id_accessor: 'acc', secret_id_num_uses: 1 },
  'auth/approle/role/shop/role-id': { role_id: 'role-id' },
};

/** Vault carries out each request at once, and answers after `delayMs`, unless the client has given up by then. */
function slowVault(delayMs: number) {
  const clock = virtualClock();
  const model = new ModelVault(clock);
  model.kv.set('app', { a: 'one' });
  const folder = new ScratchFolder('slow-vault');
  for (const name of ['volume', 'state']) mkdirSync(folder.file(name));
  writeFileSync(folder.file('jwt'), model.acceptedJwt);
  const answer: VaultClient['send'] = async (request) => {
    const data = APPROLE_DATA[request.path];
    if (data !== undefined) return JSON.stringify({ data });
    if (request.path !== 'auth/approle/login') return await model.client.send(request);
    const { token, accessor } = model.logIn();
    const auth = { client_token: token.reveal(), accessor, lease_duration: 3_600, renewable: true };
    return JSON.stringify({ auth });
  };
  const send: VaultClient['send'] = async (request, { deadlineMs = 10_000 } = {}) => {
    const answered = answer(request);
    await Promise.allSettled([answered, pause(clock, Math.min(delayMs, deadlineMs))]);
    if (delayMs < deadlineMs) return await answered;
    throw new RetryableVaultError('unreachable', request.name, 'timed out', { maybeDone: true });
  };
  return {
    clock,
    model,
    file: (name: string) => readFileSync(folder.file(`volume/${name}`), 'utf8'),
    start: (environment: Readonly<Record<string, string>>) =>
      virtualPod({
        clock,
        vault: { send, close() {} },
        exchangesPushes: true,
        environment: {
          CREDENTIALS_PATH: folder.file('volume'),
          STATE_PATH: folder.file('state'),
          ...(!environment['VAULT_ROLE_ID'] && { VAULT_LOGIN_TOKEN_FILE: folder.file('jwt') }),
          ...environment,
        },
      }),
    [Symbol.dispose]: () => folder.remove(),
  };
}

for (const seconds of [4, 8, 9.9]) {
  for (const [role, login] of Object.entries({
    'a namespace role': NAMESPACE_ROLE,
    'a named AppRole': { VAULT_ROLE_ID: 'role-id' },
    'an existing role': { VAULT_ROLE: 'shop' },
  })) {
    test(`a pod with ${role} starts at the first attempt if each request takes ${seconds} s`, async () => {
      using vault = slowVault(seconds * 1_000);
      const pod = vault.start({ ...login, VAULT_SECRETS: 'a = secret/app#a' });
      await vault.clock.advanceAsync(0);
      const answeredAt = pod.push().then(() => vault.clock.now());
      await vault.clock.advanceAsync(120_000);
      assert.deepEqual([pod.end(), pod.saidAt('error')], [0, []]);
      assert.equal(vault.file('a'), 'one');
      assert.ok((await answeredAt) < PUSH_DEADLINE_MS, 'the controller has given up on its push');
    });
  }
}

test('a slow Vault gets the time to confirm that the leases of a failed run are revoked', async () => {
  using vault = slowVault(8_000);
  const run = async (field: string) => {
    const pod = vault.start({ VAULT_ROLE: 'shop', VAULT_SECRETS: `a = ${CREDS}#${field}` });
    await vault.clock.advanceAsync(120_000);
    return pod.end();
  };
  assert.deepEqual([await run('no-such-field'), await run('username')], [1, 0]);
  assert.deepEqual(vault.model.users(), ['user-2']);
});
