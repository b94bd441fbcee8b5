import type { PodJson } from './pod-json.ts';
import { aPod } from './pods.ts';

const HASH = '7d4b9c6f5';
/** The API server creates only an object that has no version yet. */
const UNSAVED = { resourceVersion: '', creationTimestamp: '2026-01-01T00:00:00Z' };

function labelsOf(release: string): Record<string, string> {
  return { 'app.kubernetes.io/name': 'vault-secrets', 'app.kubernetes.io/instance': release };
}

export interface WriterOptions {
  readonly namespace?: string;
  readonly release?: string;
  readonly name?: string;
  readonly replicas?: number;
  readonly status?: object;
}

/** A Deployment as the chart vault-secrets makes it. By default, it has a ready pod. */
export function aWriter(options: WriterOptions = {}) {
  const { namespace = 'shop', release = 'secrets', name = `${release}-writer` } = options;
  const { replicas = 1, status = { readyReplicas: 1 } } = options;
  const labels = labelsOf(release);
  const annotations: Record<string, string> = { 'pod.boostport.com/vault-templates': name };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { namespace, name, uid: `${namespace}/${name}`, labels, ...UNSAVED },
    spec: {
      replicas,
      selector: { matchLabels: labels },
      template: {
        metadata: { labels, annotations },
        spec: { containers: [{ name: 'idle', image: 'init' }] },
      },
    },
    status,
  };
}

/** The status of a Deployment that has had no ready pod since this time (ms since the Unix epoch). */
export function unavailable(since: number, refusal?: string): object {
  const lastTransitionTime = new Date(since).toISOString().replace(/\.\d+/, '');
  const failure = { type: 'ReplicaFailure', status: 'True', message: refusal, lastTransitionTime };
  const available = { type: 'Available', status: 'False', lastTransitionTime };
  return { conditions: refusal === undefined ? [available] : [available, failure] };
}

/** Gives a pod the labels and the owner that it would have in a writer's Deployment. */
export function inWriter(pod: PodJson, deployment = 'secrets-writer'): PodJson {
  const labels = { ...labelsOf('secrets'), 'pod-template-hash': HASH };
  const name = `${deployment}-${HASH}`;
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, controller: true }];
  return { ...pod, metadata: { ...pod.metadata, labels, ownerReferences } };
}

const CLUSTER_WRITER = 'kubernetes-vault-writer';
const CLUSTER_LABELS = { ...labelsOf('kv'), 'app.kubernetes.io/name': CLUSTER_WRITER };

/** The Deployment of the cluster's writer, whose pods have no annotations. */
export function aClusterWriter(namespace: string, options: WriterOptions = {}) {
  const { metadata, spec, ...rest } = aWriter({ ...options, namespace, release: 'kv' });
  const labels = CLUSTER_LABELS;
  const template = {
    metadata: { labels },
    spec: { containers: [{ name: 'writer', image: 'kv' }] },
  };
  return {
    ...rest,
    metadata: { ...metadata, labels },
    spec: { ...spec, selector: { matchLabels: labels }, template },
  };
}

export function aClusterWritersPod(namespace: string, ip: string): PodJson {
  const pod = aPod({ namespace, name: 'kv-writer-1' }).withIp(ip).running().build();
  const { metadata } = inWriter(pod, 'kv-writer');
  const state = { running: { startedAt: UNSAVED.creationTimestamp } };
  return {
    ...pod,
    metadata: { ...metadata, labels: { ...metadata.labels, ...CLUSTER_LABELS } },
    spec: { serviceAccountName: CLUSTER_WRITER, containers: [{ name: 'writer', image: 'kv' }] },
    status: {
      phase: 'Running',
      podIP: ip,
      containerStatuses: [{ name: 'writer', ready: true, restartCount: 0, state }],
    },
  };
}
