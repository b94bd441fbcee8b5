import type { Clock } from '../../../src/base/clock.ts';
import { ANNOTATION } from '../../../src/kube/pod-facts.ts';
import { encodeToken } from '../../../src/wire/termination.ts';
import type { VersionReport } from '../../../src/wire/versions.ts';
import type { ModelKv } from './model-kv.ts';

export interface WorkloadSpec {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly replicas: number;
  /** Below `secret/`. A `?` at the end makes one optional. */
  readonly secrets: readonly string[];
  /** From a pod's creation until its init container reads, and until it is ready. */
  readonly readsAfterMs: number;
  readonly readyAfterMs: number;
  /** Replaces parts of what the init containers report. */
  readonly report?: Partial<VersionReport>;
  /** More of the object's `spec`. */
  readonly spec?: object;
}

interface ModelledPod {
  readonly name: string;
  readonly versionsAnnotation: string | undefined;
  readonly createdAt: number;
  init?: { readonly at: number; readonly message: string; readonly values: string };
  state: 'starting' | 'ready' | 'crashing';
}

const iso = (ms: number) => new Date(ms).toISOString().replace(/\.\d+/, '');

/**
 * A workload, its controller and its kubelets. An app crashes on the value `bad`, and an init container fails on
 * `unusable` or without a secret that it needs. A Deployment surges by one pod; the other kinds replace one at a time.
 */
export class ModelWorkload {
  pods: ModelledPod[] = [];
  versionsAnnotation: string | undefined;
  patchedAt: number | undefined;
  resourceVersion = 1;
  /** No new pod can be made. */
  isOverQuota = false;
  spec: WorkloadSpec;
  readonly #clock: Clock;
  readonly #kv: ModelKv;
  #made = 0;

  constructor(clock: Clock, kv: ModelKv, spec: WorkloadSpec) {
    [this.#clock, this.#kv, this.spec] = [clock, kv, spec];
    for (let made = 0; made < spec.replicas; made += 1) this.#read(this.addPod(), 'ready');
  }

  /** The values of its ready pods. */
  serving(): string[] {
    return this.pods.flatMap(({ state, init }) => (state === 'ready' && init?.values) || []);
  }

  setVersionsAnnotation(versionsAnnotation: string | undefined, isByController = false): void {
    this.versionsAnnotation = versionsAnnotation;
    this.patchedAt = isByController ? this.#clock.wallClock() : undefined;
    this.resourceVersion += 1;
  }

  addPod(): ModelledPod {
    const name = `${this.spec.name}-${++this.#made}`;
    const createdAt = this.#clock.wallClock();
    const pod = {
      name,
      versionsAnnotation: this.versionsAnnotation,
      createdAt,
      state: 'starting',
    } as const;
    this.pods.push(pod);
    return pod;
  }

  /** Simulates one second. */
  step(): void {
    const { kind, replicas, readsAfterMs, readyAfterMs } = this.spec;
    for (const pod of this.pods) {
      const ageMs = this.#clock.wallClock() - pod.createdAt;
      if (pod.state !== 'starting') continue;
      if (pod.init === undefined && ageMs >= readsAfterMs) this.#read(pod, 'starting');
      else if (ageMs >= readyAfterMs)
        pod.state = pod.init?.values.includes('bad') ? 'crashing' : 'ready';
    }
    const isOld = (pod: ModelledPod) => pod.versionsAnnotation !== this.versionsAnnotation;
    if (kind !== 'StatefulSet')
      this.pods = this.pods.filter((pod) => !isOld(pod) || pod.state === 'ready');
    const surge = kind === 'Deployment' ? 1 : 0;
    const old = this.pods.find(isOld);
    const ready = this.pods.filter(({ state }) => state === 'ready').length;
    if (old && ready >= replicas + surge) this.pods = this.pods.filter((pod) => pod !== old);
    const wanted = replicas + (this.pods.some(isOld) ? surge : 0);
    if (this.pods.length < wanted && !this.isOverQuota) this.addPod();
  }

  json(): object {
    const { kind, namespace, name, spec } = this.spec;
    const ours = this.patchedAt && { manager: 'kubernetes-vault', time: iso(this.patchedAt) };
    const [uid, resourceVersion] = [`${namespace}/${name}`, String(this.resourceVersion)];
    return {
      kind,
      metadata: { uid, namespace, name, resourceVersion, managedFields: ours ? [ours] : [] },
      spec: {
        template: { metadata: { annotations: annotationsWith(this.versionsAnnotation) } },
        ...spec,
      },
    };
  }

  podJson({ name, versionsAnnotation, createdAt, init, state }: ModelledPod) {
    const { kind, namespace, name: own } = this.spec;
    const owner =
      kind === 'Deployment' ? { kind: 'ReplicaSet', name: `${own}-5d8f` } : { kind, name: own };
    const apiVersion = kind === 'Job' ? 'batch/v1' : 'apps/v1';
    const ended = init && { exitCode: 0, message: init.message, finishedAt: iso(init.at) };
    const restartCount = state === 'crashing' ? 2 : 0;
    const initStatus = ended ? { ready: true, state: { terminated: ended } } : { restartCount };
    const isReady = state === 'ready';
    return {
      metadata: {
        ...{ uid: `${namespace}/${name}`, namespace, name, creationTimestamp: iso(createdAt) },
        labels: { 'pod-template-hash': '5d8f' },
        annotations: annotationsWith(versionsAnnotation),
        ownerReferences: kind === 'Pod' ? [] : [{ ...owner, apiVersion, controller: true }],
      },
      spec: { initContainers: [{ name: 'kubernetes-vault' }] },
      status: {
        phase: init ? 'Running' : 'Pending',
        conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }],
        initContainerStatuses: [{ name: 'kubernetes-vault', ...initStatus }],
        containerStatuses: init ? [{ name: 'app', ready: isReady, restartCount }] : [],
      },
    };
  }

  #read(pod: ModelledPod, state: ModelledPod['state']): void {
    const versions = this.spec.secrets.map((line) => {
      const name = line.replace('?', '');
      return { mount: 'secret/', name, isOptional: name !== line, ...this.#kv.read(name) };
    });
    const fails = versions.some(
      (one) => one.value === 'unusable' || !(one.version || one.isOptional),
    );
    pod.state = fails ? 'crashing' : state;
    if (fails) return;
    const nothing = { vaultNamespace: undefined, replaceAfterSeconds: undefined, unfollowed: [] };
    const token = { accessor: 'a', ttlSeconds: 3_600, use: 'none' } as const;
    const message = encodeToken(token, { ...nothing, versions, ...this.spec.report });
    const values = versions.map(({ value }) => value).join() || 'none';
    pod.init = { at: this.#clock.wallClock(), message, values };
  }
}

function annotationsWith(versionsAnnotation: string | undefined) {
  return {
    [ANNOTATION.approle]: 'web',
    [ANNOTATION.initContainer]: 'kubernetes-vault',
    [ANNOTATION.onChange]: 'rollout',
    [ANNOTATION.versions]: versionsAnnotation,
  };
}
