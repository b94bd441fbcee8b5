import { execFile, spawn } from 'node:child_process';
import type { Clock } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { fieldsIn } from '../../shared/base/json.ts';
import { escapeControls } from '../../shared/base/sanitize.ts';
import type { KubeconfigChoice } from '../../shared/kube/api/kubeconfig.ts';
import { choiceFlags } from '../../shared/kube/api/kubeconfig-choice.ts';
import type { List, Pod } from '../../shared/wire/kubernetes.ts';
import { type StatusSource, statusAt } from './cluster.ts';

/** Which pods are the controllers. */
export interface PodChoice extends KubeconfigChoice {
  /** By default all, or that of the kubeconfig if the user may not list all. */
  readonly namespace?: string | undefined;
  readonly selector: string;
  /** Their `status.port`. */
  readonly port: number;
}

interface ControllerPod {
  readonly namespace: string;
  readonly name: string;
  /** The flags that select its installation. */
  readonly installation: string;
}

interface Forward extends StatusSource, Disposable {
  hasEnded: boolean;
}

const LIST_EVERY_MS = 5_000;
/** Long enough to log in with a browser. */
const LIST_MS = 60_000;
const CONNECT_MS = 20_000;
export const USUAL_SELECTOR = 'app=kubernetes-vault';
/** The chart adds this label if its values, or its alias as a subchart, have changed the usual one. */
const SPARE_SELECTOR = 'boostport.com/app=kubernetes-vault';
const FORBIDDEN = /forbidden/i;
const RELEASE_LABEL = 'app.kubernetes.io/instance';

/** Keeps a `kubectl port-forward` to each controller. kubectl knows every way to log in and to tunnel. */
export class PortForwards implements Disposable {
  readonly #choice: PodChoice;
  readonly #clock: Clock;
  readonly #flags: readonly string[];
  readonly #forwards = new Map<string, Forward>();
  readonly #end = new AbortController();
  #namespace: string | undefined;
  #mayListAll = true;
  #updated: Promise<void> = Promise.resolve();
  #updateAt = -Infinity;

  constructor(choice: PodChoice, clock: Clock) {
    this.#choice = choice;
    this.#clock = clock;
    this.#flags = (['kubeconfig', 'context'] as const).flatMap((name) =>
      choice[name] ? [`--${name}=${choice[name]}`] : [],
    );
    this.#namespace = choice.namespace;
  }

  /** @throws Error that says why no controllers were found, and what to do */
  async openForwards(): Promise<StatusSource[]> {
    if (this.#clock.now() >= this.#updateAt) {
      this.#updateAt = Infinity;
      this.#updated = this.#update().finally(() => {
        this.#updateAt = this.#clock.now() + LIST_EVERY_MS;
      });
    }
    // While a forward works, neither a slow list nor a failed one holds up the status.
    if ([...this.#forwards.values()].every(({ hasEnded }) => hasEnded)) await this.#updated;
    else this.#updated.catch(() => {});
    return [...this.#forwards.values()];
  }

  [Symbol.dispose](): void {
    this.#end.abort();
    for (const forward of this.#forwards.values()) forward[Symbol.dispose]();
  }

  async #update(): Promise<void> {
    const pods = await this.#listControllers();
    this.#namespace = pods[0]?.namespace;
    for (const [name, forward] of this.#forwards) {
      if (!forward.hasEnded && pods.some((pod) => pod.name === name)) continue;
      forward[Symbol.dispose]();
      this.#forwards.delete(name);
    }
    for (const pod of pods) {
      if (!this.#forwards.has(pod.name)) this.#forwards.set(pod.name, this.#forward(pod));
    }
  }

  async #listPods(selector: string): Promise<ControllerPod[]> {
    const query = [`--selector=${selector}`, '--field-selector=status.phase=Running'];
    const { signal } = this.#end;
    const list = (...scope: string[]) =>
      kubectl(['get', 'pods', ...this.#flags, ...scope, ...query, '--output=json'], signal);
    const listOwn = (error: Error) => {
      if (!FORBIDDEN.test(error.message)) throw error;
      this.#mayListAll = false;
      return list();
    };
    const listed =
      this.#namespace === undefined
        ? list('--all-namespaces').catch(listOwn)
        : list(`--namespace=${this.#namespace}`);
    const json = await listed.catch((error: Error) => {
      throw FORBIDDEN.test(error.message) ? this.#mayNotList() : error;
    });
    const { items }: List<Pod> = fieldsIn(json);
    return (items ?? []).map(controllerPod);
  }

  async #listControllers(): Promise<ControllerPod[]> {
    const { selector } = this.#choice;
    let pods = await this.#listPods(selector);
    if (pods.length === 0 && selector === USUAL_SELECTOR)
      pods = await this.#listPods(SPARE_SELECTOR);
    const installations = [...new Set(pods.map(({ installation }) => installation))];
    if (installations.length === 1) return pods;
    if (pods.length === 0 && this.#namespace === undefined && !this.#mayListAll)
      throw this.#mayNotList();
    throw new Error(
      pods.length === 0
        ? `found no running pod with the label ${selector}: check that the controllers are running, or name them with --namespace and --selector`
        : ['found several installations; choose one with', ...installations].join('\n  '),
    );
  }

  #mayNotList(): Error {
    return this.#missingRight(
      this.#namespace === undefined
        ? 'list pods in all namespaces to find the controllers (if you can list pods in their namespace, specify it with --namespace)'
        : `list pods in the namespace ${this.#namespace}`,
    );
  }

  #missingRight(action: string): Error {
    return new Error(
      `you don't have permission to ${action}. status requires permission to list pods and to create pods/portforward in the controllers' namespace, so ask your platform team. ` +
        `To see your own namespace's problems without those permissions, run: kubectl${choiceFlags(this.#choice)} events --types=Warning`,
    );
  }

  #forward({ namespace, name }: ControllerPod): Forward {
    const [{ port }, clock] = [this.#choice, this.#clock];
    const target = [`--namespace=${namespace}`, '--address=127.0.0.1', `pod/${name}`, `:${port}`];
    const child = spawn('kubectl', ['port-forward', ...this.#flags, ...target]);
    const cancel = clock.callAt(clock.now() + CONNECT_MS, () => child.kill());
    let complaint = 'kubectl could not connect';
    child.stderr.on('data', (data: Buffer) => {
      complaint = lastLine(String(data));
    });
    const url = new Promise<string | undefined>((resolve) => {
      child.stdout.on('data', (data: Buffer) => {
        const address = /^Forwarding from (\S+)/.exec(String(data))?.[1];
        if (address !== undefined) resolve(`http://${address}`);
      });
      const end = () => {
        forward.hasEnded = true;
        resolve(undefined);
      };
      child.on('close', end).on('error', end);
    }).finally(cancel);
    const read = async (filter: string) => {
      const local = await url;
      if (local === undefined && FORBIDDEN.test(complaint))
        throw this.#missingRight('forward a port');
      if (local === undefined) throw new Error(`cannot forward a port: ${complaint}`);
      return await statusAt(local, filter, clock).catch((error: unknown) => {
        // A tunnel can stall while kubectl lives on. The next update replaces it.
        child.kill();
        const causes = `it is restarting, its version has no status page, or its status.port is not ${port}`;
        throw new Error(`${messageOf(error)}: ${causes}`);
      });
    };
    const forward = { name, read, hasEnded: false, [Symbol.dispose]: () => void child.kill() };
    return forward;
  }
}

function controllerPod({ metadata }: Pod): ControllerPod {
  const { namespace = '', name = '', labels } = metadata ?? {};
  const release = labels?.[RELEASE_LABEL];
  const selector = release ? ` --selector ${RELEASE_LABEL}=${release}` : '';
  return { namespace, name, installation: `--namespace ${namespace}${selector}` };
}

function kubectl(args: readonly string[], signal: AbortSignal): Promise<string> {
  const options = { signal, timeout: LIST_MS, maxBuffer: 64_000_000 };
  return new Promise((resolve, reject) => {
    execFile('kubectl', args, options, (error, stdout, stderr) => {
      if (error === null) return resolve(stdout);
      const why =
        error.code === 'ENOENT'
          ? "kubectl is not on the PATH. Install it, or in a controller's pod, use --url http://127.0.0.1:9180"
          : lastLine(stderr) || 'kubectl did not answer';
      reject(new Error(`cannot look for the controllers: ${why}`));
    });
  });
}

/** kubectl repeats the names of the kubeconfig as they are. */
function lastLine(output: string): string {
  return escapeControls(output.trim().split('\n').at(-1) ?? '');
}
