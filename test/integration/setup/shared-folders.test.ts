/** A run never opens a folder to readers who weren't meant to have it, and never refuses what is open already. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Administrator, kvOn } from '../../support/setup.ts';
import { setupRig } from '../../support/setup-rig.ts';

const {
  vault,
  planOf,
  policy,
  writePolicy,
  changesNothing,
  refusal,
  administratorWith,
  podOf,
  store,
} = await setupRig();

test('a second cluster is refused the folder of the first, one inside it, and one around it', async () => {
  await new Administrator(vault).setsUp(planOf('inner', { folder: 'apps/prod' }));
  const administrator = new Administrator(vault);
  const outer = (folder: string) => planOf('outer', { folder, namespaces: ['shop'] });
  for (const folder of [
    'apps/prod',
    'apps/prod/eu',
    'apps',
    '{namespace}',
    'apps/{namespace}/eu',
  ]) {
    const message = await refusal(() => administrator.setsUp(outer(folder), '--as-given=folder'));
    assert.match(
      message,
      /would overlap those of the cluster inner.*share-folders-with: \[inner\]/s,
    );
  }
  for (const folder of ['apps/production', 'teams/{namespace}/prod'])
    assert.doesNotMatch(await administrator.setsUp(outer(folder), '--dry-run 2>&1'), /overlap/);
  const withOther = { ...outer('apps'), shareFoldersWith: ['test'] };
  assert.match(await refusal(() => administrator.setsUp(withOther)), /: \[test, inner\]/);
});

test('clusters that share a folder can run again, and one can move away without a flag, but not back', async () => {
  const [ofProd, ofStaging] = [new Administrator(vault), new Administrator(vault)];
  const [prod, staging] = [
    planOf('prod', { folder: 'both' }),
    planOf('staging', { folder: 'both' }),
  ];
  await ofProd.setsUp(prod);
  const sharing = { ...staging, shareFoldersWith: ['prod'] };
  assert.doesNotMatch(await ofStaging.setsUp(sharing, '2>&1'), /Warning/);
  await store('secret/data/both/shop/db');
  assert.ok(await (await podOf('staging', 'shop')).reads('secret/data/both/shop/db'));

  assert.match(await changesNothing(() => ofProd.setsUp(prod, '2>&1')), /^Warning: .* staging/m);
  const warning = await changesNothing(() => ofStaging.setsUp(staging, '2>&1'));
  const [, folder = ''] = /folder: '(.+)'/.exec(warning) ?? assert.fail(warning);
  await store(`secret/data/${folder}/shop/db`);
  assert.match(await ofStaging.setsUp({ ...staging, folder }, '2>&1'), /an earlier folder/);
  assert.match(
    await refusal(() => ofStaging.setsUp(staging, '--as-given=folder')),
    /would overlap/,
  );
});

test('a rule that only lets pods write into the other cluster’s folder does not count as sharing it', async () => {
  await new Administrator(vault).setsUp(planOf('inbox'));
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('sender'));
  const text = await policy('sender-own-folder');
  const [generated = ''] = /^path .*/m.exec(text) ?? [];
  const own = generated.replace('/sender/', '/inbox/').replace('"read"', '"create"');
  await writePolicy('sender-own-folder', text + own);
  const moved = planOf('sender', { folder: 'inbox' });
  assert.match(
    await refusal(() => administrator.setsUp(moved, '--as-given=folder')),
    /would overlap/,
  );
});

test('a token that may not read the other cluster’s policy goes by its mount', async () => {
  await new Administrator(vault).setsUp(planOf('hidden'));
  const administrator = await withSmallestPolicy('seeker');
  const plan = planOf('seeker', { folder: 'hidden', namespaces: ['shop'] });
  assert.match(await refusal(() => administrator.setsUp(plan)), /those of the cluster hidden/);
});

for (const [kv, version, data] of [
  ['secret', 2, 'secret/data'],
  ['teams/old', 1, 'teams/old'],
] as const) {
  test(`in KV ${version}, a folder with secrets is opened only to a list of namespaces`, async () => {
    if (version === 1) await kvOn(vault, kv, 1);
    const [administrator, name] = [new Administrator(vault), `used${version}`];
    const plan = planOf(name, { kv });
    // No namespace can read any of these.
    for (const path of ['loose', 'Upper_Case/db', 'kubernetes-vault/db'])
      await store(`${data}/${name}/${path}`);
    await administrator.setsUp(plan, '--dry-run');

    await store(`${data}/${name}/payroll/db`);
    assert.match(
      await refusal(() => administrator.setsUp(plan, '--as-given=folder')),
      /has secrets in these folders: payroll\..*namespaces: \['\*'\]/s,
    );
    await administrator.setsUp({ ...plan, namespaces: ['shop'] }, '--dry-run');
    await administrator.setsUp({ ...plan, namespaces: ['*'] });
    assert.ok(await (await podOf(name, 'payroll')).reads(`${data}/${name}/payroll/db`));
    await changesNothing(() => administrator.setsUp(plan));
  });
}

test('a move is refused a folder that has secrets for a further namespace', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('mover'));
  for (const path of ['mover/shop', 'target/shop', 'target/payroll'])
    await store(`secret/data/${path}/db`);
  const moved = planOf('mover', { folder: 'target' });
  const message = await refusal(() => administrator.setsUp(moved, '--as-given=folder'));
  assert.match(message, /in these folders: payroll\./);
});

/** The policy that the manual of 1.0.0 has for a cluster without grants. It has no rule for the KV engine. */
function withSmallestPolicy(
  name: string,
  more = `path "auth/${name}-pods/role" { capabilities = ["list"] }`,
) {
  const rules = `path "sys/auth" { capabilities = ["read"] }
path "sys/mounts" { capabilities = ["read"] }
path "sys/auth/${name}-accounts" { capabilities = ["update", "sudo"] }
path "sys/auth/${name}-pods" { capabilities = ["update", "sudo"] }
path "sys/auth/${name}-pods/tune" { capabilities = ["update", "sudo"] }
path "auth/${name}-accounts/config" { capabilities = ["read", "update"] }
path "auth/${name}-accounts/role/+" { capabilities = ["create", "read", "update"] }
path "sys/policies/acl" { capabilities = ["list"] }
path "sys/policies/acl/${name}-*" { capabilities = ["create", "read", "update"] }`;
  return administratorWith(`for-${name}`, `${rules}\n${more}`);
}

test('a token that may not list the folder keeps working on an installation that has no list', async () => {
  await new Administrator(vault).setsUp(planOf('running'));
  await store('secret/data/running/shop/db');
  const administrator = await withSmallestPolicy('running', '');
  await changesNothing(() => administrator.setsUp(planOf('running')));
});

test('for a first installation, that token needs a list, and no further permission for every namespace', async () => {
  const administrator = await withSmallestPolicy('blind', '');
  assert.match(
    await refusal(() => administrator.setsUp(planOf('blind'))),
    /may not list secret\/blind/,
  );
  for (const _ of ['first', 'second'])
    await administrator.setsUp(planOf('blind', { namespaces: ['*'] }));
});
