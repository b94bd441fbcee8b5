/** `cleanup --all`: shows what a new team would inherit with a name, removes each kind that is confirmed, and searches again. */
import type { Permission } from '../common/caller/permissions.ts';
import { Questions } from '../common/caller/questions.ts';
import { refuseNamespacesInUse } from './cluster.ts';
import type { CleanupCommand, Run } from './command.ts';
import { findInheritance, type Inheritance, type Item, isShared } from './inheritance.ts';
import { countOf, groupNote, KINDS, listing, remedies } from './inheritance-report.ts';
import { requireAll } from './installation.ts';
import { remove, removeItems } from './removal.ts';
import {
  customRoleList,
  type Leftovers,
  namespacesOf,
  REVOCATION_NOTE,
  summary,
} from './report.ts';

interface Choice {
  /** The roles, tokens and entities, if there are any and they are confirmed. */
  readonly contents: Leftovers | undefined;
  readonly items: readonly Item[];
}

/** Returns whether the names are safe to reuse. */
export async function removeTeam(command: CleanupCommand, run: Run): Promise<boolean> {
  const { namespaces, ignoreReaders = [], dryRun } = command;
  const { cleanup, print } = run;
  const names = namespaces.join(', ');
  const scope = `${names} in the cluster ${cleanup.installation.name}`;
  // A dry run helps to plan a departure while the team's apps still run.
  if (!dryRun) refuseNamespacesInUse(namespaces, (await cleanup.findUsage()).inUse);
  await requireAll(cleanup.vault, FOR_THE_SEARCH);

  let found = await findInheritance(cleanup, namespaces, ignoreReaders);
  const roles = found.contents.roles.map(({ role }) => role);
  const search = () => findInheritance(cleanup, namespaces, ignoreReaders, roles);
  const paragraphs = listing(found);
  const custom = await cleanup.inventory.customRoles(found.contents.roles, found.contents.aliases);
  if (custom.length > 0) paragraphs.push(customRoleList(custom));
  if (paragraphs.length > 0)
    print(
      `A new team would inherit the following with ${scope}:\n\n${paragraphs.join('\n\n')}\n\n`,
    );
  if (found.groups.length > 0) print(`${groupNote(found)}\n`);

  let leavesLeases = false;
  if (!dryRun) {
    const requested = found.items.filter(
      (item) => isRequested(command, item) && !isShared(found, item),
    );
    await requireAll(cleanup.vault, requested.flatMap(permissionsFor));
    const choice = await confirm(command, run, found, requested);
    if (choice.contents || choice.items.length > 0) {
      await removeChosen(command, run, choice, search);
      found = await search();
    }
    leavesLeases = await run.leavesLeases();
  }

  const subject = namespaces.length === 1 ? 'The name is' : 'The names are';
  const todo = remedies(found);
  if (leavesLeases) todo.push('Revoke the leases that are listed above.');
  if (todo.length === 0) print(`Vault has nothing left for ${scope}. ${subject} safe to reuse.\n`);
  else
    run.say(
      [
        `${subject} not safe to reuse: ${names}. Do the following, and run this command again:`,
        ...todo,
      ].join('\n- '),
    );
  return todo.length === 0;
}

const FOR_THE_SEARCH: readonly Permission[] = [
  ['sys/mounts', 'read'],
  ['sys/policies/acl/', 'list'],
  ['auth/token/lookup-self', 'read'],
];

function isRequested(
  { destroySecrets, destroyDatabaseRoles }: CleanupCommand,
  { kind }: Item,
): boolean {
  if (kind === 'secret') return destroySecrets === true;
  return kind !== 'database-role' || destroyDatabaseRoles === true;
}

function permissionsFor({ path, revocation }: Item): Permission[] {
  const deletion: Permission = [path, 'delete'];
  return revocation ? [deletion, [revocation, 'update', 'sudo']] : [deletion];
}

/** Asks all questions before the first change. */
async function confirm(
  { yes }: CleanupCommand,
  { stdin, complain }: Run,
  { contents }: Inheritance,
  requested: readonly Item[],
): Promise<Choice> {
  const isEmpty = namespacesOf(contents).length === 0;
  if (yes || (isEmpty && requested.length === 0))
    return { contents: isEmpty ? undefined : contents, items: requested };
  using questions = new Questions(stdin, complain);
  const isConfirmed =
    !isEmpty && (await questions.confirms(`Remove ${summary(contents)}? ${REVOCATION_NOTE}`));
  const items: Item[][] = [];
  for (const [kind, all] of Map.groupBy(requested, (item) => item.kind)) {
    if (await questions.confirms(`Remove ${countOf(kind, all)}?${KINDS[kind].effect}`))
      items.push(all);
  }
  return { contents: isConfirmed ? contents : undefined, items: items.flat() };
}

async function removeChosen(
  { namespaces }: CleanupCommand,
  { cleanup, print, beginRemoval }: Run,
  { contents, items: confirmed }: Choice,
  search: () => Promise<Inheritance>,
): Promise<void> {
  beginRemoval();
  if (contents) print(`Removed ${summary((await remove(cleanup, contents)).removed)}.\n`);
  if (confirmed.length === 0) return;
  // The questions may have waited for a long time, so only what a new search still finds unshared is removed.
  const current = await search();
  refuseNamespacesInUse(namespaces, (await cleanup.findUsage()).inUse);
  const paths = new Set(confirmed.map(({ path }) => path));
  const items = current.items.filter((item) => paths.has(item.path) && !isShared(current, item));
  for (const [kind, all] of Map.groupBy(items, (item) => item.kind)) {
    await removeItems(cleanup.vault, all);
    print(`Removed ${countOf(kind, all)}.\n`);
  }
}
