import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isRiskyVariable, missingFlag } from '../../../../src/cli/run/guards.ts';
import { requestFor } from '../../../../src/pod/secrets/read/request.ts';

const FOLDER = 'secret/apps/shop';
const kv = { type: 'kv', mount: 'secret/', namespace: '', kvVersion: 2 } as const;

test("a path that only resembles the namespace's folder needs a flag", () => {
  const flagFor = (path: string, kvVersion: 1 | 2 = 2) =>
    missingFlag(requestFor(`secret/${path}`), { ...kv, kvVersion }, FOLDER, {});
  for (const path of ['apps/shop/db', 'data/apps/shop/db', 'apps/shop/data/db?version=1'])
    assert.equal(flagFor(path), undefined, path);
  for (const path of [
    'apps/shop2/db',
    'apps/data/shop/db',
    'data/data/apps/shop/db',
    'apps/shop/../bank/db',
    'apps/shop/..%2Fbank/db',
    'apps/shop/..\\bank/db',
  ])
    assert.equal(flagFor(path), '--allow-read', path);
  assert.equal(flagFor('data/apps/shop/db', 1), '--allow-read');
});

test('a flag allows only its own kind of request', () => {
  const read = requestFor('secret/apps/shop/db');
  const database = { ...kv, type: 'database', kvVersion: undefined };
  assert.equal(missingFlag(read, database, FOLDER, { allowRead: ['secret'] }), '--allow-lease');
  const consent = { allowLease: ['secret', 'auth'] };
  assert.equal(missingFlag({ ...read, args: {} }, database, FOLDER, consent), '--allow-write');
  assert.equal(
    missingFlag(requestFor('auth/token/lookup'), undefined, FOLDER, consent),
    '--pass-token',
  );
});

test('variables that load code or redirect traffic are risky, and ordinary ones are not', () => {
  const risky =
    'Path DYLD_INSERT_LIBRARIES npm_config_script_shell https_proxy HOME VAULT_ADDR PATH=x';
  const ordinary = 'DB_PASSWORD NODE_ENV PORT PYTHONUNBUFFERED GIT_COMMIT TRUST_PROXY log.level';
  assert.equal(`${risky} ${ordinary}`.split(' ').filter(isRiskyVariable).join(' '), risky);
});
