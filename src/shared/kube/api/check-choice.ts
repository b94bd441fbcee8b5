import { existsSync, statSync } from 'node:fs';
import { escapeControls } from '../../base/sanitize.ts';
import { contextNames, type KubeconfigChoice } from './kubeconfig.ts';

/**
 * Checks `--context` and `--kubeconfig`.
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
    throw new Error(`the kubeconfig '${escapeControls(kubeconfig)}' does not exist`);
  }
  if (kubeconfig && statSync(kubeconfig).isFIFO()) {
    throw new Error(
      `the kubeconfig '${escapeControls(kubeconfig)}' is a pipe, which can be read only once: save it in a file`,
    );
  }
  if (!context) return;
  const known = contextNames(environment);
  if (known.includes(context) || (known.length === 0 && isForKubectl)) return;
  const advice =
    known.length === 0
      ? 'Found no kubeconfig with contexts: name one with --kubeconfig or KUBECONFIG'
      : ['The kubeconfig has these:', ...known.map(escapeControls)].join('\n  ');
  throw new Error(`there is no context '${escapeControls(context)}'. ${advice}`);
}
