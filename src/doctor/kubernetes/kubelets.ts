import { fields, text } from '../../base/json.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { KubeClient } from '../../kube/api/kube-client.ts';
import { isKubeError } from '../../kube/api/kube-error.ts';
import { collectionAt, listAll } from '../../kube/list-watch.ts';
import { asKubeError } from '../../kube/retries.ts';
import { ask } from '../api-server.ts';
import { about, type Finding } from '../finding.ts';

/**
 * Names the nodes that would leave the variables of `vault-env` empty. There is no finding without the right to list
 * nodes, which comes with the admission policy, or if the API server is old enough to refuse such pods itself.
 */
export async function examineKubelets(client: KubeClient | undefined): Promise<Finding[]> {
  if (client === undefined) return [];
  const server = await ask(client, { name: 'get the version', path: '/version' });
  if (isKubeError(server) || isTooOld(server['gitVersion'])) return [];
  const all = collectionAt(client, '/api/v1/nodes', (node) => ({
    name: text(fields(fields(node)['metadata'])['name']),
    version: text(fields(fields(fields(node)['status'])['nodeInfo'])['kubeletVersion']),
  }));
  const nodes = await listAll(all).catch(asKubeError);
  if (isKubeError(nodes) || nodes.length === 0) return [];
  const it = about('kubernetes.kubelets');
  const old = nodes.filter(({ version }) => isTooOld(version));
  if (old.length === 0) return [it.ok('all of them support vault-env')];
  const names = sanitize(old.map(({ name, version }) => `${name} (${version})`).join(', '));
  const reason = `${old.length} of ${nodes.length} do not support vault-env: ${names}`;
  return [it.warning(reason, 'upgrade these nodes to 1.35, or ask for files with vault-secrets')];
}

function isTooOld(version: unknown): boolean {
  return Number(/^v1\.(\d+)/.exec(text(version) ?? '')?.[1]) < 35;
}
