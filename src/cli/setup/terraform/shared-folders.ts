/**
 * The part of the Terraform file that warns of folders which another cluster can read too. Terraform writes a mount's
 * description and the policy together. The script keeps earlier folders open, so the policies of its clusters are read.
 */
import { NAMESPACE_PLACEHOLDER, namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { SETUP_MARK, TERRAFORM_SUFFIX } from '../marks.ts';
import { namesInVault, type SetupPlan } from '../plan.ts';
import { dataOf, sameCluster } from './checks.ts';
import { policyName, terraformName } from './names.ts';
import { block, Expression, quoted } from './syntax.ts';

const POLICIES = 'sys/policies/acl';
const ANY = quoted(NAMESPACE_PLACEHOLDER);

/** @param dataPrefix how a policy's paths to the secrets of the engine `kv` begin */
export function sharedFolderWarnings(plan: SetupPlan, dataPrefix: string): string[] {
  const name = (suffix: string): string => terraformName(plan, suffix);
  const [before, after] = [`local.${name('overlaps')}`, `local.${name('overlaps_after')}`];
  const unread = `setsubtract(local.${name('other_policies')}, local.${name('readable')})`;
  const ownPolicy = `vault_policy.${policyName(plan, namesInVault(plan.cluster.name).ownFolder)}`;
  const lacksRights = `Your token cannot read these policies, so a shared folder may go unnoticed: %s. It needs "read" on them, and "list" on ${POLICIES}.`;
  return [
    '# The following blocks only warn of folders that another cluster can read too.',
    ...readOtherPolicies(plan),
    block('locals', {
      [name('open_folders')]: openFolders(plan, dataPrefix),
      [name('overlaps')]: overlaps(plan, dataOf(sameCluster(plan))),
      [name('overlaps_after')]: overlaps(plan, dataRead(name('mounts_after'))),
    }),
    block(
      `check "${name('overlaps')}"`,
      assertEmpty(unread, naming(unread, lacksRights)),
      assertEmpty(before, naming(before, warning(plan))),
    ),
    // This read also finds a cluster that the same apply has created.
    read(name('mounts_after'), { path: 'sys/auth', depends_on: [new Expression(ownPolicy)] }),
    // An apply ends with its outputs, in the order of their names, and leaves out one that is null.
    block(`output "${name('warning')}"`, {
      value: new Expression(`length(${after}) == 0 ? null : ${naming(after, warning(plan))}`),
    }),
  ];
}

function warning({ kv, folder, cluster }: SetupPlan): string {
  const text = (path: string): string => path.replaceAll('%', '%%');
  return `The folders in ${kv}/${text(folder)} overlap those of these clusters: %s. A namespace with a matching name can read another cluster's secrets. If you want that, add them to the list share-folders-with in the access file. Otherwise, give this cluster its own folder there, such as folder: '${cluster.name}/${text(folder)}', and print this file again. If the other cluster has moved already, its script says how to close its earlier folder.`;
}

/** Code for a message with the items of a list in the place of its `%s`. */
function naming(list: string, message: string): string {
  return `format(${quoted(message)}, join(", ", ${list}))`;
}

function assertEmpty(list: string, message: string): string {
  return block('assert', {
    condition: new Expression(`length(${list}) == 0`),
    error_message: new Expression(message),
  });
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
function isOtherCluster({ cluster, shareFoldersWith = [] }: SetupPlan): string {
  const exempt = [cluster.name, ...shareFoldersWith].map((one) =>
    quoted(`${namesInVault(one).pods}/`),
  );
  return `endswith(mount, "-pods/") && startswith(auth.description, ${quoted(SETUP_MARK)}) && !contains([${exempt.join(', ')}], mount)`;
}

const POLICY_OF_MOUNT = `format("${POLICIES}/%s-own-folder", trimsuffix(mount, "-pods/"))`;

/**
 * A read that fails would stop the plan, so a policy is read only if the token may do so, and if the policy exists.
 * A child module reads none: with `depends_on`, it learns of the clusters too late for `for_each`.
 */
function readOtherPolicies(plan: SetupPlan): string[] {
  const name = (suffix: string): string => terraformName(plan, suffix);
  const [wanted, readable] = [`local.${name('other_policies')}`, `local.${name('readable')}`];
  const rights = `local.${name('rights')}`;
  const onlyWith = (list: string): Expression => new Expression(`min(1, length(${list}))`);
  const namespace = plan.vault.namespace?.replace(/^\/*(.*?)\/*$/, '$1/') ?? '';
  const pattern = namespace ? `trimprefix(pattern, ${quoted(namespace)})` : 'pattern';
  const existing = `flatten([for found in data.vault_kv_secrets_list.${name('policy_names')} : nonsensitive(found.names)])`;
  return [
    block('locals', {
      [name('rights')]: new Expression(`try(${dataRead(`${name('rights')}[0]`)}, {})`),
      [name('other_policies')]: new Expression(`[
  for mount, auth in jsondecode(path.module == path.root ? jsonencode(${dataOf(sameCluster(plan))}) : "{}") :
  ${POLICY_OF_MOUNT}
  if ${isOtherCluster(plan)} && !endswith(auth.description, ${quoted(TERRAFORM_SUFFIX)})
]`),
      // An exact rule wins, and then the longest prefix, which is the last in the order of the alphabet.
      [name('capabilities')]: new Expression(`{
  for target in concat(["${POLICIES}/"], ${wanted}) : target => reverse(concat(
    [try(${rights}.root, false) ? ["read", "list"] : []],
    [for pattern, rule in try(${rights}.glob_paths, {}) : rule.capabilities if startswith(target, ${pattern})],
    [for pattern, rule in try(${rights}.exact_paths, {}) : rule.capabilities if contains([target, trimsuffix(target, "/")], ${pattern})],
  ))[0]
}`),
      [name('readable')]: new Expression(`[
  for policy in ${wanted} : policy
  if contains(local.${name('capabilities')}[policy], "read") && contains(local.${name('capabilities')}["${POLICIES}/"], "list")
]`),
    }),
    read(name('rights'), { count: onlyWith(wanted), path: 'sys/internal/ui/resultant-acl' }),
    block(`data "vault_kv_secrets_list" "${name('policy_names')}"`, {
      count: onlyWith(readable),
      path: POLICIES,
    }),
    read(name('other_policies'), {
      for_each: new Expression(
        `toset([for policy in ${readable} : policy if contains(${existing}, basename(policy))])`,
      ),
      path: new Expression('each.key'),
    }),
  ];
}

/** For each policy that was read, the layouts in our KV engine that it lets a role read. */
function openFolders(plan: SetupPlan, dataPrefix: string): Expression {
  const role = String.raw`\{\{[^}]*role_name *\}\}`;
  const rule = String.raw`(?m)^\s*path\s+"\Q${dataPrefix}\E/([^"]*${role}[^"]*)/\*"\s*\{[^}]*"read"`;
  return new Expression(`{
  for policy, found in data.vault_generic_secret.${terraformName(plan, 'other_policies')} : policy => distinct([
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
    for theirs in lookup(local.${terraformName(plan, 'open_folders')}, ${POLICY_OF_MOUNT}, ${described}) :
    format("%s (%s)", trimsuffix(mount, "-pods/"), theirs) if alltrue([
      for index, part in split("/", theirs) :
      part == ${ANY} || contains([part, ${ANY}], try(split("/", ${ours})[index], part))
    ])
  ] if ${isOtherCluster(plan)}
])`);
}
