/** What the scripts of script.ts do. They need no access to the cluster, and never run Helm. */
import { basename } from 'node:path';
import { json } from 'node:stream/consumers';
import { shellCommand } from '../../shared/base/shell-quote.ts';
import { namesInVault, type SetupPlan } from '../common/access/plan.ts';
import type { VaultDeps } from '../common/caller/login.ts';
import { describeChanges } from '../common/configure/change.ts';
import { connectAsAdministrator } from '../common/configure/connect.ts';
import { reportFailure } from '../common/configure/failure.ts';
import { makeChanges } from '../common/configure/make-changes.ts';
import { deployAdvice, helmAdvice } from '../common/configure/next-steps.ts';
import { planChanges } from '../common/configure/plan-changes.ts';
import { printable, requireConsent } from '../common/configure/refusal.ts';
import { commandLine, type RunFlags } from '../common/configure/situation.ts';
import { planRemoval } from './removal.ts';

export interface ScriptCommand extends RunFlags {
  readonly removes: boolean;
  /** The script's `$0`. */
  readonly script: string;
  readonly clusterIsGone?: boolean | undefined;
}

interface ScriptDeps extends VaultDeps {
  /** The words after the program's name. */
  readonly args: readonly string[];
  /** Has the plan, as JSON. */
  readonly stdin: NodeJS.ReadableStream;
  readonly directory: string;
  readonly print: (text: string) => void;
}

/** Returns the exit code. */
export async function runScript(command: ScriptCommand, deps: ScriptDeps): Promise<number> {
  const { directory, complain } = deps;
  const print = (lines: readonly string[]) => deps.print(printable(lines));
  try {
    const plan = (await json(deps.stdin)) as SetupPlan;
    await using administrator = await connectAsAdministrator(plan.vault, deps);
    const { session, vaultCli } = administrator;
    const thisRun = commandLine(startOf(command.script), deps.args.slice(2));
    const run = { ...command, thisRun, vaultCli, isScript: true };
    const progress = (line: string) => complain(printable([`kubernetes-vault: ${line}`]));
    const target = { session, names: namesInVault(plan.cluster.name), directory, progress };
    const verb = run.dryRun ? 'Would' : 'Will';

    if (command.removes) {
      const { steps, leftovers, warnings, refusal } = await planRemoval(session, plan, run);
      complain(printable(warnings));
      if (refusal && !run.dryRun) throw refusal;
      print(describeChanges(steps, verb));
      if (!run.dryRun) await makeChanges(steps, target);
      const isDone = leftovers.length === 0 && !run.dryRun;
      print(
        isDone
          ? [`Vault has nothing left of kubernetes-vault for the cluster ${plan.cluster.name}.`]
          : leftovers,
      );
      if (refusal) throw refusal;
      return 0;
    }

    const planned = await planChanges(session, plan, run, directory);
    const { steps, values, notes, warnings } = planned;
    requireConsent(planned.objections, run);
    print(describeChanges(steps, verb));
    if (!run.dryRun) {
      await makeChanges(steps, target);
      print([
        ...notes,
        ...helmAdvice(plan, values.files),
        ...deployAdvice(plan.cluster, plan.cluster.choice),
      ]);
    }
    complain(printable(warnings));
    return 0;
  } catch (error) {
    return reportFailure(error, complain);
  }
}

/** A script that comes through a pipe has the shell's name as its own. */
function startOf(script: string): string {
  return /^-?(?:a|ba|da|k|z)?sh$/.test(basename(script))
    ? '... | sh -s --'
    : shellCommand('sh', script);
}
