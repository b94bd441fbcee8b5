/** A small app with `vault-on-change: rollout` in a namespace of its own, and what its team does with it. */

import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../test/support/inject/pods.ts';
import { PAUSE } from '../cluster/node-images.ts';
import { eventsIn } from './events.ts';
import { eventually } from './eventually.ts';
import { kubectl } from './kubectl.ts';
import { evict, isReady, logOf, type PodSeen, podsOf } from './pods.ts';
import type { Reader } from './reader.ts';

/**
 * Prints its key. It exits at once on the key `typo` or the one that its release rejects, and after a while on `late`.
 * A shell starts much faster than Node.js, and the node has no image with one, so the app borrows the machine's.
 */
const SCRIPT = `echo "$KEY"; trap exit TERM
  case $KEY in typo | $REJECTS) exit 1 ;; late) life=8 ;; esac
  : > /dev/up; sleep \${life:-1d} & wait; exit 1`;
const HOST_PATHS = ['bin', 'lib', 'lib64', 'usr'].filter((name) => existsSync(`/${name}`));

/** Many apps are watched at once, and each look starts kubectl. */
const PAUSE_MS = 1_500;
const WITHIN_MS = 180_000;

export class TeamApp {
  readonly namespace: string;
  /** As kubectl names it, such as `deployment/web`. */
  readonly target: string;
  /** The path of its secret. */
  readonly secret: string;
  /** Change it before `deploy`. */
  readonly manifest: KubeObject;
  readonly #reader: Reader;

  /** @param spec more of the workload's `spec` */
  constructor(
    reader: Reader,
    namespace: string,
    kind = 'Deployment',
    spec: object = {},
    target = `${kind.toLowerCase()}/web`,
  ) {
    this.#reader = reader;
    this.namespace = namespace;
    this.target = target;
    this.secret = `secret/apps/${namespace}/api`;
    const app = {
      name: 'web',
      image: PAUSE,
      command: ['/bin/sh', '-c', SCRIPT],
      startupProbe: {
        exec: { command: ['/bin/test', '-e', '/dev/up'] },
        periodSeconds: 1,
        timeoutSeconds: 10,
        failureThreshold: 60,
      },
      volumeMounts: HOST_PATHS.map((name) => ({ name, mountPath: `/${name}`, readOnly: true })),
    };
    const volumes = HOST_PATHS.map((name) => ({ name, hostPath: { path: `/${name}` } }));
    const annotations = { env: `KEY = ${this.secret}#key`, 'on-change': 'rollout' };
    this.manifest = workload(kind, podAskingFor(annotations, { containers: [app], volumes }));
    this.manifest.metadata.namespace = namespace;
    Object.assign(this.manifest.spec, spec);
  }

  /** Adds a shell command that runs after the app has printed its key, and before it is ready. Call it before `deploy`. */
  checksAtStart(command: string): void {
    const script = SCRIPT.replace('\n', () => `\n${command}\n`);
    this.manifest.spec.template.spec.containers[0].command = ['/bin/sh', '-c', script];
  }

  /**
   * Makes the app crash on the value of `REJECTS` in the optional ConfigMap `database`, which stands for a database that
   * doesn't accept that value yet. Call it before `deploy`.
   */
  dependsOnDatabase(): void {
    this.manifest.spec.template.spec.containers[0].envFrom = [
      { configMapRef: { name: 'database', optional: true } },
    ];
  }

  /** Creates the namespace, and the secret with the value `first`. */
  async prepare(): Promise<void> {
    await Promise.all([kubectl('create', 'namespace', this.namespace), this.put('first')]);
  }

  /** @param filter a command that the manifest passes through on its way to kubectl */
  async deploy(filter = 'cat'): Promise<void> {
    const file = `${this.namespace}.json`;
    this.#reader.writes(file, JSON.stringify(this.manifest));
    await this.#reader.typed(`${filter} < ${file} | kubectl apply -f -`);
  }

  async put(value: string): Promise<void> {
    await this.#reader.typed(`vault kv put ${this.secret} key=${value}`);
  }

  kubectl(...args: readonly string[]): Promise<string> {
    return kubectl(`--namespace=${this.namespace}`, ...args);
  }

  pods(): Promise<readonly PodSeen[]> {
    return podsOf(this.namespace, 'app=web');
  }

  /** The pod template that the workload has in the cluster, as JSON. */
  template(): Promise<string> {
    return this.kubectl('get', this.target, '-o=jsonpath={.spec.template}');
  }

  /** Each change of the workload's `spec` raises it by one. */
  async generation(): Promise<number> {
    return Number(await this.kubectl('get', this.target, '-o=jsonpath={.metadata.generation}'));
  }

  /** Evicts the first ready pod, as `kubectl drain` would, and waits until it is gone. */
  async evict(): Promise<void> {
    const pod = (await this.pods()).find(isReady) ?? assert.fail('no pod is ready');
    const { name, uid } = pod.metadata;
    await evict(pod);
    await this.until(`${name} is gone`, async () =>
      (await this.pods()).every(({ metadata }) => metadata.uid !== uid),
    );
  }

  /** Waits until so many pods are ready, all with this value, beside exactly so many that are not ready. */
  async serves(value: string, count = 1, unready = 0): Promise<void> {
    await this.until(`${count} pods serve "${value}", and ${unready} are not ready`, async () => {
      const pods = await this.pods();
      const ready = pods.filter(isReady);
      if (ready.length !== count || pods.length !== count + unready) return false;
      // A pod can be deleted between the two requests.
      const logs = ready.map((pod) => logOf(pod, { container: 'web' }).catch(String));
      return (await Promise.all(logs)).every((log) => log.trim() === value);
    });
  }

  /** Waits until the leader has recorded that a revision works, or has forgotten it. */
  async isRecorded(expected = true): Promise<void> {
    const record = ['configmap/kubernetes-vault-versions', '--ignore-not-found'];
    await this.until(
      `${expected ? 'a' : 'no'} revision is recorded`,
      async () =>
        (await this.kubectl('get', ...record, '-o=jsonpath={.data}')).includes('pinned\\":true') ===
        expected,
    );
  }

  /** The rollouts' Events as `REASON MESSAGE`, each as often as it has been reported. */
  async events(): Promise<string[]> {
    return (await eventsIn(this.namespace)).filter((event) => event.startsWith('Vault'));
  }

  /** Waits for such an Event, and returns it. */
  event(text: RegExp): Promise<string> {
    return this.until(`an Event says ${text.source}`, async () =>
      (await this.events()).find((event) => text.test(event)),
    );
  }

  /** Waits for such an Event, and types the command from its text. */
  async follows(text: RegExp, command: RegExp): Promise<void> {
    const event = await this.event(text);
    await this.#reader.typed(command.exec(event)?.[0] ?? assert.fail(`no ${command}: ${event}`));
  }

  until<T>(what: string, probe: () => Promise<T>) {
    return eventually(`${this.namespace}: ${what}`, probe, WITHIN_MS, PAUSE_MS);
  }
}
