/** The text of the Terraform file. test/terraform applies it with OpenTofu. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SetupPlan } from '../../../../../src/cli/common/access/plan.ts';
import {
  block,
  heredoc,
  interpolated,
  quoted,
} from '../../../../../src/cli/setup/terraform/syntax.ts';
import { setupTerraform } from '../../../../../src/cli/setup/terraform/terraform.ts';

const PLAN: SetupPlan = {
  cluster: {
    name: 'prod',
    id: 'uid',
    issuer: 'https://kubernetes.default.svc',
    keys: ['KEY'],
    policyApi: 'v1',
  },
  vault: { address: 'https://127.0.0.1:8200', addressForPods: 'https://vault.vault:8200' },
  kv: 'secret',
  folder: '{namespace}',
  namespace: 'kubernetes-vault',
  namespaces: ['shop', 'team-*'],
  grants: [{ namespaces: ['shop'], read: ['secret/shared/mail'], write: ['pki/issue/shop'] }],
};

function addressesIn(file: string, kind: 'resource' | 'data'): string[] {
  const headers = file.matchAll(new RegExp(`^${kind} "(.+)" "(.+)" \\{(?: #.*)?$`, 'gm'));
  return [...headers].map(([, type, name]) => `${type}.${name}`);
}

test('the resources keep their addresses, because Terraform destroys one that is renamed', () => {
  assert.deepEqual(addressesIn(setupTerraform(PLAN), 'resource').toSorted(), [
    'vault_auth_backend.kubernetes_vault_prod_accounts',
    'vault_auth_backend.kubernetes_vault_prod_pods',
    'vault_generic_endpoint.kubernetes_vault_prod_keys',
    'vault_generic_endpoint.kubernetes_vault_prod_lockout',
    'vault_generic_endpoint.kubernetes_vault_prod_role_shop',
    'vault_jwt_auth_backend_role.kubernetes_vault_prod_role_controllers',
    'vault_jwt_auth_backend_role.kubernetes_vault_prod_role_role-id',
    'vault_policy.kubernetes_vault_prod_controllers',
    'vault_policy.kubernetes_vault_prod_grants_shop',
    'vault_policy.kubernetes_vault_prod_own-folder',
    'vault_policy.kubernetes_vault_prod_own-role-id',
  ]);
});

test('each reference and import names a block that the file has once', () => {
  const file = setupTerraform(PLAN, { imports: true });
  const blocks = [
    ...addressesIn(file, 'resource'),
    ...addressesIn(file, 'data').map((address) => `data.${address}`),
  ];
  assert.equal(new Set(blocks).size, blocks.length);
  const references = file.match(/(?:data\.)?\bvault_\w+\.[\w-]+/g) ?? [];
  assert.ok(references.length > 20);
  assert.deepEqual(
    references.filter((address) => !blocks.includes(address)),
    [],
  );
});

test('the role of a namespace is never deleted, and the policies wait for the list of namespaces', () => {
  const blocks = setupTerraform(PLAN).split(/^(?=resource )/m);
  const named = (name: string) => blocks.find((text) => text.includes(`_${name}" {`)) ?? '';
  assert.match(named('role_shop'), /disable_delete += true/);
  assert.match(named('own-folder'), /depends_on = \[[^\]]*_role_role-id/);
});

test('a list of namespaces makes a new layout check the roles, with or without a placeholder', () => {
  const listsRoles = (more: Partial<SetupPlan>) =>
    setupTerraform({ ...PLAN, ...more }).includes(
      'data "vault_kv_secrets_list" "kubernetes_vault_prod_roles"',
    );
  assert.deepEqual(
    [{}, { folder: 'apps' }, { folder: 'apps', namespaces: undefined }].map(listsRoles),
    [true, true, false],
  );
});

test('Vault gets a copy of the keys only on request, or if the issuer is no address outside of the cluster', () => {
  const copies = (issuer: string, copyKeys = false) =>
    setupTerraform({ ...PLAN, cluster: { ...PLAN.cluster, issuer }, copyKeys }).includes('"KEY"');
  assert.equal(copies('https://oidc.example/id'), false);
  assert.ok(copies('https://oidc.example/id', true));
  assert.ok(copies('https://kubernetes.default.svc.cluster.local'));
  assert.ok(copies('kubernetes/serviceaccount'));
});

test('text never becomes code', () => {
  assert.equal(quoted(`"\${a} %{b}\b\\b`), `"\\"$\${a} %%{b}\\u0008\\\\b"`);
  assert.equal(
    heredoc(`\${a} ${interpolated('b.c')}\nEOT`).code,
    `<<-EOT_\n  $\${a} \${b.c}\n  EOT\nEOT_`,
  );
});

test('a block is laid out as by terraform fmt', () => {
  assert.equal(
    block('b', { a: 1, long: [true], no: undefined, map: { 'x/y': 'z' } }, {}, { c: 2 }),
    'b {\n  a    = 1\n  long = [true]\n  map = {\n    "x/y" = "z"\n  }\n\n  c = 2\n}',
  );
});
