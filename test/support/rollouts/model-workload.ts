import assert from 'node:assert/strict';
import { hash as digest } from 'node:crypto';
import type { Clock } from '../../../src/shared/base/clock.ts';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import { pinnedVersions } from '../../../src/shared/wire/revision-record.ts';
import { encodeToken } from '../../../src/shared/wire/termination.ts';
import {
  leaseDigest,
  MIN_LIFE_SECONDS,
  type VersionReport,
} from '../../../src/shared/wire/versions.ts';
import type { Injected, ModelInstallation } from './model-installation.ts';
import { CREDS, type ModelKv, SPARE_CREDS } from './model-kv.ts';
import type { ModelSecrets } from './model-secrets.ts';

export interface WorkloadSpec {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  readonly replicas: number;
  /** Below `secret/`. A `?` at the end makes one optional, and `?version=1` names a version. */
  readonly secrets: readonly string[];
  /** A real Secret in `envFrom`. A pod with this and no `secrets` has no init container. */
  readonly realSecret?: string;
  /** From a pod's creation until its init container reads, and until it is ready. */
  readonly readsAfterMs: number;
  readonly readyAfterMs: number;
  /** Each pod gets a lease of this length, which has the pod's name as its key. */
  readonly leaseSeconds?: number;
  /** Each pod gets a certificate of an hour, which Vault cuts off at this time. */
  readonly caEndsAt?: number;
  /** Each pod also gets a lease of `SPARE_CREDS`, without which it works but can't start. */
  readonly hasSpareLease?: boolean;
  /** How many ready pods a Deployment's rollout stops before a new one is ready. None by default. */
  readonly maxUnavailable?: number;
  /** A pod that a rollout stops terminates for a while, and is then gone for a while before the next pod is created. */
  readonly gap?: { readonly terminatingMs: number; readonly goneMs: number };
  /** The pods have `vault-role`, and log in at this address. */
  readonly logsInAt?: string;
  /** A pod is ready only while its lease works. */
  readonly probesDatabase?: boolean;
  /** A failed init container reads again, after the kubelet's back-off. */
  readonly retriesInit?: boolean;
  /** Replaces parts of what the init containers report. */
  readonly report?: Partial<VersionReport>;
  /** More of the object's `spec` and `metadata`. */
  readonly spec?: object;
  readonly metadata?: object;
}

interface Template {
  /** The app of a release whose name begins with `broken` crashes, and the pods of `privileged` are refused. */
  readonly release: string;
  readonly versionsAnnotation?: string | undefined;
  readonly restartedAt?: string;
}

interface ModelledPod {
  readonly name: string;
  readonly template: Template;
  readonly createdAt: number;
  readonly injected: Injected;
  /** When its containers were started: at its creation, or after a reboot. */
  startedAt: number;
  init?: { readonly at: number; readonly message: string; readonly values: string } | undefined;
  /** A `pending` pod has no node, and a `restoring` one waits for Velero. */
  state: 'pending' | 'restoring' | 'starting' | 'ready' | 'crashing';
  stateSince: number;
  restarts: number;
  hasConfig?: boolean;
  refreshAt?: string | undefined;
  /** When the pod was evicted from a lost node, where it never ends. */
  lostAt?: number;
  /** The admission policy has missed the pod, so its app runs without secrets, or never starts. */
  readonly missed?: 'running' | 'stuck';
  /** Until then, its readiness probe fails for a reason that has nothing to do with its secrets. */
  probeFailsUntil?: number;
  /** When its failed init container is started again. */
  retryAt?: number;
}

export interface ModelDeps {
  readonly clock: Clock;
  readonly kv: ModelKv;
  readonly installation: ModelInstallation;
  readonly secrets: ModelSecrets;
  /** The text of each namespace's record of revisions. */
  readonly records: ReadonlyMap<string, string>;
}

/** With the value `late`, an app is ready for 15 seconds, exits, and is started again after 10. */
const LATE = { readyMs: 15_000, downMs: 10_000 };

/** The kubelet doubles its pause before each restart of a container, up to this. */
export const MAX_BACK_OFF_MS = 300_000;

/** The annotations that start a rollout, by their names in `Template`. */
const STARTERS = {
  versionsAnnotation: ANNOTATION.versions,
  restartedAt: 'kubectl.kubernetes.io/restartedAt',
};
type Starter = keyof typeof STARTERS;

const iso = (ms: number) => new Date(ms).toISOString().replace(/\.\d+/, '');

/**
 * A workload, its controller and its kubelets. An app crashes on the value `bad` or a revoked one, crashes again and
 * again on `late`, and never becomes ready on `silent`. It also crashes on `password-of-USER`, unless another of its
 * values is `USER`. An init container fails on `unusable` or without a secret that it needs.
 * A Deployment surges by one pod; the other kinds replace one at a time.
 */
export class ModelWorkload {
  pods: ModelledPod[] = [];
  template: Template = { release: 'first' };
  /** The earlier templates, oldest first. */
  history: Template[] = [];
  patchedAt: number | undefined;
  resourceVersion = 1;
  /** No new pod can be made, and the namespace's quota shows that. */
  isOverQuota = false;
  /** No new pod can be made, which shows only once the workload tries. */
  isRefused = false;
  /** A ConfigMap has been changed in place, so that an app of any release crashes if it starts now. */
  hasBrokenConfig = false;
  /** The `maxUnavailable` of the workload's PodDisruptionBudget, if it has one. */
  budget: number | undefined;
  /** New pods stay pending. */
  hasNoNode = false;
  /** How many pods fit on the nodes. If this is set, pending pods get a node as soon as there is room. */
  room: number | undefined;
  /** A partition keeps the template from all pods, and they come back with `currentRevision`. */
  isWithheld = false;
  currentRevision: string | undefined;
  /** The pods have no owner references. */
  hasOrphans = false;
  /** The API server has the pods, but not the workload. */
  isMissing = false;
  isSyncedByFlux = false;
  /** The annotations of the template that only kubectl owns. */
  readonly ofKubectl = new Set<Starter>();
  spec: WorkloadSpec;
  readonly #deps: ModelDeps;
  readonly #hashes = new WeakMap<Template, string>();
  #made = 0;
  /** The templates of deleted pods that their ReplicaSets have yet to replace. */
  #owed: Template[] = [];
  /** Since when the workload has been unable to create a pod that it wants. */
  #failingSince: number | undefined;
  #hasFailedCreate = false;
  /** The pods that the rollout has stopped last, if the workload has a `gap`. */
  #stopped: { readonly at: number; readonly pods: ModelledPod[] } = { at: -Infinity, pods: [] };

  constructor(deps: ModelDeps, spec: WorkloadSpec) {
    [this.#deps, this.spec] = [deps, spec];
    for (let made = 0; made < spec.replicas; made += 1) this.#read(this.addPod(), 'ready');
  }

  /** The values of its ready pods. */
  serving(): string[] {
    return this.pods.flatMap(({ state, init }) => (state === 'ready' && init?.values) || []);
  }

  /** With those that a rollout has stopped, and that are still terminating. */
  listedPods(): ModelledPod[] {
    const { at, pods } = this.#stopped;
    const areTerminating = this.#now() < at + (this.spec.gap?.terminatingMs ?? 0);
    return areTerminating ? [...pods, ...this.pods] : this.pods;
  }

  setVersionsAnnotation(versionsAnnotation: string | undefined, isByController = false): void {
    this.setTemplate({ ...this.template, versionsAnnotation });
    if (!isByController) return;
    this.patchedAt = this.#now();
    this.ofKubectl.delete('versionsAnnotation');
  }

  /** `kubectl annotate pods` */
  setRefreshAt(value: string | undefined, pods = this.pods): void {
    for (const pod of pods) pod.refreshAt = value;
  }

  /** `kubectl apply` */
  deploy(release: string): void {
    this.setTemplate({ ...this.template, release });
  }

  /** `kubectl rollout restart` */
  restart(): void {
    this.setTemplate({ ...this.template, restartedAt: iso(this.#now()) });
  }

  /** `kubectl rollout undo`, to the previous revision or to the one whose hash is in a command. */
  undo(command?: string): void {
    const named = this.history.find((one) =>
      command?.includes(`-${this.hashOf(one).split('-').at(-1)} `),
    );
    const template = command === undefined ? this.history.at(-1) : named;
    if (template === undefined) throw new Error(`there is no such revision: ${command}`);
    this.setTemplate(template);
  }

  /** Removes the annotations that only kubectl owns, as Flux does. */
  sync(): void {
    const removed = Object.fromEntries([...this.ofKubectl].map((key) => [key, undefined]));
    if (this.ofKubectl.size > 0) this.setTemplate({ ...this.template, ...removed });
  }

  /** A server-side apply that changes nothing, and so shares the ownership of these annotations. */
  coOwn(annotations: Readonly<Record<string, string>>): void {
    assert.partialDeepStrictEqual(annotationsOf(this.template), annotations);
    for (const key of this.ofKubectl) if (STARTERS[key] in annotations) this.ofKubectl.delete(key);
  }

  scale(replicas: number): void {
    const left = Math.max(1, this.pods.length + replicas - this.spec.replicas);
    this.pods = this.pods.slice(0, replicas && left);
    this.spec = { ...this.spec, replicas };
  }

  setTemplate(template: Template): void {
    for (const key of ['versionsAnnotation', 'restartedAt'] as const) {
      if (template[key] === undefined) this.ofKubectl.delete(key);
      else if (template[key] !== this.template[key]) this.ofKubectl.add(key);
    }
    if (template.versionsAnnotation !== this.template.versionsAnnotation)
      this.patchedAt = undefined;
    this.history = [...this.history, this.template].filter(
      (one) => this.hashOf(one) !== this.hashOf(template),
    );
    this.template = template;
    this.resourceVersion += 1;
  }

  /** Replaces a pod with one of the same revision. */
  evict(pod = this.pods[0]): void {
    this.pods = this.pods.filter((one) => one !== pod);
    this.addPod(pod?.template);
  }

  /** Puts a pod that the admission policy has missed in the place of this one, with the same age and revision. */
  miss(pod: ModelledPod, missed: 'running' | 'stuck'): void {
    const name = `${this.spec.name}-${++this.#made}`;
    const state = missed === 'running' ? 'ready' : 'starting';
    const other = { ...pod, name, missed, state, init: undefined, probeFailsUntil: 0 } as const;
    this.pods = this.pods.map((one) => (one === pod ? other : one));
  }

  /** The ready pods turn unready for a while, as when their database restarts. */
  failProbes(seconds: number, pods = this.pods): void {
    for (const pod of pods)
      if (pod.state === 'ready') pod.probeFailsUntil = this.#now() + seconds * 1_000;
  }

  /** `kubectl delete pod`. Only a ReplicaSet recreates the pod's own revision. */
  delete(pod: ModelledPod): void {
    this.pods = this.pods.filter((one) => one !== pod);
    const keepsRevision = this.spec.kind === 'Deployment' || this.isWithheld;
    if (keepsRevision && !this.#create(pod.template)) this.#owed.push(pod.template);
  }

  /** How many ready pods its budget lets go. */
  disruptionsAllowed(): number {
    const ready = this.pods.filter(({ state }) => state === 'ready');
    return Math.max(0, ready.length - this.spec.replicas + (this.budget ?? Infinity));
  }

  loseNodeOf(pod = this.pods[0] ?? assert.fail()): void {
    pod.lostAt = this.#now();
    this.#setState(pod, 'starting');
  }

  /** All init containers run again. */
  reboot(): void {
    for (const pod of this.pods) {
      Object.assign(pod, { startedAt: this.#now(), init: undefined, restarts: 0 });
      this.#setState(pod, 'starting');
    }
  }

  addPod(template = this.template): ModelledPod {
    const [name, now] = [`${this.spec.name}-${++this.#made}`, this.#now()];
    const times = { createdAt: now, startedAt: now, stateSince: now };
    const pod = {
      name,
      template,
      injected: this.#deps.installation.inject(),
      ...times,
      state: this.hasNoNode || this.room !== undefined ? 'pending' : 'starting',
      restarts: 0,
    } as const;
    this.pods.push(pod);
    return pod;
  }

  hashOf(template: Template): string {
    const { kind, name } = this.spec;
    const { release, versionsAnnotation, restartedAt } = template;
    const hash =
      this.#hashes.get(template) ??
      digest('sha1', JSON.stringify([name, release, versionsAnnotation, restartedAt])).slice(0, 8);
    this.#hashes.set(template, hash);
    return kind === 'StatefulSet' ? `${name}-${hash}` : hash;
  }

  /** Simulates one second. */
  step(): void {
    const pending = this.pods.filter(({ state }) => state === 'pending');
    const free = Math.max(0, (this.room ?? 0) - this.pods.length + pending.length);
    for (const pod of pending.slice(0, free))
      Object.assign(pod, { state: 'starting', startedAt: this.#now() });
    for (const pod of this.pods) if (pod.lostAt === undefined) this.#runContainers(pod);
    this.replacePods();
  }

  protected replacePods(): void {
    const { kind, replicas, spec, gap } = this.spec;
    const isFrozen =
      this.isWithheld ||
      (spec !== undefined && /"paused":true|OnDelete/.test(JSON.stringify(spec)));
    const old = isFrozen ? [] : this.pods.filter((pod) => !this.#isUpdated(pod));
    const isReady = ({ state }: ModelledPod) => state === 'ready';
    const remove = (some: ModelledPod[]) => {
      this.pods = this.pods.filter((pod) => !some.includes(pod));
      if (!gap || some.length === 0) return;
      const at = this.#now();
      this.#stopped = { at, pods: some.map((pod) => ({ ...pod, state: 'starting', lostAt: at })) };
    };
    if (!this.#hasFailedCreate) this.#failingSince = undefined;
    this.#hasFailedCreate = false;
    this.#owed = this.#owed.filter((one) => this.pods.length <= replicas && !this.#create(one));
    if (kind === 'Deployment' && /Recreate/.test(JSON.stringify(spec ?? {}))) remove(old);
    const surge = kind === 'Deployment' && old.length > 0 ? 1 : 0;
    const minAvailable = replicas - (this.spec.maxUnavailable ?? 0);
    const unready = old.filter((pod) => !isReady(pod));
    const starting = this.pods.filter((pod) => this.#isUpdated(pod) && !isReady(pod));
    if (kind === 'DaemonSet') remove(unready);
    if (kind === 'Deployment')
      remove(unready.slice(0, Math.max(0, this.pods.length - minAvailable - starting.length)));
    if (this.pods.filter(isReady).length >= minAvailable + surge)
      remove(old.filter(isReady).slice(0, 1));
    const isReplacing = surge > 0 && this.pods.some((pod) => !this.#isUpdated(pod));
    const updated = this.pods.filter((pod) => this.#isUpdated(pod)).length;
    const hasRoom = this.pods.length < replicas + (isReplacing ? 1 : 0) && updated < replicas;
    const isInGap = gap && this.#now() < this.#stopped.at + gap.terminatingMs + gap.goneMs;
    if (hasRoom && !isInGap && this.#owed.length === 0) this.#create(this.template);
  }

  /** Returns whether the API server has admitted the pod. */
  #create(template: Template): boolean {
    const isRefused = this.isOverQuota || this.isRefused || template.release === 'privileged';
    if (isRefused)
      [this.#hasFailedCreate, this.#failingSince] = [true, this.#failingSince ?? this.#now()];
    else this.addPod(template);
    return !isRefused;
  }

  json(): object {
    const { kind, namespace, name, spec, metadata } = this.spec;
    const ours = this.patchedAt && { manager: 'kubernetes-vault', time: iso(this.patchedAt) };
    const [uid, resourceVersion] = [`${namespace}/${name}`, String(this.resourceVersion)];
    const updatedReplicas = this.pods.filter((pod) => this.#isUpdated(pod)).length;
    const counts =
      kind === 'DaemonSet'
        ? {
            desiredNumberScheduled: this.spec.replicas,
            currentNumberScheduled: this.pods.length,
            updatedNumberScheduled: updatedReplicas,
          }
        : { replicas: this.pods.length, updatedReplicas };
    const template = {
      metadata: { annotations: annotationsOf(this.template) },
      spec: { image: this.template.release },
    };
    const rollingUpdate = { maxSurge: 1, maxUnavailable: this.spec.maxUnavailable ?? 0 };
    const strategy = kind === 'Deployment' ? { type: 'RollingUpdate', rollingUpdate } : undefined;
    const message = this.isOverQuota ? 'exceeded quota: pods' : 'violates PodSecurity';
    const failure = {
      type: 'ReplicaFailure',
      status: 'True',
      message,
      lastTransitionTime: iso(this.#failingSince ?? 0),
    };
    return {
      kind,
      metadata: {
        uid,
        namespace,
        name,
        resourceVersion,
        generation: this.resourceVersion,
        managedFields: [
          ours,
          this.isSyncedByFlux && { manager: 'kustomize-controller' },
          { manager: 'kubectl', fieldsV1: ownedFields(this.ofKubectl) },
        ].filter(Boolean),
        ...metadata,
      },
      spec: { template, replicas: this.spec.replicas, strategy, ...spec },
      status: {
        observedGeneration: this.resourceVersion,
        ...counts,
        currentRevision: this.currentRevision,
        conditions: this.#hasFailedCreate && kind === 'Deployment' ? [failure] : [],
      },
    };
  }

  podJson(pod: ModelledPod) {
    const { name, template, createdAt, init, state, stateSince } = pod;
    const { kind, namespace, name: own } = this.spec;
    const hash = this.hashOf(template);
    const env = [
      { name: 'VAULT_ADDR', value: this.spec.logsInAt ?? pod.injected.address },
      { name: 'VAULT_LOGIN_MOUNT', value: 'accounts' },
    ];
    const owner =
      kind === 'Deployment' ? { kind: 'ReplicaSet', name: `${own}-${hash}` } : { kind, name: own };
    const apiVersion = kind === 'Job' ? 'batch/v1' : 'apps/v1';
    const ended = init && { exitCode: 0, message: init.message, finishedAt: iso(init.at) };
    const waiting = this.cannotPull(pod) && { state: { waiting: { reason: 'ImagePullBackOff' } } };
    const initStatus = ended
      ? { ready: true, state: { terminated: ended } }
      : waiting || statusOf(pod);
    const { realSecret, secrets } = this.spec;
    const isOurs = realSecret === undefined || secrets.length > 0;
    const isInjected = isOurs && !pod.missed;
    const hasStarted = init !== undefined || pod.missed === 'running';
    const envFrom = realSecret && [{ secretRef: { name: realSecret } }];
    return {
      metadata: {
        ...{ uid: `${namespace}/${name}`, namespace, name, creationTimestamp: iso(createdAt) },
        deletionTimestamp: pod.lostAt && iso(pod.lostAt),
        labels: {
          [kind === 'Deployment' ? 'pod-template-hash' : 'controller-revision-hash']:
            kind === 'Pod' ? undefined : hash,
        },
        annotations: {
          ...annotationsOf(template),
          ...(isInjected && { [ANNOTATION.initContainer]: 'kubernetes-vault' }),
          ...(isOurs && {
            [this.spec.logsInAt ? ANNOTATION.role : ANNOTATION.approle]: 'web',
          }),
          [ANNOTATION.refreshAt]: pod.refreshAt,
        },
        ownerReferences:
          kind === 'Pod' || this.hasOrphans ? [] : [{ ...owner, apiVersion, controller: true }],
      },
      spec: {
        nodeName: state === 'pending' ? undefined : 'node',
        initContainers: [
          ...(state === 'restoring' ? [{ name: 'restore-wait' }] : []),
          ...(isInjected ? [{ name: 'kubernetes-vault', image: pod.injected.image, env }] : []),
        ],
        containers: [{ name: 'app', envFrom }],
      },
      status: {
        phase: hasStarted ? 'Running' : 'Pending',
        conditions: [
          {
            type: 'Ready',
            status: state === 'ready' ? 'True' : 'False',
            lastTransitionTime: iso(stateSince),
          },
        ],
        initContainerStatuses: isInjected ? [{ name: 'kubernetes-vault', ...initStatus }] : [],
        containerStatuses: hasStarted ? [{ name: 'app', ...statusOf(pod) }] : [],
      },
    };
  }

  /** The pod's status shows that its node can't pull our image. */
  cannotPull(pod: ModelledPod): boolean {
    const isTrying = pod.state === 'starting' && this.hasBrokenInit(pod);
    return isTrying && !this.#deps.installation.canPull(pod.injected);
  }

  /** The pod can't start with the init container that it was given. */
  hasBrokenInit(pod: ModelledPod): boolean {
    const isOurs = this.spec.realSecret === undefined || this.spec.secrets.length > 0;
    return isOurs && !pod.init && !pod.missed && !this.#deps.installation.works(pod.injected);
  }

  #runContainers(pod: ModelledPod): void {
    const { readsAfterMs, readyAfterMs } = this.spec;
    const [ageMs, inStateMs] = [this.#now() - pod.startedAt, this.#now() - pod.stateSince];
    const failsProbe = this.#now() < (pod.probeFailsUntil ?? 0);
    if (failsProbe || pod.missed)
      return this.#setState(pod, failsProbe || pod.missed === 'stuck' ? 'starting' : 'ready');
    if (pod.init === undefined) {
      const isRetried = this.spec.retriesInit && this.#now() >= (pod.retryAt ?? Infinity);
      if (isRetried || (pod.state === 'starting' && ageMs >= readsAfterMs))
        this.#read(pod, 'starting');
      return;
    }
    const values = pod.init.values.split(',');
    if (ageMs < readyAfterMs && pod.state === 'starting') return;
    const isWrong = crashesOn(values) || values.some((value) => this.#deps.kv.revoked.has(value));
    // A running app has read its ConfigMap already.
    if (this.hasBrokenConfig && !pod.hasConfig) return this.#setState(pod, 'crashing');
    if (!pod.hasConfig && pod.state === 'crashing') this.#setState(pod, 'starting');
    pod.hasConfig = true;
    if (isWrong || pod.template.release.startsWith('broken')) this.#setState(pod, 'crashing');
    else if (this.spec.probesDatabase && !this.#deps.kv.hasLease(pod.name))
      this.#setState(pod, 'starting');
    else if (values.includes('late') && pod.state === 'ready') {
      if (inStateMs >= LATE.readyMs) this.#setState(pod, 'crashing');
    } else if (values.includes('late') && pod.state === 'crashing') {
      if (inStateMs < LATE.downMs) return;
      pod.restarts += 1;
      this.#setState(pod, 'ready');
    } else if (pod.state === 'starting' && !values.includes('silent')) this.#setState(pod, 'ready');
  }

  #setState(pod: ModelledPod, state: ModelledPod['state']): void {
    if ((pod.state === 'ready') !== (state === 'ready')) pod.stateSince = this.#now();
    pod.state = state;
  }

  #read(pod: ModelledPod, state: ModelledPod['state']): void {
    const { kv, records, secrets } = this.#deps;
    const { namespace, realSecret, leaseSeconds: seconds, hasSpareLease } = this.spec;
    if (this.hasBrokenInit(pod) || (seconds && (kv.isDown || kv.isDatabaseDown))) return;
    if (hasSpareLease && !kv.spareLeases?.add(`spare-${pod.name}`)) return;
    const real = realSecret && secrets.values.get(`${namespace}/${realSecret}`);
    // The kubelet waits for a missing Secret.
    if (realSecret && real === undefined) return;
    const pins = pinnedVersions(
      records.get(this.spec.namespace) ?? '',
      this.hashOf(pod.template),
      this.#now(),
    );
    const versions = this.spec.secrets.map((line) => {
      const [name = '', query] = line.split('?');
      const number = Number(query?.split('=')[1]);
      const secret = {
        mount: 'secret/',
        name,
        isOptional: line.endsWith('?'),
        isNamed: number > 0,
      };
      const pin = pins.find(({ path }) => path === `secret/${name}`);
      return { ...secret, ...(secret.isNamed ? kv.readNumber(name, number) : kv.read(name, pin)) };
    });
    const fails = versions.some(
      (one) => one.value === 'unusable' || !(one.version || one.isOptional),
    );
    this.#setState(pod, fails ? 'crashing' : state);
    if (fails) {
      pod.retryAt = this.#now() + Math.min(this.#now() - pod.startedAt + 10_000, MAX_BACK_OFF_MS);
      return;
    }
    const nothing = { vaultNamespace: undefined, replaceAfterSeconds: undefined, unfollowed: [] };
    const { caEndsAt } = this.spec;
    const certificateSeconds =
      caEndsAt && Math.min(3_600, Math.round((caEndsAt - this.#now()) / 1_000));
    const token = {
      accessor: 'a',
      ttlSeconds: 3_600,
      secretTtlSeconds: seconds ?? certificateSeconds,
      use: seconds ? 'leases' : 'none',
    } as const;
    if (seconds) kv.leases.set(pod.name, this.#now() + seconds * 1_000);
    const paths = hasSpareLease ? [CREDS, SPARE_CREDS] : [CREDS];
    const lease = seconds && {
      leases: { paths, seconds },
      leaseMarks: paths.map((path) => ({
        path,
        digest: leaseDigest(path === CREDS ? pod.name : `spare-${pod.name}`),
      })),
    };
    const message = encodeToken(token, {
      ...nothing,
      versions: versions.filter(({ isNamed }) => !isNamed),
      namedVersions: versions.filter(({ isNamed, version }) => isNamed && version > 0),
      ...lease,
      ...certificateReport(certificateSeconds),
      ...this.spec.report,
    });
    const values =
      [...versions.map(({ value }) => value), ...(real ? [real] : [])].join() || 'none';
    pod.init = { at: this.#now(), message, values };
  }

  #isUpdated(pod: ModelledPod): boolean {
    return this.hashOf(pod.template) === this.hashOf(this.template);
  }

  #now(): number {
    return this.#deps.clock.wallClock();
  }
}

/** Whether a pod that reads these values becomes ready, and stays so. */
export function areWorking(values: readonly string[]): boolean {
  return !crashesOn(values) && !values.some((one) => /^(late|silent|unusable)$/.test(one));
}

function crashesOn(values: readonly string[]): boolean {
  return values.some((one) => one === 'bad' || !values.includes(one.replace('password-of-', '')));
}

function certificateReport(seconds: number | undefined): Partial<VersionReport> {
  if (seconds === undefined) return {};
  return seconds < MIN_LIFE_SECONDS
    ? { unfollowed: [{ reason: 'short-lived', paths: ['pki/issue/web'] }] }
    : { replaceAfterSeconds: Math.round((seconds * 2) / 3) };
}

/** The status of the container that runs or fails at the moment. */
function statusOf({ state, stateSince, restarts, init }: ModelledPod): object {
  if (state === 'pending' || state === 'restoring') return {};
  const isLate = init?.values.includes('late') === true;
  const endedAt = stateSince - (state === 'ready' ? LATE.downMs : 0);
  const lastRun = {
    exitCode: 1,
    message: init ? '' : 'secret-unusable: the secret has no such field',
    startedAt: iso(endedAt - (isLate ? LATE.readyMs : 0)),
    finishedAt: iso(endedAt),
  };
  const restartCount = state === 'crashing' && !isLate ? 2 : restarts;
  return {
    ready: state === 'ready',
    restartCount,
    state:
      state === 'crashing'
        ? { waiting: {} }
        : { running: { startedAt: iso(Math.max(stateSince, init?.at ?? 0)) } },
    lastState: restartCount > 0 ? { terminated: lastRun } : {},
  };
}

function annotationsOf({ versionsAnnotation, restartedAt }: Template) {
  return {
    [ANNOTATION.onChange]: 'rollout',
    [ANNOTATION.versions]: versionsAnnotation,
    [STARTERS.restartedAt]: restartedAt,
  };
}

function ownedFields(keys: Iterable<Starter>): object {
  const owned = Object.fromEntries([...keys].map((key) => [`f:${STARTERS[key]}`, {}]));
  return { 'f:spec': { 'f:template': { 'f:metadata': { 'f:annotations': owned } } } };
}
