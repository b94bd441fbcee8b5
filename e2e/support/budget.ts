import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';

/** A PodDisruptionBudget for the pods with the label `app=NAME`. It never lets an app's only pod be evicted. */
export function budgetFor(namespace: string, name: string): KubeObject {
  return {
    apiVersion: 'policy/v1',
    kind: 'PodDisruptionBudget',
    metadata: { name, namespace },
    spec: { minAvailable: 1, selector: { matchLabels: { app: name } } },
  };
}
