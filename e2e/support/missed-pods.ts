/** Workloads that ask for the secret `api` of their namespace, for the tests of healing. */
import assert from 'node:assert/strict';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../test/support/inject/pods.ts';
import { eventually } from './eventually.ts';
import { isReady, podsOf } from './pods.ts';
import { environmentOf, IDLE_APP } from './shop.ts';

/** If the policy misses it, it runs without its secret. */
export function annotatedPod(namespace: string): KubeObject {
  return podAskingFor(
    { env: `KEY = secret/apps/${namespace}/api#key` },
    { containers: [IDLE_APP] },
  );
}

const env = [{ name: 'KEY', valueFrom: { secretKeyRef: { name: 'from-vault.api', key: 'key' } } }];
/** If the policy misses it, it can't start. */
export const STUCK = podAskingFor({}, { containers: [{ ...IDLE_APP, env }] });

export function app(name: string, kind: string, pod: KubeObject, spec: object = {}): KubeObject {
  const object = JSON.parse(
    JSON.stringify(workload(kind, pod)).replace(/"(app|name)":"web"/g, `"$1":"${name}"`),
  );
  return { ...object, spec: { ...object.spec, ...spec } };
}

export async function healed(namespace: string, name: string, count: number): Promise<void> {
  const pods = await eventually(
    `${name} has healed`,
    async () => {
      const all = await podsOf(namespace, `app=${name}`);
      return (
        all.length === count &&
        all.every((pod) => isReady(pod) && pod.status.initContainerStatuses) &&
        all
      );
    },
    180_000,
  );
  for (const pod of pods) assert.equal((await environmentOf(pod)).KEY, 'real');
}
