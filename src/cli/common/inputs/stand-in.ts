/** An API server on loopback that knows just enough for Helm to render a chart, and notes what `lookup` asks for. */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type Fields, text } from '../../../shared/base/json.ts';
import type { KubeObject } from '../../../shared/wire/kubernetes.ts';

export interface Cluster {
  /** The answer to `/version`. */
  readonly version: Fields;
  /** As in Helm's Capabilities: `apps/v1`, or `apps/v1/Deployment`. */
  readonly apis: readonly string[];
  /** The namespace of objects that name none. */
  readonly namespace: string;
  /** By their paths in the API. */
  readonly objects: ReadonlyMap<string, Fields>;
}

/** Runs `use` with the server's URL, and also returns the paths that were asked for, other than those of discovery. */
export async function withStandIn<T>(
  cluster: Cluster,
  use: (url: string) => Promise<T>,
): Promise<{ result: T; asked: string[] }> {
  const discovery = discoveryOf(cluster);
  const asked: string[] = [];
  // The chart's own Secrets are among the objects, so other users of this machine must not be able to guess the URL.
  const prefix = `/${randomUUID()}`;
  await using server = createServer(({ url = '' }, response) => {
    if (!url.startsWith(prefix)) return void response.writeHead(404).end();
    const path = url.slice(prefix.length).replace(/\?.*/, '');
    // For the list of an unknown kind, Helm asks for /api too. Only discovery adds a query.
    const isDiscovery = discovery.has(path) && !url.endsWith('/api');
    if (path.startsWith('/api') && !isDiscovery) asked.push(path);
    const found = (isDiscovery ? discovery : cluster.objects).get(path);
    response.writeHead(found ? 200 : 404, { 'content-type': 'application/json' });
    response.end(JSON.stringify(found));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const result = await use(`http://127.0.0.1:${(server.address() as AddressInfo).port}${prefix}`);
  return { result, asked };
}

/** Where the stand-in keeps an object. */
export function pathOf(
  { apiVersion, kind, metadata }: KubeObject,
  defaultNamespace: string,
): string {
  const { namespace, name } = metadata ?? {};
  return `${apiPath(apiVersion)}/namespaces/${text(namespace) ?? defaultNamespace}/${plural(kind)}/${text(name)}`;
}

const apiPath = (version: unknown) => (version === 'v1' ? '/api/v1' : `/apis/${text(version)}`);
/** Helm learns these names from discovery, so they need not be those of Kubernetes. */
const plural = (kind: unknown) => `${text(kind)}s`.toLowerCase();

function discoveryOf({ version, apis }: Cluster): Map<string, Fields> {
  const byVersion = Map.groupBy(
    [...new Set([...apis, 'v1/Secret', 'v1/ConfigMap'])].map((api) => api.split(/\/(?=[A-Z])/)),
    ([groupVersion = '']) => groupVersion,
  );
  const answers = new Map<string, Fields>();
  const groups: Fields[] = [];
  for (const [groupVersion, kinds] of byVersion) {
    // Helm takes an API without any kind for broken.
    const resources = kinds.map(([, kind = 'Other']) => ({
      name: plural(kind),
      kind,
      namespaced: true,
    }));
    answers.set(apiPath(groupVersion), { groupVersion, resources });
    const [name, number] = groupVersion.split('/');
    if (number) groups.push({ name, versions: [{ groupVersion, version: number }] });
  }
  return answers
    .set('/version', version)
    .set('/api', { versions: ['v1'] })
    .set('/apis', { groups });
}
