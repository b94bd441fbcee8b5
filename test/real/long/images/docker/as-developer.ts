/**
 * Runs shell commands with our command line, and with a Vault of their own that has the secrets of the guide on `run`.
 * Usage: tools/node as-developer.ts COMMANDS
 */

import { execute } from '../../../../support/execute.ts';
import { secretsVault } from '../../../../support/init/secrets-vault.ts';
import { Administrator } from '../../../../support/setup.ts';

await using secrets = await secretsVault();
await secrets.put('apps/shop/db', { password: 'hunter2' });
await secrets.put('apps/shop/api', { key: 'abc123' });
const { folder, environment } = new Administrator(secrets.vault);
const env = {
  ...process.env,
  ...environment,
  PATH: `${folder.file('bin')}:${process.env['PATH']}`,
};
console.log((await execute('sh', ['-ec', process.argv[2] ?? ''], { env })).stdout);
