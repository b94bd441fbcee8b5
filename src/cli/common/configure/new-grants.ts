/**
 * Refuses new access that is wider than a file's author is likely to mean. Whatever Vault already allows passes, so that
 * an installation can always be upgraded, and a grant always be removed.
 */
import { EVERY_NAMESPACE } from '../../../shared/wire/access.ts';
import { namesInVault, SHARED_FOLDER } from '../access/plan.ts';
import { parsePolicy } from '../access/policy-parser.ts';
import { engineOf, kvPath } from './engines.ts';
import { foldersReachedBy, unreadPolicies, unsharedClusters, withPlaceholder } from './folders.ts';
import {
  databaseMountOf,
  describeGranted,
  type Granted,
  grantedIn,
  needsOtherPolicies,
  newAmong,
  THE_WRITER,
  WHOLE_ENGINE_ADVICE,
} from './granted.ts';
import { listed, Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';
import { policyPath } from './vault-state.ts';

export function refuseNewGrants(situation: Situation): void {
  const added = newAmong(grantedIn(situation.plan), grantedInVault(situation));
  const lines = [...wholeEngines(situation, added), ...otherClusters(situation, added)];
  if (lines.length > 0) throw new Refusal(...lines);
  refuseUnreadClusters(situation, added);
}

function grantedInVault(situation: Situation): Granted[] {
  const { names, vault } = situation;
  return [...vault.policies].flatMap(([name, policy]) => {
    if (name === names.ownFolder) return grantedInPolicy(situation, EVERY_NAMESPACE, policy);
    if (name === names.writer) return grantedInPolicy(situation, THE_WRITER, policy);
    if (!name.startsWith(names.grantsPrefix)) return [];
    return grantedInPolicy(situation, name.slice(names.grantsPrefix.length), policy);
  });
}

function grantedInPolicy({ vault }: Situation, role: string, policy = ''): Granted[] {
  return parsePolicy(policy)
    .filter(({ capabilities }) => capabilities.includes('read') && !capabilities.includes('deny'))
    .map(({ path, capabilities }) => ({
      role,
      key: capabilities.includes('update') ? 'write' : 'read',
      path: withPlaceholder(kvPath(vault.engines, path) ?? path),
    }));
}

function wholeEngines({ vault }: Situation, added: readonly Granted[]): string[] {
  const found = added.filter(
    ({ key, path }) =>
      key === 'write' && path.endsWith('/*') && vault.engines.has(path.slice(0, -2)),
  );
  if (found.length === 0) return [];
  return [
    'This run would let pods write to a whole secrets engine:',
    ...listed(found.map(describeGranted)),
    WHOLE_ENGINE_ADVICE,
  ];
}

function otherClusters(situation: Situation, added: readonly Granted[]): string[] {
  const foldersAt = foldersReachedBy(situation);
  const databasesAt = databaseRolesReachedBy(situation);
  const found = added.flatMap((granted) =>
    [
      ...foldersAt(granted.path),
      ...databasesAt(granted.path),
      ...samePrivatePath(situation, granted),
    ].map((one) => ({ ...one, granted })),
  );
  if (found.length === 0) return [];
  const clusters = new Set([
    ...(situation.plan.shareFoldersWith ?? []),
    ...found.map(({ cluster }) => cluster),
  ]);
  return [
    "This run would give pods access to another cluster's secrets:",
    ...listed(
      found.map(
        ({ granted, cluster, theirs }) =>
          `${describeGranted(granted)} (the cluster ${cluster} has ${theirs})`,
      ),
    ),
    "If this file is a copy of that cluster's, change these entries to folders and database engines of this cluster.",
    `If you do mean to share them, write this in the access file: share-folders-with: [${[...clusters].join(', ')}]`,
  ];
}

/** A private secret is outside of all folders, so only the same service account's grant shows whose it is. */
function samePrivatePath(situation: Situation, { role, path }: Granted) {
  const { engines, policies } = situation.vault;
  if (path.startsWith(`${engineOf(engines, path)?.mount}/${SHARED_FOLDER}/`)) return [];
  const hasPath = (cluster: string) =>
    grantedInPolicy(situation, role, policies.get(namesInVault(cluster).grantsPrefix + role)).some(
      (one) => one.path === path,
    );
  // Several clusters often use one role of another engine, such as pki/issue/web.
  const isSecret = engineOf(engines, path)?.kvVersion !== undefined;
  return unsharedClusters(situation)
    .filter((cluster) => isSecret && hasPath(cluster))
    .map((cluster) => ({ cluster, theirs: "it as that service account's private secret" }));
}

/** Returns a function that finds the other clusters whose `database-roles` a granted path reaches. */
function databaseRolesReachedBy(situation: Situation) {
  const all = unsharedClusters(situation).flatMap((cluster) => {
    const policy = situation.vault.policies.get(namesInVault(cluster).ownFolder);
    return grantedInPolicy(situation, EVERY_NAMESPACE, policy)
      .filter(({ path }) => path.endsWith('/creds/{namespace}.*'))
      .map(({ path }) => ({ cluster, theirs: path }));
  });
  return (path: string) =>
    all.filter(({ theirs }) => databaseMountOf(theirs) === databaseMountOf(path));
}

function refuseUnreadClusters(situation: Situation, added: readonly Granted[]): void {
  const unread = unreadPolicies(situation);
  const doubtful = added.filter(needsOtherPolicies);
  if (unread.length === 0 || doubtful.length === 0) return;
  throw new Refusal(
    "Your token can't read the other clusters' policies, which show whether these new entries reach their secrets:",
    ...listed(doubtful.map(describeGranted)),
    'It needs:',
    ...unread.map((name) => `  path "${policyPath(name)}" { capabilities = ["read"] }`),
  );
}
