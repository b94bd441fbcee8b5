import { definitionOf } from '../chart/chart-cluster.ts';
import { until } from '../until.ts';
import type { Plane } from './plane.ts';

export const ROLLOUT_DEFINITION =
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/rollouts.argoproj.io';

/** A stand-in for Argo's CRD, with its subresources and one default. e2e/long/rollouts/argo-rollouts.test.ts has the real one. */
export async function defineRollouts(kube: Plane): Promise<void> {
  const definition = definitionOf('Rollout');
  const open = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const spec = { ...open, properties: { replicas: { type: 'integer', default: 1 } } };
  const scale = { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' };
  definition.metadata.name = 'rollouts.argoproj.io';
  definition.spec.group = 'argoproj.io';
  Object.assign(definition.spec.versions[0], {
    name: 'v1alpha1',
    schema: { openAPIV3Schema: { ...open, properties: { spec } } },
    subresources: { status: {}, scale },
  });
  await kube.request('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
  await until('Rollouts are served', () =>
    kube.request('GET', '/apis/argoproj.io/v1alpha1/rollouts'),
  );
}
