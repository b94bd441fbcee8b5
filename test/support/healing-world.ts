/** A cluster on virtual time, whose workloads recreate their pods, with a controller that heals. */

import assert from 'node:assert/strict';
import type { PodStore } from '../../src/controller/pods/store.ts';
import { decodeWatchedPod } from '../../src/controller/pods/watched-pod.ts';
import { pause } from '../../src/shared/base/clock.ts';
import type { KubeClient, KubeRequest } from '../../src/shared/kube/api/kube-client.ts';
import { FinalKubeError, type KubeError } from '../../src/shared/kube/api/kube-error.ts';
import type { PodNotice } from '../../src/shared/kube/events/events-api.ts';
import { PolicyProbe } from '../../src/shared/kube/policy-probe.ts';
import { ANNOTATION } from '../../src/shared/wire/annotations.ts';
import type { KubeObject } from './chart/rendered-chart.ts';
import { deniedList } from './kube/rbac-denial.ts';
import { aLeader, newMetrics, settingsWith } from './leader.ts';
import { virtualClock } from './virtual-clock.ts';

const GUARD_DENIAL = 'the controllers of kubernetes-vault may change only a pod that they name';

export const START_MS = 20_000;
const SETTINGS = settingsWith({ healing: true });
const GRACE_MS = 5_000;

export interface App {
  readonly name: string;
  namespace?: string;
  /** The owner's `apiVersion` and `kind`. Without one, it is a Deployment. `Pod` is a pod without an owner. */
  kind?: string;
  replicas?: number;
  annotations?: Record<string, string>;
  labels?: Record<string, string>;
  /** What becomes of a pod without our container. By default, it becomes ready. */
  missed?: 'stuck' | 'unready';
  /** What becomes of a pod with our container. By default, it becomes ready. */
  served?: 'waiting' | 'unready';
  /** Something keeps the admission policy from serving its pods. */
  isAlwaysMissed?: boolean;
  isOverQuota?: boolean;
  /** Further fields of the workload's spec. */
  spec?: object;
  /** Further fields of the workload's metadata and status, and of the pods' spec. */
  metadata?: object;
  status?: object;
  podSpec?: object;
}

export interface SimPod {
  readonly app: App;
  readonly uid: string;
  readonly name: string;
  readonly createdAt: number;
  readonly isServed: boolean;
  state: 'stuck' | 'waiting' | 'unready' | 'ready';
  changedAt: number;
  version: number;
  endsAt?: number;
  isOnLostNode?: boolean;
  isBeingRestored?: boolean;
  managedFields?: object[];
}

export class HealingWorld {
  readonly clock = virtualClock();
  readonly #apps: App[] = [];
  readonly pods = new Map<string, SimPod>();
  readonly deleted: { pod: SimPod; at: number }[] = [];
  readonly notices: PodNotice[] = [];
  readonly requests: KubeRequest[] = [];
  budgets: KubeObject[] = [];
  quotas: KubeObject[] = [];
  /** A resource that the controllers may not list. */
  forbidden: string | undefined;
  /** By node. Each pod is on a node that has the pod's name, and tolerates the key `tolerated`. */
  taints: Record<string, object[]> = {};
  hasPolicy = false;
  hasGuard = true;
  hasVault = true;
  latencyMs = 20;
  mostInFlight = 0;
  /** Replaces the answer to a deletion, which takes effect only if the error is retryable. */
  deletionError: KubeError | undefined;
  /** Is called after each change of a pod. */
  onChange: (pod: SimPod) => void = () => {};
  store!: PodStore;
  readonly #metrics = newMetrics();
  #inFlight = 0;
  #made = 0;
  #term = new AbortController();

  /** A controller with an empty memory becomes the leader. */
  newLeader(): void {
    this.#term.abort();
    this.#term = new AbortController();
    const { clock } = this;
    const kube = { json: (request: KubeRequest) => this.#answer(request) } as KubeClient;
    const { pods, leader } = aLeader({
      settings: SETTINGS,
      kube,
      clock,
      metrics: this.#metrics,
      policy: new PolicyProbe({ client: kube, clock, variables: {}, settings: SETTINGS }),
      write: (notice) => this.notices.push(notice),
      hasVault: async () => this.hasVault,
    });
    this.store = pods;
    this.store.take({ kind: 'sync-started' });
    for (const pod of this.pods.values()) this.#report(pod);
    this.store.take({ kind: 'sync-finished' });
    leader.lead({ signal: this.#term.signal, isValid: () => true });
  }

  /** The deletions that the metrics of all leaders have counted. */
  async counted(): Promise<number> {
    const [sample] = (await this.#metrics.delivery.replacedPods.get()).values;
    return sample?.value ?? 0;
  }

  deploy(app: App): App {
    this.#apps.push(app);
    for (let at = 0; at < (app.replicas ?? 1); at++) this.#create(app, `${app.name}-${at}`);
    return app;
  }

  podsOf(app: App): SimPod[] {
    return [...this.pods.values()].filter((pod) => pod.app === app && !pod.endsAt);
  }

  readyOf(app: App): number {
    return this.podsOf(app).filter(({ state }) => state === 'ready').length;
  }

  missedOf(app: App): SimPod[] {
    return this.podsOf(app).filter(({ isServed }) => !isServed);
  }

  remedyOf(app: App): string {
    return String(this.store.remedies.get((this.missedOf(app)[0] ?? assert.fail()).uid));
  }

  change(pod: SimPod, change: Partial<SimPod>): void {
    if (change.state && (change.state === 'ready') !== (pod.state === 'ready'))
      pod.changedAt = this.clock.wallClock();
    Object.assign(pod, change, { version: pod.version + 1 });
    this.#report(pod);
    this.onChange(pod);
  }

  #create(app: App, name: string): void {
    const now = this.clock.wallClock();
    const isServed = this.hasPolicy && !app.isAlwaysMissed;
    const times = { createdAt: now, changedAt: now, version: 0 };
    const pod: SimPod = {
      app,
      uid: `uid-${this.#made++}`,
      name,
      isServed,
      state: 'stuck',
      ...times,
    };
    this.pods.set(pod.uid, pod);
    this.change(pod, { state: isServed ? 'waiting' : 'stuck' });
    this.#after(START_MS, () => {
      if (!pod.endsAt) this.change(pod, { state: (isServed ? app.served : app.missed) ?? 'ready' });
    });
  }

  /** A ReplicaSet replaces a terminating pod at once. The others wait until it is gone. */
  #delete(pod: SimPod): void {
    const { app } = pod;
    const replace = (name: string) => app.isOverQuota || this.#create(app, name);
    this.deleted.push({ pod, at: this.clock.now() });
    this.change(pod, { endsAt: this.clock.wallClock() + GRACE_MS });
    if (app.kind === undefined) replace(`${app.name}-new-${this.#made}`);
    if (pod.isOnLostNode) return;
    this.#after(GRACE_MS, () => {
      this.pods.delete(pod.uid);
      this.store.take({ kind: 'gone', uid: pod.uid });
      if (app.kind !== undefined) this.#after(2_000, () => replace(pod.name));
    });
  }

  #after(ms: number, then: () => void): void {
    this.clock.callAt(this.clock.now() + ms, then);
  }

  #report(pod: SimPod): void {
    const eligibility = { authorization: undefined, allowLoopback: false };
    const facts = decodeWatchedPod(jsonOf(pod), eligibility, SETTINGS) ?? assert.fail();
    this.store?.take({ kind: 'pod', facts });
  }

  #workloadOf(app: App): KubeObject {
    const strategy = app.kind ? {} : { strategy: { type: 'RollingUpdate' } };
    const pods = [...this.pods.values()].filter(
      (pod) => pod.app === app && (app.kind || !pod.endsAt),
    );
    const counts = app.kind?.endsWith('DaemonSet')
      ? { desiredNumberScheduled: app.replicas ?? 1, currentNumberScheduled: pods.length }
      : { replicas: pods.length };
    return {
      metadata: { uid: `uid-of-${app.name}`, ...app.metadata },
      spec: { replicas: app.replicas ?? 1, ...strategy, ...app.spec },
      status: { ...counts, ...app.status },
    };
  }

  async #answer(request: KubeRequest): Promise<unknown> {
    const { method, path, body, signal } = request;
    this.requests.push(request);
    this.mostInFlight = Math.max(this.mostInFlight, ++this.#inFlight);
    await pause(this.clock, this.latencyMs, signal).finally(() => this.#inFlight--);
    if (method === 'POST') return { message: this.hasPolicy ? 'served' : undefined };
    if (this.forbidden && path.endsWith(`/${this.forbidden}`)) throw deniedList(this.forbidden);
    if (path.endsWith('/resourcequotas')) return { items: this.quotas };
    if (path.endsWith('/poddisruptionbudgets')) return { items: structuredClone(this.budgets) };
    const node = request.query?.['fieldSelector']?.replace('metadata.name=', '');
    if (node) return { items: [{ spec: { taints: this.taints[node] } }] };
    const app = this.#apps.find(({ name }) => path.endsWith(`s/${name}`));
    if (app && method === undefined) return this.#workloadOf(app);
    if (method !== 'DELETE') return { resources: [{ name: 'mutatingadmissionpolicies' }] };
    const { dryRun, preconditions } = (body?.value ?? {}) as KubeObject;
    if (dryRun && this.hasGuard)
      throw new FinalKubeError('rejected', '', GUARD_DENIAL, { reason: 'guard-denied' });
    if (dryRun) return {};
    const pod = this.pods.get(preconditions.uid);
    if (`${pod?.version}` !== preconditions.resourceVersion || !pod)
      throw new FinalKubeError('conflict', '', '409');
    if (this.deletionError?.retryable !== false) this.#delete(pod);
    if (this.deletionError) throw this.deletionError;
    return {};
  }
}

function jsonOf(pod: SimPod): KubeObject {
  const { app, uid, name, isServed, state, managedFields } = pod;
  const iso = (time: number | undefined) => time && new Date(time).toISOString();
  const [apiVersion, kind] = (app.kind ?? 'apps/v1 ReplicaSet').split(' ');
  const ownerName = app.kind ? app.name : `${app.name}-hash`;
  const running = { running: {} };
  const isWaiting = state === 'stuck' || state === 'waiting';
  const init = state === 'waiting' ? running : { terminated: { exitCode: 0 } };
  return {
    metadata: {
      uid,
      name,
      namespace: app.namespace ?? 'shop',
      resourceVersion: `${pod.version}`,
      creationTimestamp: iso(pod.createdAt),
      deletionTimestamp: iso(pod.endsAt),
      labels: { app: app.name, 'pod-template-hash': 'hash', ...app.labels },
      annotations: {
        ...(app.annotations ?? { [ANNOTATION.env]: 'KEY = secret/apps/shop/api#key' }),
        ...(isServed && { [ANNOTATION.initContainer]: 'kubernetes-vault' }),
      },
      ownerReferences: kind
        ? [{ apiVersion, kind, name: ownerName, uid: 'o', controller: true }]
        : [],
      managedFields,
    },
    spec: {
      nodeName: name,
      tolerations: [{ key: 'tolerated', operator: 'Exists' }],
      containers: [{ name: 'app' }],
      ...app.podSpec,
      initContainers: [
        ...(pod.isBeingRestored ? [{ name: 'restore-wait' }] : []),
        ...(isServed ? [{ name: 'kubernetes-vault' }] : []),
      ],
    },
    status: {
      phase: isWaiting ? 'Pending' : 'Running',
      conditions: [
        {
          type: 'Ready',
          status: state === 'ready' ? 'True' : 'False',
          lastTransitionTime: iso(pod.changedAt),
        },
      ],
      initContainerStatuses: isServed ? [{ name: 'kubernetes-vault', state: init }] : [],
      containerStatuses: [{ name: 'app', state: isWaiting ? { waiting: {} } : running }],
    },
  };
}
