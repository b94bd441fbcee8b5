/** Finds the auth mounts that `setup` has created for a cluster, and checks that the caller may clean them up. */
import { type Fields, fields, text } from '../../shared/base/json.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import { clusterMark, SETUP_MARK } from '../common/access/marks.ts';
import { namesInVault } from '../common/access/plan.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import { missingPermissions, type Permission } from '../common/caller/permissions.ts';

export interface Installation extends ReturnType<typeof namesInVault> {
  readonly name: string;
  readonly accountsAccessor: string;
  readonly podsAccessor: string;
}

/**
 * @param mounts the data of sys/auth
 * @param mark how the mounts' descriptions begin. By default, the result covers all clusters.
 */
export function installationsIn(mounts: Fields, mark = SETUP_MARK): Installation[] {
  const markedAccessor = (mount: string) => {
    const { description, accessor } = fields(mounts[`${mount}/`]);
    return text(description)?.startsWith(mark) ? text(accessor) : undefined;
  };
  return Object.keys(mounts).flatMap((path): Installation[] => {
    const name = path.replace(/-pods\/$/, '');
    const names = namesInVault(name);
    const [accountsAccessor, podsAccessor] = [names.accounts, names.pods].map(markedAccessor);
    return accountsAccessor && podsAccessor
      ? [{ ...names, name, accountsAccessor, podsAccessor }]
      : [];
  });
}

/**
 * @param id the UID of kube-system
 * @param wanted the value of `--cluster`
 */
export async function findInstallation(
  vault: AdminSession,
  id: string,
  wanted: string | undefined,
): Promise<Installation> {
  const mounts = (await vault.read('sys/auth')) ?? {};
  const found = installationsIn(mounts, clusterMark({ id })).filter(
    ({ name }) => name === (wanted ?? name),
  );
  if (found[0] === undefined) {
    const what = wanted === undefined ? 'any auth mounts' : `the auth mounts of ${wanted}`;
    throw new Error(
      `kubernetes-vault has not created ${what} in this Vault for the cluster in your kubeconfig, whose UID is ${sanitize(id)}. Check --context, ${vault.server.nameOf('ADDR')} and ${vault.server.nameOf('NAMESPACE')}. To see each mount's cluster, run: ${vault.server.program} auth list`,
    );
  }
  if (found.length === 1) return found[0];
  const names = sanitize(found.map(({ name }) => name).join(', '));
  throw new Error(`this cluster has several setups in Vault. Choose one with --cluster: ${names}`);
}

/** Otherwise, a run could delete the roles and then be unable to revoke their tokens. */
export async function requirePermissions(
  vault: AdminSession,
  { pods }: Installation,
  isDryRun: boolean,
): Promise<void> {
  const onEach = isDryRun ? ['read'] : ['read', 'delete'];
  const required = {
    [`auth/${pods}/role/`]: ['list'],
    [`auth/${pods}/role/+`]: onEach,
    'auth/token/accessors/': ['list', 'sudo'],
    'auth/token/lookup-accessor': ['update'],
    'identity/entity-alias/id/': ['list'],
    'identity/entity-alias/id/+': onEach,
    'identity/entity/id/+': ['read'],
    'sys/mounts': isDryRun ? [] : ['read'],
    'sys/leases/lookup': isDryRun ? [] : ['update'],
    'sys/leases/lookup/*': isDryRun ? [] : ['list', 'sudo'],
    'auth/token/revoke-accessor': isDryRun ? [] : ['update'],
    'identity/entity/batch-delete': isDryRun ? [] : ['update'],
  };
  await requireAll(
    vault,
    Object.entries(required).map(([path, all]) => [path, ...all]),
  );
}

export async function requireAll(
  vault: AdminSession,
  required: readonly Permission[],
): Promise<void> {
  const missing = await missingPermissions(vault, required);
  if (missing.length > 0)
    throw new Error(`your Vault token is missing these permissions:\n${missing.join('\n')}`);
}
