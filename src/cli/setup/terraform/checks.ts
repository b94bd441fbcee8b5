/** The data sources with which the Terraform file stops before it changes a Vault that it does not fit. None reads a secret. */
import { TRIAL_ROLE } from '../../../shared/wire/role-name.ts';
import { splitKvPath } from '../../common/access/grant-policies.ts';
import { clusterMark, SETUP_MARK } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { NAMESPACE_CLAIM } from '../../common/access/roles.ts';
import { pathsOfSecrets } from '../../common/access/secret-sources.ts';
import { terraformName } from './names.ts';
import { block, Expression, quoted, withRemedy } from './syntax.ts';

export interface Check {
  readonly address: string;
  readonly text: string;
}

/** What `setup` knows of the cluster's installation, and which changes to it the user has accepted. */
export interface Installation {
  /** Whether the cluster already has controllers that log in at the mounts of this file. */
  readonly isInstalled?: boolean | undefined;
  /** The values of `--as-given`. */
  readonly asGiven?: readonly string[] | undefined;
}

interface Condition {
  /** Code, in which `self` is the data source. */
  readonly holds: string;
  readonly otherwise: string | Expression;
}

/** The data of what `checkPath` has read, as code. */
export const DATA = 'jsondecode(self.data_json)';

export function check(
  type: string,
  name: string,
  settings: Record<string, unknown>,
  conditions: readonly Condition[],
): Check {
  const blocks = conditions.map(({ holds, otherwise }) =>
    block('postcondition', { condition: new Expression(holds), error_message: otherwise }),
  );
  const lifecycle = blocks.length > 0 ? block('lifecycle', ...blocks) : '';
  return {
    address: `data.${type}.${name}`,
    text: block(`data "${type}" "${name}"`, settings, lifecycle),
  };
}

/**
 * Reads settings from Vault. Despite its name, `vault_generic_secret` reads any path. It fails if the path is missing.
 * @param onlyIf code that tells whether to read at all
 */
export function checkPath(
  name: string,
  path: string,
  conditions: readonly Condition[],
  onlyIf?: string,
): Check {
  const count = onlyIf && new Expression(`${onlyIf} ? 1 : 0`);
  const settings = { count, path, with_lease_start_time: false };
  return check('vault_generic_secret', name, settings, conditions);
}

/**
 * Lists the names at any path, despite the name of the data source.
 * @param remedy what to do if the list is empty or denied, on which the provider fails
 */
export function listPath(
  name: string,
  settings: { count: Expression; path: string | Expression },
  conditions: readonly Condition[],
  remedy: string,
): Check {
  const { address, text } = check('vault_kv_secrets_list', name, settings, conditions);
  return { address, text: withRemedy(remedy, text) };
}

/** Like `DATA`, for use in another block. */
export function dataOf({ address }: Pick<Check, 'address'>): string {
  return `jsondecode(nonsensitive(${address}.data_json))`;
}

/** The description of an auth mount in the data of sys/auth, as code. It is empty if the mount is missing. */
export function descriptionIn(data: string, mount: string): string {
  return `try(${data}[${quoted(`${mount}/`)}].description, "")`;
}

/** The data of sys/auth before any change, as code. */
export function authMounts(plan: SetupPlan): string {
  return dataOf({ address: `data.vault_generic_secret.${terraformName(plan, 'mounts')}` });
}

/** Code for the descriptions of the cluster's two mounts. An interrupted apply may have written only one of them. */
function ownDescriptions(plan: SetupPlan, mounts: string): string {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  return `[${descriptionIn(mounts, accounts)}, ${descriptionIn(mounts, pods)}]`;
}

/** Code that tells a first installation or a move from an installation that already has its folder. */
export function isNewFolder(plan: SetupPlan): string {
  return `local.${terraformName(plan, 'is_new_folder')}`;
}

/** Defines what `isNewFolder` refers to. */
export function newFolderLocal(plan: SetupPlan): string {
  const hasFolder = `strcontains(text, ${quoted(folderMark(plan))})`;
  const isNew = `!anytrue([for text in ${ownDescriptions(plan, authMounts(plan))} : ${hasFolder}])`;
  return block('locals', { [terraformName(plan, 'is_new_folder')]: new Expression(isNew) });
}

function folderMark({ kv, folder }: SetupPlan): string {
  return `, folder ${kv}/${folder}, `;
}

export function vaultChecks(
  plan: SetupPlan,
  { isInstalled = false, asGiven = [] }: Installation,
): Check[] {
  const { namespaces = ['*'] } = plan;
  return [
    ...(plan.vault.namespace ? [providerNamespace(plan, plan.vault.namespace)] : []),
    checkPath(terraformName(plan, 'engines'), 'sys/mounts', [
      ...Object.entries({ [plan.kv]: 2, ...plan.engines }).map(kvEngine),
      ...otherEngines(plan),
      ...(plan.databaseRoles ?? []).map(databaseEngine),
    ]),
    checkPath(terraformName(plan, 'mounts'), 'sys/auth', [
      sameCluster(plan),
      ...(isInstalled && !asGiven.includes('vault') ? [sameVault(plan)] : []),
      ...(asGiven.includes('folder') ? [] : [sameFolder(plan)]),
      ...(asGiven.includes('name') ? [] : [noOtherName(plan)]),
    ]),
    ...(namespaces.includes('*') ? [] : [unlistedRoles(plan, namespaces)]),
  ];
}

/** A resource's own `namespace` is relative to the provider's, which this file does not know. */
function providerNamespace(plan: SetupPlan, namespace: string): Check {
  return check('vault_namespace', terraformName(plan, 'namespace'), {}, [
    {
      holds: `trim(self.id, "/") == trim(${quoted(namespace)}, "/")`,
      otherwise: `This file is for the Vault namespace ${namespace}. Set it as the provider's namespace, or in VAULT_NAMESPACE.`,
    },
  ]);
}

function isKv(engine: string): string {
  return `contains(["kv", "generic"], ${engine}.type)`;
}

function kvEngine([mount, version]: [string, number]): Condition {
  const engine = `${DATA}[${quoted(`${mount}/`)}]`;
  return {
    holds: `try(${isKv(engine)}, false) && ${version === 2 ? '' : '!'}try(${engine}.options.version == "2", false)`,
    otherwise: `${mount}/ is not a KV engine of version ${version}. Create the engine first, or correct "kv" and "engines" in the file of setup and print this file again.`,
  };
}

/** `setup` has no token, so it takes every path outside of the KV engines that it knows for one of another kind of engine. */
function otherEngines(plan: SetupPlan): Condition[] {
  const paths = [...(plan.grants ?? []), ...(plan.groups ?? [])].flatMap(({ read, write }) => [
    ...read,
    ...write,
  ]);
  return [...new Set([...paths, ...pathsOfSecrets(plan.secrets)])]
    .filter((path) => splitKvPath(plan, path) === undefined)
    .map((path) => ({
      holds: `anytrue([for mount, engine in ${DATA} : startswith(${quoted(`${path}/`)}, mount) && !${isKv('engine')}])`,
      otherwise: paths.includes(path)
        ? `A grant names ${path}, where Vault has either no engine or a KV engine. Create the engine first. A KV engine belongs under "engines" in the file of setup, and its paths under "read".`
        : `"secrets" names ${path}, where Vault has either no engine or a KV engine. Create the engine first. A KV engine belongs under "engines" in the access file.`,
    }));
}

/** The type is not compared with `database`, because a plugin can be registered under any name. */
function databaseEngine(mount: string): Condition {
  return {
    holds: `try(!${isKv(`${DATA}[${quoted(`${mount}/`)}]`)}, false)`,
    otherwise: `"database-roles" lists ${mount}, where Vault has either no engine's mount or a KV engine. Create the database engine first, or correct the access file and print this file again.`,
  };
}

/** As the description of the pods' mount, this skips `unlistedRoles`. The other checks then go by the other mount. */
const MOVING = 'moving';

/** `DATA` for a message, which Terraform would not show if it came from a sensitive value. */
const SHOWN_DATA = dataOf({ address: 'self' });

/**
 * A file that was printed with the wrong kubeconfig would replace the keys, and a plan hides those as sensitive. The
 * remedy replaces only the UID, so that the next plan still knows the folder.
 */
function sameCluster(plan: SetupPlan): Condition {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  const mark = quoted(clusterMark(plan.cluster));
  const ofPods = descriptionIn(SHOWN_DATA, pods);
  const found = `(${ofPods} == "${MOVING}" ? ${descriptionIn(SHOWN_DATA, accounts)} : ${ofPods})`;
  const message = `auth/${pods} belongs to another cluster. Check the kubeconfig with which this file was printed, or choose another name with --cluster. If the cluster was rebuilt, run: vault auth tune -description='%s%s' ${pods}`;
  const rest = `replace(${found}, "/^[^,]*, |'/", "")`;
  return {
    holds: `startswith(${found}, ${mark}) || !startswith(${found}, ${quoted(SETUP_MARK)})`,
    otherwise: new Expression(`format(${quoted(message)}, ${mark}, ${rest})`),
  };
}

/** A configuration cannot see its provider's address. But the Vault of an installed cluster has that cluster's mounts. */
function sameVault(plan: SetupPlan): Condition {
  const { accounts, pods } = namesInVault(plan.cluster.name);
  return {
    holds: `anytrue([for text in ${ownDescriptions(plan, DATA)} : text != ""])`,
    otherwise: `The cluster ${plan.cluster.name} is installed, but the provider's Vault has neither auth/${accounts} nor auth/${pods}. Check the provider's address and namespace, and VAULT_ADDR. If you mean to create the mounts in this Vault, print this file again with --as-given=vault.`,
  };
}

/** Terraform rewrites the policy as a whole, so unlike `apply`, it can't keep the earlier folder open. */
function sameFolder(plan: SetupPlan): Condition {
  const wanted = `${plan.kv}/${plan.folder}`;
  const folders = `flatten([for text in ${ownDescriptions(plan, SHOWN_DATA)} : regexall(", folder ([^,]+), ", text)])`;
  const message = `The folder of the cluster ${plan.cluster.name} would change from %s to %s, and running pods would immediately lose access to the old one. Check "kv" and "folder" in the access file. If you do mean that, first copy the secrets, and grant any old paths that are still in use. Then print this file again with --as-given=folder.`;
  return {
    holds: `length(${folders}) == 0 || contains(${folders}, ${quoted(wanted)})`,
    otherwise: new Expression(
      `format(${quoted(message)}, join(", ", distinct(${folders})), ${quoted(wanted)})`,
    ),
  };
}

/**
 * For the role `role-id` in a file without a list of namespaces. With ignore_changes, the plan has the list that is in
 * Vault, so the condition can refuse to drop it. A data source would fail while the role is missing.
 */
export function keepsListOfNamespaces(plan: SetupPlan): string {
  const claim = `bound_claims[${quoted(NAMESPACE_CLAIM)}]`;
  const listed = `try(self.${claim}, "*")`;
  const message = `Vault gives roles only to these namespaces, and this file was printed without a list: %s. Without it, every namespace gets all that the policy ${namesInVault(plan.cluster.name).ownFolder} grants. Keep the list under "namespaces" in the access file, or allow all with namespaces: ['*']. Then print this file again.`;
  return block(
    'lifecycle',
    { ignore_changes: [new Expression(claim)] },
    block('postcondition', {
      condition: new Expression(`${listed} == "*"`),
      error_message: new Expression(`format(${quoted(message)}, ${listed})`),
    }),
  );
}

/** A new name for the same cluster and controllers usually means that the kubeconfig has the wrong context. */
function noOtherName(plan: SetupPlan): Condition {
  const isOurs = (text: string) =>
    `startswith(${text}, ${quoted(clusterMark(plan.cluster))}) && strcontains(format("%s,", ${text}), ${quoted(`, controllers in ${plan.namespace},`)})`;
  const hasThisName = `anytrue([for text in ${ownDescriptions(plan, DATA)} : ${isOurs('text')}])`;
  const names = `[for mount, auth in ${SHOWN_DATA} : trimsuffix(mount, "-pods/") if endswith(mount, "-pods/") && ${isOurs('auth.description')}]`;
  const message = `The cluster for which this file was printed is already set up as %s. These values would switch its pods to ${plan.cluster.name}. Check the context of your kubeconfig, and "cluster" in the access file. If you mean to give the cluster a new name, print this file again with --as-given=name.`;
  return {
    holds: `${hasThisName} || length(${names}) == 0`,
    otherwise: new Expression(`format(${quoted(message)}, join(", ", ${names}))`),
  };
}

/**
 * The list of namespaces guards only new logins. After a change of the layout, a token that exists already would read
 * the new folder of its role at once. The provider fails on an empty list, so the roles are listed only at such a change.
 * A module with `depends_on` learns of the change only during the apply, which is too late for `count`. So a module
 * always lists something: without a change, the policies, whose list is never empty.
 */
function unlistedRoles(plan: SetupPlan, namespaces: readonly string[]): Check {
  const { pods } = namesInVault(plan.cluster.name);
  const contains = (text: string) =>
    `strcontains(${descriptionIn(authMounts(plan), pods)}, ${quoted(text)})`;
  const changes = `${contains(', folder ')} && !${contains(folderMark(plan))}`;
  const roles = quoted(`auth/${pods}/role`);
  const listed = namespaces.map((namespace) => namespace.replaceAll('*', '[^.]*'));
  // The roles of groups and service accounts don't read folders by their names.
  const pattern = quoted(`^(${[...listed, TRIAL_ROLE, '(group|sa)_.*'].join('|')})([.]|$)`);
  const unlisted = `[for role in nonsensitive(self.names) : role if !can(regex(${pattern}, role))]`;
  const advice = `These roles in auth/${pods} belong to no listed namespace, and their tokens would read folders of the new layout: %s. List their namespaces, or end their tokens and delete the roles (docs/how-to/leaked-secret.md#remove-a-role).`;
  return listPath(
    terraformName(plan, 'roles'),
    {
      count: new Expression(`path.module != path.root ? 1 : (${changes} ? 1 : 0)`),
      path: new Expression(`${changes} ? ${roles} : "sys/policies/acl"`),
    },
    [
      {
        holds: `self.path != ${roles} || length(${unlisted}) == 0`,
        otherwise: new Expression(`format(${quoted(advice)}, join(", ", ${unlisted}))`),
      },
    ],
    `If auth/${pods} has no role yet, skip this check with: vault auth tune -description=${MOVING} ${pods}`,
  );
}
