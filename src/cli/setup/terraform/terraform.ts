/**
 * The file that `setup --output terraform` prints: resources of the provider hashicorp/vault. It is meant to join an
 * existing configuration, so it configures no provider, and all its names begin with the same prefix.
 */

import { ownerOfRole } from '../../../shared/wire/role-name.ts';
import { ALGORITHMS, usesDiscovery } from '../../common/access/issuer.ts';
import { mountMark, TERRAFORM_SUFFIX } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { setupPolicies } from '../../common/access/policies.ts';
import { type SetupRole, setupRoles } from '../../common/access/roles.ts';
import { setupValues } from '../../common/access/values.ts';
import { deployAdvice } from '../../common/configure/next-steps.ts';
import { type Installation, keepsListOfNamespaces, newFolderLocal, vaultChecks } from './checks.ts';
import { terraformImports } from './imports.ts';
import { loginRoleAddress, mountAddress, policyName, roleName, terraformName } from './names.ts';
import { type Applied, newGrantChecks } from './new-grants.ts';
import { noNewOverlap, sharedFolders } from './shared-folders.ts';
import { block, call, Expression, heredoc, interpolated, withRemedy } from './syntax.ts';
import { usedFolderChecks } from './used-folder.ts';
import { writerChecks } from './writer.ts';

export interface TerraformOptions extends Installation {
  /** Takes over what apply has created. Such a file fails on a Vault that apply has not set up. */
  readonly imports?: boolean | undefined;
  readonly applied?: Applied | undefined;
}

export function setupTerraform(plan: SetupPlan, options: TerraformOptions = {}): string {
  const checks = [
    ...vaultChecks(plan, options),
    noNewOverlap(plan),
    ...newGrantChecks(plan, options.applied ?? []),
    ...writerChecks(plan, options.imports),
    ...usedFolderChecks(plan, hasVersions(plan) ? `${plan.kv}/metadata` : plan.kv),
  ];
  const parts = [
    introduction(plan),
    newFolderLocal(plan),
    ...checks.map(({ text }) => text),
    ...mounts(
      plan,
      checks.map(({ address }) => new Expression(address)),
    ),
    clusterKeys(plan),
    ...policies(plan),
    ...setupRoles(plan).map((role) =>
      (role.kind === 'login' ? loginRole : namespaceRole)(plan, role),
    ),
    ...values(plan),
    ...sharedFolders(plan, dataPrefix(plan)),
    ...(options.imports ? terraformImports(plan, usesDiscovery(plan)) : []),
  ];
  return `${parts.join('\n\n')}\n`;
}

function introduction({ cluster }: SetupPlan): string {
  return `# Prepares Vault for kubernetes-vault in the cluster ${cluster.name}, with the provider hashicorp/vault.
# Don't edit this file. Print it again with: kubernetes-vault setup --output terraform
# Destroying the auth mounts revokes the tokens and leases of all pods at once. See docs/how-to/terraform.md.`;
}

/** Everything else depends on the mounts. So nothing is written if a check fails, or if their paths are taken. */
function mounts(plan: SetupPlan, checks: readonly Expression[]): string[] {
  const names = namesInVault(plan.cluster.name);
  const mount = (name: 'accounts' | 'pods', type: string) =>
    block(
      `resource "vault_auth_backend" "${terraformName(plan, name)}"`,
      { type, path: names[name], description: mountMark(plan) + TERRAFORM_SUFFIX },
      { depends_on: checks },
    );
  const lockout = endpoint(
    terraformName(plan, 'lockout'),
    `sys/auth/${names.pods}/tune`,
    {
      user_lockout_config: { lockout_disable: true },
      for_mount: new Expression(`${mountAddress(plan, 'pods')}.accessor`),
    },
    mountAddress(plan, 'pods'),
    // A read of this path fails while the mount is missing, so no plan could create the mount again.
    { disable_read: true },
  );
  return [
    `# One auth mount for service account tokens, and one for the AppRoles of the namespaces.\n${mount('accounts', 'jwt')}`,
    mount('pods', 'approle'),
    `# With lockout, five failed logins of one pod would lock its whole namespace.
# Vault ignores for_mount. It makes Terraform repeat this write for a new mount.\n${lockout}`,
  ];
}

/** Writes `data` to a path, and leaves it there when the resource is destroyed. */
function endpoint(name: string, path: string, data: unknown, after: string, more = {}): string {
  return block(
    `resource "vault_generic_endpoint" "${name}"`,
    { path, ignore_absent_fields: true, disable_delete: true, ...more },
    { data_json: call('jsonencode', data) },
    { depends_on: [new Expression(after)] },
  );
}

function clusterKeys(plan: SetupPlan): string {
  const { name, issuer, keys } = plan.cluster;
  const config = (source: object) =>
    endpoint(
      terraformName(plan, 'keys'),
      `auth/${namesInVault(name).accounts}/config`,
      { jwt_supported_algs: ALGORITHMS, ...source },
      mountAddress(plan, 'accounts'),
    );
  if (usesDiscovery(plan)) {
    return withRemedy(
      "If Vault can't fetch the cluster's keys from the issuer, let it reach the issuer, or add copy-keys: true to the access file.",
      config({ oidc_discovery_url: issuer, bound_issuer: issuer }),
    );
  }
  return `# Vault gets a copy of the cluster's public keys. When the cluster gets a new key, print and apply this file again.
${config({ jwt_validation_pubkeys: keys })}`;
}

/** The policies wait for the role `role-id`, so that a shorter list of namespaces is in force before a new folder is. */
function policies(plan: SetupPlan): string[] {
  const after = [mountAddress(plan, 'pods'), loginRoleAddress(plan, { name: 'role-id' })];
  const texts = setupPolicies(plan, {
    accountsAccessor: interpolated(`${mountAddress(plan, 'accounts')}.accessor`),
    podsAccessor: interpolated(`${mountAddress(plan, 'pods')}.accessor`),
    dataPrefix: dataPrefix(plan),
    onMetadata: hasVersions(plan) ? 'read' : 'deny',
    mayHaveChildNamespaces: true,
  });
  return Object.entries(texts).map(([name, text]) =>
    block(
      `resource "vault_policy" "${policyName(plan, name)}"`,
      { name },
      { policy: heredoc(text) },
      { depends_on: after.map((address) => new Expression(address)) },
    ),
  );
}

/** `apply` asks Vault for the version of the KV engine. This file is told it, and checks it. */
function hasVersions({ kv, engines }: SetupPlan): boolean {
  return engines?.[kv] !== 1;
}

function dataPrefix(plan: SetupPlan): string {
  return hasVersions(plan) ? `${plan.kv}/data` : plan.kv;
}

function loginRole(plan: SetupPlan, role: SetupRole): string {
  const { bound_claims: claims, ...settings } = role.settings;
  // The provider takes the values of a claim as one string, and splits it at the commas.
  const joined = Object.entries(claims ?? {}).map(([claim, values]) => [
    claim,
    [values].flat().join(','),
  ]);
  return block(
    `resource "vault_jwt_auth_backend_role" "${roleName(plan, role)}"`,
    { backend: new Expression(`${mountAddress(plan, 'accounts')}.path`), role_name: role.name },
    { ...settings, bound_claims: claims ? Object.fromEntries(joined) : undefined },
    role.name === 'role-id' && !plan.namespaces ? keepsListOfNamespaces(plan) : '',
  );
}

/** The provider's resource for an AppRole would store the role_id in the state, and delete the role with its grant. */
function namespaceRole(plan: SetupPlan, role: SetupRole): string {
  const policy = policyName(plan, namesInVault(plan.cluster.name).grantsPrefix + role.name);
  // Unlike a namespace's role, a group's has nothing left to do without its policy.
  if (ownerOfRole(role.name).kind === 'group') {
    const after = `vault_policy.${policy}`;
    return endpoint(roleName(plan, role), role.path, role.settings, after, {
      disable_delete: false,
    });
  }
  return `# If the role ${role.name} exists, it keeps its role_id. It outlives this resource, so that its tokens can still be renewed.
${endpoint(roleName(plan, role), role.path, role.settings, `vault_policy.${policy}`)}`;
}

/** A `helm_release` in the same module cannot read an output, so the values are a local value too. */
function values(plan: SetupPlan): string[] {
  const name = terraformName(plan, 'values');
  const advice = deployAdvice(plan.cluster);
  const all = setupValues(plan, hasVersions(plan), 'terraform');
  return [
    ...(advice.length > 0
      ? [['Install the chart with these values.', ...advice].map((line) => `# ${line}`).join('\n')]
      : []),
    block('locals', { [name]: call('yamlencode', all) }),
    block(`output "${name}"`, {
      description: 'The values for the chart kubernetes-vault, as YAML.',
      value: new Expression(`local.${name}`),
    }),
  ];
}
