/** Plans the removal of a cluster's auth mounts, policies and entities. It touches no secret. */
import { elements, fields } from '../../shared/base/json.ts';
import { clusterMark, SETUP_MARK } from '../common/access/marks.ts';
import {
  ENTITIES_PER_REQUEST,
  isPolicyOfRole,
  namesInVault,
  type SetupPlan,
  writerRolePath,
} from '../common/access/plan.ts';
import { setupRoles } from '../common/access/roles.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import type { Permission } from '../common/caller/permissions.ts';
import type { Change, Step } from '../common/configure/change.ts';
import { hasMarker } from '../common/configure/policy-text.ts';
import { Refusal } from '../common/configure/refusal.ts';
import type { Run } from '../common/configure/situation.ts';
import {
  hasOurWriter,
  policyPath,
  readAuthMounts,
  readPolicies,
  refuseTerraform,
  requirePermissions,
} from '../common/configure/vault-state.ts';
import { findUse, tokensOf } from './in-use.ts';

export interface Removal {
  readonly steps: readonly Step[];
  /** Advice on the policies that stay, because they may be someone else's. */
  readonly leftovers: readonly string[];
  readonly warnings: readonly string[];
  /** Set while the mounts are in use. A dry run shows its list first. */
  readonly refusal: Refusal | undefined;
}

/** @throws Stop */
export async function planRemoval(
  session: AdminSession,
  plan: SetupPlan,
  run: Run & { readonly clusterIsGone?: boolean | undefined },
): Promise<Removal> {
  const isDryRun = run.dryRun ?? false;
  const names = namesInVault(plan.cluster.name);
  const logins = setupRoles({ ...plan, realSecrets: false }).flatMap(({ kind, path }) =>
    kind === 'login' ? path : [],
  );
  await requirePermissions(session, isDryRun, permissionsFor(names, logins));
  const all = await readAuthMounts(session);
  refuseTerraform(
    all,
    names,
    'Remove the resources there. See docs/how-to/terraform.md#remove-everything for what to check first.',
  );
  const mounts = [names.pods, names.accounts].flatMap((mount) => {
    const found = all.get(mount);
    return found ? { mount, ...found } : [];
  });
  // A cluster that is gone is known only by its name.
  const mark = run.clusterIsGone || plan.cluster.id === '' ? SETUP_MARK : clusterMark(plan.cluster);
  const foreign = mounts.findLast(({ description }) => !description.startsWith(mark));
  if (foreign) {
    throw new Refusal(
      `setup has not created auth/${foreign.mount} for this cluster. Its description is:`,
      `  ${foreign.description}`,
      `Check --cluster and your kubeconfig. If that cluster no longer exists, run: ${run.thisRun} --cluster-is-gone`,
    );
  }

  const texts = await readOwnPolicies(session, names, isDryRun);
  const unmarked = texts.filter(([, text]) => !hasMarker(text));
  // Vault may have a writer that this access file doesn't.
  if (texts.some(([name]) => name === names.writer)) logins.push(writerRolePath(names));
  const deletion = (path: string, what: string): Change => ({
    kind: 'delete',
    path,
    summary: `delete ${what}`,
  });
  const steps: Step[] = [
    // The logins go first, or a new login would create an entity again.
    all.has(names.accounts) ? logins.map((path) => deletion(path, path)) : [],
    ...(await entitySteps(
      session,
      mounts.map(({ accessor }) => accessor),
    )),
    // A policy goes with all the rules that the user has added to it.
    texts
      .filter(([, text]) => hasMarker(text))
      .map(([name]) => deletion(policyPath(name), `the policy ${name}`)),
    // A mount goes with all its roles.
    ...mounts.map(
      ({ mount }): Step => [{ kind: 'disable', mount, summary: `disable auth/${mount}` }],
    ),
  ];
  const leftovers = [
    "These policies are kept, because they don't have the comment that marks the policies of kubernetes-vault. Unless they are someone else's, run:",
    ...unmarked.map(([name]) => `  ${run.vaultCli} policy delete ${name}`),
  ];
  const use =
    mounts.length > 0 ? await findUse(session, plan, run) : { warnings: [], refusal: undefined };
  return { steps, leftovers: unmarked.length > 0 ? leftovers : [], ...use };
}

async function readOwnPolicies(
  session: AdminSession,
  names: ReturnType<typeof namesInVault>,
  isDryRun: boolean,
): Promise<[name: string, text: string][]> {
  const { keys } = await session.list('sys/policies/acl');
  const shared = [names.ownRoleId, names.ownFolder, names.controllers];
  if (await hasOurWriter(session, names, keys)) shared.push(names.writer);
  const policies = keys.filter((name) => shared.includes(name) || isPolicyOfRole(names, name));
  await requirePermissions(
    session,
    isDryRun,
    policies.map((name) => [policyPath(name), 'read', 'delete']),
  );
  return [...(await readPolicies(session, policies))];
}

function permissionsFor(
  names: ReturnType<typeof namesInVault>,
  logins: readonly string[],
): Permission[] {
  return [
    ['sys/auth', 'read'],
    ['sys/policies/acl/', 'list'],
    [`${tokensOf(names.pods)}/`, 'list', 'sudo'],
    [`sys/auth/${names.accounts}`, 'delete', 'sudo'],
    [`sys/auth/${names.pods}`, 'delete', 'sudo'],
    ...logins.map((path): Permission => [path, 'delete']),
    ['identity/entity/id/', 'list'],
    ['identity/entity/batch-delete', 'update'],
    ['identity/entity-alias/id/*', 'delete'],
  ];
}

/** The entities would outlive the mounts. One that also has a login of another mount only loses its alias. */
async function entitySteps(session: AdminSession, accessors: readonly string[]): Promise<Step[]> {
  const { keyInfo } = await session.list('identity/entity/id');
  const entities: string[] = [];
  const aliases: Change[] = [];
  for (const [entity, info] of Object.entries(keyInfo)) {
    const all = elements(fields(info)['aliases']).map(fields);
    const own = all.filter((alias) => accessors.includes(String(alias['mount_accessor'])));
    if (own.length > 0 && own.length === all.length) {
      entities.push(entity);
      continue;
    }
    for (const id of own.map((alias) => String(alias['id']))) {
      const summary = `delete the alias ${id}, and keep its entity`;
      aliases.push({ kind: 'delete', path: `identity/entity-alias/id/${id}`, summary });
    }
  }
  // One batch at a time, so that other clusters' logins get their turn at Vault's identity store.
  const batches = Map.groupBy(entities, (_, index) => Math.floor(index / ENTITIES_PER_REQUEST));
  const deletions = [...batches.values()].map((ids): Step => {
    const summary = `delete the entities of these logins: ${ids.length}`;
    return [
      { kind: 'write', path: 'identity/entity/batch-delete', body: { entity_ids: ids }, summary },
    ];
  });
  return [...deletions, aliases];
}
