/** Reads what Vault has for a cluster. Nothing here changes Vault. */
import { type Fields, fields, text } from '../../../shared/base/json.ts';
import { vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { isAssignedRole, ownerOfRole } from '../../../shared/wire/role-name.ts';
import { assignedRoles } from '../access/assigned-roles.ts';
import { POLICY_MARKER, TERRAFORM_SUFFIX, WRITER_MARK } from '../access/marks.ts';
import { isPolicyOfRole, namesInVault, type SetupPlan, writerRolePath } from '../access/plan.ts';
import { policiesOfRoles } from '../access/policies.ts';
import { setupRoles } from '../access/roles.ts';
import type { AdminSession } from '../caller/admin-session.ts';
import { missingPermissions, type Permission } from '../caller/permissions.ts';
import { type Engines, enginesIn } from './engines.ts';
import { Refusal } from './refusal.ts';

export interface AuthMount {
  readonly accessor: string;
  readonly description: string;
  readonly isLockoutDisabled: boolean;
}

/** By their paths, without the final slash. */
export type AuthMounts = ReadonlyMap<string, AuthMount>;

export interface VaultState {
  readonly mounts: AuthMounts;
  readonly engines: Engines;
  readonly policyNames: ReadonlySet<string>;
  /** This cluster's policies, and those of other clusters that they are compared with, if the token may read them. */
  readonly policies: ReadonlyMap<string, string>;
  /** The settings of those roles that the run concerns, and that exist, by their paths. */
  readonly roles: ReadonlyMap<string, Fields>;
  /** All roles of the namespaces. They are read only if the access file leaves some namespaces out, or has groups. */
  readonly namespaceRoles: readonly string[];
  /** Where the JWT mount gets its keys. */
  readonly keyConfig: Fields;
}

export async function readVault(
  vault: AdminSession,
  plan: SetupPlan,
  isDryRun: boolean,
): Promise<VaultState> {
  const names = namesInVault(plan.cluster.name);
  const rolePaths = setupRoles(plan).map(({ path }) => path);
  const wanted = new Set([
    names.ownRoleId,
    names.ownFolder,
    names.controllers,
    ...(plan.realSecrets ? [names.writer] : []),
    ...policiesOfRoles(plan),
  ]);
  const listsRoles = !(plan.namespaces?.includes('*') ?? true) || Boolean(plan.groups?.length);
  const writable = [...rolePaths, ...[...wanted].map(policyPath)];
  await requirePermissions(vault, isDryRun, [
    ['sys/auth', 'read'],
    ['sys/mounts', 'read'],
    ['sys/policies/acl/', 'list'],
    [`auth/${names.accounts}/config`, 'read', 'update'],
    [`sys/auth/${names.accounts}`, 'update', 'sudo'],
    [`sys/auth/${names.pods}`, 'update', 'sudo'],
    [`sys/auth/${names.pods}/tune`, 'update', 'sudo'],
    ...(listsRoles ? [[`auth/${names.pods}/role/`, 'list'] as const] : []),
    ...writable.map((path): Permission => [path, 'create', 'read', 'update']),
  ]);
  const [mounts, engines, { keys: policyNames }] = await Promise.all([
    readAuthMounts(vault),
    vault.read('sys/mounts'),
    vault.list('sys/policies/acl'),
  ]);
  refuseTerraform(
    mounts,
    names,
    'Run kubernetes-vault setup with --output terraform, and apply that file.',
  );
  const { former, formerRoles } = await findUnwanted(
    vault,
    plan,
    isDryRun,
    policyNames.filter((name) => !wanted.has(name)),
  );

  const own = [...policyNames.filter((name) => wanted.has(name)), ...former];
  const inMounts = withNamespacesRoles([...rolePaths, ...formerRoles], names.pods).filter((path) =>
    mounts.has(path.split('/')[1] ?? ''),
  );
  const [ownPolicies, otherPolicies, roles, keyConfig, namespaceRoles] = await Promise.all([
    readPolicies(vault, own),
    readOtherPolicies(vault, comparedPolicies(mounts, plan), policyNames),
    readAll(vault, 'reading roles', inMounts),
    mounts.has(names.accounts) ? vault.read(`auth/${names.accounts}/config`) : undefined,
    listsRoles && mounts.has(names.pods) ? vault.list(`auth/${names.pods}/role`) : undefined,
  ]);
  return {
    mounts,
    engines: enginesIn(engines ?? {}),
    policyNames: new Set(policyNames),
    policies: new Map([...ownPolicies, ...otherPolicies]),
    roles,
    namespaceRoles: namespaceRoles?.keys ?? [],
    keyConfig: keyConfig ?? {},
  };
}

/** The policies and roles that earlier runs have created for entries that the access file no longer has. */
async function findUnwanted(
  vault: AdminSession,
  plan: SetupPlan,
  isDryRun: boolean,
  otherPolicies: readonly string[],
) {
  const names = namesInVault(plan.cluster.name);
  const former = otherPolicies.filter((one) => isPolicyOfRole(names, one));
  const isWriterRemoved = await hasOurWriter(vault, names, otherPolicies);
  if (isWriterRemoved) former.push(names.writer);
  const toDelete = former.map((name): Permission => [policyPath(name), 'read', 'update', 'delete']);
  const formerRoles = assignedRolePaths(assignedRolesIn(former, names), names);
  if (isWriterRemoved) formerRoles.push(writerRolePath(names));
  await requirePermissions(vault, isDryRun, [
    ...toDelete,
    ...formerRoles.map((path): Permission => [path, 'read', 'delete']),
  ]);
  return { former, formerRoles };
}

/** A policy of that name may be the user's own, and the token need not be able to read it then. */
export async function hasOurWriter(
  vault: AdminSession,
  { writer }: ReturnType<typeof namesInVault>,
  policyNames: readonly string[],
): Promise<boolean> {
  if (!policyNames.includes(writer)) return false;
  const policies = await readPolicies(vault, [writer]).catch(ignoreDenial);
  return [WRITER_MARK, POLICY_MARKER].some((mark) => policies?.get(writer)?.includes(mark));
}

/** A service account's role takes over what the user has added to its namespace's role. */
function withNamespacesRoles(paths: readonly string[], mount: string): string[] {
  const ofNamespaces = paths
    .map((path) => ownerOfRole(path.split('/')[3] ?? ''))
    .filter(({ kind }) => kind === 'service-account')
    .map(({ namespace }) => `auth/${mount}/role/${namespace}`);
  return [...new Set([...paths, ...ofNamespaces])];
}

/** The roles of groups and service accounts. Each has a policy for its role_id, which is deleted after the role. */
export function assignedRolesIn(
  policies: Iterable<string>,
  { roleIdPrefix }: ReturnType<typeof namesInVault>,
): string[] {
  return [...policies]
    .filter((name) => name.startsWith(roleIdPrefix))
    .map((name) => name.slice(roleIdPrefix.length))
    .filter(isAssignedRole);
}

export function assignedRolePaths(
  roles: readonly string[],
  { accounts, pods }: ReturnType<typeof namesInVault>,
): string[] {
  return roles.flatMap((role) => [accounts, pods].map((mount) => `auth/${mount}/role/${role}`));
}

export function policyPath(name: string): string {
  return `sys/policies/acl/${name}`;
}

/** A dry run requires only the permissions for reading. */
export async function requirePermissions(
  vault: AdminSession,
  isDryRun: boolean,
  all: readonly Permission[],
): Promise<void> {
  const forReading = all
    .filter(([, ...capabilities]) => capabilities.some((one) => one === 'read' || one === 'list'))
    .map(([path, ...capabilities]): Permission => {
      return [path, ...capabilities.filter((one) => ['read', 'list', 'sudo'].includes(one))];
    });
  const missing = await missingPermissions(vault, isDryRun ? forReading : all);
  if (missing.length === 0) return;
  throw new Refusal(
    'Your token is missing some of these permissions:',
    ...missing,
    'docs/reference/setup.md#permissions-in-vault has a policy with the minimum permissions.',
  );
}

/** The usual policy for administrators can read the list of auth mounts, but not a single one. */
export async function readAuthMounts(vault: AdminSession): Promise<AuthMounts> {
  const all = Object.entries((await vault.read('sys/auth')) ?? {});
  return new Map(
    all.map(([path, value]) => {
      const { accessor, description, config } = fields(value);
      const lockout = fields(fields(config)['user_lockout_config']);
      const mount = {
        accessor: text(accessor) ?? '',
        description: text(description) ?? '',
        isLockoutDisabled: lockout['user_lockout_disable'] === true,
      };
      return [path.slice(0, -1), mount];
    }),
  );
}

export function refuseTerraform(
  mounts: AuthMounts,
  { accounts, pods }: Record<'accounts' | 'pods', string>,
  remedy: string,
): void {
  for (const mount of [accounts, pods]) {
    if (mounts.get(mount)?.description.endsWith(TERRAFORM_SUFFIX))
      throw new Refusal(`Terraform manages auth/${mount}.`, remedy);
  }
}

/** The names of the clusters that may have been set up in this Vault, apart from this one. */
export function otherClusters(mounts: AuthMounts, { cluster }: SetupPlan): string[] {
  return [...mounts.keys()]
    .filter((mount) => mount.endsWith('-pods'))
    .map((mount) => mount.slice(0, -'-pods'.length))
    .filter((name) => name !== cluster.name);
}

/** The policies' texts, as `vault policy read` prints them. */
export async function readPolicies(
  vault: AdminSession,
  names: readonly string[],
): Promise<Map<string, string>> {
  const found = await readAll(vault, 'reading policies', names.map(policyPath));
  return new Map(
    names.flatMap((name) => {
      const policy = policyTextIn(found.get(policyPath(name)));
      return policy === undefined ? [] : [[name, policy]];
    }),
  );
}

export function policyTextIn(stored: Fields | undefined): string | undefined {
  return text(stored?.['policy'])?.replaceAll('\r', '').trim();
}

/** Of each other cluster, the policy for folders, and those of the service accounts that this cluster has too. */
function comparedPolicies(mounts: AuthMounts, plan: SetupPlan): Set<string> {
  const accounts = assignedRoles(plan).filter(({ kind }) => kind === 'service-account');
  const names = otherClusters(mounts, plan)
    .map(namesInVault)
    .flatMap(({ ownFolder, grantsPrefix }) => [
      ownFolder,
      ...accounts.map(({ role }) => grantsPrefix + role),
    ]);
  return new Set(names);
}

async function readOtherPolicies(
  vault: AdminSession,
  names: ReadonlySet<string>,
  existing: readonly string[],
): Promise<Map<string, string>> {
  const policies = new Map<string, string>();
  const present = existing.filter((name) => names.has(name));
  await vault.forEach("reading other clusters' policies", present, async (name) => {
    const policy = (await readPolicies(vault, [name]).catch(ignoreDenial))?.get(name);
    if (policy !== undefined) policies.set(name, policy);
  });
  return policies;
}

export function ignoreDenial(error: unknown): undefined {
  if (vaultFailure(error).kind !== 'denied') throw error;
  return undefined;
}

async function readAll(
  vault: AdminSession,
  activity: string,
  paths: readonly string[],
): Promise<Map<string, Fields>> {
  const found = new Map<string, Fields>();
  await vault.forEach(activity, paths, async (path) => {
    const data = await vault.read(path);
    if (data !== undefined) found.set(path, data);
  });
  return found;
}
