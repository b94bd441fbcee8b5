import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../../../src/config/load-settings.ts';
import { CONFIG_ENVIRONMENT, inVault, withKey } from '../../support/config/config-text.ts';

function warnings(config: string, variables: Record<string, string>): string[] {
  const loaded = loadSettings(config, { ...CONFIG_ENVIRONMENT, ...variables }, assert.fail);
  assert.ok(loaded.ok);
  return loaded.warnings.flatMap(({ key, text }) => (key in variables ? `${key} ${text}` : []));
}

test('a variable of Vault’s own client gets a warning that says what to use', () => {
  const variables = { VAULT_CACERT_BYTES: 'x', VAULT_TLS_SERVER_NAME: 'vault', VAULT_CAPATH: '' };
  assert.deepEqual(warnings(inVault('# $VAULT_CACERT_BYTES'), variables), [
    'VAULT_CACERT_BYTES has no effect on the controller: mount the certificates as a file, and name it in vault.tls.caCert',
    "VAULT_TLS_SERVER_NAME has no effect on the controller: use a host in vault.addr that Vault's certificate names",
  ]);
});

test('there is no warning if the configuration names the variable, or sets its key', () => {
  const variables = { VAULT_NAMESPACE: 'vault' };
  assert.equal(warnings(inVault(''), variables).length, 1);
  assert.deepEqual(warnings(withKey('serviceNamespace', '$VAULT_NAMESPACE'), variables), []);
  assert.deepEqual(warnings(inVault('namespace: team'), variables), []);
});
