/** Makes every change to Vault. */
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { namespaceOfRole } from '../../shared/wire/role-name.ts';
import { ENTITIES_PER_REQUEST } from '../common/access/plan.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import { namespacesWithPods, type Usage } from './cluster.ts';
import type { Installation } from './installation.ts';
import { type Alias, type Inventory, ignoreMissingToken } from './inventory.ts';
import type { Leftovers } from './report.ts';
import type { Stored } from './stored.ts';

export interface Cleanup {
  readonly vault: AdminSession;
  readonly kube: KubeClient;
  readonly installation: Installation;
  readonly inventory: Inventory;
  /** Queries the cluster for the namespaces that must not be touched. */
  readonly findUsage: () => Promise<Usage>;
}

interface Outcome {
  readonly removed: Leftovers;
  /** The namespaces that have come into use since they were listed. */
  readonly skipped: readonly string[];
}

/** Removes the confirmed roles, and everything that belongs to them by now. */
export async function remove(cleanup: Cleanup, confirmed: Leftovers): Promise<Outcome> {
  const { vault, kube, installation, inventory, findUsage } = cleanup;
  const all = Object.values(confirmed).flat();
  const names = new Set(all.filter(({ isOrphan }) => !isOrphan).map(({ role }) => role));
  const deletedRoles = new Set(all.filter(({ isOrphan }) => isOrphan).map(({ role }) => role));
  // The question may have waited for a long time.
  await vault.catchUp();
  const inUse = new Set((await findUsage()).inUse);
  const isWanted = (role: string) => names.has(role) && !inUse.has(namespaceOfRole(role));

  // The roles go first, or a login could create another token and entity.
  const roles: { role: string }[] = [];
  await vault.forEach('deleting roles', confirmed.roles, async ({ role }) => {
    for (const name of await namespacesWithPods(kube, namespaceOfRole(role))) inUse.add(name);
    if (!isWanted(role)) return;
    await vault.delete(`auth/${installation.pods}/role/${role}`);
    roles.push({ role });
  });

  // The cluster is queried after Vault, so none of these tokens can belong to a pod that starts later.
  await vault.catchUp();
  const found = {
    tokens: await inventory.tokens(isWanted),
    aliases: await inventory.aliases(isWanted),
  };
  for (const name of (await findUsage()).inUse) inUse.add(name);
  const orphans =
    deletedRoles.size > 0
      ? await inventory.orphans((role) => deletedRoles.has(role))
      : { tokens: [], aliases: [] };
  const tokens = [...found.tokens.filter(({ role }) => isWanted(role)), ...orphans.tokens];
  const aliases = [...found.aliases.filter(({ role }) => isWanted(role)), ...orphans.aliases];
  await vault.forEach('revoking tokens', tokens, ({ accessor }) =>
    vault.write('auth/token/revoke-accessor', { accessor }).catch(ignoreMissingToken),
  );
  inventory.forget(tokens);
  await deleteEntities(vault, aliases);

  const skipped = new Set([...names].map(namespaceOfRole)).intersection(inUse);
  return { removed: { roles, tokens, aliases }, skipped: [...skipped].sort() };
}

/** A role's users are dropped first, or a failure would leave them without a role by which the next run finds them. */
export async function removeItems(
  vault: AdminSession,
  items: readonly Pick<Stored, 'path' | 'revocation'>[],
): Promise<void> {
  await vault.forEach('removing', items, async ({ path, revocation }) => {
    if (revocation) await vault.write(revocation, { sync: true });
    await vault.delete(path);
  });
}

/** As in the uninstall, an entity that also has another login only loses its alias. */
async function deleteEntities(vault: AdminSession, aliases: readonly Alias[]): Promise<void> {
  const entities: string[] = [];
  const ofSharedEntities: Alias[] = [];
  for (const [entity, own] of Map.groupBy(aliases, (alias) => alias.entity)) {
    if (own.length === own[0]?.aliasesOfEntity) entities.push(entity);
    else ofSharedEntities.push(...own);
  }
  const batches = Map.groupBy(entities, (_, index) => Math.floor(index / ENTITIES_PER_REQUEST));
  const deleteBatch = (ids: string[]) =>
    vault.write('identity/entity/batch-delete', { entity_ids: ids });
  // One at a time, so that other namespaces' logins get their turn at Vault's identity store.
  await vault.forEach('deleting batches of entities', [...batches.values()], deleteBatch, 1);
  await vault.forEach('deleting aliases', ofSharedEntities, ({ id }) =>
    vault.delete(`identity/entity-alias/id/${id}`),
  );
}
