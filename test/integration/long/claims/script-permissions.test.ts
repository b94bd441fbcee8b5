/** The permissions that an administrator's token needs. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { blocksIn } from '../../../support/docs/markdown.ts';
import { kvOn } from '../../../support/setup.ts';
import { fromManual, granting, setupRig } from '../../../support/setup-rig.ts';

const { vault, planOf, read, write, changesNothing, refusal, administratorWith, podOf, store } =
  await setupRig();
await kvOn(vault, 'other', 1);
await write('sys/mounts/pki', { type: 'pki' });
await Promise.all(
  ['small/shop/prod/db', 'shared/mail'].map((path) => store(`secret/data/${path}`)),
);

test('with the smallest policy, a dry run shows the changes, a second run has none, and a grant comes and goes', async () => {
  const [rules = ''] = blocksIn(fromManual('The smallest policy', 'small'), 'hcl');
  const administrator = await administratorWith('smallest', rules);
  const reader = await administratorWith(
    'reader',
    rules.replace(/"(create|update|delete|sudo)",? ?/g, ''),
  );
  const plan = planOf('small', {
    folder: 'small/{namespace}/prod',
    namespaces: ['shop', 'team-*'],
  });
  const shown = await changesNothing(() => reader.setsUp(plan, '--dry-run'));
  assert.match(
    shown,
    /^Would enable auth\/small-pods.*^ {2}> path "secret\/data\/.*^Would write values/ms,
  );
  assert.ok(!existsSync(reader.folder.file('values.setup.yaml')));
  await administrator.setsUp(plan);
  await podOf('small', 'shop');
  await write('auth/small-pods/role/shop', { token_policies: 'small-own-folder,extra' });
  const roleId = await read('auth/small-pods/role/shop/role-id');

  const pki = { namespaces: ['team-a'], read: ['other/x'], write: ['pki/issue/a'] };
  const granted = { ...plan, grants: [...granting('secret/shared/mail').grants, pki] };
  assert.match(
    await administrator.setsUp(granted),
    /^Will write values.setup.yaml.*helm upgrade --install .* --wait -f values.setup.yaml -f values.own.yaml\n {2}helm test .*\n$/ms,
  );
  assert.deepEqual(administrator.values().namespaceRoles.grants, granted.grants);
  assert.deepEqual(await read('auth/small-pods/role/shop/role-id'), roleId);
  const { token_policies } = await read('auth/small-pods/role/shop');
  const policies = new Set([token_policies].flat());
  assert.deepEqual(policies, new Set(['small-own-folder', 'extra', 'small-grants.shop']));
  assert.equal(await administrator.setsUp(granted, '--dry-run'), '');
  await changesNothing(() => administrator.setsUp(granted));
  const pod = await podOf('small', 'shop');
  assert.ok(await pod.reads('secret/data/shared/mail'));

  const path = 'sys/policies/acl/small-grants.team-a';
  await write(path, {
    policy: `${String((await read(path))['policy'])}path "added" { capabilities = ["read"] }`,
  });
  await administrator.setsUp(plan);
  assert.deepEqual(
    [await pod.reads('secret/data/shared/mail'), await pod.reads('secret/data/small/shop/prod/db')],
    [false, true],
  );
  assert.deepEqual(String((await read(path))['policy']).match(/^path "[^"]*/gm), ['path "added']);
  assert.deepEqual(administrator.values().namespaceRoles.grants, []);
  assert.equal(await administrator.setsUp(plan, '--dry-run'), '');
});

test('the widely copied admin policy works, and a missing right is named before any change', async () => {
  const all = '{ capabilities = ["create", "read", "update", "delete", "list", "sudo"] }';
  const rules = `path "auth/*" ${all}
path "sys/auth/*" { capabilities = ["create", "update", "delete", "sudo"] }
path "sys/auth" { capabilities = ["read"] }
path "sys/policies/acl" { capabilities = ["list"] }
path "sys/policies/acl/*" ${all}
path "sys/mounts" { capabilities = ["read"] }`;
  const plan = planOf('usual', { namespaces: ['shop'] });
  const weak = await administratorWith('weak', rules.replace('"delete", "sudo"', '"delete"'));
  const message = await refusal(() => weak.setsUp(plan));
  assert.deepEqual(
    message.match(/sys\/[^"]*/g),
    ['accounts', 'pods', 'pods/tune'].map((end) => `sys/auth/usual-${end}`),
  );
  await (await administratorWith('admin', rules)).setsUp(plan);
});
