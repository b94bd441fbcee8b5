/** Finds the controllers' pods with kubectl, which knows every way to authenticate. */
import { execFile } from 'node:child_process';
import { fieldsIn } from '../../../shared/base/json.ts';
import { escapeControls } from '../../../shared/base/sanitize.ts';
import type { KubeconfigChoice } from '../../../shared/kube/api/kubeconfig.ts';
import { choiceFlags } from '../../../shared/kube/api/kubeconfig-choice.ts';
import type { List, Pod } from '../../../shared/wire/kubernetes.ts';

/** Which pods are the controllers. */
export interface ControllerChoice extends KubeconfigChoice {
  /** By default all, or that of the kubeconfig if the user may not list all. */
  readonly namespace?: string | undefined;
  readonly selector: string;
}

export interface ControllerPod {
  readonly namespace: string;
  readonly name: string;
  /** The flags that select its installation. */
  readonly installation: string;
  readonly json: Pod;
}

/** Long enough to log in with a browser. */
const LIST_MS = 60_000;
export const USUAL_SELECTOR = 'app=kubernetes-vault';
/** The chart adds this label if its values, or its alias as a subchart, have changed the usual one. */
const SPARE_SELECTOR = 'boostport.com/app=kubernetes-vault';
const NAME_LABEL = 'app.kubernetes.io/name';
const DOCTOR_NAME = 'kubernetes-vault-doctor';
const RELEASE_LABEL = 'app.kubernetes.io/instance';
const COMMANDS = {
  status: {
    subresource: 'pods/portforward',
    phases: 'status.phase=Running',
    withoutKubectl: "in a controller's pod, use --url http://127.0.0.1:9180",
  },
  doctor: {
    subresource: 'pods/exec',
    // The doctor also says why a controller can't start.
    phases: 'status.phase!=Succeeded,status.phase!=Failed',
    withoutKubectl:
      "run the doctor on this machine, with the controllers' configuration in --config",
  },
} as const;

/** The search has not ended with exactly one installation. */
export class SearchError extends Error {
  readonly reason: 'forbidden' | 'not-found' | 'ambiguous' | 'failed';

  constructor(reason: SearchError['reason'], message: string) {
    super(message);
    this.reason = reason;
  }
}

export class ControllerFinder {
  /** The arguments that select the cluster for kubectl. */
  readonly flags: readonly string[];
  readonly #choice: ControllerChoice;
  readonly #command: keyof typeof COMMANDS;
  readonly #signal: AbortSignal;
  #namespace: string | undefined;
  #mayListAll = true;

  constructor(choice: ControllerChoice, command: keyof typeof COMMANDS, signal: AbortSignal) {
    this.flags = (['kubeconfig', 'context'] as const).flatMap((name) =>
      choice[name] ? [`--${name}=${choice[name]}`] : [],
    );
    this.#choice = choice;
    this.#command = command;
    this.#signal = signal;
    this.#namespace = choice.namespace;
  }

  /** @throws SearchError that says why no controllers were found, and what to do */
  async find(): Promise<ControllerPod[]> {
    const { selector } = this.#choice;
    let pods = await this.#listPods(selector);
    if (pods.length === 0 && selector === USUAL_SELECTOR)
      pods = await this.#listPods(SPARE_SELECTOR);
    const installations = [...new Set(pods.map(({ installation }) => installation))];
    if (installations.length === 1) {
      this.#namespace = pods[0]?.namespace;
      return pods;
    }
    if (pods.length === 0 && this.#namespace === undefined && !this.#mayListAll)
      throw this.#mayNotList();
    throw new SearchError(
      pods.length === 0 ? 'not-found' : 'ambiguous',
      pods.length === 0
        ? `found no running pod with the label ${selector}: check that the controllers are running, or name them with --namespace and --selector`
        : ['found several installations; choose one with', ...installations].join('\n  '),
    );
  }

  missingPermission(action: string): SearchError {
    return new SearchError(
      'forbidden',
      `you don't have permission to ${action}. ${this.#command} requires permission to list pods and to create ${COMMANDS[this.#command].subresource} in the controllers' namespace, so ask your platform team. ` +
        `To see your own namespace's problems without those permissions, run: kubectl${choiceFlags(this.#choice)} events --types=Warning`,
    );
  }

  /** @throws SearchError with kubectl's last line */
  kubectl(verb: string, resource: string, ...flags: string[]): Promise<string> {
    const options = { signal: this.#signal, timeout: LIST_MS, maxBuffer: 64_000_000 };
    return new Promise((resolve, reject) => {
      execFile(
        'kubectl',
        [verb, resource, ...this.flags, ...flags],
        options,
        (error, stdout, stderr) => {
          if (error === null) return resolve(stdout);
          const why =
            error.code === 'ENOENT'
              ? `kubectl is not on the PATH. Install it, or ${COMMANDS[this.#command].withoutKubectl}`
              : lastLine(stderr) || 'kubectl did not answer';
          reject(new SearchError(isForbidden(stderr) ? 'forbidden' : 'failed', why));
        },
      );
    });
  }

  async #listPods(selector: string): Promise<ControllerPod[]> {
    const query = [`--selector=${selector}`, `--field-selector=${COMMANDS[this.#command].phases}`];
    const list = (...scope: string[]) =>
      this.kubectl('get', 'pods', ...scope, ...query, '--output=json');
    const listOwn = (error: SearchError) => {
      if (error.reason !== 'forbidden') throw error;
      this.#mayListAll = false;
      return list();
    };
    const listed =
      this.#namespace === undefined
        ? list('--all-namespaces').catch(listOwn)
        : list(`--namespace=${this.#namespace}`);
    const json = await listed.catch((error: SearchError) => {
      if (error.reason === 'forbidden') throw this.#mayNotList();
      throw new SearchError('failed', `cannot look for the controllers: ${error.message}`);
    });
    const { items }: List<Pod> = fieldsIn(json);
    // The doctor's pod has the controllers' labels, so that the same NetworkPolicies apply to it.
    const isDoctor = ({ metadata }: Pod) => metadata?.labels?.[NAME_LABEL] === DOCTOR_NAME;
    return (items ?? []).filter((pod) => !isDoctor(pod)).map(controllerPod);
  }

  #mayNotList(): Error {
    return this.missingPermission(
      this.#namespace === undefined
        ? 'list pods in all namespaces to find the controllers (if you can list pods in their namespace, specify it with --namespace)'
        : `list pods in the namespace ${this.#namespace}`,
    );
  }
}

function controllerPod(json: Pod): ControllerPod {
  const { namespace = '', name = '', labels } = json.metadata ?? {};
  const release = labels?.[RELEASE_LABEL];
  const selector = release ? ` --selector ${RELEASE_LABEL}=${release}` : '';
  return { namespace, name, installation: `--namespace ${namespace}${selector}`, json };
}

/** Whether kubectl quotes a 403 of the API server. A name in the kubeconfig can contain the bare word. */
export function isForbidden(stderr: string): boolean {
  return /\(Forbidden\)| is forbidden\b/.test(stderr);
}

/** kubectl repeats the names of the kubeconfig as they are. */
export function lastLine(output: string): string {
  return escapeControls(output.trim().split('\n').at(-1) ?? '');
}
