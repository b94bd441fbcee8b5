/** Shows what Vault has of some namespaces, and removes it after a confirmation. */
import { createInterface } from 'node:readline';
import { messageOf } from '../../shared/base/errors.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { namespaceOfRole } from '../../shared/wire/role-name.ts';
import { readClusterId } from '../common/access/cluster-id.ts';
import { readLabel } from '../common/access/options/names.ts';
import { logInAsCaller, type VaultDeps } from '../common/caller/login.ts';
import { AdminSession } from './admin-session.ts';
import { existingNamespaces, namespacesWithPods } from './cluster.ts';
import { findInstallation, requirePermissions } from './installation.ts';
import { type Alias, Inventory, type Owned, type Role } from './inventory.ts';
import { unrevokedLeases } from './leases.ts';
import { type Cleanup, remove } from './removal.ts';
import {
  customRoleList,
  type Leftovers,
  leaseWarning,
  namespacesOf,
  summary,
  table,
} from './report.ts';

export interface CleanupCommand {
  /** Empty for all namespaces that no longer exist. */
  readonly namespaces: readonly string[];
  readonly cluster?: string;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly includeCustomRoles?: boolean;
}

interface CleanupDeps extends VaultDeps {
  readonly connect: () => KubeClient;
  readonly stdin: NodeJS.ReadableStream;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
}

const WARNING =
  'Revoking a token also revokes its leases, which drops its database users. No secret is deleted.';

/** Returns the exit code. */
export async function runCleanup(command: CleanupCommand, deps: CleanupDeps): Promise<number> {
  const { print, complain } = deps;
  const say = (line: string) => complain(`kubernetes-vault: ${line}\n`);
  let afterFailure = 'Nothing was changed.';
  try {
    using caller = await logInAsCaller(deps);
    const cleanup = await prepare(command, new AdminSession(caller, say), deps.connect());
    const found = await findLeftovers(command, cleanup);
    const checkLeases = async () => {
      afterFailure =
        'The leases were not checked. Correct the cause, and run the same command again.';
      const leases = await unrevokedLeases(cleanup.vault, caller.clock);
      if (leases.length > 0) say(leaseWarning(leases));
      return leases;
    };
    const scope = `${command.namespaces.length > 0 ? 'the specified' : 'deleted'} namespaces of the cluster ${cleanup.installation.name}`;
    if (namespacesOf(found).length === 0) {
      print(`Vault has no roles, tokens or entities for ${scope}.\n`);
      // An earlier run may have left some.
      if (!command.dryRun) await checkLeases();
      return 0;
    }
    const custom = await cleanup.inventory.customRoles(found.roles, found.aliases);
    print(`Vault has the following for ${scope}:\n\n${table(found)}\n\n`);
    if (custom.length > 0) print(`${customRoleList(custom)}\n\n`);
    print(`Found ${summary(found)}.\n${WARNING}\n`);
    if (command.dryRun) return 0;

    const confirmed = await confirm(command, found, custom, deps);
    afterFailure = 'The removal is incomplete. Correct the cause, and run the same command again.';
    const startedAt = caller.clock.now();
    const { removed, skipped } = await remove(cleanup, confirmed);
    print(`Removed ${summary(removed)}.\n`);
    const keepsRoles =
      confirmed.roles.length < found.roles.length ||
      confirmed.aliases.length < found.aliases.length;
    if (keepsRoles)
      say(
        'the custom roles remain, with their tokens and entities. To remove them, add --include-custom-roles',
      );
    if (skipped.length > 0)
      say(
        `these namespaces came into use during the run, so their old tokens remain valid: ${skipped.join(', ')}. To remove them, stop their pods, and pass their names to this command`,
      );
    // Older leases cause only a warning, or another team's broken database would fail every run.
    const leavesLeases = (await checkLeases()).some(({ expiredBy }) => expiredBy >= startedAt);
    return keepsRoles || leavesLeases || skipped.length > 0 ? 1 : 0;
  } catch (error) {
    say(`${messageOf(error)}\n${afterFailure}`);
    return 1;
  }
}

async function prepare(
  { namespaces, cluster, dryRun = false }: CleanupCommand,
  vault: AdminSession,
  kube: KubeClient,
): Promise<Cleanup> {
  const installation = await findInstallation(vault, await readClusterId(kube), cluster);
  await requirePermissions(vault, installation, dryRun);
  const findInUse = async () => {
    const withPods = await namespacesWithPods(kube);
    return namespaces.length > 0 ? withPods : withPods.union(await existingNamespaces(kube));
  };
  return { vault, kube, installation, findInUse, inventory: new Inventory(vault, installation) };
}

async function findLeftovers(
  { namespaces }: CleanupCommand,
  { inventory, findInUse }: Cleanup,
): Promise<{ roles: Role[]; tokens: Owned[]; aliases: Alias[] }> {
  const named = new Set(namespaces);
  const inUse = await findInUse();
  const rejected = [...named.intersection(inUse)];
  if (rejected.length > 0) {
    throw new Error(
      `these namespaces have pods, which would lose their access to Vault: ${rejected.join(', ')}. Delete the namespaces or stop their pods first`,
    );
  }
  const isWanted = (role: string) => {
    const name = namespaceOfRole(role);
    return named.size > 0 ? named.has(name) : readLabel(name) === name && !inUse.has(name);
  };
  return {
    roles: await inventory.roles(isWanted),
    tokens: await inventory.tokens(isWanted),
    aliases: await inventory.aliases(isWanted),
  };
}

/** Returns what may be removed, or throws if the user declines. The end of the input counts as "no". */
async function confirm(
  { yes, includeCustomRoles }: CleanupCommand,
  found: Leftovers,
  custom: readonly Role[],
  { stdin, complain }: CleanupDeps,
): Promise<Leftovers> {
  if (yes) return includeCustomRoles ? found : without(found, custom);
  using input = createInterface({ input: stdin });
  const answers = input[Symbol.asyncIterator]();
  const ask = async (question: string) => {
    complain(`${question} [y/N] `);
    const { value = '', done } = await answers.next();
    if (done) complain('\n');
    return /^y(?:es)?$/i.test(value.trim());
  };
  const isWhole =
    custom.length === 0 || includeCustomRoles || (await ask('Include the custom roles?'));
  const chosen = isWhole ? found : without(found, custom);
  if (namespacesOf(chosen).length === 0 || (await ask(`Remove ${summary(chosen)}?`))) return chosen;
  throw new Error('the removal was not confirmed. To confirm it in a script, add --yes');
}

function without({ roles, tokens, aliases }: Leftovers, kept: readonly Role[]): Leftovers {
  const names = new Set(kept.map(({ role }) => role));
  const others = (all: readonly Owned[]) => all.filter(({ role }) => !names.has(role));
  return { roles: others(roles), tokens: others(tokens), aliases: others(aliases) };
}
