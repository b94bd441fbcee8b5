/** With the access file, `check` knows which paths each pod can use. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withAccessFile } from '../../../../src/cli/common/inputs/access-file.ts';
import { webWith, writerWith } from '../../../support/check.ts';
import { renderingFrom, reportOn } from '../../../support/check-report.ts';

const ACCESS = `
folder: teams/{namespace}
namespaces: [pay, shop]
database-roles: [database]
grants:
  - { namespaces: ['*'], read: [secret/shared/registry] }
  - { namespaces: [pay], read: [secret/shared/mail/*, pki/cert/ca], write: [pki/issue/pay] }
  - { namespaces: [pay], service-accounts: [ledger], read: [secret/private/ledger] }
groups:
  - { name: previews, namespaces: ['pr-*'], folder: previews/web, read: [database/creds/web.preview] }
`;

function check(namespace: string, items: readonly object[], access: string | null = ACCESS) {
  const command = { operands: [], valueFlags: [], chartFlags: [], namespace, strict: true };
  const options =
    access === null ? command : withAccessFile({ ...command, accessFile: 'a.yaml' }, () => access);
  const text = JSON.stringify({ kind: 'List', items });
  return reportOn(renderingFrom({ file: 'web.json', text }), options);
}

function reading(source: string, spec: object = {}, more: Record<string, string> = {}) {
  const web = webWith({ secrets: `file = ${source}`, ...more });
  Object.assign(web.spec.template.spec, spec);
  return [web];
}

const LEDGER = { serviceAccountName: 'ledger' };

for (const [namespace, source, isAllowed, spec] of [
  ['shop', 'secret/teams/shop/db', true],
  ['shop', 'secret/teams/shop', true],
  ['shop', 'secret/apps/shop/db', false],
  ['shop', 'secret/data/shared/registry', true],
  ['shop', 'secret/shared/mail/key', false],
  ['shop', 'database/creds/shop.web', true],
  ['shop', 'database/static-creds/shop.web', true],
  ['shop', 'database/creds/shop-eu.web', false],
  ['shop', 'other/creds/shop.web', false],
  ['shop', 'secret/private/ledger', false, LEDGER],
  ['pay', 'secret/shared/mail/key', true],
  ['pay', 'pki/issue/pay common_name=a.test', true],
  ['pay', 'pki/cert/ca format=pem', false],
  ['pay', 'secret/private/ledger', false],
  ['pay', 'secret/private/ledger', true, LEDGER],
  ['pay', 'secret/private/ledger', true, { serviceAccount: 'ledger' }],
  ['pay', 'secret/shared/mail/key', true, LEDGER],
  ['pay', 'database/creds/pay.ledger', true, LEDGER],
  ['pr-1', './db', true],
  ['pr-1', 'secret/previews/web/db', true],
  ['pr-1', 'secret/shared/registry', true],
  ['pr-1', 'database/creds/web.preview', true],
  ['pr-1', 'database/creds/pr-1.web', false],
  ['pr-1', 'secret/teams/pr-1/db', false],
] as const) {
  test(`a pod in ${namespace} with ${JSON.stringify(spec ?? {})} ${isAllowed ? 'can' : "can't"} use ${source}`, () => {
    const { text, isServed } = check(namespace, reading(source, spec));
    assert.equal(isServed, isAllowed, text);
    assert.equal(/has errors.*\[needs-grant]/s.test(text), !isAllowed, text);
  });
}

test('a pod with a service account of its own is advised a grant for that account', () => {
  const grant = '- {namespaces: [pay], service-accounts: [ledger], read: [secret/bank/key]}';
  for (const access of [ACCESS, null]) {
    const { text } = check('pay', reading('secret/bank/key', LEDGER), access);
    assert.ok(text.includes(grant), text);
  }
});

test("a neighbor is not advised to open a service account's secret to the namespace", () => {
  const { text } = check('pay', reading('secret/private/ledger'));
  assert.match(text, /granted only to other service accounts/);
  assert.match(text, /service-accounts: \[SERVICE-ACCOUNT], read: \[secret\/private\/ledger]/);
});

test("production's path in a group's namespace leads to the group's folder, and to no grant", () => {
  const { text } = check('pr-1', reading('secret/teams/shop/db'));
  assert.match(
    text,
    /secret\/previews\/web\. .*write \.\/NAME.*: read: \[secret\/teams\/shop\/db]/,
  );
  assert.doesNotMatch(text, /namespaces: /);
});

test("a virtual Secret and a writer's entry use the group's folder", () => {
  const env = [{ name: 'A', valueFrom: { secretKeyRef: { name: 'from-vault.db', key: 'a' } } }];
  for (const items of [[webWith({}, { env })], writerWith({ keys: { a: './db#a' } })]) {
    const { text, isServed } = check('pr-1', items);
    assert.ok(isServed, text);
  }
});

test('a namespace without a role is an error, unless the pod has its own role', () => {
  const { text } = check('other', reading('secret/shared/mail/key'));
  assert.match(text, /has errors.*no role.*\[unserved-namespace]/s);
  assert.doesNotMatch(text, /needs-grant/);
  assert.doesNotMatch(check('other', reading('./db', {}, { role: 'web' })).text, /unserved/);
});

test('a placeholder for the service account causes no error', () => {
  const { text } = check('pay', reading('secret/private/ledger', { serviceAccountName: '$NAME' }));
  assert.match(text, /has warnings/);
});

test('an error in the access file is reported with its line', () => {
  assert.throws(() => check('pay', [], 'grants:\n  - { namespaces: [pay] }'), {
    name: 'InputError',
    message: /a\.yaml:2/,
  });
});
