/** A Deployment that knows nothing of Vault, and takes its variables from a real Secret. */

import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../test/support/inject/pods.ts';
import { eventually } from './eventually.ts';
import { kubectlJson } from './kubectl.ts';
import { isReady, type PodSeen, podsOf } from './pods.ts';
import { environmentOf, IDLE_APP } from './shop.ts';

export class EnvFromApp {
  readonly manifest: KubeObject;

  /** @param annotations without their prefix, such as `on-change` */
  constructor(namespace: string, name: string, secret: string, annotations = {}) {
    const containers = [{ ...IDLE_APP, envFrom: [{ secretRef: { name: secret } }] }];
    this.manifest = workload('Deployment', podAskingFor(annotations, { containers }));
    this.manifest.metadata = { name, namespace };
    this.manifest.spec.selector.matchLabels = { app: name };
    this.manifest.spec.template.metadata.labels = { app: name };
  }

  /** 1 until its first rollout. */
  async revision(): Promise<number> {
    const { namespace, name } = this.manifest.metadata;
    const { metadata } = await kubectlJson<KubeObject>('get', '-n', namespace, 'deployment', name);
    return Number(metadata.annotations['deployment.kubernetes.io/revision']);
  }

  /** Waits until its only pod is ready, and has this value. */
  has(variable: string, value: string, withinMs = 120_000): Promise<PodSeen> {
    const { namespace, name } = this.manifest.metadata;
    const outdated = new Set<string>();
    const current = async () => {
      const [pod, other] = await podsOf(namespace, `app=${name}`);
      if (!pod || other || !isReady(pod) || outdated.has(pod.metadata.uid)) return false;
      if ((await environmentOf(pod))[variable] === value) return pod;
      // A pod's variables never change, and each look starts two programs.
      outdated.add(pod.metadata.uid);
      return false;
    };
    return eventually(`${namespace}/${name} has ${variable}=${value}`, current, withinMs);
  }
}
