import { readFileSync } from 'node:fs';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { RequestFailed } from './admin-client.ts';
import type { ControlPlane } from './control-plane.ts';
import { deployFile } from './deploy-file.ts';
import { createAll, objectsIn } from './kube-objects.ts';

type Admin = Pick<ControlPlane, 'request'>;

/** The namespaces of a controller and of its pods. */
export interface KubeProvision {
  readonly namespace: string;
  /** Namespaces to create for pods. */
  readonly podNamespaces: readonly string[];
}

/** The name of the controller's objects in the manifests. */
export interface Installed {
  readonly serviceAccount: string;
  /** The headless Service by which controllers find each other. */
  readonly service: string;
}

/** The kinds of objects that give a controller its identity. */
const IDENTITY = /^(Service(Account)?|(Cluster)?Role(Binding)?)$/;

/** For a controller that watches by a regular expression. */
const MANIFESTS = [
  'base/rbac.yaml',
  'base/controller.yaml',
  'components/watch-by-regex/cluster-role.yaml',
];

/**
 * Installs a controller's identity as in the manifests, but in another namespace. `writeServiceAccountDir` of
 * the control plane then gives a process its token.
 * @throws RequestFailed if the API server refuses a request
 */
export async function provisionKube(
  kube: Admin,
  { namespace, podNamespaces }: KubeProvision,
): Promise<Installed> {
  for (const name of new Set([namespace, ...podNamespaces])) await ensureNamespace(kube, name);
  const objects = MANIFESTS.flatMap((file) => objectsIn(readFileSync(deployFile(file), 'utf8')))
    .filter(({ kind }) => IDENTITY.test(kind))
    .map((object) => movedTo(namespace, object));
  await createAll(kube, objects);
  const named = (kind: string) => objects.find((one) => one.kind === kind)?.metadata.name ?? '';
  return { serviceAccount: named('ServiceAccount'), service: named('Service') };
}

function movedTo(namespace: string, object: KubeObject): KubeObject {
  const { metadata, subjects } = object;
  return {
    ...object,
    ...(metadata.namespace === undefined ? {} : { metadata: { ...metadata, namespace } }),
    ...(subjects && { subjects: subjects.map((subject: object) => ({ ...subject, namespace })) }),
  };
}

async function ensureNamespace(kube: Admin, name: string): Promise<void> {
  try {
    await kube.request('POST', '/api/v1/namespaces', { metadata: { name } });
  } catch (error) {
    const isThere = error instanceof RequestFailed && error.status === 409;
    if (!isThere) throw error;
  }
}
