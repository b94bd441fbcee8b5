import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explain } from '../../../../../src/shared/wire/problems/starting-pods.ts';
import { parseFailure } from '../../../../../src/shared/wire/termination.ts';
import { aPod, CREDS } from '../../../../support/secrets/started-pod.ts';

test('each name of a list takes its own field, and all of one answer', async () => {
  const env = `username ,password = ${CREDS}\n  a,\tb = secret/app\r\nX, Y [optional] = secret/none`;
  using rig = await aPod({ env });
  const expected = { username: 'user-1', password: 'password-of-user-1', a: 'one', b: 'one' };
  assert.deepEqual([rig.pod.variables, rig.vault.leases.size], [expected, 1]);
});

test('the options of a list apply to each name', async () => {
  using rig = await aPod({ env: 'A, B [base64] = secret/coded' }, {}, (vault) => {
    vault.kv.set('coded', { A: btoa('one'), B: btoa('two') });
  });
  assert.deepEqual(rig.pod.variables, { A: 'one', B: 'two' });
});

test('a field of another spelling is named, with the line that would find it', async () => {
  const endOf = async (env: string) => {
    using rig = await aPod({ env }, {}, (vault) => {
      vault.kv.set('db', { db_host: 'db', DB_USER: 'shop', unrelated: '' });
    });
    return rig.pod.runs[0]?.termination() ?? '';
  };
  assert.match(await endOf('DB_USER, DB_HOST = secret/db'), /DB_HOST = secret\/db#db_host/);
  assert.match(await endOf('DB_USER, PORT = secret/db'), /PORT = secret\/db#FIELD/);
  assert.match(await endOf('A = secret/db#host'), /"db_host"\?/);
});

test("a malformed line gets an example from the pod's own folder", async () => {
  const environment = {
    VAULT_ROLE_ID: '',
    VAULT_ROLE_ID_LOGIN: 'role-id',
    VAULT_KV_FOLDER: 'kv/teams',
    POD_NAMESPACE: 'shop',
  };
  for (const env of ['KEY', 'KEY = db#password', 'KEY = https://vault/db#password']) {
    using rig = await aPod({ env, environment });
    const { remedy } = explain(
      parseFailure(rig.pod.runs[0]?.termination() ?? '') ?? assert.fail(),
      {},
    );
    assert.match(String(remedy), / kv\/teams\/shop\/db/);
  }
});
