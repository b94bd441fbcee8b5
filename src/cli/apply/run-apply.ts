/** Installs, upgrades or changes access: read, plan, refuse, ask, change. */

import { isDeepStrictEqual } from 'node:util';
import { version } from '../../shared/base/version.ts';
import { currentContextName } from '../../shared/kube/api/kubeconfig.ts';
import { withChoiceInCommand } from '../../shared/kube/api/kubeconfig-choice.ts';
import { loadOptions } from '../common/access/options/load-options.ts';
import { ALL_OPTIONS, type SetupCommand, SetupError } from '../common/access/options/options.ts';
import type { SetupPlan } from '../common/access/plan.ts';
import { Questions } from '../common/caller/questions.ts';
import { describeChanges } from '../common/configure/change.ts';
import { connectAsAdministrator } from '../common/configure/connect.ts';
import { reportFailure } from '../common/configure/failure.ts';
import { loadPlan, type PlanDeps } from '../common/configure/load-plan.ts';
import { makeChanges } from '../common/configure/make-changes.ts';
import { deployAdvice } from '../common/configure/next-steps.ts';
import { type Planned, planChanges } from '../common/configure/plan-changes.ts';
import { printable, Refusal, requireConsent } from '../common/configure/refusal.ts';
import { commandLine, type RunFlags } from '../common/configure/situation.ts';
import { Helm } from './helm.ts';
import { type HelmFlags, installRelease, previewRelease, runDoctor } from './install.ts';
import { findManager, type Manager } from './manager.ts';
import { type Release, readRelease } from './release.ts';
import { lostValues } from './review.ts';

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
    return await apply(command, deps);
  } catch (error) {
    return reportFailure(error, deps.complain);
  }
}

async function apply(command: ApplyCommand, deps: ApplyDeps): Promise<number> {
  const { variables, directory, clock, complain } = deps;
  const print = (lines: readonly string[]) => deps.print(printable(lines));
  const progress = (line: string) => complain(printable([`kubernetes-vault: ${line}`]));
  const flags: SetupCommand = Object.fromEntries(
    ALL_OPTIONS.filter(({ field }) => field in command).map(({ field }) => [field, command[field]]),
  );
  const options = loadOptions(flags, deps.readFile);
  if (options.output === 'terraform') throw new SetupError(NOT_FOR_TERRAFORM);

  progress('reading the cluster and Vault');
  const client = deps.connect();
  const { plan, installation } = await loadPlan(flags, options, { ...deps, connect: () => client });
  await using administrator = await connectAsAdministrator(plan.vault, deps);
  const { session, vaultCli } = administrator;
  const run = { ...command, thisRun: commandLine('kubernetes-vault', deps.args), vaultCli };
  const planned = await planChanges(session, plan, run, directory);

  using helm = new Helm(variables, directory, plan.namespace);
  const manager = await findManager(client, plan.namespace, installation);
  const { release, managedBy } = await releaseToChange(helm, manager, command.skipHelm);
  const installer = release && { helm, release, flags: command, client, clock, progress };
  const preview = installer && (await previewRelease(installer, planned));
  requireConsent([...(release ? lostValues(release) : []), ...(preview?.objections ?? [])], run);

  const changes = describeChanges(
    [...planned.steps, preview ? [preview] : []],
    run.dryRun ? 'Would' : 'Will',
  );
  print([
    describeTarget(plan, currentContextName(variables)),
    ...(changes.length > 0 ? changes : ['Vault and the values are up to date.']),
  ]);
  complain(printable(planned.warnings));
  if (run.dryRun) return 0;
  if (changes.length > 0 && !command.yes) {
    await confirm(deps);
    requireUnchanged(planned, await planChanges(session, plan, run, directory));
    if (release && !isDeepStrictEqual({ release }, await releaseToChange(helm, manager)))
      throw new Refusal(RELEASE_CHANGED);
  }

  if (planned.steps.length > 0) progress('configuring Vault and writing the values');
  await makeChanges(planned.steps, {
    session,
    names: planned.situation.names,
    directory,
    progress,
  });
  print(planned.notes);
  if (installer === undefined) {
    print(handOver(planned, managedBy));
    return 0;
  }
  await installRelease(installer, planned);
  const { report, hasPassed } = await runDoctor(installer, plan.namespace);
  print([...report, ...(hasPassed ? success(plan) : [FAILED_DOCTOR])]);
  return hasPassed ? 0 : 1;
}

const NOT_FOR_TERRAFORM =
  'the access file has "output: terraform", and apply would configure Vault by itself. Follow docs/how-to/terraform.md instead';
const RELEASE_CHANGED =
  'The Helm release has changed while the question waited. Run the same command again.';
const FAILED_DOCTOR =
  'The changes were made, but the doctor has failed. Follow its advice, and run the same command again.';

/** Returns no release if this run leaves Helm to someone else. */
async function releaseToChange(
  helm: Helm,
  manager: Manager,
  skipsHelm = false,
): Promise<{ release?: Release; managedBy?: string }> {
  if (manager.kind === 'other') return { managedBy: manager.name };
  if (skipsHelm) return {};
  const release = await readRelease(helm, manager.release);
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

function success({ cluster }: SetupPlan): string[] {
  return [
    `kubernetes-vault ${version()} is ready in the cluster ${cluster.name}.`,
    ...deployAdvice(cluster, cluster.choice),
  ];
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

/** What remains to be done if this command doesn't run Helm. */
function handOver(
  { situation: { plan }, values }: Planned,
  managedBy: string | undefined,
): string[] {
  const doctor = `kubernetes-vault doctor -n ${plan.namespace}`;
  return [
    `Vault is ready. ${managedBy ? `${managedBy} manages this installation, so Helm was not run.` : 'Helm was not run.'}`,
    `Commit ${values.files.join(', ')} and the access file, and deploy those values with version ${version()} of the chart. Then check the result:`,
    `  ${withChoiceInCommand(doctor, plan.cluster.choice ?? {})}`,
  ];
}
