import type { PodBuilder } from '../kube/pods.ts';
import type { ControlPlane } from '../real/control-plane.ts';

/** The part of the API server that is needed to write pods. */
export type PodsEndpoint = Pick<ControlPlane, 'request'>;

/** Writes pods in place of users and kubelets, which the tests do not have. */
export interface PodWriter {
  /** Creates the pod without its status, and returns its UID. */
  create(pod: PodBuilder): Promise<string>;
  /** Writes the whole status, as a kubelet does. */
  writeStatus(pod: PodBuilder): Promise<void>;
  /** Changes the pod's metadata: annotations, labels. */
  change(pod: PodBuilder, metadata: object): Promise<void>;
  /** Deletes the pod. With a grace period, in seconds, it stays and is being deleted. */
  remove(pod: PodBuilder, gracePeriodSeconds?: number): Promise<void>;
}

interface Stored {
  readonly metadata: { readonly uid: string };
}

/** @param build can add what a builder doesn't write */
export function podWriter(api: PodsEndpoint, build = (pod: PodBuilder) => pod.build()): PodWriter {
  return {
    async create(pod) {
      const { apiVersion, kind, metadata, spec } = build(pod);
      const { name, namespace, labels, annotations, ownerReferences } = metadata;
      const own = { name, namespace, labels, annotations, ownerReferences };
      const body = { apiVersion, kind, metadata: own, spec };
      const path = `/api/v1/namespaces/${namespace}/pods`;
      return (await api.request<Stored>('POST', path, body)).metadata.uid;
    },
    async writeStatus(pod) {
      const status = { $patch: 'replace', ...build(pod).status };
      await api.request('PATCH', `${pathOf(pod)}/status`, { status });
    },
    async change(pod, metadata) {
      await api.request('PATCH', pathOf(pod), { metadata });
    },
    async remove(pod, gracePeriodSeconds = 0) {
      await api.request('DELETE', pathOf(pod), { gracePeriodSeconds });
    },
  };
}

function pathOf(pod: PodBuilder): string {
  const { name, namespace } = pod.build().metadata;
  return `/api/v1/namespaces/${namespace}/pods/${name}`;
}
