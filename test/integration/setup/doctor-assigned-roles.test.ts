/** The doctor's view of groups, service accounts and the grants of every namespace, on a real server. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { SetupPlan } from '../../../src/cli/common/access/plan.ts';
import { systemClock as clock } from '../../../src/shared/base/clock.ts';
import { commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { changesIn, doctorComplaints, type World } from '../../support/doctor/after-setup.ts';
import { Administrator, planFor } from '../../support/setup.ts';
import { adviceIn, setupRig } from '../../support/setup-rig.ts';

const { vault, cluster, read, write, podOf } = await setupRig();
const plan: SetupPlan = {
  ...planFor(vault, cluster),
  folder: 'teams/{namespace}',
  namespaces: ['pay', 'shop'],
  databaseRoles: ['database'],
  grants: [
    { namespaces: ['*'], read: ['secret/shared/registry', 'pki/issue/all'], write: [] },
    { namespaces: ['pay'], read: ['secret/shared/mail'], write: [] },
    {
      namespaces: ['pay', 'shop'],
      serviceAccounts: ['ledger'],
      read: ['secret/private/ledger'],
      write: ['pki/issue/*'],
    },
  ],
  groups: [
    {
      name: 'previews',
      namespaces: ['pr-*'],
      folder: 'previews/web',
      read: ['database/creds/web.preview'],
      write: [],
    },
  ],
};
const administrator = new Administrator(vault);
await write('sys/mounts/database', { type: 'database' });
await write('sys/mounts/pki', { type: 'pki' });
await administrator.setsUp(plan);

const { changed, edited } = changesIn(vault);
const complaints = async (world: Partial<World> = {}, installed = plan) => {
  const visit = { keys: [cluster], rollouts: true, ...world } as const;
  return (await doctorComplaints(vault, administrator.folder, installed, visit)).join('\n');
};
const added = (name: string, path: string, capability = 'read') =>
  edited(name, (policy) => `${policy}\npath "${path}" { capabilities = ["${capability}"] }`);
const without = (name: string, word: string) =>
  edited(name, (policy) => policy.replaceAll(new RegExp(`^path.*${word}.*\n`, 'gm'), ''));
const login = (role: string, settings: object) =>
  changed(`auth/prod-accounts/role/${role}`, (data) => ({ ...data, ...settings }));
const withPolicies = (role: string, ...token_policies: string[]) =>
  changed(`auth/prod-pods/role/${role}/policies`, () => ({ token_policies }));

const { accessor } = await read('sys/auth/prod-pods');
const ROLE = `{{identity.entity.aliases.${String(accessor)}.metadata.role_name}}`;
const OWN_AND_NAMESPACE = ['prod-grants.sa_pay_ledger', 'prod-grants.pay'];

test('the doctor finds nothing wrong, and skips nothing', async () => {
  assert.equal(await complaints(), '');
});

type Faults = Readonly<Record<string, [() => Promise<AsyncDisposable>, RegExp]>>;

const REPAIRED_BY_APPLY: Faults = {
  "a group's missing role": [
    () => changed('auth/prod-pods/role/group_previews'),
    /^failed namespace-roles.grants group_previews: Vault has no such role/,
  ],
  'a missing login': [
    () => changed('auth/prod-accounts/role/sa_pay_ledger'),
    /^failed namespace-roles.assigned sa_pay_ledger: Vault has no role auth\/prod-accounts/,
  ],
  'a group that admits more namespaces': [
    () => login('group_previews', { bound_claims: { '/kubernetes.io/namespace': ['p*'] } }),
    /^failed namespace-roles.assigned group_previews: .* match p\*, but .* match pr-\* →/,
  ],
  'a missing policy for the role_id': [
    () => changed('sys/policies/acl/prod-role-id.group_previews'),
    /^failed namespace-roles.assigned group_previews: its pods get no role_id/,
  ],
  "a group's missing policy": [
    () => changed('sys/policies/acl/prod-grants.group_previews'),
    /^failed namespace-roles.grants group_previews: .* denied .*secret\/previews\/web\/\*/,
  ],
  "a service account's missing grant": [
    () => without('grants.sa_pay_ledger', 'private'),
    /^failed namespace-roles.grants sa_pay_ledger: its pods are denied secret\/private\/ledger/,
  ],
  "a service account's missing database roles": [
    () => without('grants.sa_pay_ledger', 'creds/pay'),
    /^warning namespace-roles.assigned sa_pay_ledger: .* no copy .* database\/creds\/pay\.\*/,
  ],
  'a missing grant of every namespace': [
    () => without('own-folder', 'registry'),
    /^failed namespace-roles.grants \*: .* secret\/shared\/registry/,
  ],
  "controllers that can't see the versions in a group's folder": [
    () => without('controllers', 'metadata/previews'),
    /^warning rollouts.metadata: .* secret\/metadata\/previews\/web/,
  ],
};

for (const [what, [plant, finding]] of Object.entries(REPAIRED_BY_APPLY)) {
  test(`the doctor reports only ${what}, and its remedy repairs that`, async () => {
    await plant();
    const found = await complaints();
    assert.match(found, finding);
    assert.match(found, /^[^\n]* → run kubernetes-vault apply[^\n]*$/);
    await administrator.setsUp(plan);
    assert.equal(await complaints(), '');
  });
}

const MADE_BY_HAND: Faults = {
  'a login for the whole namespace': [
    () =>
      login('sa_pay_ledger', {
        bound_subject: '',
        bound_claims: { '/kubernetes.io/namespace': 'pay' },
      }),
    /^failed namespace-roles.assigned sa_pay_ledger: .* says system:serviceaccount:pay:ledger →[^\n]*$/,
  ],
  'a login that gives more than the role_id': [
    () => added('role-id.sa_pay_ledger', 'secret/data/private/*'),
    /^warning namespace-roles.assigned sa_pay_ledger: .* alone gets read on secret\/data\/private\/\* →[^\n]*$/,
  ],
  'a login with a second policy': [
    () => login('group_previews', { token_policies: ['prod-role-id.group_previews', 'admin'] }),
    /^warning namespace-roles.assigned group_previews: .* alone gets the policy admin →[^\n]*$/,
  ],
  "a group that reads a team's folder": [
    () => added('grants.group_previews', 'secret/data/teams/pay/*'),
    /^warning namespace-roles.grants group_previews: it has read on secret\/data\/teams\/pay\/\*[^\n]*$/,
  ],
  "a namespace that reads its service account's secret": [
    () => withPolicies('pay', ...OWN_AND_NAMESPACE, 'prod-own-folder'),
    /^warning namespace-roles.grants pay: it has .*secret\/data\/private\/ledger[^\n]*$/,
  ],
  'a role without the policy of all namespaces': [
    () => withPolicies('sa_pay_ledger', ...OWN_AND_NAMESPACE),
    /^warning namespace-roles.assigned sa_pay_ledger: .* → add prod-own-folder to [^\n]*$/,
  ],
  "controllers that can read a group's folder": [
    () => added('controllers', 'secret/data/previews/web/*'),
    /^warning namespace-roles.excess: .* can read secrets[^\n]*$/,
  ],
};

for (const [what, [plant, finding]] of Object.entries(MADE_BY_HAND)) {
  test(`the doctor reports only ${what}`, async () => {
    await using _ = await plant();
    assert.match(await complaints(), finding);
  });
}

test('for a login that was bound to another service account, apply prints the command that repairs it', async () => {
  await login('sa_pay_ledger', { bound_subject: 'system:serviceaccount:pay:web' });
  assert.match(
    await complaints(),
    /admits system:serviceaccount:pay:web, .* → run kubernetes-vault apply/,
  );
  const { stderr } = await administrator.setsUp(plan).then(assert.fail, (error) => error);
  await administrator.types(adviceIn(stderr));
  assert.equal(await complaints(), '');
});

test("a new templated rule of the user's is reported until apply has copied it", async () => {
  await write('secret/data/previews/web/admin', { data: { key: 'value' } });
  const preview = await podOf('prod', 'group_previews');
  await added('own-folder', `secret/data/teams/${ROLE}/admin`, 'deny');
  await added('own-folder', `secret/metadata/teams/${ROLE}/*`, 'list');
  assert.ok(await preview.reads('secret/data/previews/web/admin'));
  assert.match(
    await complaints(),
    /^failed \S+ group_previews: .*deny on secret\/data\/previews\/web\/admin.* apply.*\nfailed \S+ sa_pay_ledger: .*deny on secret\/data\/teams\/pay\/admin/,
  );
  await administrator.setsUp(plan);
  assert.equal(await complaints(), '');
  assert.ok(!(await preview.reads('secret/data/previews/web/admin')));
});

test("a policy that is added to a namespace's role is reported until its service accounts have it", async () => {
  await write('sys/policies/acl/own', {
    policy: 'path "secret/data/a" { capabilities = ["deny"] }',
  });
  await withPolicies('pay', 'prod-grants.pay', 'prod-own-folder', 'own');
  assert.match(
    await complaints(),
    /^warning \S+ sa_pay_ledger: it is missing the policy own,[^\n]*$/,
  );
  await administrator.setsUp(plan);
  assert.equal(await complaints(), '');
});

test("the guide revokes a namespace's tokens with those of its service accounts, and a group's", async () => {
  const page = readFileSync(
    new URL('../../../docs/how-to/leaked-secret.md', import.meta.url),
    'utf8',
  );
  const commands = commandsIn(sectionOf(page, "Revoke a namespace's tokens"));
  const roles = ['shop', 'sa_shop_ledger', 'sa_pay_ledger', 'group_previews'];
  const pods = await Promise.all(roles.map((role) => podOf('prod', role)));
  const aliveAfter = async (namespace: string) => {
    await administrator.types(commands.replace('namespace=shop', `namespace=${namespace}`));
    const areAlive = await Promise.all(pods.map((pod) => pod.reads('auth/token/lookup-self')));
    return roles.filter((_, at) => areAlive[at]);
  };
  assert.deepEqual(await aliveAfter('group'), roles);
  assert.deepEqual(await aliveAfter('shop'), ['sa_pay_ledger', 'group_previews']);
  assert.deepEqual(await aliveAfter('group_previews'), ['sa_pay_ledger']);
});

test('a group that only Vault has is reported, and so is a pod whose role is gone', async () => {
  assert.match(
    await complaints({ roles: { groups: [] } }),
    /^warning namespace-roles.grants group_previews: namespaceRoles.groups has no such group[^\n]*$/,
  );
  assert.match(
    await complaints({ which: { clock, inUse: new Set(['sa_pay_gone', 'sa_pay_ledger']) } }),
    /^warning namespace-roles.grants sa_pay_gone: .* → re-create the pod[^\n]*$/,
  );
});

test("a service account's role that has outlasted its grants passes", async () => {
  const fewer = { ...plan, grants: plan.grants?.filter((grant) => !grant.serviceAccounts) ?? [] };
  assert.match(
    await complaints({}, fewer),
    /^warning \S+ sa_pay_ledger: it has .*private\/ledger/m,
  );
  await administrator.setsUp(fewer, '--as-given');
  await read('auth/prod-pods/role/sa_pay_ledger');
  assert.equal(await complaints({}, fewer), '');
});
