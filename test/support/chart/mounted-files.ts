import { join } from 'node:path';
import { createTestCa } from '../real/test-ca.ts';
import type { KubeObject } from './rendered-chart.ts';

const ca = await createTestCa();
const { certPem, keyPem } = await ca.issue('kubernetes-vault', ['kubernetes-vault']);

/** Reads the files in the volumes of a pod, which may mount one of these objects. There are no others. */
export function mountedFiles(
  { containers, volumes }: KubeObject,
  objects: readonly KubeObject[] = [],
): (path: string) => string {
  const paths = containers[0].volumeMounts.flatMap(({ name, mountPath }: KubeObject) => {
    const volume = volumes.find((one: KubeObject) => one.name === name);
    const own = objects.find(
      ({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === volume.configMap?.name,
    );
    return (own ? Object.keys(own.data) : namesIn(volume)).map((file) => join(mountPath, file));
  });
  return (path) => {
    if (paths.includes(path)) return contentOf(path);
    throw Object.assign(new Error(`ENOENT: ${path}`), { code: 'ENOENT' });
  };
}

/** The Secret must have the type kubernetes.io/tls. */
function namesIn({ secret, configMap, projected }: KubeObject): string[] {
  const items = secret?.items ?? configMap?.items;
  if (items !== undefined) return items.map(({ path }: KubeObject) => path);
  if (projected !== undefined) {
    return projected.sources.map((source: KubeObject) => source.serviceAccountToken.path);
  }
  return secret === undefined ? [] : ['tls.crt', 'tls.key'];
}

function contentOf(path: string): string {
  if (path.endsWith('tls.key')) return keyPem;
  if (path.endsWith('tls.crt')) return certPem;
  if (path.endsWith('/keys')) return Buffer.alloc(32).toString('base64');
  return path.endsWith('.crt') ? ca.caPem : 'a-credential';
}
