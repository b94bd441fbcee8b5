/** The installation of the start pages on three workers, with the namespaces `open` and `closed` for apps. */

import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { podAskingFor } from '../../test/support/inject/pods.ts';
import { quoting } from '../../test/support/quoting.ts';
import type { Node } from '../cluster/layout.ts';
import { enforceNetworkPolicies } from '../cluster/network-policies.ts';
import { COREDNS, OPENBAO } from '../cluster/node-images.ts';
import { setWorkers } from '../cluster/workers.ts';
import { readyControllers } from './controllers.ts';
import { eventually } from './eventually.ts';
import { applyObjects, kubectl } from './kubectl.ts';
import { isReady, logOf, type PodSeen, podsOf } from './pods.ts';
import { Reader } from './reader.ts';
import { existingVault, IDLE_APP, installBySetup, uninstall } from './shop.ts';
import { deleteNamespaces } from './users.ts';

/** `closed` denies all ingress, so its pods get their push by a reverse connection. */
export const NAMESPACES = ['open', 'closed'] as const;

export class ThreeWorkers implements AsyncDisposable {
  readonly reader = new Reader();
  workers: readonly Node[] = [];
  readonly #undo = new AsyncDisposableStack();
  #rounds = 0;

  async install(): Promise<void> {
    const undo = this.#undo;
    undo.defer(async () => void (await setWorkers(0)));
    this.workers = await setWorkers(3, [COREDNS, OPENBAO]);
    undo.use(await existingVault(this.reader));
    undo.defer(async () => {
      await Promise.all([uninstall(this.reader), deleteNamespaces(...NAMESPACES)]);
    });
    undo.use(await enforceNetworkPolicies());
    assert.match(await installBySetup(this.reader), /\D0 failed/);
    for (const name of NAMESPACES) {
      await kubectl('create', 'namespace', name);
      await this.reader.typed(`vault kv put secret/apps/${name}/api key=for-${name}`);
    }
    await applyObjects({
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: { namespace: 'closed', name: 'deny-ingress' },
      spec: { podSelector: {}, policyTypes: ['Ingress'] },
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#undo.disposeAsync();
  }

  workerOf({ spec }: PodSeen): Node {
    return this.workers.find(({ name }) => name === spec.nodeName) ?? assert.fail(spec.nodeName);
  }

  otherThan(worker: Node): readonly Node[] {
    return this.workers.filter((other) => other !== worker);
  }

  async hasOneControllerOnEach(): Promise<void> {
    const controllers = await readyControllers(3);
    assert.deepEqual(
      controllers.map((pod) => this.workerOf(pod).name).toSorted(),
      this.workers.map(({ name }) => name),
    );
  }

  /** Starts an open and a closed pod on each of these workers, sees that they have their secrets, and deletes them. */
  async servesNewPods(t: TestContext, when: string, workers: readonly Node[]): Promise<void> {
    this.#rounds += 1;
    const app = `round-${this.#rounds}`;
    const pods = NAMESPACES.flatMap((namespace) => workers.map((on) => appPod(namespace, app, on)));
    await applyObjects(...pods);
    const served = await withTheirSecrets(app, workers.length);
    t.diagnostic(`${when}, new pods waited: ${served.map(waitOf).join(', ')}`);
    await kubectl('delete', 'pods', '--all-namespaces', `--selector=app=${app}`, '--wait=false');
  }
}

/** A pod whose app prints its secret. */
export function appPod(namespace: string, app: string, on?: Node): KubeObject {
  const script = `console.log(process.env.KEY); ${IDLE_APP.command.at(-1)}`;
  const containers = [{ ...IDLE_APP, command: IDLE_APP.command.with(-1, script) }];
  const env = `KEY = secret/apps/${namespace}/api#key`;
  const pod = podAskingFor({ env }, { containers, nodeName: on?.name });
  Object.assign(pod.metadata, { namespace, name: on ? `${app}-${on.name}` : app, labels: { app } });
  return pod;
}

/** Waits until both namespaces have so many pods of the app, all with their secrets, and returns them. */
export async function withTheirSecrets(app: string, count: number): Promise<PodSeen[]> {
  const served: PodSeen[] = [];
  for (const namespace of NAMESPACES) {
    const ready = async () => {
      const pods = await podsOf(namespace, `app=${app}`);
      return pods.length === count && pods.every(isReady) && pods;
    };
    served.push(
      ...(await eventually(`the ${namespace} pods of ${app} are ready`, ready, 120_000, 1_000)),
    );
  }
  await Promise.all(served.map(hasItsSecret));
  return served;
}

async function hasItsSecret(pod: PodSeen): Promise<void> {
  const { namespace } = pod.metadata;
  const printed = await eventually(
    'the app prints',
    async () => (await logOf(pod, { container: 'web' })) || undefined,
  );
  assert.equal(printed, `for-${namespace}\n`);
  if (namespace !== 'closed') return;
  assert.match(
    await logOf(pod, { container: 'kubernetes-vault' }),
    quoting('src/pod/server/reverse-connector.ts', 'uses a reverse connection'),
  );
}

/** From a pod's creation until its sidecar had the secret, which the API gives in whole seconds. */
export function waitOf({ metadata, status }: PodSeen): string {
  const { lastTransitionTime = '' } =
    status.conditions?.find(({ type }) => type === 'Initialized') ?? {};
  return `${metadata.namespace} ${(Date.parse(lastTransitionTime) - Date.parse(metadata.creationTimestamp)) / 1000} s`;
}
