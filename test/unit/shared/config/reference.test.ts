import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { keyPath } from '../../../../src/shared/config/problem.ts';
import { type DocumentedKey, documentedKeys } from '../../../../tools/docs/configuration.ts';
import { load, problemsOf } from '../../../support/config/load.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';

const page = readFileSync(
  new URL('../../../../docs/reference/configuration.md', import.meta.url),
  'utf8',
);
const environment = { VAULT_TOKEN: 't', KUBERNETES_NAMESPACE: 'vault' };
const ca = await createTestCa();
const own = await ca.issue('own', ['own']);
const files = {
  '/kubernetes-vault/ca.crt': ca.caPem,
  '/kubernetes-vault/clients.crt': ca.caPem,
  '/kubernetes-vault/tls.crt': own.certPem,
  '/kubernetes-vault/tls.key': own.keyPem,
  '/kubernetes-vault/client/tls.crt': own.certPem,
  '/kubernetes-vault/client/tls.key': own.keyPem,
  '/kubernetes-vault/cluster/keys': Buffer.alloc(32).toString('base64'),
  '/var/run/secrets/vault/token': 't',
  '/var/run/secrets/vault/secret-id': 's',
};

const blocks = [...page.matchAll(/```yaml\n(.*?)```/gs)].map(([, block]) => block ?? '');

test('the guides show configurations', () => assert.ok(blocks.length > 0));

for (const [index, block] of blocks.entries()) {
  test(`configuration ${index + 1} of the guides is valid`, () => {
    assert.deepEqual(problemsOf(block, environment, files), []);
  });
}

/** Other keys that a key needs. */
const COMPANIONS: Readonly<Record<string, string>> = {
  'vault.tls.caSHA256': 'vault.tls.vaultCABackends',
  'vault.tls.clientCert': 'vault.tls.clientKey',
  'vault.tls.clientKey': 'vault.tls.clientCert',
  'prometheus.tls.vaultCertBackend': 'prometheus.tls.vaultCertRole',
  'prometheus.tls.vaultCertRole': 'prometheus.tls.vaultCertBackend',
  'prometheus.tls.certFile': 'prometheus.tls.certKey',
  'prometheus.tls.certKey': 'prometheus.tls.certFile',
  'prometheus.tls.vaultCABackends': 'prometheus.tls.vaultCertBackend',
  'prometheus.tls.caCert': 'prometheus.tls.vaultCertBackend',
  'vault.auth.kubernetes.mount': 'vault.auth.kubernetes.role',
  'vault.auth.kubernetes.tokenFile': 'vault.auth.kubernetes.role',
  'vault.auth.approle.mount': 'vault.auth.approle.roleId',
  'vault.auth.approle.secretIdFile': 'vault.auth.approle.roleId',
  'vault.auth.approle.roleId': 'vault.auth.approle.secretIdFile',
  'namespaceRoles.grants[0].read': 'namespaceRoles.grants[0].namespaces',
  'namespaceRoles.grants[0].serviceAccounts': 'namespaceRoles.grants[0].namespaces',
  'namespaceRoles.grants[0].write': 'namespaceRoles.grants[0].namespaces',
  'rollouts.paths[0].namespaces': 'rollouts.paths[0].prefixes',
  'rollouts.paths[0].prefixes': 'rollouts.paths[0].namespaces',
  'authorization.rules[0].approles': 'authorization.rules[0].namespaces',
  'authorization.rules[0].namespaces': 'authorization.rules[0].approles',
};

const keys = new Map(documentedKeys().map((key) => [keyPath(key.path), key]));

/** A configuration in which `name` has this value, with the keys that its example needs. */
function configWith(name: string, value: string): string {
  const needed = new Set([name]);
  for (const key of needed) {
    const companion = COMPANIONS[key];
    if (companion !== undefined) needed.add(companion);
    if (key.startsWith('namespaceRoles.groups[0]')) {
      for (const one of ['name', 'namespaces', 'folder'])
        needed.add(`namespaceRoles.groups[0].${one}`);
    }
    if (key.startsWith('authorization.rules[0]')) {
      needed.add('authorization.rules[0].approles').add('authorization.rules[0].namespaces');
    }
  }
  for (const [key, { doc }] of keys) {
    const isInOptionalPart =
      /^(authorization|vault\.auth|rollouts\.paths|namespaceRoles\.(grants|groups))\b/.test(key);
    if (doc.default === undefined && !isInOptionalPart) needed.add(key);
  }
  if (!/^vault\.(tokenFile|auth)\b/.test(name)) needed.add('vault.token');
  const chosen = [...needed].map((key): [DocumentedKey, string] => {
    const documented = keys.get(key) ?? assert.fail(key);
    return [documented, key === name ? value : documented.doc.example];
  });
  return asYaml(chosen);
}

/** Flow style, nested by path. */
function asYaml(values: readonly [DocumentedKey, string][], depth = 0): string {
  const groups = Map.groupBy(values, ([{ path }]) => path[depth]);
  const members = [...groups].map(([step, group]) => {
    const [first] = group;
    const isLeaf = group.length === 1 && first?.[0].path.length === depth + 1;
    const inner = isLeaf ? first[1] : asYaml(group, depth + 1);
    return typeof step === 'number' ? inner : `"${step}": ${inner}`;
  });
  const isList = typeof [...groups.keys()][0] === 'number';
  return isList ? `[${members.join(', ')}]` : `{${members.join(', ')}}`;
}

for (const [name, { doc }] of keys) {
  test(`the example of ${name} is valid`, () => {
    const text = configWith(name, doc.example);
    assert.deepEqual(problemsOf(text, environment, files), [], text);
  });
}

/** Defaults that can be written. `hostNetwork` cannot be null. */
const LITERAL_DEFAULTS = [...keys].filter(
  ([name, { doc }]) =>
    !/^(none|all|the one|80, )/.test(doc.default ?? 'none') && !name.endsWith('hostNetwork'),
);

for (const [name, { doc }] of LITERAL_DEFAULTS) {
  test(`${name}: the default ${doc.default} means the same as an empty value`, () => {
    const [written, absent] = [doc.default ?? '', 'null'].map((value) =>
      load(configWith(name, value), environment, files),
    );
    assert.ok(written?.ok && absent?.ok);
    assert.deepEqual(written.settings, absent.settings);
  });
}
