/** The commands find the token that the server's own CLI has stored with a token helper. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { logInAsCaller } from '../../../src/cli/common/caller/login.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { messageOf } from '../../../src/shared/base/errors.ts';
import { type Environment, readTextSync } from '../../../src/shared/base/user-text.ts';
import { webWith } from '../../support/check.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { shared } from '../../support/installation/shared.ts';
import { findBinary } from '../../support/real/process/binaries.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { realReader } from '../../support/secrets/real-reader.ts';

const secrets = await shared(secretsVault());
await secrets.put('apps/shop/db', { password: 'hunter2' });
const { addr, rootToken: ofHelper } = secrets.vault;
const developer = await realReader(secrets.vault, { allowed: ['secret/data/apps/shop/*'] });
const ofFile = developer.reader.access.login.token.reveal();

function homeWith(script: string, config = '.vault'): ScratchFolder {
  const home = new ScratchFolder('home');
  const helper = home.write('helper', `#!/bin/sh\n${script}\n`);
  chmodSync(helper, 0o700);
  home.write(config, `token_helper = "${helper}"\n# token_helper = "/old"\n`);
  return home;
}

/** Returns the messages, followed by the token or the error. */
async function logIn(home: ScratchFolder, more: Environment = {}): Promise<string> {
  const lines: string[] = [];
  try {
    using caller = await logInAsCaller({
      variables: { HOME: home.path, VAULT_ADDR: addr, ...more },
      readFile: readTextSync,
      clock: systemClock,
      complain: (line) => void lines.push(line),
    });
    return lines.join('') + caller.access.login.token.reveal();
  } catch (error) {
    return messageOf(error);
  }
}

test('check and run work after a login with the real CLI', async () => {
  const cli = findBinary('openbao');
  const { stdout: version } = await promisify(execFile)(cli, ['version']);
  const [config, address] = version.startsWith('Vault')
    ? ['.vault', 'VAULT_ADDR']
    : ['.bao', 'BAO_ADDR'];
  const home = homeWith(
    'touch ~/kept; case $1 in get) cat ~/kept;; store) cat >~/kept;; esac',
    config,
  );
  const env = { HOME: home.path, PATH: process.env['PATH'], [address]: addr };
  const output = async (program: string, ...args: string[]) =>
    (await promisify(execFile)(program, args, { env })).stdout;
  await output(cli, 'login', ofHelper);
  assert.ok(!existsSync(home.file('.vault-token')));
  const web = home.write('web.json', JSON.stringify(webWith({ env: 'A = ./db#password' })));
  const ours = (command: string, ...args: string[]) =>
    output(process.execPath, builtProgram('kubernetes-vault'), command, web, '-n', 'shop', ...args);
  assert.equal(await ours('check', '--show=A'), 'hunter2');
  assert.equal(await ours('run', '--', 'printenv', 'A'), 'hunter2\n');
  home.write('.vault-token', ofFile);
  assert.equal(
    await logIn(home, { VAULT_ADDR: '', ...env }),
    (await output(cli, 'print', 'token')).trim(),
  );
});

test('the token comes from the environment, the helper for that server, or the file', async () => {
  const bao = { VAULT_ADDR: '', BAO_ADDR: addr };
  for (const [config, variables, expected] of [
    ['.vault', {}, ofHelper],
    ['.vault', { VAULT_TOKEN: ofFile }, ofFile],
    ['.vault', bao, ofFile],
    ['.vault/in-a-directory', {}, ofFile],
    ['other', { VAULT_CONFIG_PATH: '~/other' }, ofHelper],
    ['other', { ...bao, BAO_CONFIG_PATH: '~/other' }, ofHelper],
    ['.bao', bao, ofHelper],
    ['.bao', {}, ofFile],
  ] as const) {
    const home = homeWith(`echo ${ofHelper}`, config);
    home.write('.vault-token', ofFile);
    assert.equal(await logIn(home, variables), expected, JSON.stringify([config, variables]));
  }
  const home = homeWith('', 'unused');
  assert.equal(await logIn(home, { ...bao, BAO_TOKEN_PATH: home.write('t', ofFile) }), ofFile);
});

test('a helper without a valid token is reported without its output, and the file still works', async () => {
  for (const [script, expected] of [
    ['echo hunter; echo hunter >&2; exit 3', /helper failed with exit code 3/],
    ['read -r line; true', /helper has no token/],
    ['echo hunter; echo hunter', /helper has a token with several lines/],
    ['echo hunter', /rejects the token from the token helper/],
  ] as const) {
    const home = homeWith(script);
    const failure = await logIn(home);
    home.write('.vault-token', ofFile);
    const fallback = await logIn(home);
    assert.ok(fallback.endsWith(`\n${ofFile}`));
    for (const printed of [failure, fallback]) assert.match(printed, expected);
    assert.doesNotMatch(failure + fallback, /hunter/);
  }
});

test('a helper that cannot be started is explained', async () => {
  const home = homeWith('');
  for (const [path, expected] of [
    ['./helper', /absolute path/],
    [home.file('missing'), /missing or its interpreter does not exist/],
    [home.file('.vault'), /is not executable/],
  ] as const) {
    home.write('.vault', `{"token_helper": "${path}"}`);
    assert.match(await logIn(home), expected);
  }
});
