import assert from 'node:assert/strict';
import { test } from 'node:test';
import { grantedLeases, grantedVersions } from '../../../../src/controller/pods/granted-paths.ts';
import { atTheEnd } from '../../../support/config/config-text.ts';
import { settingsOf } from '../../../support/config/load.ts';

const settings = settingsOf(
  atTheEnd(`namespaceRoles:
  mount: pods
  folder: 'secret/teams/{namespace}/prod'
  namespaces: [shop, billing]
  grants:
    - {namespaces: [shop, unlisted], read: [secret/shared/mail, 'secret/payments/*']}
    - {namespaces: ['*'], read: [secret/shared/registry]}
    - {namespaces: [shop], serviceAccounts: [ledger], read: [secret/private/ledger]}
  groups: [{name: previews, namespaces: ['pr-*'], folder: secret/previews, read: [secret/sandbox]}]
rollouts:
  enabled: true
  leaseMounts: [database, eu/database]
  paths: [{namespaces: [billing], prefixes: [secret/invoices]}]`),
);

const EMPTY = {
  versions: [],
  vaultNamespace: undefined,
  replaceAfterSeconds: undefined,
  unfollowed: [],
};

function isFollowed(namespace: string, name: string): boolean {
  const versions = [{ mount: 'secret/', name, version: 1, createdAt: 1, isOptional: false }];
  return grantedVersions(settings, namespace, { ...EMPTY, versions }).length > 0;
}

for (const [namespace, name, expected] of [
  ['shop', 'teams/shop/prod/db', true],
  ['shop', 'teams/shop/prod', true],
  ['shop', 'teams/shop/staging/db', false],
  ['shop', 'teams/billing/prod/db', false],
  ['shop', 'shared/mail', true],
  ['shop', 'shared/mail/admin', false],
  ['shop', 'shared/mailbox', false],
  ['shop', 'payments/eu/key', true],
  ['shop', 'payments', false],
  ['billing', 'shared/mail', false],
  ['billing', 'invoices/key', true],
  ['shop', 'invoices/key', false],
  ['unlisted', 'shared/mail', false],
  ['billing', 'shared/registry', true],
  ['unlisted', 'shared/registry', false],
  ['shop', 'private/ledger', true],
  ['billing', 'private/ledger', false],
  ['pr-7', 'previews/db', true],
  ['pr-7', 'sandbox', true],
  ['pr-7', 'shared/registry', true],
  ['pr-7', 'teams/pr-7/prod/db', false],
  ['shop', 'previews/db', false],
] as const) {
  test(`${namespace} ${expected ? 'follows' : 'does not follow'} secret/${name}`, () => {
    assert.equal(isFollowed(namespace, name), expected);
  });
}

for (const [path, expected] of [
  ['database/creds/shop.web', true],
  ['database/creds/shop.web-eu.read_only', true],
  ['eu/database/creds/shop.web', true],
  ['database/creds/shop', false],
  ['database/creds/shop.', false],
  ['database/creds/shop-eu.web', false],
  ['database/creds/myshop.web', false],
  ['database/creds/billing.shop.web', false],
  ['database/creds/shop.*', false],
  ['database/creds/shop..', false],
  ['database/creds/shop.web/', false],
  ['database/creds/shop.web/more', false],
  ['database/creds/shop.web/../billing.web', false],
  ['database/creds/shop.web%2Fmore', false],
  ['database/creds/billing.web/creds/shop.web', false],
  ['database/static-creds/shop.web', false],
  ['us/database/creds/shop.web', false],
] as const) {
  test(`with leaseMounts, shop ${expected ? 'follows' : 'does not follow'} the leases of ${path}`, () => {
    const report = { ...EMPTY, isComplete: true, leaseMarks: [{ path, digest: 'd' }] };
    assert.deepEqual(
      grantedLeases(settings, 'shop', { report, deliveredAt: 0 }),
      expected ? [{ path, listPath: `sys/leases/lookup/${path}/`, digest: 'd' }] : [],
    );
  });
}

test('leaseMounts opens neither KV secrets nor the same mount in a child Vault namespace', () => {
  const secret = {
    mount: 'database/',
    name: 'creds/shop.web',
    version: 1,
    createdAt: 1,
    isOptional: false,
  };
  const leaseMarks = [{ path: 'database/creds/shop.web', digest: 'd' }];
  const report = { ...EMPTY, isComplete: true, vaultNamespace: 'team', leaseMarks };
  assert.deepEqual(grantedVersions(settings, 'shop', { ...EMPTY, versions: [secret] }), []);
  assert.deepEqual(grantedLeases(settings, 'shop', { report, deliveredAt: 0 }), []);
});
