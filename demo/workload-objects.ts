import { hash } from 'node:crypto';
import type { KubeObject } from '../test/support/chart/rendered-chart.ts';
import type { Workload } from './cast.ts';

/** The pod template of a workload, as its team has written it. */
export function templateOf({ kind, name, annotations: short }: Workload): KubeObject {
  const annotations = Object.fromEntries(
    Object.entries(short).map(([key, value]) => [`pod.boostport.com/${key}`, value]),
  );
  const restartPolicy = kind === 'Job' ? 'Never' : 'Always';
  const spec = { restartPolicy, containers: [{ name: 'app', image: 'app:test' }] };
  return { metadata: { labels: { app: name }, annotations }, spec };
}

/** A pod is named after its owner, and a ReplicaSet after a hash of its template. */
export function podMetadata(
  { kind, name }: Workload,
  template: KubeObject,
): { name: string; metadata: KubeObject } {
  const digest = hash('sha256', JSON.stringify(template));
  const revision = digest.slice(0, 9);
  const owner =
    kind === 'Job'
      ? { apiVersion: 'batch/v1', kind, name }
      : { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: `${name}-${revision}` };
  const metadata = {
    annotations: template.metadata.annotations,
    labels: {
      ...template.metadata.labels,
      ...(kind !== 'Job' && { 'pod-template-hash': revision }),
    },
    ownerReferences: [{ ...owner, uid: digest, controller: true }],
  };
  return { name: `${owner.name}-${digest.slice(-5)}`, metadata };
}
