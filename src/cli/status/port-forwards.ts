import { spawn } from 'node:child_process';
import { type Advice, advise, runnable } from '../../shared/base/advice.ts';
import type { Clock } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { choiceFlags } from '../../shared/kube/api/kubeconfig-choice.ts';
import { type StatusSource, statusAt } from '../common/controllers/cluster-status.ts';
import {
  type ControllerChoice,
  ControllerFinder,
  type ControllerPod,
  isForbidden,
  lastLine,
  type SearchError,
} from '../common/controllers/finder.ts';

export interface PodChoice extends ControllerChoice {
  /** Their `status.port`. */
  readonly port: number;
}

interface Forward extends StatusSource, Disposable {
  hasEnded: boolean;
}

const LIST_EVERY_MS = 5_000;
const CONNECT_MS = 20_000;

/** Keeps a `kubectl port-forward` to each controller. kubectl knows every way to log in and to tunnel. */
export class PortForwards implements Disposable {
  readonly #choice: PodChoice;
  readonly #clock: Clock;
  readonly #forwards = new Map<string, Forward>();
  readonly #end = new AbortController();
  #finder: ControllerFinder;
  #teamNamespace: string | undefined;
  #controllersNamespace: string | undefined;
  #updated: Promise<void> = Promise.resolve();
  #updateAt = -Infinity;

  constructor(choice: PodChoice, clock: Clock) {
    this.#choice = choice;
    this.#clock = clock;
    this.#finder = new ControllerFinder(choice, 'status', this.#end.signal);
  }

  /** The namespace of `--namespace`, once `openForwards` has found the controllers in another one. */
  get teamNamespace(): string | undefined {
    return this.#teamNamespace;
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

  /** What to do if no controller responds. The command also shows whether the fault is in the way to the cluster. */
  remedyForSilence(): Advice {
    const namespace = this.#controllersNamespace;
    const scope = namespace === undefined ? '--all-namespaces' : `-n ${namespace}`;
    const listPods = runnable(`kubectl${choiceFlags(this.#choice)} get pods ${scope}`);
    return advise`check that you can reach the cluster, and that the controllers are running, because new pods wait for them: ${listPods}`;
  }

  [Symbol.dispose](): void {
    this.#end.abort();
    for (const forward of this.#forwards.values()) forward[Symbol.dispose]();
  }

  /** `--namespace` is the controllers' namespace if they run there, and otherwise that of a team. */
  async #findControllers(): Promise<ControllerPod[]> {
    const { namespace } = this.#choice;
    return await this.#finder.find().catch(async (first: SearchError) => {
      const mayBeTeams = first.reason === 'not-found' || first.reason === 'forbidden';
      if (namespace === undefined || !mayBeTeams || this.#forwards.size > 0) throw first;
      const anywhere = { ...this.#choice, namespace: undefined };
      const finder = new ControllerFinder(anywhere, 'status', this.#end.signal);
      const pods = await finder.find().catch((error: SearchError) => {
        if (first.reason === 'forbidden' && error.reason === 'forbidden') throw first;
        const team = `To see only the pods of ${namespace}, add --filter namespace:${namespace}`;
        if (error.reason === 'ambiguous') throw new Error(`${error.message}\n${team}`);
        if (error.reason !== 'forbidden') throw error;
        throw new Error(`no controller runs in ${namespace}, and ${error.message}`);
      });
      this.#finder = finder;
      if (pods[0]?.namespace !== namespace) this.#teamNamespace = namespace;
      return pods;
    });
  }

  async #update(): Promise<void> {
    const pods = await this.#findControllers();
    this.#controllersNamespace = pods[0]?.namespace;
    for (const [name, forward] of this.#forwards) {
      if (!forward.hasEnded && pods.some((pod) => pod.name === name)) continue;
      forward[Symbol.dispose]();
      this.#forwards.delete(name);
    }
    for (const pod of pods) {
      if (!this.#forwards.has(pod.name)) this.#forwards.set(pod.name, this.#forward(pod));
    }
  }

  #forward({ namespace, name }: ControllerPod): Forward {
    const [{ port }, clock] = [this.#choice, this.#clock];
    const target = [`--namespace=${namespace}`, '--address=127.0.0.1', `pod/${name}`, `:${port}`];
    const child = spawn('kubectl', ['port-forward', ...this.#finder.flags, ...target]);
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
      if (local === undefined && isForbidden(complaint))
        throw this.#finder.missingPermission('forward a port');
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
