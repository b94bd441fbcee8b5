/** The commands verify Vault's certificate with the variables of Vault's own CLI. */
import assert from 'node:assert/strict';
import { symlinkSync } from 'node:fs';
import { test } from 'node:test';
import { logInAsCaller } from '../../../src/cli/common/caller/login.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { type Environment, readTextSync } from '../../../src/shared/base/user-text.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { createTestCa } from '../../support/real/test-ca.ts';

const vault = await shared(startOpenBao({ tls: true }));
const folder = new ScratchFolder('vault-ca');
const ownCa = folder.write('own.crt', vault.caPem ?? assert.fail());
const otherCa = folder.write('cas/other.crt', (await createTestCa('other')).caPem);

async function logIn(variables: Environment): Promise<void> {
  using _caller = await logInAsCaller({
    variables: { VAULT_ADDR: vault.addr, VAULT_TOKEN: vault.rootToken, ...variables },
    readFile: readTextSync,
    clock: systemClock,
    complain: assert.fail,
  });
}

test('VAULT_CAPATH trusts the certificates under a directory, unless VAULT_CACERT is set', async () => {
  const VAULT_CAPATH = folder.file('cas');
  await assert.rejects(logIn({ VAULT_CAPATH }), /the certificate of /);
  folder.write('cas/nested/README', 'This is not a certificate.');
  symlinkSync(folder.file('missing'), folder.file('cas/dangling'));
  symlinkSync(ownCa, folder.file('cas/nested/link'));
  await logIn({ VAULT_CAPATH });
  await assert.rejects(logIn({ VAULT_CAPATH, VAULT_CACERT: otherCa }), /the certificate of /);
});

test('a VAULT_CAPATH without certificates is named', async () => {
  folder.write('empty/README', '');
  for (const name of ['empty', 'missing']) {
    await assert.rejects(logIn({ VAULT_CAPATH: folder.file(name) }), /VAULT_CAPATH must be/);
  }
});

test('VAULT_SKIP_VERIFY is ignored, and the advice works', async () => {
  const skipping = { VAULT_SKIP_VERIFY: 'true' };
  await assert.rejects(logIn(skipping), /ignores VAULT_SKIP_VERIFY.* VAULT_CACERT/);
  await logIn({ ...skipping, VAULT_CACERT: ownCa });
});
