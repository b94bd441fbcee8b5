import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aPod, CREDS } from '../../../../support/secrets/started-pod.ts';

test('each name of a list takes its own field, and all of one answer', async () => {
  const env = `username ,password = ${CREDS}\n  a,\tb = secret/app\r\nX, Y [optional] = secret/none`;
  using it = await aPod({ env });
  const expected = { username: 'user-1', password: 'password-of-user-1', a: 'one', b: 'one' };
  assert.deepEqual([it.pod.variables, it.vault.leases.size], [expected, 1]);
});

test('the options of a list apply to each name', async () => {
  using it = await aPod({ env: 'A, B [base64] = secret/coded' }, {}, (vault) => {
    vault.kv.set('coded', { A: btoa('one'), B: btoa('two') });
  });
  assert.deepEqual(it.pod.variables, { A: 'one', B: 'two' });
});

test('a field of another spelling is named, with the line that would find it', async () => {
  const endOf = async (env: string) => {
    using it = await aPod({ env }, {}, (vault) => {
      vault.kv.set('db', { db_host: 'db', DB_USER: 'shop', unrelated: '' });
    });
    return it.pod.runs[0]?.termination()?.replace(/^secret-unusable: cannot write \w+: /, '');
  };
  assert.equal(
    await endOf('DB_USER, DB_HOST = secret/db'),
    'the field DB_HOST is not in the secret, but db_host is: give it the line DB_HOST = secret/db#db_host',
  );
  assert.equal(
    await endOf('DB_USER, PORT = secret/db'),
    'the field PORT is not in the secret: give it the line PORT = secret/db#FIELD',
  );
  assert.equal(
    await endOf('A = secret/db#host'),
    'the field host is not in the secret, but db_host is',
  );
});
