/** The doctor's view of layouts, grants and engines, with the controllers' own login on a real server. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { capabilitiesOn } from '../../../../src/cli/common/access/policy-matching.ts';
import { parsePolicy } from '../../../../src/cli/common/access/policy-parser.ts';
import { changesIn, doctorComplaints } from '../../../support/doctor/after-setup.ts';
import { assertFinds } from '../../../support/installation/doctor.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { restoreSetup, storedText } from '../../../support/stored.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

const vault = await shared(startOpenBao());
const cluster = tokenIssuer();
const grants = [
  { namespaces: ['shop', 'billing'], read: ['secret/shared/mail', 'legacy/pay/*'], write: [] },
  { namespaces: ['shop'], read: [], write: ['pki/issue/shop'] },
];
const plan: SetupPlan = {
  ...planFor(vault, cluster),
  folder: '{namespace}',
  namespaces: ['shop', 'billing', 'blog', 'team-*'],
  engines: { legacy: 1 },
  grants,
};
const administrator = new Administrator(vault);
await kvOn(vault);
await kvOn(vault, 'legacy', 1);
await vault.request('POST', 'sys/mounts/pki', { type: 'pki' });
await administrator.setsUp(plan);

const { changed, edited, created } = changesIn(vault);
const complaints = (roles = {}) =>
  doctorComplaints(vault, administrator.folder, plan, { keys: [cluster], roles, rollouts: true });
const added = (name: string, path: string, capability = 'read') =>
  edited(name, (policy) => `${policy}\npath "${path}" { capabilities = ["${capability}"] }`);
const withPolicies = (role: string, ...token_policies: string[]) =>
  changed(`auth/prod-pods/role/${role}/policies`, () => ({ token_policies }));
const bound = (...namespaces: string[]) =>
  changed('auth/prod-accounts/role/role-id', (data) => ({
    ...data,
    bound_claims: namespaces.length === 0 ? {} : { '/kubernetes.io/namespace': namespaces },
  }));

/** Replaces a KV engine with one of the other version, until the result is disposed. */
async function mountedAgain(mount: string, version: 1 | 2) {
  const mountAs = async (chosen: number) => {
    await vault.request('DELETE', `sys/mounts/${mount}`);
    await kvOn(vault, mount, chosen);
  };
  await mountAs(version);
  return { [Symbol.asyncDispose]: () => mountAs(3 - version) };
}

type Answer = { data: Record<string, string>; auth: { client_token: string } };
const { accessor } = (await vault.request<Answer>('GET', 'sys/auth/prod-pods')).data;
const ROLE = `{{identity.entity.aliases.${accessor}.metadata.role_name}}`;

test('the doctor finds nothing wrong with a layout and grants, and skips nothing', async () => {
  assert.deepEqual(await complaints(), []);
});

test('policies that give the same in other words pass', async () => {
  const spaced = ROLE.replace('{{', '{{ ').replace('}}', ' }}');
  const read = { capabilities: ['read'] };
  await using _json = await edited('own-folder', () =>
    JSON.stringify({
      path: [{ [`/secret/data/${spaced}/*`]: read }, { [`secret/+/${ROLE}`]: read }],
    }),
  );
  await using _hcl = await edited(
    'grants.billing',
    () => `/* path "secret/*" { policy = "read" } */
      path "secret/data/shared/mail" {
        comment = <<TEXT
path "sys/*" { policy = "sudo" }
TEXT
        capabilities = [
          "read", // path "pki/*" {
        ]
      }
      path "legacy/pay/*" { "capabilities" = ["read"] }`,
  );
  await using _own = await added('own-folder', `pki/issue/${ROLE}.*`, 'update');
  assert.deepEqual(await complaints(), []);
});

type Fault = object | (() => Promise<AsyncDisposable>);
const FAULTS: Readonly<Record<string, [Fault, ...RegExp[]]>> = {
  'a rule that is only in a comment': [
    () => edited('own-folder', (policy) => policy.replaceAll('\npath', '\n# path')),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^failed namespace-roles\.policy prod-own-folder: /,
      'it has no rule',
    ),
  ],
  'a more specific rule that takes the folder away': [
    () => added('own-folder', `secret/data/${ROLE}/+`, 'list'),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^failed namespace-roles\.policy prod-own-folder: /,
      'it has no rule',
    ),
  ],
  'a folder’s policy for a former mount': [
    () => edited('own-folder', (policy) => policy.replace(/auth_approle_\w+/g, 'auth_approle_0')),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^failed namespace-roles\.policy prod-own-folder: .* \(auth_approle_0 /,
      'is not the accessor',
    ),
  ],
  'an added rule for a former mount': [
    () => added('own-folder', `pki/issue/${ROLE.replace(`${accessor}`, 'auth_approle_0')}`),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^warning namespace-roles\.rules prod-own-folder: .* pki\/issue\/.* /,
      'is not the accessor',
    ),
  ],
  'a rule for an engine that is not mounted': [
    () => added('own-folder', `database/creds/${ROLE}.*`),
    quoting(
      'src/cli/doctor/vault/engines.ts',
      /^warning namespace-roles\.rules prod-own-folder: .* \(/,
      'no engine is mounted there',
      /\)/,
    ),
  ],
  'a rule that lacks the data/ of KV 2': [
    () => added('grants.shop', 'secret/shared/sms'),
    /^warning namespace-roles\.rules shop: .* secret\/shared\/sms \(.* below secret\/data\/\)/,
  ],
  'a folder’s engine that now has version 1': [
    () => mountedAgain('secret', 1),
    quoting(
      'src/cli/doctor/vault/engines.ts',
      /^failed namespace-roles\.policy prod-own-folder: .* /,
      'is KV version',
      / 1/,
    ),
    /^failed namespace-roles\.grants shop: .* secret\/shared\/mail .* apply -f access\.yaml$/,
    /^failed namespace-roles\.grants billing/,
    quoting(
      'src/cli/doctor/vault/controllers-rights.ts',
      /^warning namespace-roles\.excess: .* /,
      'read secrets',
    ),
    /^skipped rollouts\.metadata/,
  ],
  'a grant’s engine that now has version 2': [
    () => mountedAgain('legacy', 2),
    /^failed namespace-roles\.grants shop: .* legacy\/pay\/\* .* apply -f access\.yaml$/,
    /^failed namespace-roles\.grants billing/,
    /^warning rollouts\.metadata: .* legacy\/metadata\/pay\/\*/,
  ],
  'a KV secret that all namespaces get': [
    () => added('own-folder', 'secret/data/shared/sms'),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^warning namespace-roles\.shared prod-own-folder: /,
      'every namespace gets',
      / read on .* \{ namespaces: \[NAMESPACE\], read: \['secret\/shared\/sms'\] \}/,
    ),
  ],
  'a PKI role that all namespaces get': [
    () => added('own-folder', 'pki/issue/shop', 'update'),
    /^warning namespace-roles\.shared .* write: \['pki\/issue\/shop'\]/,
  ],
  'a rule for all namespaces that no grant can replace': [
    () => added('own-folder', 'secret/data/shared/*', 'update'),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^warning namespace-roles\.shared .* → /,
      'no grant can give this',
    ),
  ],
  'a template that gives shop the folder of shop-eu': [
    () => added('own-folder', `secret/data/${ROLE}*`),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^warning namespace-roles\.shared .* /,
      'belongs to another namespace',
    ),
  ],
  'a secret that a service account token alone reads': [
    () => added('own-role-id', 'secret/data/shared/mail'),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^warning namespace-roles\.shared prod-own-role-id: .* → /,
      'remove the rule',
    ),
  ],
  'a folder that a service account token alone reads': [
    () => added('own-role-id', 'secret/data/{{identity.entity.name}}/*'),
    quoting(
      'src/cli/doctor/vault/shared-policies.ts',
      /^warning namespace-roles\.shared prod-own-role-id: .* → /,
      'remove the rule',
    ),
  ],
  'a grant that Vault lacks': [
    () => edited('grants.shop', (policy) => policy.replace(', "update"', '')),
    quoting(
      'src/cli/doctor/vault/grants.ts',
      /^failed namespace-roles\.grants shop: /,
      'its pods are denied',
      / pki\/issue\/shop → run kubernetes-vault apply -f access\.yaml$/,
    ),
  ],
  'a grant that the configuration lacks': [
    { grants: grants.slice(0, 1) },
    quoting(
      'src/cli/doctor/vault/grants.ts',
      /^warning namespace-roles\.grants shop: /,
      'it has',
      / read and update on pki\/issue\/shop/,
      ', which',
    ),
  ],
  'a grant that is wider than configured': [
    () => edited('grants.billing', (policy) => policy.replace('mail', 'mail*')),
    quoting(
      'src/cli/doctor/vault/grants.ts',
      /^warning namespace-roles\.grants billing: /,
      'it has',
      / read on secret\/data\/shared\/mail\*/,
      ', which',
    ),
  ],
  'a role with the grants of another namespace': [
    () => created('blog', { token_policies: 'prod-own-folder,prod-grants.billing' }),
    /^warning namespace-roles\.grants blog: it has read on .* prod-grants\.billing$/,
  ],
  'a role that lacks the policy with its grants': [
    () => withPolicies('shop', 'prod-own-folder'),
    quoting(
      'src/cli/doctor/vault/grants.ts',
      /^failed namespace-roles\.grants shop: /,
      'the role is missing the policy',
      / prod-grants\.shop.* restart/,
    ),
  ],
  'a role that may have its grants from a policy that the doctor cannot read': [
    () => withPolicies('shop', 'prod-own-folder', 'other'),
    quoting(
      'src/cli/doctor/vault/grants.ts',
      /^warning namespace-roles\.grants shop: .* /,
      'unless the policy',
      / other /,
      'allows that',
    ),
  ],
  'a grant for a namespace without a role, in the words for Terraform': [
    { managedBy: 'terraform', grants: [...grants, { namespaces: ['blog'], write: ['pki/x'] }] },
    quoting(
      'src/cli/doctor/vault/grants.ts',
      /^failed namespace-roles\.grants blog: /,
      'Vault has no such role',
      /.* → .* --output terraform > printed/,
    ),
    /^warning rollouts\.leases: .* pki\/x, .* --output terraform > printed/,
  ],
  'a login without the list of namespaces': [
    () => bound(),
    quoting(
      'src/cli/doctor/vault/listed-namespaces.ts',
      /^warning namespace-roles\.namespaces: .* /,
      'no list in bound_claims',
    ),
  ],
  'a login that leaves out a pattern': [
    () => bound('shop', 'b*g', 'team-eu'),
    quoting(
      'src/cli/doctor/vault/listed-namespaces.ts',
      /^warning namespace-roles\.namespaces: .* /,
      'leave out',
      / team-\*,/,
    ),
  ],
  'a login that leaves out an exact name': [
    () => bound('shop', 'billing', 'team-*'),
    quoting(
      'src/cli/doctor/vault/listed-namespaces.ts',
      /^failed namespace-roles\.namespaces: .* /,
      'leave out',
      / blog,/,
    ),
  ],
  'a login that admits more namespaces': [
    () => bound('shop*', 'billing', 'blog', 'team-*'),
    /^warning namespace-roles\.namespaces: .* admit shop\*,/,
  ],
  'a role of a namespace that is not listed': [
    () => created('shared.app', {}),
    quoting(
      'src/cli/doctor/vault/listed-namespaces.ts',
      /^warning namespace-roles\.namespaces: .* /,
      'not listed',
      /.*: shared\.app →/,
    ),
  ],
  'controllers that cannot see the versions of a granted secret': [
    () => edited('controllers', (policy) => policy.replace(/.*metadata\/shared.*/, '')),
    quoting(
      'src/cli/doctor/vault/metadata-rights.ts',
      /^warning rollouts\.metadata: .* /,
      'has no permission to read',
      / secret\/metadata\/shared\/mail/,
      ', so',
    ),
  ],
  'controllers that may read a granted secret': [
    () => added('controllers', 'legacy/pay/card'),
    quoting(
      'src/cli/doctor/vault/controllers-rights.ts',
      /^warning namespace-roles\.excess: .* /,
      'read secrets',
      / → remove "read" on legacy\/pay\/card/,
    ),
  ],
  'controllers that may change grants': [
    () => added('controllers', 'sys/policies/acl/prod-grants.*', 'update'),
    quoting(
      'src/cli/doctor/vault/controllers-rights.ts',
      /^warning namespace-roles\.excess: .* /,
      'change the grants',
    ),
  ],
};

for (const [what, [fault, ...findings]] of Object.entries(FAULTS)) {
  test(`the doctor reports ${what}, and nothing else`, async () => {
    await using _ = typeof fault === 'function' ? await fault() : undefined;
    const found = await complaints(typeof fault === 'function' ? {} : fault);
    for (const finding of findings) assertFinds(found, finding);
    assert.equal(found.length, findings.length, found.join('\n'));
  });
}

test('the remedy for a rule that the controllers lack suits what manages Vault', async () => {
  await using _ = await edited('controllers', (policy) => policy.replace(/.*renew-accessor.*/, ''));
  assertFinds(
    await complaints(),
    /^failed vault\.keep-alive: .* → run kubernetes-vault apply -f access\.yaml$/,
  );
  assertFinds(
    await complaints({ managedBy: 'terraform' }),
    /^failed vault\.keep-alive: .* → run .* --output terraform > printed/,
  );
});

test("Terraform's remedy names the version of a grant's engine", async () => {
  await using _ = await mountedAgain('legacy', 2);
  assertFinds(
    await complaints({ managedBy: 'terraform' }),
    /^failed namespace-roles\.grants shop: .* engines: \{legacy: 2\}/,
  );
});

test('with Terraform, the doctor prints a command that turns lockout off', async () => {
  const lockout = { user_lockout_config: { lockout_disable: false } };
  await vault.request('POST', 'sys/auth/prod-pods/tune', lockout);
  const [finding = ''] = await complaints({ managedBy: 'terraform' });
  assert.match(finding, /^warning namespace-roles\.lockout: /);
  await administrator.types(finding.replace(/.* → /, ''));
  assert.deepEqual(await complaints(), []);
});

test('a role may keep the name of its grants’ policy after that is deleted', async () => {
  await using _ = await changed('sys/policies/acl/prod-grants.billing');
  const left = grants.map((grant) => ({ ...grant, namespaces: ['shop'] }));
  assert.deepEqual(await complaints({ grants: left }), []);
});

test('the doctor names the right settings if setup took a folder for the engine’s mount', async () => {
  await using _ = await edited('own-folder', (policy) =>
    policy.replaceAll('secret/data/', 'secret/team/data/'),
  );
  assertFinds(
    await complaints({ folder: 'secret/team/{namespace}' }),
    quoting(
      ['src/cli/doctor/vault/engines.ts', 'src/cli/doctor/vault/shared-policies.ts'],
      /^failed namespace-roles\.policy .* /,
      'mounted at',
      / secret\/.* /,
      "can't match",
      /: .* kv: secret, folder: 'team\/\{namespace\}'$/,
    ),
  );
});

test('configuring Vault again, as the doctor advises, repairs what it has found', async () => {
  await edited('own-folder', (policy) => policy.replace(/auth_approle_\w+/g, 'auth_approle_0'));
  await edited('grants.billing', (policy) => policy.replace('mail', 'mail*'));
  await edited('controllers', (policy) => policy.replace(/.*metadata\/shared.*/, ''));
  await withPolicies('shop', 'prod-own-folder');
  await bound('shop', 'billing');
  const found = await complaints();
  assert.equal(found.length, 5, found.join('\n'));
  for (const finding of found)
    assert.match(finding, /→ .*run kubernetes-vault apply -f access\.yaml/);
  await administrator.setsUp(plan);
  assert.deepEqual(await complaints(), []);
});

test('what the script of 1.0.0-alpha.5 has made fails no check, and the new script settles the rest', async () => {
  for (const [kv, name] of Object.entries({ secret: 'alpha.5', legacy: 'alpha.5-kv1' })) {
    const registry = kv === 'secret' && { registry: 'registry.example' };
    const old = { ...planFor(vault, cluster, 'alpha5'), folder: 'alpha5', kv, ...registry };
    const its = new Administrator(vault);
    const world = { keys: [cluster], rollouts: kv === 'secret' } as const;
    await restoreSetup(vault, cluster, name);
    its.folder.write('values.yaml', storedText(`setup/${name}.values.yaml`));
    const found = await doctorComplaints(vault, its.folder, old, world);
    // That version's policy does have the gap of which the doctor warns.
    assertFinds(
      found,
      quoting(
        'src/cli/doctor/vault/controllers-rights.ts',
        /^warning namespace-roles\.excess: .* /,
        'Vault 1.21 or later',
      ),
    );
    assertFinds(found, /^skipped namespace-roles\.rights/);
    assertFinds(found, /^skipped namespace-roles\.shape/);
    assertFinds(found, /^skipped namespace-roles\.rules/);
    assert.equal(found.length, 4, found.join('\n'));
    await its.setsUp(old);
    assert.deepEqual(await doctorComplaints(vault, its.folder, old, world), []);
  }
});

test('the doctor and the server agree on which rule wins', async () => {
  const patterns = ['a/*', 'a/b*', 'a/b/*', 'a/+', 'a/+/c', 'a/+/*', 'a/+/c*', '+/b/c', 'a/+/+'];
  const all = [...patterns, 'a/b/+', 'a/b/c', 'a/*/c', 'a/b+', 'a/+/c/+', 'a/+/+/d', '*'];
  const paths = ['a/b', 'a/bb', 'a/b/c', 'a/x/c', 'a/b/cc', 'a/b/c/d', 'x/b/c'];
  const body = { policies: ['pair'], no_default_policy: true };
  const token = (await vault.request<Answer>('POST', 'auth/token/create', body)).auth.client_token;
  for (const [at, first] of all.entries()) {
    for (const second of all.slice(at)) {
      const policy = `path "${first}" { policy = "read" }\npath "${second}" { capabilities = ["update"] }`;
      await vault.request('PUT', 'sys/policies/acl/pair', { policy });
      const { data } = await vault.request<Answer>('POST', 'sys/capabilities', { token, paths });
      for (const path of paths) {
        const theirs = [data[path]].flat().filter((one) => one !== 'deny');
        const ours = capabilitiesOn(parsePolicy(policy), path);
        assert.deepEqual(new Set(ours), new Set(theirs), `${path} with ${policy}`);
      }
    }
  }
});
