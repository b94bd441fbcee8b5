import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { execute } from '../../support/execute.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { findBinary } from '../../support/real/process/binaries.ts';

const ROOT = join(import.meta.dirname, '../../..');
const page = readFileSync(join(ROOT, 'docs/how-to/named-approles.md'), 'utf8');

const vault = await shared(startOpenBao());

/** Runs commands like a reader in the project's folder, and returns the output. */
async function run(commands: string, token = vault.rootToken): Promise<string> {
  const script = `vault() { '${findBinary('openbao')}' "$@"; }\n${commands}`;
  // Both programs read VAULT_ADDR. Vault would ignore BAO_ADDR, and use its default address.
  const env = {
    PATH: process.env['PATH'],
    VAULT_ADDR: vault.addr,
    VAULT_TOKEN: token,
    HOME: '/none',
  };
  const bash = ['-euo', 'pipefail', '-c', script];
  const { stdout } = await execute('bash', bash, { cwd: ROOT, env });
  return stdout.trim();
}

test('with the commands that set up Vault, the controllers’ token can only create wrapped secret_ids of one AppRole', async () => {
  for (const heading of ['The AppRoles', "The controllers' policy", 'Role lockout']) {
    await run(commandsIn(sectionOf(page, heading)));
  }
  const given = commandsIn(sectionOf(page, 'A stored token'));
  // There is no cluster here: the token is printed instead of stored.
  const token = (await run(given.replace(/\|\n +kubectl .*/, ''))).split('\n').at(-1) ?? '';
  const asController = (command: string) => run(command, token);
  const other = 'auth/approle/role/other/secret-id';
  assert.equal(await asController(`vault token capabilities ${other}`), 'deny');
  const mint = 'auth/approle/role/web/secret-id';
  assert.match(await asController(`vault write -wrap-ttl=60s -f ${mint}`), /^wrapping_token:/m);
  await assert.rejects(asController(`vault write -f ${mint}`), /Code: 4\d\d/);
});
