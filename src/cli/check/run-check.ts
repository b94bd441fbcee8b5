/** Implements `kubernetes-vault check`: says whether the pods of a chart or of manifests will get their secrets. */

import { messageOf } from '../../shared/base/errors.ts';
import { text } from '../../shared/base/json.ts';
import { checkChoice } from '../../shared/kube/api/check-choice.ts';
import { choiceIn, withChoice } from '../../shared/kube/api/kubeconfig.ts';
import { type Caller, logInToRead, type VaultDeps } from '../common/caller/login.ts';
import { readInputs } from '../common/inputs/all-inputs.ts';
import { type Input, namespaceOf, withAnyAccessFile } from '../common/inputs/inputs.ts';
import { releaseOf } from '../common/inputs/operands.ts';
import type { Rendering } from '../common/inputs/render.ts';
import { formatInputError, InputError } from '../common/manifests/input-error.ts';
import {
  DEFAULT_LAYOUT,
  hasAssumedNamespace,
  namespaceAssumption,
  type Target,
} from '../common/model/target.ts';
import { withPossibleChanges } from './changed-values.ts';
import { asWrittenByTeams } from './cluster-objects.ts';
import { formatReport } from './format.ts';
import { printable } from './model.ts';
import { type ReportOptions, report } from './report.ts';
import { workloadsOf } from './scoped-inputs.ts';
import { type Trial, tryVault } from './try-vault.ts';
import { unreadSubfolders } from './unread-subfolders.ts';
import { PolicyList, permissionsInVault } from './vault-permissions.ts';

export interface CheckCommand extends Input, Omit<ReportOptions, 'namespace'> {
  /** Any format other than `json` gives text. */
  readonly output?: string | undefined;
  readonly vault?: boolean | undefined;
  /** The files and variables to print. */
  readonly show?: readonly string[] | undefined;
}

interface CheckDeps extends VaultDeps {
  readonly print: (text: string | Buffer) => void;
  readonly complain: (text: string) => void;
  /** Whether the standard error is a terminal. */
  readonly showsProgress?: boolean;
}

const ERASE_TO_END_OF_LINE = '\u001b[K';
const EXIT = { served: 0, notServed: 1, badInput: 2 } as const;

export async function runCheck(given: CheckCommand, deps: CheckDeps): Promise<number> {
  const flags = {
    ...given,
    namespace: namespaceFor(given, deps),
    // The apps of a whole repository rarely share one namespace.
    isNamespaceAssumed: !given.namespace || given.recursive,
  };
  const supervision = {
    clock: deps.clock,
    onProgress: (done: number, total: number) => showProgress(done, total, deps),
  };
  try {
    const stated = await withAnyAccessFile(flags, deps.readFile);
    // The access file takes precedence, because it may have a change that is not applied yet.
    const policies =
      stated.vault && stated.permissions === undefined ? new PolicyList() : undefined;
    const inputs = asWrittenByTeams(await readInputs(stated, deps.variables, supervision));
    using caller = stated.vault ? await logInToRead(deps, policies?.request) : undefined;
    const command =
      caller && policies
        ? await withPermissions(stated, inputs.renderings, caller, policies)
        : stated;
    const workloads = workloadsOf(inputs.renderings, command);
    if (
      command.vault &&
      workloads.some((one) => one.isServed && hasAssumedNamespace(one.original, command))
    )
      deps.complain(`Note: ${namespaceAssumption(command)}.\n`);
    const tried = caller && (await tryVault(workloads, command.show ?? [], caller));
    const checked = tried?.workloads ?? workloads.map(withPossibleChanges);
    const skipped = [...inputs.skipped, ...unreadSubfolders(inputs, command)];
    const isBrief = inputs.spansNamespaces && command.output !== 'json';
    const result = report({ ...inputs, skipped }, { ...command, isBrief }, checked);
    const printed = formatReport(result, command.output, command.recursive || isBrief);
    const hasChart = inputs.renderings.some(({ lookups }) => lookups !== undefined);
    for (const note of notesOnFlags(command, hasChart)) deps.complain(`Note: ${note}\n`);
    if (command.show === undefined) deps.print(printed);
    else {
      deps.complain(printed);
      const contents = command.show.map((name) => contentOf(name, tried));
      for (const content of contents) {
        deps.print(content);
        if (contents.length > 1 && content.toString().at(-1) !== '\n') deps.print('\n');
      }
    }
    return result.ok ? EXIT.served : EXIT.notServed;
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    const subject = releaseOf(flags) ? 'the chart was' : 'the manifests were';
    deps.complain(formatInputError(`${subject} not checked`, error));
    return EXIT.badInput;
  }
}

async function withPermissions<Command extends Target>(
  command: Command,
  renderings: readonly Rendering[],
  caller: Caller,
  policies: PolicyList,
): Promise<Command> {
  const namespaces = renderings
    .flatMap(({ objects }) => objects)
    .map(({ metadata }) => text(metadata?.namespace) ?? command.namespace);
  const layout = command.folder ?? DEFAULT_LAYOUT;
  const permissions = await permissionsInVault(caller, policies, layout, new Set(namespaces));
  return { ...command, permissions, hidesPermissions: permissions === undefined };
}

function showProgress(done: number, total: number, { showsProgress, complain }: CheckDeps): void {
  if (!showsProgress) return;
  const line = done < total ? `Rendering charts and overlays: ${done} of ${total}` : '';
  complain(`\r${line}${ERASE_TO_END_OF_LINE}`);
}

/** The check accepts any command line of `helm install`, so a flag without an effect is no error. */
function notesOnFlags(
  { output = 'table', chartFlags, valueFlags }: CheckCommand,
  hasChart: boolean,
): string[] {
  const forHelm = [
    ...chartFlags,
    ...valueFlags.filter((flag) => flag.startsWith('--api-versions=')),
  ];
  const unused = new Set(hasChart ? [] : forHelm.map((flag) => flag.replace(/=.*/s, '')));
  const notes = [...unused].map((flag) => `${flag} has no effect, because no chart was checked.`);
  if (!['table', 'json'].includes(output))
    notes.push(`--output ${printable(output)} has no effect. The formats are table and json.`);
  return notes;
}

/** A check needs no cluster, so a missing or broken kubeconfig must not fail it. */
function namespaceFor(input: Input, { variables, complain }: CheckDeps): string {
  const choice = choiceIn(variables);
  if (input.namespace || !(choice.kubeconfig || choice.context))
    return namespaceOrDefault(input, variables);
  try {
    checkChoice(choice, variables, false);
    return namespaceOf(input, variables);
  } catch (error) {
    const namespace = namespaceOrDefault(input, withChoice(variables, {}));
    const reason = messageOf(error).replace(/\s+/g, ' ');
    complain(`${printable(`Note: the check assumes the namespace ${namespace}: ${reason}`)}\n`);
    return namespace;
  }
}

function namespaceOrDefault(input: Input, variables: CheckDeps['variables']): string {
  try {
    return namespaceOf(input, variables);
  } catch {
    return 'default';
  }
}

/** @throws InputError */
function contentOf(name: string, trial: Trial | undefined): Buffer {
  const [first, ...others] = trial?.contents.get(name) ?? [];
  if (first === undefined) throw new InputError(`--show: no file or variable ${name} was rendered`);
  if (others.length === 0) return first;
  throw new InputError(
    `--show: several files are named ${name}, and differ: check one workload alone`,
  );
}
