/** The script finds the engines of the grants and of `database-roles` in Vault. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Administrator, kvOn } from '../../support/setup.ts';
import { granting, setupRig } from '../../support/setup-rig.ts';
import { stateInVault, valuesFilesOf } from '../../support/setup-state.ts';

const { vault, planOf, write, policy, writePolicy, changesNothing, refusal, podOf, store } =
  await setupRig();
await Promise.all([kvOn(vault, 'old', 1), kvOn(vault, 'teams/new')]);
await write('sys/mounts/database', { type: 'database' });

test('grants in two KV engines that the file doesn’t list take one run, with the result of a list', async () => {
  const stored = ['old/ftp', 'old/data/x', 'teams/new/data/mail', 'teams/new/data/data/y'];
  await Promise.all(stored.map(store));
  const administrator = new Administrator(vault);
  const paths = ['old/ftp', 'old/data/x', 'teams/new/mail'];
  await administrator.setsUp(planOf('found', granting(...paths, 'teams/new/data/data/y')));
  const pod = await podOf('found', 'shop');
  for (const path of stored) assert.ok(await pod.reads(path), path);
  assert.deepEqual(administrator.values().injection.kvEngines, ['old', 'teams/new']);

  // Loading a file that lists the engine has already taken one data/ away.
  const engines = { old: 1, 'teams/new': 2 } as const;
  const listed = planOf('found', { ...granting(...paths, 'teams/new/data/y'), engines });
  assert.equal(await administrator.setsUp(listed, '--dry-run'), '');
});

test('one refusal names everything that doesn’t fit Vault’s engines', async () => {
  const administrator = new Administrator(vault);
  const plan = planOf('wrong', {
    engines: { 'teams/new': 1, gone: 2 },
    grants: [{ namespaces: ['shop'], read: ['nowhere/x'], write: ['old/x'] }],
    databaseRoles: ['postgres'],
  });
  const message = await refusal(() => administrator.setsUp(plan));
  for (const problem of [
    /^teams\/new\/ is a KV engine of version 2/m,
    /^Found no KV engine at gone\//m,
    /^A grant names nowhere\/x, and Vault has no secrets engine there/m,
    /^The granted path old\/x /m,
    /^database-roles lists postgres,/m,
  ])
    assert.match(message, problem);
  assert.match(
    await refusal(() => administrator.setsUp(planOf('wrong', { kv: 'secret/team' }))),
    /kv: secret\n {2}folder: 'team\/wrong'/,
  );
});

test('database-roles opens a namespace’s own roles, and leaves no trace when it is removed', async () => {
  const [administrator, plan] = [new Administrator(vault), planOf('roles')];
  await administrator.setsUp(plan);
  const own = 'path "pki/issue/web" { capabilities = ["update"] }\n';
  await writePolicy('roles-own-folder', (await policy('roles-own-folder')) + own);
  const { token } = await podOf('roles', 'shop');
  const state = async () => [await stateInVault(vault, 'roles'), valuesFilesOf(administrator)];
  const before = await state();
  const paths = ['creds/shop.db', 'static-creds/shop.db', 'creds/shop-eu.db', 'creds/blog.db'];
  const readable = async () => {
    const request = { token, paths: paths.map((path) => `database/${path}`) };
    const { data } = await write('sys/capabilities', request);
    return paths.filter((path) => String(data[`database/${path}`]) === 'read');
  };

  const withRoles = { ...plan, databaseRoles: ['database'] };
  await administrator.setsUp(withRoles);
  assert.deepEqual(await readable(), ['creds/shop.db', 'static-creds/shop.db']);
  assert.deepEqual(administrator.values().rollouts.leaseMounts, ['database']);
  await changesNothing(() => administrator.setsUp(withRoles));
  await administrator.setsUp(plan);
  assert.deepEqual(await readable(), []);
  assert.deepEqual(await state(), before);
});
