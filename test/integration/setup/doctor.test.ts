/** The doctor with the controllers' own login, in a Vault that the real script has set up. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { COMMAND_MARK } from '../../../src/cli/common/access/marks.ts';
import { systemClock as clock } from '../../../src/shared/base/clock.ts';
import { parseRoleName } from '../../../src/shared/wire/role-name.ts';
import { commandsIn, sectionOf } from '../../support/docs/markdown.ts';
import { changesIn, doctorComplaints, type World } from '../../support/doctor/after-setup.ts';
import { assertFinds } from '../../support/installation/doctor.ts';
import { shared } from '../../support/installation/shared.ts';
import { AdminClient } from '../../support/real/admin-client.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const [cluster, rotated] = [tokenIssuer(), tokenIssuer()];
const plan = planFor(vault, cluster);
const administrator = new Administrator(vault);
await kvOn(vault);
await administrator.setsUp(plan);

const complaints = (world: Partial<World> = {}) =>
  doctorComplaints(vault, administrator.folder, plan, { keys: [cluster], ...world });
const { changed, edited, created } = changesIn(vault);
const granted = (path: string, capability: string) =>
  edited('controllers', (policy) => `${policy}path "${path}" { capabilities = ["${capability}"] }`);

test('the doctor finds nothing wrong after the script, and skips nothing', async () => {
  assert.deepEqual(await complaints(), []);
});

test('the doctor accepts a role to which an administrator has given other policies and limits', async () => {
  const own = { token_policies: 'a,b', token_period: 0, token_ttl: '1h', secret_id_num_uses: 2 };
  await using _ = await created('shop.ledger', own);
  assert.deepEqual(await complaints(), []);
});

test('the doctor names ten roles, starts with those in use, says when it has run out of time, and can look at one role alone', async () => {
  await using roles = new AsyncDisposableStack();
  roles.use(await created('a', {}));
  for (let n = 10; n < 22; n += 1) roles.use(await created(`b${n}`, { secret_id_ttl: 0 }));
  assertFinds(await complaints(), /b19 \(its secret_ids never expire\), and 2 more →/);
  const advancing = (step: number, ...inUse: string[]) => {
    let now = 0;
    return { which: { clock: { ...clock, now: () => (now += step) }, inUse: new Set(inUse) } };
  };
  assertFinds(await complaints(advancing(15_000)), /^skipped .* time for only 1 of 13 roles/);
  assertFinds(await complaints(advancing(8_000)), /^warning .*: b10 .* others: .* only 2 of 13/);
  assertFinds(await complaints(advancing(15_000, 'b21')), /^warning .*: b21 .* only 1 of 13/);
  const only = (role: string) => complaints({ which: { clock, only: parseRoleName(role) } });
  assertFinds(await only('b21'), /never create: b21 \(its secret_ids never expire\) →/);
  assert.deepEqual([await only('a'), await only('not-yet-created')], [[], []]);
});

for (const limit of ['allowed_parameters', 'required_parameters', 'denied_parameters']) {
  test(`the doctor prints the ${limit} that a rule lacks, ready to paste`, async () => {
    const line = new RegExp(`${limit} +=.*`);
    await using _ = await edited('controllers', (policy) => policy.replace(line, '# HERE'));
    const [advice = ''] = line.exec((await complaints()).join('\n')) ?? [];
    await using _repaired = await edited('controllers', (policy) =>
      policy.replace('# HERE', advice),
    );
    assert.deepEqual(await complaints(), []);
  });
}

test('the doctor warns of a copy of the keys of an outside issuer, unless the copy was chosen', async () => {
  const issuer = 'https://oidc.example/\x1b[2J';
  assert.match(
    (await complaints({ issuer })).join('\n'),
    /^warning namespace-roles\.keys: .* issuer https:\/\/oidc\.example\/\\x1b\[2J is outside .* apply -f access\.yaml --copy-keys$/,
  );
  assert.deepEqual(await complaints({ issuer: 'https://kubernetes.default.svc' }), []);
  assert.deepEqual(await complaints({ issuer, roles: { managedBy: 'terraform' } }), []);
  await using _ = await edited(
    'controllers',
    (policy) => `${COMMAND_MARK}kubernetes-vault setup --copy-keys\n${policy}`,
  );
  assert.deepEqual(await complaints({ issuer }), []);
});

test('the doctor accepts database-roles, and reports a missing engine or rule', async () => {
  const withKey = { ...plan, databaseRoles: ['database'] };
  const found = async () =>
    (
      await doctorComplaints(vault, administrator.folder, withKey, {
        keys: [cluster],
        rollouts: true,
      })
    ).join('\n');
  const remedy = '→ if access.yaml lists database under database-roles, run kubernetes-vault apply';
  await vault.request('POST', 'sys/mounts/database', { type: 'database' });
  assert.match(
    await found(),
    new RegExp(
      `^warning namespace-roles.database-roles database: .* database/creds/NAMESPACE.APP .*${remedy}.*\nwarning rollouts.leases database: .*${remedy}.*$`,
    ),
  );
  // These put both policies back at the end.
  await using _folder = await edited('own-folder', (policy) => policy);
  await using _controllers = await edited('controllers', (policy) => policy);
  await administrator.setsUp(withKey);
  assert.equal(await found(), '');
  await vault.request('DELETE', 'sys/mounts/database');
  assert.match(
    await found(),
    /^warning namespace-roles\.database-roles database: Vault has no .*$/,
  );
});

const LOGIN = 'auth/prod-accounts/role/role-id';
const FAULTS: Readonly<
  Record<string, [Partial<World> | (() => Promise<AsyncDisposable>), RegExp]>
> = {
  'a new key of the cluster': [
    { keys: [cluster, rotated] },
    /^failed namespace-roles\.keys: the cluster has rotated its keys.* → run kubernetes-vault apply/,
  ],
  'a key that the cluster has retired': [
    () =>
      changed('auth/prod-accounts/config', (data) => ({
        ...data,
        jwt_validation_pubkeys: [cluster.publicKeyPem, rotated.publicKeyPem],
      })),
    /^warning namespace-roles\.keys: Vault still trusts/,
  ],
  'a wrong audience': [
    { roles: { audience: 'vault' } },
    /^failed namespace-roles\.login: .* audience vault, but .* accepts kubernetes-vault → correct/,
  ],
  'no role for the pods’ login': [
    () => changed(LOGIN),
    /^failed namespace-roles\.login: Vault has no role auth\/prod-accounts\/role\/role-id/,
  ],
  'a login that is not named by the namespace': [
    () => changed(LOGIN, (data) => ({ ...data, user_claim: 'sub' })),
    /^failed namespace-roles\.login: .* user_claim/,
  ],
  'no policy for the folders': [
    () => changed('sys/policies/acl/prod-own-folder'),
    /^failed namespace-roles\.policy prod-own-folder: Vault has no such policy/,
  ],
  'no policy for the role_ids': [
    () => changed('sys/policies/acl/prod-own-role-id'),
    /^failed namespace-roles\.policy prod-own-role-id: Vault has no such policy/,
  ],
  'a policy for a former mount': [
    () => edited('own-role-id', (policy) => policy.replace(/auth_jwt_\w+/g, 'auth_jwt_0')),
    /^failed namespace-roles\.policy prod-own-role-id: it has no rule/,
  ],
  'another folder than the policy’s': [
    { roles: { folder: 'kv/apps' } },
    /^failed namespace-roles\.policy prod-own-folder: it has no rule .* in kv\/apps/,
  ],
  'controllers that may not create roles': [
    () => edited('controllers', (policy) => policy.replace('"create"', '"list"')),
    /^failed namespace-roles\.rights: .* has no permission to create roles →/,
  ],
  'controllers that may read one secret': [
    () => granted('secret/data/apps/shop/db', 'read'),
    /^warning namespace-roles\.excess: .* read secrets → remove "read" on secret\/data\/apps\/shop\/db/,
  ],
  'controllers that may read some role_ids': [
    () => granted('auth/prod-pods/role/team-*', 'read'),
    /^warning namespace-roles\.excess: .* learn a role_id/,
  ],
  'controllers that may read entities': [
    () => granted('identity/*', 'read'),
    /^warning namespace-roles\.excess: .* learn a role_id/,
  ],
  'controllers that may change roles': [
    () => edited('controllers', (policy) => policy.replace('"create"', '"create", "update"')),
    /^warning namespace-roles\.excess: .* change a role/,
  ],
  'controllers that may create any role': [
    () => edited('controllers', (policy) => policy.replace(/allowed_parameters.*/, '')),
    /^warning namespace-roles\.excess: .* create roles with other policies/,
  ],
  'controllers that may give roles a second policy': [
    () => edited('controllers', (policy) => policy.replace('folder"]]', 'folder"], "admin"]')),
    /^warning namespace-roles\.excess: .* create roles with other policies/,
  ],
  'controllers that may give roles a second policy in a list': [
    () => edited('controllers', (policy) => policy.replace('folder"]]', 'folder"], ["admin"]]')),
    /^warning namespace-roles\.excess: .* create roles with other policies/,
  ],
  'controllers that may leave out a parameter': [
    () => edited('controllers', (policy) => policy.replace(', "secret_id_ttl"]', ']')),
    /^warning namespace-roles\.excess: .* never expire and can be reused → .* required_parameters/,
  ],
  'controllers that may send an empty list': [
    () => edited('controllers', (policy) => policy.replace('ttl = ["", []]', 'ttl = [""]')),
    /^warning namespace-roles\.excess: .* on Vault 1\.21 or later → .* denied_parameters/,
  ],
  'a role with eternal secret_ids': [
    () => created('shop', { secret_id_ttl: 0 }),
    /^warning namespace-roles\.shape: .*: shop \(its secret_ids never expire\) →/,
  ],
  'a role with reusable secret_ids': [
    () => created('shop.ledger', { secret_id_num_uses: 0 }),
    /^warning namespace-roles\.shape: .*: shop\.ledger \(its secret_ids can be reused\) →/,
  ],
  'a role without a policy and a period': [
    () => created('shop', { token_policies: '', token_period: '' }),
    /^warning namespace-roles\.shape: .*: shop \(it has no policy, its tokens have no period or TTL\) →/,
  ],
  'a policy of the controllers that it cannot read': [
    () =>
      changed('auth/prod-accounts/role/controllers', (data) => ({
        ...data,
        token_policies: ['prod-controllers', 'more'],
      })),
    /^skipped namespace-roles\.excess: .* has no permission to read its policy more/,
  ],
};

for (const [what, [fault, finding]] of Object.entries(FAULTS)) {
  test(`the doctor reports ${what}, and nothing else`, async () => {
    await using _ = typeof fault === 'function' ? await fault() : undefined;
    const found = await complaints(typeof fault === 'function' ? {} : fault);
    assertFinds(found, finding);
    assert.equal(found.length, 1, found.join('\n'));
  });
}

function follow(heading: string): Promise<string> {
  const page = readFileSync(
    new URL('../../../docs/how-to/leaked-secret.md', import.meta.url),
    'utf8',
  );
  return administrator.types(commandsIn(sectionOf(page, heading)));
}

/** Both keys of a role, and a token that they have got. */
async function loggedIn(role: string) {
  type Answer = { data: Record<string, string>; auth: { client_token: string } };
  const path = `auth/prod-pods/role/${role}`;
  const { role_id } = (await vault.request<Answer>('GET', `${path}/role-id`)).data;
  const { secret_id } = (await vault.request<Answer>('POST', `${path}/secret-id`, {})).data;
  const client = new AdminClient(`${vault.addr}/v1/`, {});
  const logIn = (roleId = role_id) =>
    client.request<Answer>('POST', 'auth/prod-pods/login', { role_id: roleId, secret_id });
  const token = (await logIn()).auth.client_token;
  return { logIn, lookUp: () => vault.requestAs(token, 'GET', 'auth/token/lookup-self') };
}

test('the doctor finds the policy of 1.0.0-alpha.5, and the guide leads from there to a clean Vault', async () => {
  await edited('controllers', (policy) =>
    policy
      .replace(/.*denied_parameters.*/, '')
      .replace(/# Let the doctor check the shape.*\n(path.*\n)+/, ''),
  );
  await created('shop', { secret_id_ttl: '', secret_id_num_uses: '' });
  await using _ = await created('shop-eu', {});
  const [thief, neighbor] = [await loggedIn('shop'), await loggedIn('shop-eu')];
  const before = await complaints();
  assertFinds(
    before,
    /^warning namespace-roles\.excess: .* Vault 1\.21 or later → run kubernetes-vault apply/,
  );
  assertFinds(
    before,
    /^skipped namespace-roles\.shape: the token has no permission to read .* run kubernetes-vault apply/,
  );

  await administrator.setsUp(plan);
  assert.match(
    (await complaints()).join('\n'),
    /^warning namespace-roles\.shape: .*: shop \([^\n]*$/,
  );
  assert.match(
    await follow('List the roles'),
    /^shop: secret_id_num_uses +0\nshop: secret_id_ttl +0s\n$/,
  );
  await follow('Delete the role');
  await follow("Revoke a namespace's tokens");

  await using _again = await created('shop', {});
  const { data } = await vault.request<{ data: { role_id: string } }>(
    'GET',
    'auth/prod-pods/role/shop/role-id',
  );
  await assert.rejects(thief.logIn(data.role_id), { status: 400 });
  await assert.rejects(thief.lookUp(), { status: 403 });
  await neighbor.lookUp();
  assert.deepEqual(await complaints(), []);
});

test('after an upgrade, the controllers’ former policy fails no check, and still shows a wrong rule', async () => {
  await using _ = await edited('controllers', (policy) =>
    policy.replace(/^path "(?:sys\/mounts|.*grants\.\*)".*\n/gm, ''),
  );
  const found = await doctorComplaints(vault, administrator.folder, plan, {
    keys: [cluster],
    rollouts: true,
  });
  assert.match(found.join('\n'), /^skipped namespace-roles\.rules: .* sys\/mounts[^\n]*$/);
  await using _v1 = await edited('own-folder', (policy) => policy.replace('/data/', '/'));
  assertFinds(await complaints(), /^failed namespace-roles\.policy .* is KV version 2/);
});

test('when a rotation has locked out the controllers too, the doctor says so', async () => {
  const found = await complaints({ keys: [rotated] });
  assertFinds(
    found,
    /^failed vault\.token: .* has rotated its keys.* → run kubernetes-vault apply/,
  );
});

test('the doctor reports lockout and a missing mount, and its remedy repairs both', async () => {
  const lockout = { user_lockout_config: { lockout_disable: false } };
  await vault.request('POST', 'sys/auth/prod-pods/tune', lockout);
  assertFinds(
    await complaints(),
    /^warning namespace-roles\.lockout: user lockout is enabled at auth\/prod-pods/,
  );
  await vault.request('DELETE', 'sys/auth/prod-pods');
  assertFinds(
    await complaints(),
    /^failed namespace-roles\.mount auth\/prod-pods: Vault has no auth/,
  );
  await administrator.setsUp(plan);
  assert.deepEqual(await complaints(), []);
});
