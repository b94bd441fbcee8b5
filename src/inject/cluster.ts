import { elements, type Fields, fields } from '../base/json.ts';
import type { KubeClient } from '../kube/api/kube-client.ts';
import { collectionAt, listAll } from '../kube/list-watch.ts';
import { POD_PATHS, type Policy, policiesIn } from './policy.ts';

/** @throws KubeError, of the kind `notFound` before Kubernetes 1.36 */
export async function installedPolicies(client: KubeClient): Promise<Policy[]> {
  const path = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
  return policiesIn(await listAll(collectionAt(client, path, fields)));
}

const WORKLOADS = {
  'apis/apps/v1': ['Deployment', 'StatefulSet', 'DaemonSet', 'ReplicaSet'],
  'apis/batch/v1': ['CronJob', 'Job'],
  'api/v1': ['ReplicationController', 'Pod'],
};

/**
 * Each app of a namespace once: a Deployment, but not its ReplicaSets and pods.
 * @throws KubeError
 */
export async function workloadsOf(client: KubeClient, namespace: string): Promise<Fields[]> {
  const lists = Object.entries(WORKLOADS).flatMap(([api, kinds]) =>
    kinds.map(async (kind) => {
      const items = await listAll(
        collectionAt(client, `/${api}/namespaces/${namespace}/${kind.toLowerCase()}s`, fields),
      );
      return items.filter(isOutermost).map((item) => ({ ...beforeInjection(item), kind }));
    }),
  );
  return (await Promise.all(lists)).flat();
}

function isOutermost(object: Fields): boolean {
  const owners = elements(fields(object['metadata'])['ownerReferences']);
  return !owners.some((owner) => POD_PATHS.has(fields(owner)['kind']));
}

/** A running pod has the status and the mounts that the injector has added. */
function beforeInjection(object: Fields): Fields {
  const status = 'vault.hashicorp.com/agent-inject-status';
  if (!(status in fields(fields(object['metadata'])['annotations']))) return object;
  const added = [status, 'volumeMounts'];
  return JSON.parse(
    JSON.stringify(object, (key, value) => (added.includes(key) ? undefined : value)),
  );
}
