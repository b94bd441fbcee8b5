/** Implements `kubernetes-vault check`: says whether the pods of a chart or of manifests will get their secrets. */

import type { VaultDeps } from '../common/caller/login.ts';
import { type Input, isChart, namespaceOf, readInput } from '../common/inputs/inputs.ts';
import { checkWorkloads } from '../common/lint/workloads.ts';
import { formatInputError, InputError } from '../common/manifests/input-error.ts';
import { type ReportOptions, report } from './report.ts';
import { type Trial, tryVault } from './try-vault.ts';

export interface CheckCommand extends Input, Omit<ReportOptions, 'namespace'> {
  readonly vault?: boolean | undefined;
  /** The files and variables to print. */
  readonly show?: readonly string[] | undefined;
}

interface CheckDeps extends VaultDeps {
  readonly print: (text: string | Buffer) => void;
  readonly complain: (text: string) => void;
}

const EXIT = { served: 0, notServed: 1, badInput: 2 } as const;

export async function runCheck(given: CheckCommand, deps: CheckDeps): Promise<number> {
  const command = { ...given, namespace: namespaceOrDefault(given, deps) };
  try {
    const rendering = await readInput(command, deps.variables);
    const workloads = checkWorkloads(rendering.objects, command);
    const tried = command.vault ? await tryVault(workloads, command.show ?? [], deps) : undefined;
    const { text, isServed } = report(rendering, command, tried?.workloads ?? workloads);
    if (command.show === undefined) deps.print(text);
    else {
      deps.complain(text);
      const contents = command.show.map((name) => contentOf(name, tried));
      for (const content of contents) {
        deps.print(content);
        if (contents.length > 1 && content.toString().at(-1) !== '\n') deps.print('\n');
      }
    }
    return isServed ? EXIT.served : EXIT.notServed;
  } catch (error) {
    if (!(error instanceof InputError)) throw error;
    const subject = isChart(command) ? 'the chart was' : 'the manifests were';
    deps.complain(formatInputError(`${subject} not checked`, error));
    return EXIT.badInput;
  }
}

/** A check needs no cluster, so a broken kubeconfig must not fail it. */
function namespaceOrDefault(input: Input, { variables }: CheckDeps): string {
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
