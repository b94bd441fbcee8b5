/** The engines that OpenBao doesn't include. test/integration/command-line/check-expiry.test.ts has the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expires } from '../../../../src/cli/check/expiring-secrets.ts';
import { requestFor } from '../../../../src/pod/secrets/read/request.ts';

for (const [type, endpoint, expected] of [
  ['aws', 'sts/web', true],
  ['aws', 'roles/web', false],
  ['azure', 'creds/web', true],
  ['gcp', 'roleset/web/token', true],
  ['gcp', 'static-account/web/key', true],
  ['gcp', 'static-account/web', false],
  ['consul', 'creds/web', true],
  ['ldap', 'static-cred/web', true],
  ['ldap', 'library/team/status', false],
  ['nomad', 'creds/web', true],
  ['transform', 'decode/web', false],
  ['vault-plugin-secrets-github', 'token', true],
  ['vault-plugin-secrets-github', 'config', false],
] as const)
  test(`${endpoint} in an engine of the type ${type} ${expected ? 'expires' : 'lasts'}`, () => {
    const engine = { type, mount: 'team/a/', namespace: '', kvVersion: undefined };
    assert.equal(expires(requestFor(`team/a/${endpoint}`), engine), expected);
  });
