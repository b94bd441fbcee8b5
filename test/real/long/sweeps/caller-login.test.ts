/** The slow cases of `check --vault` and `run`: many large secrets, and a real database. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { webWith } from '../../../support/check.ts';
import { secretsVault } from '../../../support/init/secrets-vault.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startPostgres } from '../../../support/real/postgres.ts';
import { realReader } from '../../../support/secrets/real-reader.ts';

const { vault, put } = await shared(secretsVault());
const allowed = ['secret/data/apps/shop/*', 'database/creds/web'];
const developer = await realReader(vault, { allowed });

function type(line: string, items: readonly object[]) {
  const VAULT_TOKEN = developer.reader.access.login.token.reveal();
  const env = { PATH: process.env['PATH'], VAULT_ADDR: vault.addr, VAULT_TOKEN };
  const args = ['--max-old-space-size=64', builtProgram('kubernetes-vault'), ...line.split(' ')];
  const running = promisify(execFile)(process.execPath, args, { env });
  running.child.stdin?.end(JSON.stringify({ kind: 'List', items }));
  return running;
}

test('100 pods that read a secret of 900 kB fit a heap of 64 MiB', async () => {
  await put('apps/shop/large', { a: 'x'.repeat(900_000) });
  const pods = Array.from({ length: 100 }, (_, index) => ({
    ...webWith({ secrets: 'a = ./large#a' }),
    metadata: { name: `web-${index}` },
  }));
  assert.equal((await type('check - -n shop --show a', pods)).stdout.length, 900_000);
});

test('a database user ends with the command, although the developer may not revoke it', async () => {
  await using postgres = await startPostgres();
  await vault.request('POST', 'sys/mounts/database', { type: 'database' });
  await vault.request('POST', 'database/config/shop', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: `postgresql://{{username}}:{{password}}@127.0.0.1:${postgres.port}/postgres`,
    allowed_roles: 'web',
    ...postgres.superuser,
  });
  await vault.request('POST', 'database/roles/web', {
    db_name: 'shop',
    creation_statements: `CREATE ROLE "{{name}}" LOGIN PASSWORD '{{password}}'`,
  });
  const { stdout, stderr } = await type(
    'run - -n shop --allow-lease database/creds/web -- printenv username',
    [webWith({ env: 'username, password = database/creds/web' })],
  );
  assert.match(stdout, /^v-token-web/);
  assert.match(
    stderr,
    quoting(
      'src/cli/run/guarded-reader.ts',
      /^.*\n.*reading database\/creds\/web\n.*/,
      'ends in a second',
      /\n$/,
    ),
  );
  await postgres.run(`SET statement_timeout = '30s'; DO $$ BEGIN
    WHILE EXISTS (SELECT FROM pg_roles WHERE rolname = '${stdout.trim()}') LOOP PERFORM pg_sleep(0.1); END LOOP;
  END $$`);
});
