/** A run refuses new access to another cluster's secrets and to a whole engine, but never what Vault already allows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Administrator } from '../../support/setup.ts';
import { fromManual, granting, setupRig } from '../../support/setup-rig.ts';

const { vault, planOf, write, changesNothing, refusal, administratorWith, podOf, store } =
  await setupRig();
for (const path of ['database', 'staging-database'])
  await write(`sys/mounts/${path}`, { type: 'database' });
await write('sys/mounts/pki', { type: 'pki' });

const NO_PATHS = { read: [], write: [] };
const PREVIEWS = { name: 'previews', namespaces: ['pr-*'], folder: 'previews/web', ...NO_PATHS };
const forLedger = (...read: string[]) => ({
  grants: [{ namespaces: ['pay'], serviceAccounts: ['ledger'], read, write: [] }],
});
const PROD = {
  folder: 'apps',
  databaseRoles: ['database'],
  groups: [PREVIEWS],
  ...forLedger('secret/private/ledger', 'secret/shared/mail'),
};
await new Administrator(vault).setsUp(planOf('prod', PROD));
await store('secret/data/apps/billing/db');

const FOREIGN = /another cluster's secrets:\n(.*\n)+.*share-folders-with: \[prod\]/;
const writing = (path: string) => ({ grants: [{ namespaces: ['shop'], read: [], write: [path] }] });

test("production's entries are refused in another cluster, whoever they are for", async () => {
  const administrator = new Administrator(vault);
  const read = ['secret/apps/billing/db'];
  const ownGroup = { ...PREVIEWS, folder: 'staging-previews' };
  for (const changes of [
    granting(...read),
    granting('secret/apps/*'),
    granting('secret/*'),
    granting('secret/previews/web/db'),
    granting('database/creds/billing.orders'),
    granting('database/static-creds/*'),
    { grants: [{ namespaces: ['*'], read, write: [] }] },
    forLedger(...read),
    forLedger('secret/private/ledger'),
    { groups: [{ ...ownGroup, read }] },
    { groups: [PREVIEWS] },
    { databaseRoles: ['database'] },
  ]) {
    const run = () => administrator.setsUp(planOf('staging', changes), '--as-given=access');
    assert.match(await refusal(run), FOREIGN, JSON.stringify(changes));
  }
  const aroundGroup = planOf('staging', { folder: 'previews' });
  assert.match(await refusal(() => administrator.setsUp(aroundGroup)), /would overlap.* prod/);
});

test("shared secrets and the cluster's own engines are allowed", async () => {
  const paths = ['secret/shared/*', 'secret/applications/x', 'staging-database/creds/shop.web'];
  const own = { ...granting(...paths), databaseRoles: ['staging-database'] };
  const output = await new Administrator(vault).setsUp(planOf('staging', own), '--dry-run');
  assert.match(output, /Would write the policy staging-grants\.shop/);
  const ofLedger = planOf(
    'staging',
    forLedger('secret/shared/mail', 'secret/private/staging/ledger'),
  );
  assert.match(
    await new Administrator(vault).setsUp(ofLedger, '--dry-run'),
    /staging-grants\.sa_pay_ledger/,
  );
});

test('a layout that covers a whole engine leaves its folder shared/ to all clusters', async () => {
  await write('sys/mounts/teams', { type: 'kv-v2' });
  const administrator = new Administrator(vault);
  await administrator.setsUp(
    planOf('wide', { kv: 'teams', folder: '{namespace}', namespaces: ['shop'] }),
  );
  const guest = (path: string) =>
    new Administrator(vault).setsUp(planOf('guest', granting(path)), '--dry-run');
  assert.match(await guest('teams/shared/mail'), /Would write the policy guest-grants\.shop/);
  assert.match(await refusal(() => guest('teams/shop/db')), /share-folders-with: \[wide\]/);
});

test('a listed cluster can be read, and what is granted stays accepted without the list, but is not extended', async () => {
  const administrator = new Administrator(vault);
  const copy = { ...granting('secret/apps/billing/db'), databaseRoles: ['database'] };
  await administrator.setsUp(planOf('copy', { ...copy, shareFoldersWith: ['prod'] }));
  assert.ok(await (await podOf('copy', 'shop')).reads('secret/data/apps/billing/db'));
  await changesNothing(() => administrator.setsUp(planOf('copy', copy)));

  const withMail = { ...copy, ...granting('secret/apps/billing/db', 'secret/shared/mail') };
  await administrator.setsUp(planOf('copy', withMail));
  const grants = [{ namespaces: ['shop', 'pay'], read: ['secret/apps/billing/db'], write: [] }];
  const message = await refusal(() => administrator.setsUp(planOf('copy', { ...copy, grants })));
  assert.deepEqual(message.match(/for the namespace \w+/g), ['for the namespace pay']);
});

test("a token that can't read the other clusters' policies gets no new database engine", async () => {
  const [smallest = ''] =
    /(?<=```hcl\n).*?(?=```)/s.exec(fromManual('The smallest policy', 'blind')) ?? [];
  const administrator = await administratorWith('blind-administrator', smallest);
  const plan = planOf('blind', { namespaces: ['shop'], databaseRoles: ['database'] });
  const message = await refusal(() => administrator.setsUp(plan));
  assert.match(message, /database-roles: database\n.*acl\/prod-own-folder/s);
  const grant = planOf('blind', { namespaces: ['shop'], ...granting('secret/apps/billing/db') });
  assert.match(await refusal(() => administrator.setsUp(grant)), FOREIGN);
});

test('write on a whole engine is refused, unless the namespace has it already', async () => {
  const administrator = new Administrator(vault);
  const run = (changes: object) => administrator.setsUp(planOf('issuer', changes));
  await run(writing('pki/issue/*'));
  await run(granting('pki/*'));
  assert.match(
    await refusal(() => run(writing('pki/*'))),
    /whole secrets engine:\n {2}write: pki\/\*/,
  );

  await administrator.types(
    `vault policy read issuer-grants.shop | sed 's/"read"/"read", "update"/' | vault policy write issuer-grants.shop -`,
  );
  const { grants } = writing('pki/*');
  const output = await run({ grants: [...grants, ...granting('secret/shared/mail').grants] });
  assert.match(output, /Will write the policy issuer-grants\.shop/);
});
