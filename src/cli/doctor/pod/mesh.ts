import { allContainers } from '../../../shared/kube/containers.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import { about, type Finding } from '../finding.ts';

/**
 * Names the chart's value for a mesh, if a waiting pod has a mesh's proxy and the policy has added nothing for it. That
 * is only a warning, because the pod may have the exclusions from its author, and wait for another reason.
 */
export function checkMesh({ spec }: Pod): Finding[] {
  const containers = allContainers(spec);
  const mesh = ['istio', 'linkerd'].find((one) =>
    containers.some(({ name }) => name === `${one}-proxy`),
  );
  const additions = containers
    .flatMap(({ env }) => env ?? [])
    .find(({ name }) => name === 'MESH_ADDITIONS');
  if (mesh === undefined || additions?.value?.includes(`${mesh}.io/`)) return [];
  return [
    about('pod.mesh').warning(
      `it has the container ${mesh}-proxy, and our admission policy has excluded no ports from that mesh`,
      `set injection.mesh=${mesh} in the chart, run inject again if you use it, and replace the pod. A pod that declares our container itself needs the annotations in docs/how-to/network-policies.md#run-in-a-service-mesh`,
    ),
  ];
}
