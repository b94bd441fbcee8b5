/** The two commands that a developer waits for again and again. Neither needs a client for Kubernetes. */
import { runCheck } from '../../cli/check/run-check.ts';
import { runApp } from '../../cli/run/run-app.ts';
import { inChosenCluster } from '../command-line/choice.ts';
import type { CommandOf } from '../command-line/parse.ts';
import { surroundings } from '../command-line/surroundings.ts';

export function carryOut(command: CommandOf<'check' | 'run-app'>): Promise<number> {
  return inChosenCluster(command, (variables) => {
    const deps = surroundings(variables);
    return command.kind === 'check'
      ? runCheck(command.options, deps)
      : runApp(command.options, { ...deps, args: process.argv.slice(2) });
  });
}
