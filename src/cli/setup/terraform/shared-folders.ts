/**
 * The part of the Terraform file that warns of folders which another cluster can read too. Terraform writes a mount's
 * description and the policy together. The script keeps earlier folders open, so only the policies of its clusters tell.
 *
 * Those are read only on request. A denied read stops a plan, and so does asking Vault for the token's rights. A `check`
 * block would tolerate the denial, but a data source in one makes every plan report changes.
 */
import { NAMESPACE_PLACEHOLDER, namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { SETUP_MARK, TERRAFORM_SUFFIX } from '../../common/access/marks.ts';
import { namesInVault, type SetupPlan } from '../../common/access/plan.ts';
import { dataOf, sameCluster } from './checks.ts';
import { policyName, terraformName } from './names.ts';
import { block, Expression, quoted } from './syntax.ts';

const CLUSTER_OF_MOUNT = 'trimsuffix(mount, "-pods/")';
const ANY = quoted(NAMESPACE_PLACEHOLDER);

/** @param dataPrefix how a policy's paths to the secrets of the engine `kv` begin */
export function sharedFolderWarnings(plan: SetupPlan, dataPrefix: string): string[] {
  const name = (suffix: string): string => terraformName(plan, suffix);
  const before = findings(plan, '', dataOf(sameCluster(plan)));
  const after = findings(plan, '_after', dataRead(name('mounts_after')));
  const ownPolicy = `vault_policy.${policyName(plan, namesInVault(plan.cluster.name).ownFolder)}`;
  return [
    '# The following blocks only warn of folders that another cluster can read too.',
    block(`variable "${name('compare_with')}"`, {
      description: `The clusters whose policies are searched for shared folders. The token must read ${policyOf('CLUSTER')}.`,
      type: new Expression('set(string)'),
      default: [],
    }),
    read(name('other_policies'), {
      for_each: new Expression(`var.${name('compare_with')}`),
      path: new Expression(`format("${policyOf('%s')}", each.key)`),
    }),
    block('locals', { [name('open_folders')]: openFolders(plan, dataPrefix) }),
    before.locals,
    block(
      `check "${name('overlaps')}"`,
      block('assert', {
        condition: new Expression(before.isEmpty),
        error_message: new Expression(before.warning),
      }),
    ),
    // This read also finds a cluster that the same apply has created.
    read(name('mounts_after'), { path: 'sys/auth', depends_on: [new Expression(ownPolicy)] }),
    after.locals,
    // An apply ends with its outputs, in the order of their names, and leaves out one that is null.
    block(`output "${name('warning')}"`, {
      value: new Expression(`${after.isEmpty} ? null : ${after.warning}`),
    }),
  ];
}

/** Code for one reading of the auth mounts. The warning is not a local, because a failed check would print it three times. */
function findings(plan: SetupPlan, suffix: string, mounts: string) {
  const shared = terraformName(plan, `overlaps${suffix}`);
  const unread = terraformName(plan, `unchecked${suffix}`);
  return {
    locals: block('locals', {
      [shared]: overlaps(plan, mounts),
      [unread]: unchecked(plan, mounts),
    }),
    isEmpty: `length(local.${shared}) + length(local.${unread}) == 0`,
    warning: `join(" ", compact([
  ${naming(`local.${shared}`, overlapWarning(plan))},
  ${naming(`local.${unread}`, uncheckedWarning(plan))},
]))`,
  };
}

function policyOf(cluster: string): string {
  return `sys/policies/acl/${namesInVault(cluster).ownFolder}`;
}

function uncheckedWarning(plan: SetupPlan): string {
  return `These clusters were set up by the script, and were not checked for an earlier folder that overlaps ours: %s. To check them, let your token read ${policyOf('CLUSTER')}, and list them in the Terraform variable ${terraformName(plan, 'compare_with')}.`;
}

function overlapWarning({ kv, folder, cluster }: SetupPlan): string {
  const text = (path: string): string => path.replaceAll('%', '%%');
  return `The folders in ${kv}/${text(folder)} overlap those of these clusters: %s. A namespace with a matching name can read another cluster's secrets. If you want that, add them to the list share-folders-with in the access file. Otherwise, give this cluster its own folder there, such as folder: '${cluster.name}/${text(folder)}', and print this file again. If the other cluster has moved already, its script says how to close its earlier folder.`;
}

/** Code for a message with the items of a list in the place of its `%s`. Without items, the message is empty. */
function naming(list: string, message: string): string {
  return `length(${list}) == 0 ? "" : format(${quoted(message)}, join(", ", ${list}))`;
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

/** The script's clusters whose policy was not read. */
function unchecked(plan: SetupPlan, mounts: string): Expression {
  return new Expression(`setsubtract([
  for mount, auth in ${mounts} : ${CLUSTER_OF_MOUNT}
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
