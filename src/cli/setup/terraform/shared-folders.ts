/**
 * The part of the Terraform file that refuses a new folder which another cluster can read too. Terraform writes a mount's
 * description and the policy together. `apply` keeps earlier folders open, so only the policies of its clusters tell.
 *
 * Those are read only on request. A denied read stops a plan, and so does asking Vault for the token's rights. A `check`
 * block would tolerate the denial, but a data source in one makes every plan report changes.
 */
import { NAMESPACE_PLACEHOLDER, namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { SETUP_MARK, TERRAFORM_SUFFIX } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { authMounts, type Check, checkPath, dataOf, isNewFolder } from './checks.ts';
import { policyName, terraformName } from './names.ts';
import { block, Expression, quoted } from './syntax.ts';

export const CLUSTER_OF_MOUNT = 'trimsuffix(mount, "-pods/")';
export const ANY = quoted(NAMESPACE_PLACEHOLDER);

export function noNewOverlap(plan: SetupPlan): Check {
  const found = `local.${terraformName(plan, 'overlaps')}`;
  return checkPath(terraformName(plan, 'new_overlaps'), 'sys/auth', [
    {
      holds: `!${isNewFolder(plan)} || length(${found}) == 0`,
      otherwise: new Expression(
        overlapMessage(plan, found, 'would overlap those of these clusters:'),
      ),
    },
  ]);
}

/**
 * What `noNewOverlap` compares, and the warnings of an overlap that exists already or that the plan cannot see.
 * @param dataPrefix how a policy's paths to the secrets of the engine `kv` begin
 */
export function sharedFolders(plan: SetupPlan, dataPrefix: string): string[] {
  const name = (suffix: string): string => terraformName(plan, suffix);
  const local = (suffix: string): string => `local.${name(suffix)}`;
  const warning = (found: string) =>
    overlapMessage(plan, local(found), 'overlap those of these clusters:');
  const warnUnless = (condition: string, message: string) =>
    block('assert', {
      condition: new Expression(condition),
      error_message: new Expression(message),
    });
  const ownPolicy = `vault_policy.${policyName(plan, namesInVault(plan.cluster.name).ownFolder)}`;
  return [
    '# The following blocks look for folders that another cluster can read too.',
    block(`variable "${name('compare_with')}"`, {
      description: `The clusters whose policies are searched for shared folders. The token must read ${policyOf('CLUSTER')}.`,
      type: new Expression('set(string)'),
      default: [],
    }),
    read(name('other_policies'), {
      for_each: new Expression(`var.${name('compare_with')}`),
      path: new Expression(`format("${policyOf('%s')}", each.key)`),
    }),
    // Two clusters that one apply creates see each other only in this second read.
    read(name('mounts_after'), { path: 'sys/auth', depends_on: [new Expression(ownPolicy)] }),
    block('locals', {
      [name('open_folders')]: openFolders(plan, dataPrefix),
      [name('unchecked')]: unchecked(plan),
      [name('overlaps')]: overlaps(plan, authMounts(plan)),
      [name('overlaps_after')]: overlaps(plan, dataRead(name('mounts_after'))),
    }),
    block(
      `check "${name('overlaps')}"`,
      warnUnless(`${isNewFolder(plan)} || length(${local('overlaps')}) == 0`, warning('overlaps')),
      warnUnless(
        `!${isNewFolder(plan)} || length(${local('unchecked')}) == 0`,
        `format(${quoted(uncheckedWarning(plan))}, join(", ", ${local('unchecked')}))`,
      ),
    ),
    // An apply ends with its outputs, in the order of their names, and leaves out one that is null.
    block(`output "${name('warning')}"`, {
      value: new Expression(
        `length(${local('overlaps_after')}) == 0 ? null : ${warning('overlaps_after')}`,
      ),
    }),
  ];
}

export function policyOf(cluster: string): string {
  return `sys/policies/acl/${namesInVault(cluster).ownFolder}`;
}

function uncheckedWarning(plan: SetupPlan): string {
  return `These clusters were set up without Terraform, and were not checked for an earlier folder that overlaps ours: %s. To check them, let your token read ${policyOf('CLUSTER')}, and list them in the Terraform variable ${terraformName(plan, 'compare_with')}.`;
}

/** @param found code for a list from `overlaps` */
function overlapMessage(plan: SetupPlan, found: string, verb: string): string {
  const { kv, cluster, shareFoldersWith = [] } = plan;
  const folder = plan.folder.replaceAll('%', '%%');
  const message = `The folders in ${kv}/${folder} ${verb} %s. With an overlap, a namespace with a matching name can read another cluster's secrets. In the access file, give this cluster a folder outside theirs, such as folder: '${cluster.name}/${folder}'. If you mean to share the secrets, write share-folders-with: [%s] instead. Then print this file again. If the other cluster has moved already, its doctor says how to close its earlier folder.`;
  const listed = `[${shareFoldersWith.map(quoted).join(', ')}]`;
  const clusters = `distinct(concat(${listed}, [for one in ${found} : split(" ", one)[0]]))`;
  return `format(${quoted(message)}, join(", ", ${found}), join(", ", ${clusters}))`;
}

function read(name: string, settings: Record<string, unknown>): string {
  return block(`data "vault_generic_secret" "${name}"`, {
    ...settings,
    with_lease_start_time: false,
  });
}

function dataRead(name: string): string {
  return dataOf({ address: `data.vault_generic_secret.${name}` });
}

/** Code that tells whether `mount` and `auth` belong to a cluster that should not share our folders. */
export function isOtherCluster({ cluster, shareFoldersWith = [] }: SetupPlan): string {
  const exempt = [cluster.name, ...shareFoldersWith].map((one) =>
    quoted(`${namesInVault(one).pods}/`),
  );
  return `endswith(mount, "-pods/") && startswith(auth.description, ${quoted(SETUP_MARK)}) && !contains([${exempt.join(', ')}], mount)`;
}

/** The clusters without Terraform whose policy was not read. */
function unchecked(plan: SetupPlan): Expression {
  return new Expression(`setsubtract([
  for mount, auth in ${authMounts(plan)} : ${CLUSTER_OF_MOUNT}
  if ${isOtherCluster(plan)} && !endswith(auth.description, ${quoted(TERRAFORM_SUFFIX)})
], var.${terraformName(plan, 'compare_with')})`);
}

/** For each cluster whose policy was read, the layouts in our KV engine that it lets a role read. */
function openFolders(plan: SetupPlan, dataPrefix: string): Expression {
  const role = String.raw`\{\{[^}]*role_name *\}\}`;
  const rule = String.raw`(?m)^\s*path\s+"\Q${dataPrefix}\E/([^"]*${role}[^"]*)/\*"\s*\{[^}]*"read"`;
  return new Expression(`{
  for cluster, found in data.vault_generic_secret.${terraformName(plan, 'other_policies')} : cluster => distinct([
    for folder in flatten(regexall(${quoted(rule)}, ${dataOf({ address: 'found' })}.policy)) :
    format("%s/%s", ${quoted(plan.kv)}, replace(folder, ${quoted(`/${role}/`)}, ${ANY}))
  ])
}`);
}

/** Two layouts overlap if their parts can be equal, one by one, until the shorter one ends. */
function overlaps(plan: SetupPlan, mounts: string): Expression {
  const ours = quoted(`${plan.kv}/${namespaceFolder(plan.folder, NAMESPACE_PLACEHOLDER)}`);
  const described = 'flatten(regexall(", folder ([^,]+), ", auth.description))';
  return new Expression(`flatten([
  for mount, auth in ${mounts} : [
    for theirs in lookup(local.${terraformName(plan, 'open_folders')}, ${CLUSTER_OF_MOUNT}, ${described}) :
    format("%s (%s)", ${CLUSTER_OF_MOUNT}, theirs) if alltrue([
      for index, part in split("/", theirs) :
      part == ${ANY} || contains([part, ${ANY}], try(split("/", ${ours})[index], part))
    ])
  ] if ${isOtherCluster(plan)}
])`);
}
