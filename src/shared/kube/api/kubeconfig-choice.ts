/** Checks `--context` and `--kubeconfig`, and passes them on to the commands that the user is told to run. */
import { existsSync, statSync } from 'node:fs';
import { quoted } from '../../base/shell-quote.ts';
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
  if (kubeconfig && statSync(kubeconfig).isFIFO()) {
    throw new Error(
      `the kubeconfig '${kubeconfig}' is a pipe, which can be read only once: save it in a file`,
    );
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
    return ` ${name} ${/^[\w./:@-]+$/.test(value) ? value : quoted(value)}`;
  };
  return flag('--kubeconfig', kubeconfig) + flag(contextFlag, context);
}

const KUBECTL =
  /kubectl(?= (?:-n|api-resources|apply|auth|delete|describe|get|label|logs|rollout)\b)/;
/** With a colon, the words are a mark in Vault. */
const OURS = /kubernetes-vault(?= (?:doctor|inject|setup|status)\b(?!:))/;
/** A pod or a namespace may be named like a program. After `kubectl exec … --`, the program runs in a pod. */
const NO_ARGUMENT = /(?<![\w./-]|(?:--|-n|\b(?:pod|replicaset|controllerrevision)) )/;
/** A value that a remedy quotes, such as a path from an annotation. An apostrophe begins none. */
const QUOTED = /(?<!\w)'[^']*'(?:\\''[^']*')*|"(?:\\.|[^"\\])*"/;
const QUOTED_OR_PROGRAM = new RegExp(
  `(${QUOTED.source})|${NO_ARGUMENT.source}(?:${KUBECTL.source}|${OURS.source})`,
  'g',
);

/**
 * Adds the choice to each command in a remedy, so that a pasted one does not act on another cluster. This is done to
 * the finished remedy, because the controllers write many, and know nothing of the user's kubeconfig. Never pass a
 * message: it can repeat whatever a pod has said.
 */
export function withChoiceInCommands(remedy: string, choice: KubeconfigChoice): string {
  const flags = choiceFlags(choice);
  return remedy.replace(QUOTED_OR_PROGRAM, (found, inQuotes?: string) => inQuotes ?? found + flags);
}

/** Copies JSON data, and adds the choice to the fields `remedy` and `command` at any depth. */
export function withChoiceInRemedies<Data>(data: Data, choice: KubeconfigChoice): Data {
  return JSON.parse(JSON.stringify(data), (key, value: unknown) =>
    typeof value === 'string' && (key === 'remedy' || key === 'command')
      ? withChoiceInCommands(value, choice)
      : value,
  );
}
