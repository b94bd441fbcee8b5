/** What the script keeps of the roles that exist, and which ones make it stop. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterFor } from '../../../support/cleanup.ts';
import { commandsIn } from '../../../support/docs/markdown.ts';
import { quoting } from '../../../support/quoting.ts';
import { Administrator } from '../../../support/setup.ts';
import {
  adviceIn,
  commandIn,
  formatting,
  fromManual,
  granting,
  setupRig,
} from '../../../support/setup-rig.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const { vault, planOf, read, write, changesNothing, refusal, podOf, store } = await setupRig();
await Promise.all(
  ['moved/apps/shop/db', 'moved/shop/db'].map((path) => store(`secret/data/${path}`)),
);

test('what the administrator has added is kept, or the script says what it would undo', async () => {
  const administrator = new Administrator(vault);
  const plan = planOf('kept', { namespaces: ['shop'] });
  await administrator.setsUp(plan);
  const config = 'auth/kept-accounts/config';
  const controllers = 'auth/kept-accounts/role/controllers';
  const roleId = 'auth/kept-accounts/role/role-id';
  const hardened = {
    token_bound_cidrs: ['127.0.0.0/8'],
    token_period: 1200,
    token_policies: ['kept-controllers', 'pki'],
  };
  await write(controllers, { role_type: 'jwt', ...hardened });
  const claims = { '/kubernetes.io/namespace': ['shop'], sub: 'system:*' };
  await write(roleId, { role_type: 'jwt', bound_claims_type: 'glob', bound_claims: claims });
  await write(config, {
    jwt_validation_pubkeys: [tokenIssuer().publicKeyPem],
    bound_issuer: 'theirs',
  });
  const otherIssuer = await refusal(() => administrator.setsUp(plan));
  assert.match(otherIssuer, /has bound_issuer "theirs"/);
  await administrator.types(adviceIn(otherIssuer));
  const bound_issuer = plan.cluster.issuer;
  await write(config, { ...(await read(config)), bound_issuer });
  const wider = { ...plan, namespaces: ['shop', 'team-*'] };
  await administrator.setsUp(wider);
  assert.partialDeepStrictEqual(await read(controllers), hardened);
  assert.partialDeepStrictEqual(await read(config), {
    bound_issuer,
    jwt_validation_pubkeys: plan.cluster.keys,
  });
  const bound_claims = { ...claims, '/kubernetes.io/namespace': wider.namespaces };
  assert.partialDeepStrictEqual(await read(roleId), { bound_claims, bound_claims_type: 'glob' });

  await write(roleId, { role_type: 'jwt', bound_claims_type: 'glob', token_type: 'service' });
  const undone = await refusal(() => administrator.setsUp(wider));
  assert.match(undone, /has token_type "service"/);
  await administrator.types(adviceIn(undone));
  const opened = await refusal(() => administrator.setsUp(planOf('kept')));
  assert.match(
    opened,
    quoting('src/cli/common/configure/roles.ts', 'only to these namespaces', /.*team-\*/),
  );
  await administrator.setsUp(planOf('kept', { namespaces: ['*'] }));
  const forAll = { ...claims, '/kubernetes.io/namespace': ['*'] };
  assert.deepEqual((await read(roleId))['bound_claims'], forAll);
  // A file without the line says the same.
  await changesNothing(() => administrator.setsUp(planOf('kept')));
});

test('a namespace’s role whose secret_ids have no limit gets no grant', async () => {
  const administrator = new Administrator(vault);
  await administrator.setsUp(planOf('unlimited'));
  await write('auth/unlimited-pods/role/shop', { token_policies: 'unlimited-own-folder' });
  assert.match(
    await refusal(() => administrator.setsUp(planOf('unlimited', granting('secret/mail')))),
    quoting('src/cli/common/configure/roles.ts', /role\/shop /, 'has no limit in'),
  );
});

test('a new layout waits until unlisted namespaces have no role, and keeps the old folder readable', async () => {
  const administrator = new Administrator(vault);
  using _ = await clusterFor(administrator);
  await administrator.setsUp(planOf('prod', { folder: 'moved/apps', namespaces: ['*'] }));
  await administrator.types(formatting('prod-own-folder'));
  const [shop, unlisted] = [await podOf('prod', 'shop'), await podOf('prod', 'apps')];
  const plan = planOf('prod', { folder: 'moved/{namespace}', namespaces: ['shop'] });
  const moving = commandIn(await refusal(() => administrator.setsUp(plan)));
  const message = await refusal(() => administrator.types(moving));
  assert.match(message, quoting('src/cli/common/configure/roles.ts', 'not listed:', / apps\n/));
  await administrator.types(`${adviceIn(message).trim()} --yes`);
  await administrator.types(moving);
  const [earlier, current] = ['secret/data/moved/apps/shop/db', 'secret/data/moved/shop/db'];
  assert.equal(await unlisted.reads(earlier), false);
  assert.deepEqual([await shop.reads(earlier), await shop.reads(current)], [true, true]);
  await administrator.types(commandsIn(fromManual('Revoke access to the old folder', 'prod')));
  assert.equal(await administrator.setsUp(plan, '--dry-run'), '');
  assert.deepEqual([await shop.reads(earlier), await shop.reads(current)], [false, true]);
});

test('an installation with named AppRoles gets its helm command once the controllers keep their rights', async () => {
  const administrator = new Administrator(vault);
  administrator.folder.write(
    'values.yaml',
    'watchNamespace: old\nauthorization:\n  allowAll: true\n',
  );
  await write('sys/policies/acl/kubernetes-vault', { policy: '# theirs' });
  const run = () => administrator.setsUp(planOf('named'));
  assert.match(
    await refusal(run),
    quoting('src/cli/common/configure/legacy-values.ts', 'would widen', / .*: watchNamespace\n/),
  );
  administrator.folder.write('values.own.yaml', 'watchNamespace: old\n');
  await administrator.types(adviceIn(await refusal(run)));
  assert.match(await run(), /-f values.yaml -f values.setup.yaml -f values.own.yaml/);
  const { token_policies } = await read('auth/named-accounts/role/controllers');
  assert.deepEqual(token_policies, ['named-controllers', 'kubernetes-vault']);
  assert.deepEqual(administrator.values().vault.auth.token, {
    existingSecret: '',
  });
});
