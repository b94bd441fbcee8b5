/**
 * The part of the Terraform file that refuses what configure/new-grants.ts refuses. A plan fails on reading a policy that
 * doesn't exist yet, so it can't ask Vault what is new. The installed controllers' configuration tells that instead.
 */
import { elements, fields, listOf } from '../../../shared/base/json.ts';
import { splitKvPath } from '../../common/access/grant-policies.ts';
import { GROUP_MARK } from '../../common/access/marks.ts';
import { type SetupPlan, SHARED_FOLDER } from '../../common/access/plan.ts';
import {
  databaseMountOf,
  describeGranted,
  type Granted,
  grantedBy,
  grantedIn,
  needsOtherPolicies,
  newAmong,
  WHOLE_ENGINE_ADVICE,
} from '../../common/configure/granted.ts';
import type { Installation } from '../../common/configure/installation.ts';
import { authMounts, type Check, check, checkPath, dataOf, isNewFolder } from './checks.ts';
import { terraformName } from './names.ts';
import { ANY, CLUSTER_OF_MOUNT, isOtherCluster, policyOf } from './shared-folders.ts';
import { block, Expression, quoted, withRemedy } from './syntax.ts';

/** What the installed controllers' access file has granted, or `unknown` if the user may not read their configuration. */
export type Applied = readonly Granted[] | 'unknown';

export function appliedGrants(plan: SetupPlan, installation: Installation | undefined): Applied {
  if (installation === undefined) return plan.hasNeverWorked ? [] : 'unknown';
  if (installation.settings.cluster !== plan.cluster.name) return [];
  const { namespaceRoles, rollouts } = installation.config ?? {};
  const texts = (list: unknown) => elements(list).map(String);
  const entries = (key: string) =>
    listOf(fields(namespaceRoles), key).map((entry) => ({
      name: String(entry['name']),
      folder: String(entry['folder']),
      namespaces: texts(entry['namespaces']),
      serviceAccounts: entry['serviceAccounts'] ? texts(entry['serviceAccounts']) : undefined,
      read: texts(entry['read']),
      write: texts(entry['write']),
    }));
  // Without rollouts, the configuration doesn't show the database engines.
  const databaseRoles = rollouts ? texts(fields(rollouts)['leaseMounts']) : plan.databaseRoles;
  return grantedBy({ grants: entries('grants'), groups: entries('groups'), databaseRoles });
}

export function newGrantChecks(plan: SetupPlan, applied: Applied): Check[] {
  const wanted = grantedIn(plan);
  const added = applied === 'unknown' ? wanted : newAmong(wanted, applied);
  if (added.length === 0) return [];
  // If nothing else tells, only a first installation or a new folder is certain to be new.
  const isNew = applied === 'unknown' ? isNewFolder(plan) : 'true';
  const name = (suffix: string) => terraformName(plan, suffix);
  const policies = otherPolicies(plan, added.some(needsOtherPolicies) ? isNew : 'false');
  const locals = block('locals', {
    [name('new_grants')]: entriesFor(plan, added),
    [name('policy_texts')]: new Expression(`{
  for cluster, found in merge(data.vault_generic_secret.${name('other_policies')}, ${policies.address}) :
  cluster => ${dataOf({ address: 'found' })}.policy
}`),
    [name('other_folders')]: otherFolders(plan),
    [name('foreign_grants')]: foreignGrants(plan),
  });
  const foreign = `local.${name('foreign_grants')}`;
  const onEngines = `[for one in local.${name('new_grants')} : one.text if contains(keys(${dataOf({ address: 'self' })}), one.written_folder)]`;
  const { address, text } = checkPath(name('new_grants'), 'sys/mounts', [
    {
      holds: `!${isNew} || length(${onEngines}) == 0`,
      otherwise: new Expression(`format(${quoted(WHOLE_ENGINE)}, join("; ", ${onEngines}))`),
    },
    {
      holds: `!${isNew} || length(${foreign}) == 0`,
      otherwise: foreignMessage(plan, foreign),
    },
  ]);
  return [policies, { address, text: `${locals}\n\n${text}` }];
}

const WHOLE_ENGINE = `These new entries would let pods write to a whole secrets engine: %s. ${WHOLE_ENGINE_ADVICE} Then print this file again.`;

function foreignMessage({ shareFoldersWith = [] }: SetupPlan, found: string): Expression {
  const message =
    "These new entries would give pods access to another cluster's secrets: %s. If the access file is a copy of that cluster's, change them to folders and database engines of this cluster. If you mean to share the secrets, write share-folders-with: [%s] instead. Then print this file again.";
  const entries = `[for one in ${found} : format("%s (the cluster %s)", one.text, one.cluster)]`;
  const listed = `[${shareFoldersWith.map(quoted).join(', ')}]`;
  const clusters = `distinct(concat(${listed}, [for one in ${found} : one.cluster]))`;
  return new Expression(
    `format(${quoted(message)}, join("; ", distinct(${entries})), join(", ", ${clusters}))`,
  );
}

/** One entry for each path is enough to refuse the plan, and keeps the file small. */
function entriesFor(plan: SetupPlan, added: readonly Granted[]): object[] {
  const byPath = new Map(added.map((one) => [`${one.key} ${one.path}`, one]));
  return [...byPath.values()].map((granted) => {
    const { key, path } = granted;
    const isFolder = path.endsWith('/*');
    const { mount, name = '' } = splitKvPath(plan, path) ?? {};
    return {
      text: describeGranted(granted),
      parts: path.replace(/\/\*$/, '').split('/'),
      is_folder: isFolder,
      written_folder: key === 'write' && isFolder ? path.slice(0, -1) : '',
      shared_in: name.startsWith(`${SHARED_FOLDER}/`) ? mount : '',
      database: (mount === undefined && databaseMountOf(path)) || '',
    };
  });
}

/**
 * A child module with `depends_on` learns of the other clusters only during the apply, which is too late for `for_each`.
 * It therefore reads only those in its variable.
 * @param isNeeded code
 */
function otherPolicies(plan: SetupPlan, isNeeded: string): Check {
  const clusters = `[for mount, auth in ${authMounts(plan)} : ${CLUSTER_OF_MOUNT} if ${isNeeded} && ${isOtherCluster(plan)}]`;
  const settings = {
    for_each: new Expression(`toset(path.module == path.root ? ${clusters} : [])`),
    path: new Expression(`format("${policyOf('%s')}", each.key)`),
    with_lease_start_time: false,
  };
  const name = terraformName(plan, 'policies_for_new_grants');
  const { address, text } = check('vault_generic_secret', name, settings, []);
  const remedy = `To compare a new group or database role with the other clusters', let your token read ${policyOf('CLUSTER')}.`;
  return { address, text: withRemedy(remedy, text) };
}

/** For each other cluster, its layout with the placeholder, and the folders of its groups. */
function otherFolders(plan: SetupPlan): Expression {
  const policy = `lookup(local.${terraformName(plan, 'policy_texts')}, ${CLUSTER_OF_MOUNT}, "")`;
  return new Expression(`{
  for mount, auth in ${authMounts(plan)} : ${CLUSTER_OF_MOUNT} => concat([
    for layout in flatten(regexall(", folder ([^,]+), ", auth.description)) :
    strcontains(layout, ${ANY}) ? layout : format("%s/%s", layout, ${ANY})
  ], flatten(regexall(${quoted(String.raw`(?m)^${GROUP_MARK}\S+ (\S+)`)}, ${policy})))
  if ${isOtherCluster(plan)}
}`);
}

/** A path reaches a folder if it is inside it, or if it is a folder around it. */
function foreignGrants(plan: SetupPlan): Expression {
  const local = (suffix: string) => `local.${terraformName(plan, suffix)}`;
  return new Expression(`flatten([
  for cluster, folders in ${local('other_folders')} : [
    for one in ${local('new_grants')} : { cluster = cluster, text = one.text } if anytrue(concat([
      for theirs in folders :
      alltrue([for index, part in split("/", theirs) : try(contains([one.parts[index], ${ANY}], part), one.is_folder)])
      if !startswith(theirs, format("%s/%s", one.shared_in, ${ANY}))
    ], [strcontains(lookup(${local('policy_texts')}, cluster, ""), format("\\"%s/creds/{{", one.database))]))
  ]
])`);
}
