import { namespacePlaceholder } from '../../../shared/vault/policy-templates.ts';
import { ROLE_SETTING_PATHS } from '../../../shared/vault/role-settings.ts';
import {
  hasPlaceholder,
  NAMESPACE_PLACEHOLDER,
  namespaceFolder,
} from '../../../shared/wire/namespace-folder.ts';
import { TRIAL_ROLE } from '../../../shared/wire/role-name.ts';
import { leaseListPath } from '../../../shared/wire/versions.ts';
import { assignedRoles } from './assigned-roles.ts';
import {
  assignedPolicy,
  grantedNamespaces,
  namespacePolicy,
  ownFolderPaths,
  ownFolderPolicy,
  rule,
  splitKvPath,
} from './grant-policies.ts';
import { COMMAND_MARK, connectionVariables, NO_ROLE_ID_MARK, VARIABLES_MARK } from './marks.ts';
import { namesInVault, writerRolePath } from './plan.ts';
import type { KnownToVault, PolicyPlan } from './policy-plan.ts';
import { creationRule } from './role-creation.ts';
import { writerPolicy } from './writer-policy.ts';

/** The names of the policies that follow from the grants and groups. */
export function policiesOfRoles(plan: PolicyPlan): string[] {
  const { grantsPrefix, roleIdPrefix } = namesInVault(plan.cluster.name);
  return [
    ...grantedNamespaces(plan).map((name) => grantsPrefix + name),
    ...assignedRoles(plan).flatMap(({ role }) => [grantsPrefix + role, roleIdPrefix + role]),
  ];
}

/** The texts of all policies, by their names. */
export function setupPolicies(plan: PolicyPlan, known: KnownToVault): Record<string, string> {
  const names = namesInVault(plan.cluster.name);
  const { pods, ownRoleId, ownFolder, controllers, grantsPrefix, roleIdPrefix } = names;
  const namespace = namespacePlaceholder(known.accountsAccessor);
  const grantPolicies = [
    ...grantedNamespaces(plan).map((name) => [
      grantsPrefix + name,
      namespacePolicy(plan, known, name),
    ]),
    ...assignedRoles(plan).flatMap((assigned) => [
      [grantsPrefix + assigned.role, assignedPolicy(plan, known, assigned)],
      [
        roleIdPrefix + assigned.role,
        `# A service account token gets the role_id of this role, and nothing else.\n${rule(`auth/${pods}/role/${assigned.role}/role-id`, 'read')}`,
      ],
    ]),
  ];
  return {
    [ownRoleId]: `# A service account token gets the role_ids of its namespace (shop, shop.ledger), and nothing else.
path "auth/${pods}/role/${namespace}/role-id" { capabilities = ["read"] }
path "auth/${pods}/role/${namespace}.*" { capabilities = ["read"] }
${[plan.namespace, ...(plan.formerNamespaces ?? [])].flatMap((name) => noRoleIds(pods, name)).join('\n')}`,
    [ownFolder]: ownFolderPolicy(plan, known),
    [controllers]: controllersPolicy(plan, known),
    ...(plan.realSecrets && { [names.writer]: writerPolicy(plan, known) }),
    ...Object.fromEntries(grantPolicies),
  };
}

/** Controllers that have moved keep their token for as long as they run, so their former namespace gets these rules too. */
export function noRoleIds(pods: string, namespace: string): string[] {
  return [
    `${NO_ROLE_ID_MARK}, or they would hold both keys.`,
    rule(`auth/${pods}/role/${namespace}/role-id`, 'deny'),
    rule(`auth/${pods}/role/${namespace}.*`, 'deny'),
  ];
}

/** The rules with which the controllers see the versions of the secrets that pods can read. */
function metadataRules(plan: PolicyPlan, known: KnownToVault): string[] {
  const { kv, folder, namespaces = ['*'], engines = {}, grants = [], groups = [] } = plan;
  const ownFolders = hasPlaceholder(folder)
    ? namespaces.flatMap((name) => folderPatterns(folder, name))
    : [`${folder}/*`];
  const folders = [...ownFolders, ...groups.map((group) => `${group.folder}/*`)];
  const granted = [...grants, ...groups]
    .flatMap(({ read }) => read)
    .flatMap((path) => splitKvPath(plan, path) ?? []);
  const rules = [...folders.map((name) => ({ mount: kv, name })), ...granted]
    .filter(({ mount }) => mount === kv || engines[mount] === 2)
    .map(({ mount, name }) =>
      rule(`${mount}/metadata/${name}`, mount === kv ? known.onMetadata : 'read'),
    );
  return [...new Set(rules)];
}

/** The rules with which the controllers see that a pod's lease was revoked. Vault demands `sudo` for these lists. */
function leaseRules(plan: PolicyPlan, known: KnownToVault): string[] {
  const paths = [...(plan.grants ?? []), ...(plan.groups ?? [])]
    .flatMap(({ read, write }) => [...read, ...write])
    .filter((path) => splitKvPath(plan, path) === undefined)
    .concat((plan.databaseRoles ?? []).map((mount) => `${mount}/creds/*`));
  if (paths.length === 0) return [];
  const lists = paths.flatMap((path) => [
    leaseListPath(path),
    ...(known.mayHaveChildNamespaces ? leaseListsInChildNamespaces(path) : []),
  ]);
  return [
    '# See that a lease was revoked, for rollouts. A list of leases holds no values.',
    ...new Set(lists.map((path) => rule(path, 'list', 'sudo'))),
  ];
}

/**
 * A child namespace lists its own leases, as in `team/sys/leases/lookup/ssh/creds/shop/`. Whatever precedes the last three
 * segments, `MOUNT/creds/ROLE`, could be a namespace. If it is part of a mount's name instead, the rule opens nothing.
 */
function leaseListsInChildNamespaces(path: string): string[] {
  const segments = path.split('/');
  return segments.slice(0, -3).map((_, at) => {
    const [namespace, rest] = [segments.slice(0, at + 1), segments.slice(at + 1)];
    return `${namespace.join('/')}/${leaseListPath(rest.join('/'))}`;
  });
}

/**
 * The paths in a policy that cover the folders of a namespace, or of a pattern such as `team-*`. Vault allows a `*` only
 * at the end of a path. Elsewhere, the pattern has to become `+`, which matches any name.
 */
function folderPatterns(layout: string, namespace: string): string[] {
  const isPattern = namespace.endsWith('*');
  if (isPattern && layout.endsWith(NAMESPACE_PLACEHOLDER))
    return [namespaceFolder(layout, namespace)];
  return ownFolderPaths(layout, isPattern ? '+' : namespace);
}

/** The comments by which the next run notices a forgotten flag or variable. */
function rememberedInput({ invocation, vault }: PolicyPlan): string {
  if (!invocation || !vault) return '';
  const { given } = connectionVariables({ invocation, vault });
  return `${COMMAND_MARK}${invocation.command}\n${VARIABLES_MARK}${given.join(' ')}\n`;
}

function controllersPolicy(plan: PolicyPlan, known: KnownToVault): string {
  const names = namesInVault(plan.cluster.name);
  const { accounts, pods, ownRoleId, ownFolder, controllers, grantsPrefix } = names;
  const ofAssigned = [`auth/${accounts}/role/+`, `sys/policies/acl/${names.roleIdPrefix}*`];
  const ofWriter = [writerRolePath(names), `sys/policies/acl/${names.writer}`];
  const optional = [
    ...(assignedRoles(plan).length > 0 ? ofAssigned : []),
    ...(plan.realSecrets ? ofWriter : []),
  ].map((path) => `${rule(path, 'read')}\n`);
  const settings = Object.values(ROLE_SETTING_PATHS).map((path) =>
    rule(`auth/${pods}/role/+/${path}`, 'read'),
  );
  return `${rememberedInput(plan)}# Create roles of exactly this shape. The controllers can neither change a role nor learn its role_id.
# OpenBao 2.7.4 compares each value in its second form. Vault 1.21 would store an empty value as "no limit".
${creationRule(`auth/${pods}/role/+`, '"create"', ownFolder)}
# Let the doctor try that with a role whose name no namespace can have, and delete that role again.
${creationRule(`auth/${pods}/role/${TRIAL_ROLE}`, '"create", "delete"', ownFolder)}
# Mint wrapped secret_ids, and destroy unused ones.
path "auth/${pods}/role/+/secret-id" {
  capabilities     = ["update"]
  min_wrapping_ttl = "1s"
}
path "auth/${pods}/role/+/secret-id-accessor/destroy" { capabilities = ["update"] }
# Renew each pod's token while the pod lives, and revoke it afterwards.
path "auth/token/lookup-accessor" { capabilities = ["update"] }
path "auth/token/renew-accessor" { capabilities = ["update"] }
path "auth/token/revoke-accessor" { capabilities = ["update"] }
# See that a secret has a new version, for rollouts. Metadata holds no values.
${[...metadataRules(plan, known), ...leaseRules(plan, known)].join('\n')}
# Let the doctor check what setup has created. The list of engines tells it which rules can match.
path "sys/mounts" { capabilities = ["read"] }
path "sys/mounts/auth/${accounts}" { capabilities = ["read"] }
path "sys/mounts/auth/${pods}" { capabilities = ["read"] }
path "auth/${accounts}/config" { capabilities = ["read"] }
path "auth/${accounts}/role/role-id" { capabilities = ["read"] }
path "sys/policies/acl/${ownRoleId}" { capabilities = ["read"] }
path "sys/policies/acl/${ownFolder}" { capabilities = ["read"] }
path "sys/policies/acl/${controllers}" { capabilities = ["read"] }
path "sys/policies/acl/${grantsPrefix}*" { capabilities = ["read"] }
${optional.join('')}# Let the doctor check the shape of each role. None of these paths shows a role_id.
path "auth/${pods}/role" { capabilities = ["list"] }
${settings.join('\n')}`;
}
