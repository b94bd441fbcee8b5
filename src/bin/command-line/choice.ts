import { messageOf } from '../../shared/base/errors.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { checkChoice } from '../../shared/kube/api/check-choice.ts';
import { choiceIn, withChoice } from '../../shared/kube/api/kubeconfig.ts';
import { complain, EXIT } from './output.ts';
import type { CommandLine } from './parse.ts';

/** Gives `work` the variables with `--context` and `--kubeconfig` in them, unless those are wrong. Returns the exit code. */
export async function inChosenCluster(
  command: CommandLine,
  work: (variables: Environment) => Promise<number>,
): Promise<number> {
  const { choice } = command;
  const variables = choice ? withChoice(process.env, choice) : process.env;
  const problem = choice && choiceProblem(command, variables);
  if (!problem) return await work(variables);
  complain(`kubernetes-vault: ${problem}\n`);
  // For status, every reason for which kubectl cannot reach the controllers has the same code.
  return command.kind === 'status' ? EXIT.failed : EXIT.badConfiguration;
}

function choiceProblem(command: CommandLine, variables: Environment): string | undefined {
  const { kind } = command;
  // A check needs no cluster, and only notes the problem.
  if (kind === 'check') return undefined;
  if (kind === 'status' && command.options.url) return undefined;
  // The context of a deleted cluster is often gone too. The removal reports that by itself.
  if (kind === 'setup' && command.options.remove) return undefined;
  try {
    checkChoice(choiceIn(variables), variables, kind === 'status' || kind === 'remote-doctor');
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}
