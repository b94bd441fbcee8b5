/** Shows what Vault has of some namespaces, and removes it after a confirmation, and checks that it is gone. */

import { messageOf } from '../../shared/base/errors.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { isVaultError } from '../../shared/vault/client/vault-error.ts';
import { namespaceOfRole } from '../../shared/wire/role-name.ts';
import { readClusterId } from '../common/access/cluster-id.ts';
import { readLabel } from '../common/access/options/names.ts';
import { AdminSession } from '../common/caller/admin-session.ts';
import { logInAsCaller, type VaultDeps } from '../common/caller/login.ts';
import { Questions } from '../common/caller/questions.ts';
import { TwoServersError } from '../common/caller/server.ts';
import { namespacesWithReaders, refuseNamespacesInUse, type Usage, usageOf } from './cluster.ts';
import type { CleanupCommand, Run, Terminal } from './command.ts';
import { removeTeam } from './departure.ts';
import { findInstallation, requirePermissions } from './installation.ts';
import { type Contents, Inventory, type Owned, type Role } from './inventory.ts';
import { unrevokedLeases } from './leases.ts';
import { type Cleanup, remove } from './removal.ts';
import {
  customRoleList,
  keptRolesAdvice,
  type Leftovers,
  leaseWarning,
  namespacesOf,
  REVOCATION_NOTE,
  removedGrantsAdvice,
  summary,
  table,
  unfinishedDeletionAdvice,
  unusedGrantsNote,
} from './report.ts';

interface CleanupDeps extends VaultDeps, Terminal {
  readonly connect: () => KubeClient;
}

/** Returns the exit code. */
export async function runCleanup(command: CleanupCommand, deps: CleanupDeps): Promise<number> {
  const { stdin, print, complain } = deps;
  const say = (line: string) => complain(`kubernetes-vault: ${line}\n`);
  let afterFailure = 'Nothing was changed.';
  let addressVariable = '';
  try {
    using caller = await logInAsCaller(deps);
    addressVariable = caller.server.nameOf('ADDR');
    await using vault = new AdminSession(caller, say);
    const cleanup = await prepare(command, vault, deps.connect());
    let startedAt: number | undefined;
    const beginRemoval = () => {
      afterFailure =
        'The removal is incomplete. Correct the cause, and run the same command again.';
      startedAt = caller.clock.now();
    };
    const leavesLeases = async () => {
      afterFailure =
        'The leases were not checked. Correct the cause, and run the same command again.';
      const leases = await unrevokedLeases(vault, caller.clock);
      if (leases.length > 0) say(leaseWarning(leases, caller.server.program));
      // Older leases cause only a warning, or another team's broken database would fail every run.
      return leases.some(({ expiredBy }) => startedAt !== undefined && expiredBy >= startedAt);
    };
    const run = { cleanup, stdin, print, complain, say, beginRemoval, leavesLeases };
    const isComplete = await (command.all ? removeTeam : removeLeftovers)(command, run);
    return isComplete ? 0 : 1;
  } catch (error) {
    const remedy =
      isVaultError(error) && error.reason === 'lagging'
        ? `, or set ${addressVariable} to the address of the active node`
        : '';
    say(`${messageOf(error)}${remedy}\n${afterFailure}`);
    return error instanceof TwoServersError ? 2 : 1;
  }
}

/** Returns whether all roles, tokens and entities are gone, or listed in a dry run. */
async function removeLeftovers(command: CleanupCommand, run: Run): Promise<boolean> {
  const { cleanup, print, say } = run;
  const { found, expected, unfinished } = await findLeftovers(command, cleanup);
  if (unfinished.length > 0) say(unfinishedDeletionAdvice(unfinished));
  const printExpected = () => expected.length > 0 && print(`${unusedGrantsNote(expected)}\n`);
  const deleted = unfinished.length > 0 ? 'other deleted namespaces' : 'deleted namespaces';
  // The names show a typo, which would otherwise look like success.
  const scope = `${command.namespaces.join(', ') || deleted} in the cluster ${cleanup.installation.name}`;
  if (namespacesOf(found).length === 0) {
    print(`Vault has no roles, tokens or entities for ${scope}.\n`);
    printExpected();
    if (command.dryRun) return true;
    // An earlier run may have left some.
    await run.leavesLeases();
    return unfinished.length === 0;
  }
  const custom = await cleanup.inventory.customRoles(found.roles, found.aliases);
  print(`Vault has the following for ${scope}:\n\n${table(found)}\n\n`);
  if (custom.length > 0) print(`${customRoleList(custom)}\n\n`);
  printExpected();
  print(`Found ${summary(found)}.\n${REVOCATION_NOTE} No secret is deleted.\n`);
  if (command.dryRun) return true;

  const kept = await confirm(command, found, custom, run);
  run.beginRemoval();
  const { removed, skipped } = await remove(cleanup, without(found, kept));
  const selected = new Set([...command.namespaces, ...namespacesOf(found)]);
  await requireGone(cleanup, selected.difference(new Set(skipped)), kept);
  print(`Removed ${summary(removed)}.\n`);
  const removedGrants = withGrant(found, removed.roles);
  if (removedGrants.length > 0) say(removedGrantsAdvice(removedGrants));
  if (kept.length > 0) say(keptRolesAdvice(kept, withGrant(found, kept)));
  if (skipped.length > 0)
    say(
      `these namespaces came into use during the run, so their old tokens remain valid: ${skipped.join(', ')}. To remove them, stop their pods, and pass their names to this command`,
    );
  const leavesLeases = await run.leavesLeases();
  return !leavesLeases && [kept, skipped, unfinished].every(({ length }) => length === 0);
}

async function prepare(
  { namespaces, cluster, dryRun = false }: CleanupCommand,
  vault: AdminSession,
  kube: KubeClient,
): Promise<Cleanup> {
  const installation = await findInstallation(vault, await readClusterId(kube), cluster);
  await requirePermissions(vault, installation, dryRun);
  const findUsage = async (): Promise<Usage> =>
    namespaces.length > 0
      ? { inUse: await namespacesWithReaders(kube), lingering: new Set() }
      : usageOf(kube);
  return { vault, kube, installation, findUsage, inventory: new Inventory(vault, installation) };
}

/**
 * Two kinds of namespace are selected only by name. Those in `expected` seem not to exist yet, and those in `unfinished` are still
 * being deleted.
 */
async function findLeftovers(
  { namespaces }: CleanupCommand,
  { inventory, findUsage }: Cleanup,
): Promise<{ found: Contents; expected: string[]; unfinished: string[] }> {
  const named = new Set(namespaces);
  const { inUse, lingering } = await findUsage();
  refuseNamespacesInUse(namespaces, inUse);
  const isWanted = (role: string) => {
    const name = namespaceOfRole(role);
    return named.size > 0
      ? named.has(name)
      : readLabel(name) === name && (!inUse.has(name) || lingering.has(name));
  };
  const searched = await inventory.contents(isWanted);
  const unfinished = namespacesOf(searched).filter((name) => lingering.has(name));
  const finished = <T extends Owned>(some: readonly T[]) =>
    some.filter(({ role }) => !lingering.has(namespaceOfRole(role)));
  const all = {
    roles: finished(searched.roles),
    tokens: finished(searched.tokens),
    aliases: finished(searched.aliases),
  };
  // Every login leaves an entity, which outlasts its token.
  const used = new Set(namespacesOf({ ...all, roles: [] }));
  const expected = withGrant(all, all.roles).filter((name) => !used.has(name) && !named.has(name));
  const roles = all.roles.filter(({ role }) => !expected.includes(namespaceOfRole(role)));
  const orphans = await inventory.orphans((role) => named.size === 0 && !isWanted(role));
  const tokens = [...all.tokens, ...orphans.tokens];
  const aliases = [...all.aliases, ...orphans.aliases];
  return { found: { roles, tokens, aliases }, expected, unfinished };
}

/** Returns the namespaces of those of some roles that were set up for a grant. */
function withGrant({ roles }: Contents, some: readonly Owned[]): string[] {
  const names = new Set(some.map(({ role }) => role));
  const granted = roles.filter(({ role, hasGrant }) => hasGrant && names.has(role));
  return namespacesOf({ roles: granted, tokens: [], aliases: [] });
}

/** Vault also reports success for a deletion that has found nothing, and a login can finish during the removal. */
async function requireGone(
  { vault, inventory }: Cleanup,
  namespaces: ReadonlySet<string>,
  kept: readonly Role[],
): Promise<void> {
  await vault.catchUp();
  const isSelected = (role: string) =>
    namespaces.has(namespaceOfRole(role)) || namespaces.has(role);
  const all = await inventory.contents(isSelected);
  const left = without(all, kept);
  if (namespacesOf(left).length > 0)
    throw new Error(`Vault still has ${summary(left)}:\n\n${table(left)}\n`);
}

/** Returns the roles to keep, or throws if the user declines. */
async function confirm(
  { yes, includeCustomRoles }: CleanupCommand,
  found: Leftovers,
  custom: readonly Role[],
  { stdin, complain }: Terminal,
): Promise<readonly Role[]> {
  if (yes) return includeCustomRoles ? [] : custom;
  using questions = new Questions(stdin, complain);
  const isWhole =
    custom.length === 0 ||
    includeCustomRoles ||
    (await questions.confirms('Include the custom roles?'));
  const kept = isWhole ? [] : custom;
  const chosen = without(found, kept);
  if (namespacesOf(chosen).length === 0 || (await questions.confirms(`Remove ${summary(chosen)}?`)))
    return kept;
  throw new Error('the removal was not confirmed. To confirm it in a script, add --yes');
}

function without({ roles, tokens, aliases }: Leftovers, kept: readonly Role[]): Leftovers {
  const names = new Set(kept.map(({ role }) => role));
  const others = (all: readonly Owned[]) => all.filter(({ role }) => !names.has(role));
  return { roles: others(roles), tokens: others(tokens), aliases: others(aliases) };
}
