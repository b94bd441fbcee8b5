/** `convert` with an access file that has `'*'`, service accounts and groups. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { converted, served, store } from '../../../support/convert.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('convert-groups');
folder.write(
  'access.yaml',
  `namespaces: [pay]
real-secrets: true
grants:
  - { namespaces: ['*'], read: [secret/shared/registry] }
  - { namespaces: [pay], read: [secret/shared/mail] }
  - { namespaces: [pay], service-accounts: [ledger], read: [secret/private/ledger] }
groups:
  - { name: previews, namespaces: ['pr-*'], folder: previews/web, read: [secret/test/mail] }
`,
);
const accessFile = folder.file('access.yaml');

const reading = (namespace: string, ...keys: string[]) =>
  keys.map((key, n) => served(namespace, `s${n}`, { dataFrom: [{ extract: { key } }] }));

test('a VaultSecret has the grants of its namespace, but not those of a service account', async () => {
  const objects = reading('pay', 'shared/registry', 'shared/mail', 'private/ledger');
  const { valuesIn } = await converted([store(), ...objects], { accessFile });
  assert.deepEqual(valuesIn('_grants.yaml'), {
    grants: [{ namespaces: ['pay'], read: ['secret/private/ledger'] }],
  });
});

test("a VaultSecret in a group's namespace has the group's folder and paths, and no folder of its own", async () => {
  const objects = [
    ...reading('pr-1', 'previews/web/app', 'test/mail', 'shared/registry', 'apps/pr-1/app'),
    ...reading('pr-2', 'apps/pr-1/app'),
  ];
  const { code, printed, valuesIn } = await converted([store(), ...objects], { accessFile });
  assert.equal(code, 0, printed);
  assert.deepEqual(valuesIn('_grants.yaml'), {
    groups: [{ name: 'previews', read: ['secret/apps/pr-1/app'] }],
  });
  assert.match(
    printed,
    /all of them could read.*\n +- secret\/apps\/pr-1\/app for the group previews/,
  );
});
