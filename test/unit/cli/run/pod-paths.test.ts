import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withParents } from '../../../../src/cli/run/pod-paths.ts';

/** The pod has the file `local` of the private directory at `mount`/key. */
function outcome(variable: string, mount: string, local = '/key'): string {
  const [name = '', value = ''] = variable.split('=');
  const files = [{ path: local, content: 'a', mode: undefined }];
  const delivered = { files, paths: new Map([[`${mount}/key`, local]]) };
  const { paths, sharedParents } = withParents(delivered, new Map([[name, value]]), true);
  if (paths.size > 1) return 'replaced';
  return sharedParents.size > 0 ? 'reported' : 'ignored';
}

for (const [variable, mount, expected] of [
  ['SERVICE_BINDING_ROOT=/b', '/b/db', 'replaced'],
  ['A=configtree:/run/secrets/*/', '/run/secrets/db', 'replaced'],
  ['HOME=/app', '/app/secrets', 'reported'],
  ['SERVICE_BINDING_ROOT=/etc', '/etc/db', 'ignored'],
  ['VAULT_CAPATH=/etc/ssl/certs', '/etc/ssl/certs/db', 'ignored'],
  ['A=/bindings', '/bindings2/db', 'ignored'],
] as const) {
  test(`${variable} with a mount at ${mount} is ${expected}`, () =>
    assert.equal(outcome(variable, mount), expected));
}

test('a directory is not created where a file has its name', () =>
  assert.equal(outcome('A=/secrets', '/secrets/db', '/secrets'), 'reported'));
