/** Checks `--context` and `--kubeconfig`, and passes them on to the commands that the user is told to run. */
import { existsSync } from 'node:fs';
import { contextNames, type KubeconfigChoice } from './kubeconfig.ts';

/**
 * @param environment has the choice in it
 * @param isForKubectl some builds of kubectl, such as that of k3s, find a kubeconfig where this program finds none
 * @throws Error that says what is wrong with the choice
 */
export function checkChoice(
  { context, kubeconfig }: KubeconfigChoice,
  environment: NodeJS.ProcessEnv,
  isForKubectl: boolean,
): void {
  if (kubeconfig && !existsSync(kubeconfig)) {
    throw new Error(`the kubeconfig '${kubeconfig}' does not exist`);
  }
  if (!context) return;
  const known = contextNames(environment);
  if (known.includes(context) || (known.length === 0 && isForKubectl)) return;
  const advice =
    known.length === 0
      ? 'Found no kubeconfig with contexts: name one with --kubeconfig or KUBECONFIG'
      : ['The kubeconfig has these:', ...known].join('\n  ');
  throw new Error(`there is no context '${context}'. ${advice}`);
}

/** The choice as flags for a shell, each after a space. */
export function choiceFlags(
  { context, kubeconfig }: KubeconfigChoice,
  contextFlag = '--context',
): string {
  const flag = (name: string, value: string | undefined) => {
    if (!value) return '';
    return ` ${name} ${/^[\w./:@-]+$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`}`;
  };
  return flag('--kubeconfig', kubeconfig) + flag(contextFlag, context);
}

const KUBECTL =
  /\bkubectl(?= (?:-n|api-resources|apply|auth|delete|describe|get|label|logs|rollout)\b)/;
/** After `kubectl exec … --`, the program runs in a pod. With a colon, the words are a mark in Vault. */
const OURS = /(?<!-- |[\w/-])kubernetes-vault(?= (?:doctor|inject|setup|status)\b(?!:))/;
const PROGRAM_OF_COMMAND = new RegExp(`${KUBECTL.source}|${OURS.source}`, 'g');

/**
 * Adds the choice to each command in a text, so that a pasted remedy does not act on another cluster. This is done to
 * the finished text, because the controllers write many remedies, and know nothing of the user's kubeconfig.
 */
export function withChoiceInCommands(
  text: string,
  choice: KubeconfigChoice,
  format?: string,
): string {
  const flags = choiceFlags(choice);
  const added = format === 'json' ? JSON.stringify(flags).slice(1, -1) : flags;
  return text.replace(PROGRAM_OF_COMMAND, (program) => program + added);
}
