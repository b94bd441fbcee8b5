/** Warns of the database roles that a removed namespace has left. `database-roles` opens them to whoever takes its name. */
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { collectionAt, listAll } from '../../shared/kube/collections.ts';
import { namespaceOfDatabaseRole } from '../../shared/wire/grant.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import { readLabel } from '../common/access/options/names.ts';
import { namespaceFlaw } from '../common/access/options/rules.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import { ignoreUnreadable } from '../common/configure/installation.ts';
import { listed } from '../common/configure/refusal.ts';
import { cleanupCommand, type Situation } from '../common/configure/situation.ts';
import { ignoreDenial } from '../common/configure/vault-state.ts';

/** `apply` requires neither list, so it says nothing without them. */
export async function warnOfDatabaseRoles(
  client: KubeClient,
  session: AdminSession,
  { plan, run }: Situation,
): Promise<string[]> {
  const lists = (plan.databaseRoles ?? []).flatMap((mount) =>
    [`${mount}/roles`, `${mount}/static-roles`].map(async (folder) => {
      const found = await session.list(folder).catch(ignoreDenial);
      return (found?.keys ?? []).map((name) => ({
        path: `${folder}/${name}`,
        owner: namespaceOfDatabaseRole(`${mount}/creds/${name}`) ?? '',
      }));
    }),
  );
  const roles = (await Promise.all(lists))
    .flat()
    .filter(({ owner }) => owner && readLabel(owner) === owner && !namespaceFlaw(plan, owner));
  if (roles.length === 0) return [];
  const names = collectionAt(client, '/api/v1/namespaces', (one: KubeObject) => one.metadata?.name);
  const namespaces = await listAll(names).catch(ignoreUnreadable);
  const existing = new Set(namespaces);
  const left = namespaces ? roles.filter(({ owner }) => !existing.has(owner)) : [];
  if (left.length === 0) return [];
  return [
    "warning: the namespaces of these database roles don't exist in this cluster, and a new namespace of that name could use them:",
    ...listed(left.map(({ path }) => path)),
    `For each namespace that has been removed, run: ${cleanupCommand(plan, run, 'NAMESPACE', '--all', '--dry-run')}`,
  ];
}
