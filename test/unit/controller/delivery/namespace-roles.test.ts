import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CredentialSource } from '../../../../src/controller/delivery/credential-source.ts';
import { withRoleCreation } from '../../../../src/controller/delivery/namespace-roles.ts';
import { compileGlob } from '../../../../src/shared/base/pattern.ts';
import type { VaultClient } from '../../../../src/shared/vault/client/vault-client.ts';
import { FinalVaultError } from '../../../../src/shared/vault/client/vault-error.ts';
import { leading, replied, vaultError } from '../../../support/delivery/rig.ts';
import { namedRole, namespaceRole } from '../../../support/delivery/roles.ts';
import { aPod, type PodBuilder } from '../../../support/kube/pods.ts';
import { messageFor } from '../../../support/messages.ts';

const namespaces = ['shop*', 'vault'].map(compileGlob);
const groups = [
  {
    name: 'previews',
    namespaces: ['pr-*', 'shop-demo'],
    folder: 'secret/previews',
    read: [],
    write: [],
  },
];
const ON = { namespaceRoles: { mount: 'pods', namespaces, groups, ownNamespace: 'vault' } };

function podIn(namespace: string, name = 'web'): PodBuilder {
  return aPod({ namespace, name }).annotated('shop').withIp('10.0.0.1').withInitRunning();
}

for (const [pod, role] of [
  [podIn('shop').withNamespaceRole(), 'shop'],
  [podIn('shop').withNamespaceRole('Shop.Ledger'), 'shop.ledger'],
  [podIn('shop-eu').withNamespaceRole().hostNetwork(), 'shop-eu'],
  [podIn('pr-7').withAssignedRole('group_previews'), 'group_previews'],
  [podIn('pr-7').withNamespaceRole('pr-7.app'), 'pr-7.app'],
  [podIn('shop').withServiceAccount('a.b').withAssignedRole('sa_shop_a.b'), 'sa_shop_a.b'],
] as const) {
  test(`the namespace role ${role} needs no authorization rule`, async () => {
    const rig = await leading([], { ...ON, authorization: [] });
    await rig.reads(pod.build());
    assert.deepEqual(rig.first('mint').role, namespaceRole(role));
  });
}

for (const [options, namespace, role, event] of [
  [{}, 'shop', undefined, /namespaceRoles.enabled/],
  [
    ON,
    'office',
    undefined,
    messageFor(
      'VaultSecretFailed',
      'namespace-not-allowed',
      '"office"',
      'access.yaml',
      'namespaceRoles.namespaces',
    ),
  ],
  [ON, 'vault', undefined, messageFor('VaultSecretFailed', 'namespace-of-controllers', '"vault"')],
  [
    ON,
    'shop',
    'shop-eu',
    messageFor('VaultSecretFailed', 'role-of-another-namespace', '"shop-eu"'),
  ],
  [ON, 'shop-eu', 'shop', messageFor('VaultSecretFailed', 'role-of-another-namespace', '"shop"')],
  [
    ON,
    'shop',
    'office.shop',
    messageFor('VaultSecretFailed', 'role-of-another-namespace', '"office.shop"'),
  ],
  [ON, 'shop', 'shop./../office', messageFor('VaultSecretFailed', 'bad-role-name')],
] as const) {
  test(`a pod of ${namespace} is refused the role ${role ?? 'of its namespace'}`, async () => {
    const rig = await leading([], options);
    await rig.reads(podIn(namespace).withNamespaceRole(role).build());
    assert.deepEqual(rig.underway(), []);
    assert.match(rig.events().join(), event);
  });
}

for (const [namespace, role, reason] of [
  ['shop', 'group_previews', 'role-outdated'],
  ['pr-7', 'group_others', 'role-outdated'],
  ['shop-demo', 'shop-demo', 'role-outdated'],
  ['shop-demo', 'sa_shop-demo_default', 'role-outdated'],
  ['shop', 'sa_shop_ledger', 'role-outdated'],
  ['shop-eu', 'sa_shop_default', 'role-of-another-namespace'],
  ['office', 'sa_office_default', 'namespace-not-allowed'],
] as const) {
  test(`the default service account of ${namespace} gets no secret_id for ${role}`, async () => {
    const rig = await leading([], ON);
    await rig.reads(podIn(namespace).withAssignedRole(role).build());
    assert.deepEqual(rig.underway(), []);
    assert.match(rig.events().join(), messageFor('VaultSecretFailed', reason));
  });
}

test('a named AppRole that Vault refuses does not hold up the namespace role of the same name', async () => {
  const rig = await leading([], ON);
  await rig.reads(podIn('shop', 'named').build());
  await rig.ends('mint', vaultError('missing'));
  await rig.reads(podIn('shop').withNamespaceRole().build());
  assert.deepEqual(rig.first('mint').role, namespaceRole('shop'));
  assert.equal(rig.events().length, 1);
});

test('a refused login gets no advice about VAULT_ROLE_ID', async () => {
  const rig = await leading([], ON);
  await rig.reads(podIn('shop').withNamespaceRole().build());
  await rig.ends('mint', rig.tokenFor(rig.first('mint')));
  rig.first('push').connect();
  await rig.ends('push', replied('login-refused'));
  assert.match(rig.events().join(), /its words.* doctor$/);
});

test('mints that find the role deleted at the same time create it once', async () => {
  const sent: string[] = [];
  let exists = false;
  const mint = async () => {
    if (!exists)
      throw new FinalVaultError('missing', 'mint', 'role "shop" does not exist', {
        reason: 'role-missing',
      });
  };
  const send = async ({ path }: { path: string }) => {
    sent.push(path);
    await new Promise(setImmediate);
    exists = true;
  };
  const deps = { client: { send } as unknown as VaultClient, policy: 'p', report: () => {} };
  const source = withRoleCreation({ mint } as unknown as CredentialSource, deps);
  const pod = { uid: 'u', namespace: 'shop', name: 'web', serviceAccount: 'web', ips: [] };
  await Promise.all([1, 2, 3].map(() => source.mint(namespaceRole('shop'), pod)));
  assert.deepEqual(sent, ['auth/pods/role/shop']);
});

const MISSING = new FinalVaultError('missing', 'mint', 'role "shop" does not exist', {
  reason: 'role-missing',
});
const DENIED = new FinalVaultError('denied', 'mint', 'permission denied');

for (const [what, role, error] of [
  ["an administrator's role that is named like the namespace", namedRole('shop'), MISSING],
  ['a role for one app', namespaceRole('shop.ledger'), MISSING],
  ['a role that may exist', namespaceRole('shop'), DENIED],
] as const) {
  test(`${what} is never written`, async () => {
    const client = { send: () => assert.fail('the role is written'), close() {} };
    const source = { mint: () => Promise.reject(error) } as unknown as CredentialSource;
    const creating = withRoleCreation(source, { client, policy: 'p', report: () => {} });
    const pod = { uid: 'u', namespace: 'shop', name: 'web', serviceAccount: 'web', ips: [] };
    await assert.rejects(creating.mint(role, pod), error);
  });
}
