import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readHeaders } from '../../../../src/cli/common/caller/headers.ts';
import { findServer } from '../../../../src/cli/common/caller/server.ts';

function headersIn(VAULT_HEADERS: string): string[] {
  const headers = readHeaders(findServer({ VAULT_HEADERS }));
  return [...headers].map(([name, value]) => `${name}: ${value.reveal()}`);
}

test("the headers are those that Vault's CLI would send", () => {
  for (const none of ['', '{}', 'null', '{"Host": "other", "Content-Length": "1"}'])
    assert.deepEqual(headersIn(none), []);
  assert.deepEqual(headersIn('{"Authorization": "Bearer a", "X-Key": "1", "x-key": "2"}'), [
    'authorization: Bearer a',
    'x-key: 1, 2',
  ]);
});

test('an invalid variable is named, and nothing in it is quoted', () => {
  for (const text of [
    'X-Key: hunter2',
    '"hunter2"',
    '["hunter2"]',
    '{"X-Key: hunter2": ""}',
    '{"X-Key": ["hunter2"]}',
    '{"X-Key": "hunter2\\n"}',
    '{"X-Vault-Token": "hunter2"}',
    '{"x-vault-namespace": "hunter2"}',
  ]) {
    assert.throws(() => headersIn(text), { message: /^VAULT_HEADERS (?!.*hunter2)/ }, text);
  }
});

test("with two servers in the shell, the advice also unsets the other server's headers", () => {
  const shell = { VAULT_ADDR: 'https://a', VAULT_HEADERS: '{}', BAO_ADDR: 'https://b' };
  assert.throws(() => findServer(shell), /unset VAULT_ADDR VAULT_HEADERS$/);
});
