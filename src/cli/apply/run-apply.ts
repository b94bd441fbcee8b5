/** Installs, upgrades or changes access: read, plan, refuse, ask, change, and try the result. */

import { isDeepStrictEqual } from 'node:util';
import { version } from '../../shared/base/version.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { currentContextName } from '../../shared/kube/api/kubeconfig.ts';
import { loadOptions } from '../common/access/options/load-options.ts';
import { ALL_OPTIONS, type SetupCommand, SetupError } from '../common/access/options/options.ts';
import type { SetupPlan } from '../common/access/plan.ts';
import type { AdminSession } from '../common/caller/admin-session.ts';
import { Questions } from '../common/caller/questions.ts';
import { describeChanges, type Step } from '../common/configure/change.ts';
import { connectAsAdministrator } from '../common/configure/connect.ts';
import { reportFailure } from '../common/configure/failure.ts';
import { loadPlan, type PlanDeps } from '../common/configure/load-plan.ts';
import { makeChanges } from '../common/configure/make-changes.ts';
import { type Planned, planChanges } from '../common/configure/plan-changes.ts';
import { printable, Refusal, requireConsent } from '../common/configure/refusal.ts';
import { commandLine, type RunFlags } from '../common/configure/situation.ts';
import { changeWithHelm } from './change-with-helm.ts';
import { warnOfDatabaseRoles } from './database-roles.ts';
import { futureRoles } from './future-roles.ts';
import { Helm } from './helm.ts';
import { type HelmFlags, previewRelease } from './install.ts';
import { withCleanup } from './interruption.ts';
import { RunLock } from './lock.ts';
import { findLostAccess } from './lost-access.ts';
import { findManager, type Manager } from './manager.ts';
import { type Outcome, withoutHelm } from './outcome.ts';
import { warnOfPermissions } from './permissions.ts';
import { type Release, readRelease } from './release.ts';
import type { Rendering } from './rendering.ts';
import { skippedVersion } from './review.ts';
import { unlockOwnRevision } from './unlock.ts';
import { warnOfWorkloads } from './workloads.ts';

export interface ApplyCommand extends SetupCommand, RunFlags, HelmFlags {
  readonly yes?: boolean | undefined;
  readonly skipHelm?: boolean | undefined;
}

interface ApplyDeps extends PlanDeps {
  /** The words after the program's name. */
  readonly args: readonly string[];
  readonly stdin: NodeJS.ReadableStream;
  readonly directory: string;
  readonly print: (text: string) => void;
}

/** Returns the exit code. */
export async function runApply(command: ApplyCommand, deps: ApplyDeps): Promise<number> {
  try {
    return await withCleanup(
      (cleanup) => apply(command, deps, cleanup),
      () => deps.complain(INTERRUPTED),
    );
  } catch (error) {
    return reportFailure(error, deps.complain);
  }
}

async function apply(
  command: ApplyCommand,
  deps: ApplyDeps,
  cleanup: AsyncDisposableStack,
): Promise<number> {
  const { variables, directory, clock, complain } = deps;
  const print = (lines: readonly string[]) => deps.print(printable(lines));
  const progress = (line: string) => complain(printable([`kubernetes-vault: ${line}`]));
  const flags = setupFlagsIn(command);
  const options = loadOptions(flags, deps.readFile);
  if (options.output === 'terraform') throw new SetupError(NOT_FOR_TERRAFORM);

  progress('reading the cluster and Vault');
  const client = deps.connect();
  const lock = cleanup.use(new RunLock({ client, clock, progress }));
  if (!command.dryRun) await lock.acquire();
  const { plan, installation } = await loadPlan(flags, options, { ...deps, connect: () => client });
  const thisRun = commandLine('kubernetes-vault', deps.args);
  requireConsent(skippedVersion(installation, version()), { ...command, thisRun });
  const { namespace } = plan;
  const { session, vaultCli } = cleanup.use(await connectAsAdministrator(plan.vault, deps));
  const helm = cleanup.use(new Helm(variables, directory, namespace));
  const manager = await findManager(client, namespace, installation);
  // Whoever holds the lock knows that the run of a pending revision is dead.
  const unlock = async (release: string, number: number) =>
    lock.isHeld && (await unlockOwnRevision(client, { namespace, release, number }));
  const { release, managedBy } = await releaseToChange(helm, manager, command.skipHelm, unlock);

  const triesConnection = Boolean(release);
  const run = { ...command, thisRun, vaultCli, client, futureRoles, triesConnection };
  const planned = await planChanges(session, plan, run, directory);
  const installer = release && { helm, release, flags: command, client, clock, progress };
  const preview = installer && (await previewRelease(installer, planned));
  const lost = await findLostAccess(client, session, planned);
  requireConsent([...lost.objections, ...planned.objections, ...(preview?.objections ?? [])], run);

  const changes = describeChanges(
    [...planned.steps, preview ? [preview] : []],
    run.dryRun ? 'Would' : 'Will',
  );
  print([
    describeTarget(plan, currentContextName(variables)),
    ...(changes.length > 0 ? changes : ['Vault and the values are up to date.']),
  ]);
  complain(printable([...planned.warnings, ...lost.warnings]));
  complain(printable(await stepsByHand(client, session, planned, preview?.rendering)));
  if (run.dryRun) return 0;
  if (changes.length > 0 && !command.yes) {
    await confirm(deps);
    await session.catchUp();
    requireUnchanged(planned, await planChanges(session, plan, run, directory));
    if (release && !isDeepStrictEqual({ release }, await releaseToChange(helm, manager)))
      throw new Refusal(RELEASE_CHANGED);
  }

  const make = async (steps: readonly Step[]) => {
    await lock.requireHeld();
    await makeChanges(steps, { session, names: planned.situation.names, directory, progress });
  };
  let outcome: Outcome;
  if (installer && preview) {
    outcome = await changeWithHelm({
      planned,
      installer,
      preview,
      make,
      lock,
      cleanup,
    });
  } else {
    await make(planned.steps);
    outcome = withoutHelm(planned, managedBy);
  }
  print([...planned.notes, ...outcome.lines]);
  return outcome.code;
}

function setupFlagsIn(command: ApplyCommand): SetupCommand {
  return Object.fromEntries(
    ALL_OPTIONS.filter(({ field }) => field in command).map(({ field }) => [field, command[field]]),
  );
}

/** Warns of what the run leaves for people to do. */
async function stepsByHand(
  client: KubeClient,
  session: AdminSession,
  { situation }: Planned,
  rendering: Rendering | undefined,
): Promise<string[]> {
  const { plan, run } = situation;
  const warnings = await Promise.all([
    rendering ? warnOfWorkloads(client, rendering) : [],
    warnOfDatabaseRoles(client, session, situation),
    run.dryRun ? warnOfPermissions(client, plan.namespace, rendering) : [],
  ]);
  return warnings.flat();
}

const NOT_FOR_TERRAFORM =
  'the access file has "output: terraform", and apply would configure Vault by itself. Follow docs/how-to/terraform.md instead';
const INTERRUPTED =
  'kubernetes-vault: interrupted, so the changes may be incomplete or untried. To finish, run the same command again\n';
const RELEASE_CHANGED =
  'The Helm release has changed while the question waited. Run the same command again.';

/** Returns no release if this run leaves Helm to someone else. */
async function releaseToChange(
  helm: Helm,
  manager: Manager,
  skipsHelm = false,
  unlock?: Parameters<typeof readRelease>[2],
): Promise<{ release?: Release; managedBy?: string }> {
  if (manager.kind === 'other') return { managedBy: manager.name };
  if (skipsHelm) return {};
  const release = await readRelease(helm, manager.release, unlock);
  return 'parent' in release ? { managedBy: `The chart ${release.parent}` } : { release };
}

/** The question may have waited for a long time, and a policy is written as a whole. */
function requireUnchanged(shown: Planned, now: Planned): void {
  if (isDeepStrictEqual([now.steps, now.situation.files], [shown.steps, shown.situation.files]))
    return;
  throw new Refusal(
    'Vault or the values have changed while the question waited. Run the same command again.',
  );
}

/** The name may come from the access file, so only the context shows which cluster the run has reached. */
function describeTarget({ cluster, vault }: SetupPlan, context: string | undefined): string {
  const reached = context ? `, in the context ${context}` : '';
  const namespace = vault.namespace ? `, in the Vault namespace ${vault.namespace}` : '';
  return `The cluster is ${cluster.name}${reached}, and Vault is at ${vault.address}${namespace}.`;
}

async function confirm({ stdin, complain }: ApplyDeps): Promise<void> {
  using questions = new Questions(stdin, complain);
  if (!(await questions.confirms('Make these changes?')))
    throw new Refusal('The changes were not confirmed. To confirm them in a script, add --yes.');
}
