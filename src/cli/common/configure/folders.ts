/**
 * Who can read the namespaces' folders. A run is refused for what it would newly open, and warns of what is open already.
 * Both go by the policies, because a mount's description names only the newest folder.
 */

import { NAMESPACE_PLACEHOLDER, namespaceFolder } from '../../../shared/wire/namespace-folder.ts';
import { ownerOfRole } from '../../../shared/wire/role-name.ts';
import { describedLayout, EARLIER_RULE, EARLIER_RULES, groupsMarkedIn } from '../access/marks.ts';
import { FORMS } from '../access/options/names.ts';
import { namesInVault, type SetupPlan, SHARED_FOLDER } from '../access/plan.ts';
import { parsePolicy, ROLE_TEMPLATE } from '../access/policy-parser.ts';
import { engineOf, kvPath } from './engines.ts';
import { pathOf, rulesIn } from './policy-text.ts';
import { Refusal } from './refusal.ts';
import type { Situation } from './situation.ts';
import { assignedRolesIn, otherClusters, policyPath } from './vault-state.ts';

/** Folders as `vault kv get` writes them, such as `secret/apps/{namespace}/`. */
type Layout = string;

function layoutOf(folder: string): Layout {
  return `${namespaceFolder(folder, NAMESPACE_PLACEHOLDER)}/`;
}

/** Writes the template for a role's name as the placeholder of a layout. */
export function withPlaceholder(path: string): string {
  return path.replace(ROLE_TEMPLATE, NAMESPACE_PLACEHOLDER);
}

function wantedLayout({ kv, folder }: SetupPlan): Layout {
  return layoutOf(`${kv}/${folder}`);
}

/** Whether the cluster's policy doesn't let pods read the wanted folder yet. A new accessor or version of KV doesn't make it another folder. */
function opensNewFolder({ plan, names, vault }: Situation): boolean {
  const below = `${namespaceFolder(plan.folder, NAMESPACE_PLACEHOLDER)}/*`;
  return !rulesIn(vault.policies.get(names.ownFolder)?.replace(EARLIER_RULE, ''))
    .filter((rule) => rule.includes('"read"'))
    .map((rule) => withPlaceholder(pathOf(rule)))
    .some((path) => path === `${plan.kv}/${below}` || path === `${plan.kv}/data/${below}`);
}

/** The layouts that a cluster's roles can read with a policy. */
function openLayouts({ vault }: Situation, cluster: string, policy = ''): Layout[] {
  const accessor = vault.mounts.get(namesInVault(cluster).pods)?.accessor ?? '<pods-accessor>';
  const layouts = parsePolicy(policy)
    .filter(({ capabilities }) => capabilities.includes('read') && !capabilities.includes('deny'))
    .map(({ path }) =>
      path.replace(ROLE_TEMPLATE, (same, named) =>
        named === accessor ? NAMESPACE_PLACEHOLDER : same,
      ),
    )
    .filter((path) => path.includes(NAMESPACE_PLACEHOLDER) && path.endsWith('/*'))
    .flatMap((path) => kvPath(vault.engines, path.slice(0, -1)) ?? []);
  return [...new Set(layouts)];
}

/** Those of them that were kept open after a move, unless the cluster has returned to them. */
function earlierLayouts(situation: Situation, cluster: string, policy = ''): Layout[] {
  const inUse = openLayouts(situation, cluster, policy.replace(EARLIER_RULE, ''));
  return openLayouts(situation, cluster, policy).filter((layout) => !inUse.includes(layout));
}

interface Overlap {
  readonly cluster: string;
  readonly ours: Layout;
  readonly theirs: Layout;
  /** Whether the other cluster has moved on, and only keeps the folder open. */
  readonly isTheirEarlier: boolean;
}

export function unsharedClusters({ plan, vault }: Situation): string[] {
  return otherClusters(vault.mounts, plan).filter((name) => !plan.shareFoldersWith?.includes(name));
}

/** The other clusters' policies for folders that the token may not read. */
export function unreadPolicies(situation: Situation): string[] {
  const { policyNames, policies } = situation.vault;
  return unsharedClusters(situation)
    .map((cluster) => namesInVault(cluster).ownFolder)
    .filter((name) => policyNames.has(name) && !policies.has(name));
}

/** The layouts and the groups' folders of the clusters that this one doesn't share with. */
function otherFolders(situation: Situation): Omit<Overlap, 'ours'>[] {
  const { mounts, policies } = situation.vault;
  return unsharedClusters(situation).flatMap((cluster) => {
    const { pods, ownFolder } = namesInVault(cluster);
    const policy = policies.get(ownFolder);
    // The description also covers a policy that this token can't read, or that is about to be written.
    const described = describedLayout(mounts.get(pods)?.description);
    const layouts =
      policy === undefined && described
        ? [layoutOf(described)]
        : openLayouts(situation, cluster, policy);
    const ofGroups = groupsMarkedIn(policy).map(({ folder }) => `${folder}/`);
    const earlier = earlierLayouts(situation, cluster, policy);
    return [...layouts, ...ofGroups].map((theirs) => ({
      cluster,
      theirs,
      isTheirEarlier: earlier.includes(theirs),
    }));
  });
}

function overlaps(situation: Situation, layouts: readonly Layout[]): Overlap[] {
  return otherFolders(situation).flatMap((other) =>
    layouts
      .filter((ours) => layoutsOverlap(ours, other.theirs))
      .map((ours) => ({ ...other, ours })),
  );
}

/** Returns a function that finds the other clusters' folders that a granted path reaches. */
export function foldersReachedBy(situation: Situation): (path: string) => Omit<Overlap, 'ours'>[] {
  // A cluster that has moved away has left its earlier folder to this one.
  const all = otherFolders(situation).filter(
    ({ theirs, isTheirEarlier }) =>
      !(isTheirEarlier && layoutsOverlap(wantedLayout(situation.plan), theirs)),
  );
  return (path) => {
    const { mount } = engineOf(situation.vault.engines, path) ?? {};
    const isShared = path.startsWith(`${mount}/${SHARED_FOLDER}/`);
    const isFolder = path.endsWith('/*');
    const ours = isFolder ? path.slice(0, -1) : `${path}/`;
    return all
      .filter(
        ({ theirs }) => !(isShared && theirs.startsWith(`${mount}/${NAMESPACE_PLACEHOLDER}/`)),
      )
      .filter(({ theirs }) => isFolder || ours.split('/').length >= theirs.split('/').length)
      .filter(({ theirs }) => layoutsOverlap(ours, theirs));
  };
}

/** Two layouts overlap if their parts can be equal, one by one, until the shorter layout ends. */
function layoutsOverlap(one: Layout, other: Layout): boolean {
  const others = other.split('/').slice(0, -1);
  return one
    .split('/')
    .slice(0, -1)
    .every((part, at) => {
      const against = others[at];
      return against === undefined || partCovers(part, against) || partCovers(against, part);
    });
}

function partCovers(part: string, name: string): boolean {
  const [before = '', after] = part.split(NAMESPACE_PLACEHOLDER);
  if (after === undefined) return part === name;
  return (
    name.length > before.length + after.length && name.startsWith(before) && name.endsWith(after)
  );
}

/** Whether the cluster's folder overlaps another cluster's, and this run moves it. */
export function leavesOverlap(situation: Situation): boolean {
  const { plan, names, vault } = situation;
  const policy = vault.policies.get(names.ownFolder)?.replace(EARLIER_RULE, '');
  return overlaps(situation, openLayouts(situation, plan.cluster.name, policy)).length > 0;
}

export function refuseNewOverlap(situation: Situation): void {
  const { plan } = situation;
  const found = opensNewFolder(situation) ? overlaps(situation, [wantedLayout(plan)]) : [];
  if (found.length === 0) return;
  const clusters = new Set([
    ...(plan.shareFoldersWith ?? []),
    ...found.map(({ cluster }) => cluster),
  ]);
  throw new Refusal(
    ...found.map(
      ({ cluster, ours, theirs }) =>
        `This cluster's folders, ${ours}, would overlap those of the cluster ${cluster}, ${theirs}.`,
    ),
    "A namespace with a matching name could read the other cluster's secrets.",
    ...found
      .filter((one) => one.isTheirEarlier)
      .flatMap((one) => closingAdvice(situation, one.cluster)),
    ownFolderAdvice(situation),
    `If you do mean to share them, write this in the access file: share-folders-with: [${[...clusters].join(', ')}]`,
  );
}

function ownFolderAdvice(situation: Situation): string {
  const { kv, folder, cluster } = situation.plan;
  const own = `${cluster.name}/${folder}`;
  // A layout such as secret/{namespace}/ covers the whole engine.
  return overlaps(situation, [layoutOf(`${kv}/${own}`)]).length === 0
    ? `Give this cluster a folder of its own in the access file, such as folder: '${own}'`
    : 'Give this cluster a KV engine of its own, and name it with "kv" in the access file.';
}

/**
 * Without a list of namespaces, whoever creates a namespace reads the folder of that name.
 * @param namesIn the entries of a KV folder, or undefined if the token may not list it
 */
export async function refuseFolderInUse(
  situation: Situation,
  namesIn: (folder: string) => Promise<readonly string[] | undefined>,
): Promise<void> {
  const { plan, names, vault } = situation;
  if (plan.namespaces || !opensNewFolder(situation)) return;
  const folder = `${plan.kv}/${plan.folder}`;
  const remedy = [
    'List the namespaces that may read their folders in the access file, as in namespaces: [shop, billing], or choose an empty "folder".',
    "If you do mean every namespace, write: namespaces: ['*']",
  ];
  const before = openLayouts(situation, plan.cluster.name, vault.policies.get(names.ownFolder));
  const entries = await namesIn(folder);
  if (entries === undefined) {
    if (before.length > 0) return;
    throw new Refusal(
      `Your token may not list ${folder}/, so it can't tell whether that folder has secrets. Whoever creates a namespace would read those under its name.`,
      ...remedy,
    );
  }
  // After a move, a copy of a namespace's folder has no new readers.
  const parents = before.map((layout) => layout.split(`/${NAMESPACE_PLACEHOLDER}`)[0] ?? '');
  const copied = new Set((await Promise.all(parents.map(namesIn))).flatMap((all) => all ?? []));
  const exposed = entries
    .filter((entry) => entry.endsWith('/') && !copied.has(entry))
    .map((entry) => entry.slice(0, -1))
    .filter((name) => FORMS.label.test(name) && name !== plan.namespace);
  if (exposed.length === 0) return;
  const shown =
    exposed.slice(0, 10).join(', ') +
    (exposed.length > 10 ? `, and ${exposed.length - 10} more` : '');
  throw new Refusal(
    `${folder}/ already has secrets in these folders: ${shown}.`,
    `Whoever creates a namespace named ${exposed[0]} would read ${folder}/${exposed[0]}/.`,
    ...remedy,
  );
}

/** @param policy the text that this cluster's policy has after the run */
export function folderWarnings(situation: Situation, policy: string): string[] {
  const { plan } = situation;
  const own = plan.cluster.name;
  const earlier = earlierLayouts(situation, own, policy);
  const remedy = ({ cluster, ours, isTheirEarlier }: Overlap): string[] => {
    if (earlier.includes(ours))
      return ['Otherwise, close the earlier folder, as the last warning says.'];
    if (isTheirEarlier) return closingAdvice(situation, cluster);
    if (ours === wantedLayout(plan)) return [ownFolderAdvice(situation)];
    return [
      `Otherwise, remove your rule for that folder from the policy ${situation.names.ownFolder}.`,
    ];
  };
  return [
    ...unreadPolicies(situation).flatMap((name) => [
      `Warning: your token cannot read the policy ${name}, so a shared folder may go unnoticed. It needs:`,
      `  path "${policyPath(name)}" { capabilities = ["read"] }`,
    ]),
    ...overlaps(situation, openLayouts(situation, own, policy)).flatMap((overlap) => [
      `Warning: this cluster's folders, ${overlap.ours}, overlap those of the cluster ${overlap.cluster}, ${overlap.theirs}.`,
      "A namespace with a matching name can read the other cluster's secrets.",
      `If you want that, add ${overlap.cluster} to the list share-folders-with in the access file.`,
      ...remedy(overlap),
    ]),
    ...(earlier.length === 0
      ? []
      : [
          `Warning: this cluster can still read an earlier folder: ${earlier.join(', ')}`,
          ...closingAdvice(situation, own),
        ]),
  ];
}

function closingAdvice({ plan, vault, run }: Situation, cluster: string): string[] {
  const { vaultCli } = run;
  const names = namesInVault(cluster);
  const { ownFolder } = names;
  const hasCopies =
    assignedRolesIn(vault.policyNames, names).some(
      (role) => ownerOfRole(role).kind === 'service-account',
    ) ||
    (cluster === plan.cluster.name && plan.grants?.some(({ serviceAccounts }) => serviceAccounts));
  return [
    `When no pod of ${cluster} needs its earlier folder any more, close it:`,
    `  ${vaultCli} policy read ${ownFolder} | sed -E '${EARLIER_RULES}d' | ${vaultCli} policy write ${ownFolder} -`,
    ...(hasCopies
      ? [
          `Then apply the access file of ${cluster} again. Until then, its service accounts with grants can still read that folder.`,
        ]
      : []),
  ];
}
