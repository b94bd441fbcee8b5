/** Does for a workload what the controllers of Kubernetes and a kubelet would do. */
import { ANNOTATION } from '../src/shared/wire/annotations.ts';
import { PROBE_WARNING_STATUS } from '../src/shared/wire/secret-problem.ts';
import type { KubeObject } from '../test/support/chart/rendered-chart.ts';
import { post } from '../test/support/init/post.ts';
import { initProcess, initWithin } from '../test/support/installation/image.ts';
import { collectPrinted } from '../test/support/installation/printed.ts';
import { aPod, type PodBuilder } from '../test/support/kube/pods.ts';
import { PodOnNode } from '../test/support/kubelet/pod-on-node.ts';
import { podWriter } from '../test/support/kubelet/pod-writer.ts';
import { freePort } from '../test/support/real/process/free-port.ts';
import { until } from '../test/support/until.ts';
import type { Workload } from './cast.ts';
import { type Cluster, MERGE_PATCH } from './cluster.ts';
import { PATIENCE_MS } from './patience.ts';
import { INIT_CONTAINER, POD_IP, prepareNode } from './pod-on-stage.ts';
import { podMetadata, templateOf } from './workload-objects.ts';

export interface WorkloadPod {
  readonly node: PodOnNode;
  /** Waits until the sidecar's readiness probe passes. */
  probePasses(): Promise<void>;
  /** Waits until that probe returns a warning, and reports it in an Event. */
  probeWarns(): Promise<void>;
}

export class WorkloadOnStage {
  readonly #workload: Workload;
  readonly #cluster: Cluster;
  readonly #volumes: string;
  readonly #deployments: string;

  constructor(workload: Workload, cluster: Cluster, volumes: string) {
    this.#workload = workload;
    this.#cluster = cluster;
    this.#volumes = volumes;
    this.#deployments = `/apis/apps/v1/namespaces/${workload.namespace}/deployments`;
  }

  /** Creates the workload, and starts its pod. The controllers never read a Job, so that object is left out. */
  async deploy(): Promise<WorkloadPod> {
    const { kind, name } = this.#workload;
    const template = templateOf(this.#workload);
    if (kind === 'Deployment') {
      const strategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } };
      const selector = { matchLabels: template.metadata.labels };
      const spec = { replicas: 1, selector, strategy, template };
      const deployment = { apiVersion: 'apps/v1', kind, metadata: { name }, spec };
      await this.#cluster.api.request('POST', this.#deployments, deployment);
      await this.#reportReplicas(1);
    }
    return await this.#startPod(template, true);
  }

  /** Waits until the leader has changed the pod template, and then starts a second pod, whose app never gets ready. */
  async surge(): Promise<WorkloadPod> {
    const changed = async () => {
      const { template } = (await this.#deployment()).spec;
      return ANNOTATION.versions in template.metadata.annotations && template;
    };
    const template = await until('the leader starts a rollout', changed, PATIENCE_MS);
    await this.#reportReplicas(2);
    return await this.#startPod(template, false);
  }

  #deployment(): Promise<KubeObject> {
    return this.#cluster.api.request('GET', `${this.#deployments}/${this.#workload.name}`);
  }

  async #reportReplicas(replicas: number): Promise<void> {
    const { name, generation } = (await this.#deployment()).metadata;
    const status = { observedGeneration: generation, replicas, updatedReplicas: 1 };
    const path = `${this.#deployments}/${name}/status`;
    await this.#cluster.api.request('PATCH', path, { status }, MERGE_PATCH);
  }

  async #startPod(template: KubeObject, getsReady: boolean): Promise<WorkloadPod> {
    const { api, admitted } = this.#cluster;
    const { namespace } = this.#workload;
    const port = await freePort(POD_IP);
    const { name, metadata } = podMetadata(this.#workload, template);
    const ofPolicy = admitted.get(this.#workload.name);
    const isSidecar = ofPolicy.spec.initContainers[0].restartPolicy === 'Always';
    const plain = aPod({ namespace, name })
      .annotated(namespace, INIT_CONTAINER)
      .withNamespaceRole()
      .withInitPort(port)
      .withIp(POD_IP);
    const pod = isSidecar ? plain.nativeSidecar() : plain;
    const writer = podWriter(api, (one) => completed(one, { ...template, metadata }, getsReady));
    const uid = await writer.create(pod);
    const node = new PodOnNode(pod, writer);
    const place = { namespace, name, ip: POD_IP, port };
    const { environment } = prepareNode(place, ofPolicy, this.#cluster, this.#volumes);
    // The leader needs an init container's termination message, which a process can write only in a container.
    const image = isSidecar ? initProcess : initWithin;
    await node.runs(image({ ...place, environment }, collectPrinted()));
    return {
      node,
      probePasses: async () => void (await probe(port, 200)),
      async probeWarns() {
        const body = await probe(port, PROBE_WARNING_STATUS);
        await api.request('POST', `/api/v1/namespaces/${namespace}/events`, {
          metadata: { name: `${name}.probe` },
          involvedObject: { kind: 'Pod', namespace, name, uid },
          type: 'Warning',
          reason: 'ProbeWarning',
          message: `Readiness probe warning: Probe terminated redirects, Response body: ${body}`,
        });
      },
    };
  }
}

/** Adds what the builder leaves out: the template's fields, the pod's readiness, and the real times. */
function completed(
  pod: PodBuilder,
  { metadata, spec }: KubeObject,
  getsReady: boolean,
): KubeObject {
  const json: KubeObject = pod.build();
  const annotations = { ...json.metadata.annotations, ...metadata.annotations };
  Object.assign(json.metadata, metadata, { annotations });
  json.spec.restartPolicy = spec.restartPolicy;
  const now = new Date().toISOString();
  const isReady = getsReady && json.status.phase === 'Running';
  json.status.conditions = [
    { type: 'Ready', status: isReady ? 'True' : 'False', lastTransitionTime: now },
  ];
  const { terminated } = json.status.initContainerStatuses[0].state;
  if (terminated) Object.assign(terminated, { startedAt: now, finishedAt: now });
  return json;
}

/** Returns the body, once the sidecar's readiness probe gets this HTTP status. */
async function probe(port: number, wanted: number): Promise<string> {
  const ask = async () => {
    const reply = await post({ host: POD_IP, port, path: '/readyz', method: 'GET' });
    return reply.status === wanted && reply;
  };
  return (await until(`the sidecar answers its probe with ${wanted}`, ask, PATIENCE_MS)).body;
}
