import { writeFileSync } from 'node:fs';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { applyObjects, kubectl, kubectlJson } from './kubectl.ts';
import type { Reader } from './reader.ts';

/** From now on, the reader's only right in Kubernetes is the ClusterRole `edit` in this namespace. */
export async function admitDeveloper(reader: Reader, namespace: string): Promise<void> {
  const metadata = { name: 'developer', namespace };
  await applyObjects(
    { apiVersion: 'v1', kind: 'ServiceAccount', metadata },
    {
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'RoleBinding',
      metadata,
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name: 'edit' },
      subjects: [{ kind: 'ServiceAccount', ...metadata }],
    },
  );
  const token = await kubectl('create', 'token', '-n', namespace, metadata.name, '--duration=6h');
  const config = await kubectlJson<KubeObject>('config', 'view', '--minify', '--flatten');
  config.users[0].user = { token: token.trim() };
  config.contexts[0].context.namespace = namespace;
  reader.kubeconfig = reader.path('kubeconfig');
  writeFileSync(reader.kubeconfig, JSON.stringify(config), { mode: 0o600 });
}
