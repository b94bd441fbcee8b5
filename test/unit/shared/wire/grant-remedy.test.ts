/** What an Event advises for a denied path. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compileGlob } from '../../../../src/shared/base/pattern.ts';
import { grantRemedy } from '../../../../src/shared/wire/problems/starting/grant-remedy.ts';
import type { KnownSetup } from '../../../../src/shared/wire/setup-remedy.ts';

const SETUP: KnownSetup = {
  folder: 'secret/apps',
  namespaces: [compileGlob('*')],
  grants: [
    { namespaces: ['*'], read: ['secret/shared/registry'], write: [] },
    { namespaces: ['pay'], serviceAccounts: ['ledger'], read: ['secret/private/*'], write: [] },
    { namespaces: ['blog'], read: ['secret/private/common'], write: [] },
  ],
  groups: [
    { name: 'previews', namespaces: ['pr-*'], folder: 'secret/previews', read: [], write: [] },
  ],
};

/** @param pod as `NAMESPACE/ACCOUNT/ROLE` */
function remedyFor(pod: string, path: string, setup = SETUP): string {
  const [namespace = '', serviceAccount, approle] = pod.split('/');
  const diagnosis = { text: '', grant: { namespace, read: [path], write: [] } };
  const facts = { namespace, serviceAccount, approle, usesNamespaceRole: true };
  return String(grantRemedy(diagnosis, { pod: facts, setup }));
}

test('a pod with a service account of its own gets a grant for that account, and a new role only with its first', () => {
  assert.match(
    remedyFor('pay/web/pay', 'secret/shared/mail'),
    /"- \{namespaces: \[pay\], service-accounts: \[web\], read: \[secret\/shared\/mail\]\}".*delete the pod/,
  );
  const withRole = remedyFor('pay/ledger/sa_pay_ledger', 'secret/shared/mail');
  assert.match(withRole, /service-accounts: \[ledger\]/);
  assert.doesNotMatch(withRole, /delete the pod/);
});

test('a pod with the account default is told that its grant reaches the whole namespace', () => {
  assert.match(
    remedyFor('pay/default/pay', 'secret/shared/mail'),
    /every pod of the namespace.*"- \{namespaces: \[pay\], read: \[secret\/shared\/mail\]\}"/,
  );
});

test("a group's pod is told who else would read the path, and gets a copy only of what KV holds", () => {
  assert.match(
    remedyFor('pr-1/web/group_previews', 'secret/shared/mail'),
    /every pod in the namespaces pr-\*.*copy in secret\/previews\/.*"read: \[secret\/shared\/mail\]" into the group previews/,
  );
  assert.doesNotMatch(remedyFor('pr-1/web/group_previews', 'database/creds/web'), /copy|grants/);
});

test("no line opens another team's folder, or another service account's secret", () => {
  for (const [pod, path] of [
    ['pay/web/pay', 'secret/apps/bank/db'],
    ['pay/web/pay', 'secret/previews/db'],
    ['pay/web/pay', 'secret/private/key'],
    ['shop/default/shop', 'secret/private/key'],
    ['pr-1/web/group_previews', 'secret/apps/web/db'],
  ] as const) {
    const remedy = remedyFor(pod, path);
    assert.match(remedy, /ask the secret's owners/, path);
    assert.doesNotMatch(remedy, /read:|ledger/, path);
  }
  assert.match(remedyFor('pay/web/pay', 'secret/private/common'), /service-accounts: \[web\]/);
});

test('no line opens a database role that is named after another namespace', () => {
  for (const [pod, path] of [
    ['pr-1/web/group_previews', 'database/creds/web.app'],
    ['pay/web/pay', 'db/eu/static-creds/bank.fixed'],
  ] as const) {
    const remedy = remedyFor(pod, path);
    assert.match(remedy, /ask the secret's owners/, path);
    assert.doesNotMatch(remedy, /read:/, path);
  }
  assert.match(remedyFor('pay/web/pay', 'database/creds/pay.web'), /under grants/);
  assert.match(remedyFor('pay/web/pay', 'secret/creds/smtp.example'), /under grants/);
  const listed = { ...SETUP, namespaces: [compileGlob('pay')] };
  assert.match(remedyFor('pay/web/pay', 'database/creds/orders.reader', listed), /under grants/);
});

test("with folders at the top of the engine, only a listed namespace's is another team's", () => {
  const setup = { folder: 'secret/{namespace}', namespaces: ['pay', 'bank'].map(compileGlob) };
  assert.match(remedyFor('pay/web/pay', 'secret/bank/db', setup), /another team's folder/);
  assert.match(remedyFor('pay/web/pay', 'secret/shared/mail', setup), /under grants/);
});

test('a path that the file already gives the pod gets no second grant', () => {
  for (const [pod, path] of [
    ['pay/web/pay', 'secret/shared/registry'],
    ['pr-1/web/group_previews', 'secret/shared/registry'],
    ['pay/ledger/sa_pay_ledger', 'secret/private/key'],
  ] as const)
    assert.match(remedyFor(pod, path), /^the grant is in access.yaml/, pod);
});

test('a pod whose role is no longer the one that the file gives it is re-created', () => {
  for (const [pod, role] of [
    ['pay/ledger/pay', 'sa_pay_ledger'],
    ['pr-1/web/pr-1', 'group_previews'],
    ['qa-1/web/group_qa', 'qa-1'],
  ] as const)
    assert.match(
      remedyFor(pod, 'secret/private/key'),
      new RegExp(`gives it ${role}, so re-create`),
    );
  assert.doesNotMatch(remedyFor('pay/web/sa_pay_web', 'secret/shared/mail'), /re-create/);
});

test('a role for one app gets no grant, which would not reach it', () => {
  assert.equal(remedyFor('pay/web/pay.web', 'secret/shared/mail'), 'undefined');
});
