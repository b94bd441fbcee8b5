import assert from 'node:assert/strict';
import { decodeWatchedPod } from '../../../src/controller/pods/watched-pod.ts';
import { problemsOf } from '../../../src/controller/workloads/report/problems.ts';
import { every, pause } from '../../../src/shared/base/clock.ts';
import type { KubeRequest } from '../../../src/shared/kube/api/kube-client.ts';
import { type KubeError, refusalError } from '../../../src/shared/kube/api/kube-error.ts';
import type { PodNotice } from '../../../src/shared/kube/events/events-api.ts';
import type { PodEvent } from '../../../src/shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import type { RunningProblem } from '../../../src/shared/wire/problems/running-pods.ts';
import { parseRoleName } from '../../../src/shared/wire/role-name.ts';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { asPod } from '../kube/pod-json.ts';
import { aLeader, grants, newMetrics, settingsWith } from '../leader.ts';
import { seededRandom } from '../seeded-random.ts';
import { recordedLog } from '../telemetry/recorded-log.ts';
import { microtasksDone, virtualClock } from '../virtual-clock.ts';
import { ModelInstallation } from './model-installation.ts';
import { ModelKv } from './model-kv.ts';
import { ModelRollout } from './model-rollout.ts';
import { ModelSecrets } from './model-secrets.ts';
import { ModelWorkload, type WorkloadSpec } from './model-workload.ts';

const ANY_POD = { authorization: undefined, allowLoopback: false };
const REFUSAL = `deployments.apps "web" is forbidden: ValidatingAdmissionPolicy 'guard' with binding 'guard' denied request: the controllers of kubernetes-vault may change only the annotation`;

/** The secret that a workload uses by default. */
export const API = 'apps/shop/api';

/** A leader, Vault and a cluster on virtual time. test/real/rollout-guard.test.ts has the real API server. */
export class RolloutWorld {
  /** Add to this to let hours pass without simulating them. */
  skippedMs = 0;
  readonly #clock = virtualClock(0, microtasksDone);
  readonly clock = { ...this.#clock, wallClock: () => this.#clock.wallClock() + this.skippedMs };
  readonly kv = new ModelKv(this.clock);
  readonly installation = new ModelInstallation();
  readonly log = recordedLog(this.clock);
  readonly workloads: ModelWorkload[] = [];
  /** The patches that were not dry runs, as `NAMESPACE/NAME`. */
  readonly patches: string[] = [];
  readonly notices: PodNotice[] = [];
  /** The Events about running pods' secrets, which `notices` leaves out. */
  readonly podNotices: PodNotice[] = [];
  /** The text in each namespace's ConfigMap of revisions. */
  readonly records = new Map<string, string>();
  /** All requests to the API server, by their names. */
  readonly requests: string[] = [];
  /** The pods that the leader has deleted. */
  readonly deleted: ModelWorkload['pods'] = [];
  /** The pods that the leader has tried to delete, and that the guard has protected. */
  readonly denied: ModelWorkload['pods'] = [];
  /** The `maxUnavailable` of a PodDisruptionBudget that covers all pods of the world. */
  sharedBudget: number | undefined;
  mayCheck = (_path: string) => true;
  hasGuard = true;
  hasPolicy = true;
  isWatchBehind = false;
  /** The probe of the admission policy fails with this. */
  probeError: KubeError | undefined;
  /** The setting `tokens.keepAlive`. */
  keepsTokensAlive = true;
  /** The UIDs of the pods whose tokens the controllers have found to be gone. */
  readonly lostTokens = new Set<string>();
  readonly secrets = new ModelSecrets(this.clock);
  /** Sees each request to the API server first, and may throw. */
  intercept = (_request: KubeRequest): void => {};
  /** How long the API server takes to answer the request. */
  latencyMs = (_request: KubeRequest) => 0;
  /** The state of each pod that the controller knows. */
  readonly #sentPods = new Map<string, string>();
  #metrics = newMetrics();
  #term = new AbortController();
  #isTermValid = true;
  #controller!: ReturnType<typeof aLeader>;
  readonly #random = seededRandom(1);
  readonly heals: boolean;
  readonly #settings = grants();

  /** Without `rotates`, no lease is long enough for rollouts. */
  constructor(intervalSeconds = 60, { heals = false, rotates = true, settings = {} } = {}) {
    Object.assign(this.#settings.rollouts, settings, { intervalMs: intervalSeconds * 1_000 });
    this.heals = heals;
    if (!rotates) Object.assign(this.#settings.rollouts, { minLifetimeMs: 1e12 });
    every(this.clock, 1_000, () => {
      for (const workload of this.workloads) workload.step();
      this.#sendPodEvents();
      if (!this.installation.trustsTokens) this.#refusePushes();
    });
    every(this.clock, 30_000, () => {
      for (const [writer, changes] of this.secrets.reports())
        void this.#controller.leader.memory.realSecrets.take(writer, changes);
    });
    this.newLeader();
  }

  /** By default `shop/web`: a Deployment of three ready pods. Writes the secrets that it needs, if they are new. */
  add(spec: Partial<WorkloadSpec> = {}): ModelWorkload {
    const usual = {
      kind: 'Deployment',
      namespace: 'shop',
      name: 'web',
      replicas: 3,
      secrets: [API],
    };
    const all = { ...usual, readsAfterMs: 2_000, readyAfterMs: 5_000, ...spec };
    for (const name of all.secrets) {
      if (!name.includes('?') && !this.kv.latest.has(name)) this.kv.put(name, 'first');
    }
    const workload = new (all.kind === 'Rollout' ? ModelRollout : ModelWorkload)(this, all);
    this.workloads.push(workload);
    return workload;
  }

  advanceSeconds = (seconds: number) => this.clock.advanceAsync(seconds * 1_000);

  /** Kills the leader. Its successor knows only the pods that it lists. */
  newLeader(): void {
    this.killLeader();
    const { clock, kv, log } = this;
    const metrics = newMetrics();
    const kube = {
      json: async <T>(request: KubeRequest) => {
        const ms = this.latencyMs(request);
        if (ms > 0) await pause(clock, ms, request.signal);
        return this.#answer(request) as T;
      },
      stream: (request: KubeRequest) => this.#listRecords(request),
    };
    const write = (notice: PodNotice) =>
      void (
        /^VaultSecret(Stale|Current)$/.test(notice.reason) ? this.podNotices : this.notices
      ).push(notice);
    const policy = {
      stateFor: async () => this.probeError ?? (this.hasPolicy ? 'serves' : 'not-in-effect'),
      injectionFor: async () =>
        this.hasPolicy && !this.probeError ? this.installation.current : undefined,
      findOtherAddress: async () => {
        if (this.probeError) throw this.probeError;
        const { current, leadersAddress = current.address } = this.installation;
        return current.address !== leadersAddress && current.address;
      },
    } as const;
    this.#controller = aLeader({
      ...{ clock, logger: log.logger, metrics, kube, policy, write, vault: kv.client },
      settings: this.#allSettings(),
      random: this.#random,
      confirmPods: async () => !this.isWatchBehind,
      hasVault: async () => !kv.isDown,
      mayCheck: (path) => this.mayCheck(path),
      tokens: {
        outlook: (uid) => (this.lostTokens.has(uid) ? { risk: 'gone', endsAt: 0 } : undefined),
      },
    });
    this.#metrics = metrics;
    this.newTerm();
    this.relist();
  }

  /** The leader's term lapses, and the same process leads again. */
  newTerm(): void {
    this.killLeader();
    this.#term = new AbortController();
    this.#controller.leader.lead({ signal: this.#term.signal, isValid: () => this.#isTermValid });
  }

  killLeader = () => this.#term.abort();

  /** The term is over, and its signal has not aborted yet. */
  expireTerm(): void {
    this.#isTermValid = false;
  }

  /** The watch has missed events, and all pods are listed again. */
  relist(): void {
    this.#sentPods.clear();
    this.#take({ kind: 'sync-started' });
    this.#sendPodEvents();
    this.#take({ kind: 'sync-finished' });
  }

  podsDown(): number {
    return this.workloads.reduce(
      (sum, one) => sum + Math.max(0, one.spec.replicas - one.serving().length),
      0,
    );
  }

  hasCheckedAll = () => this.#controller.leader.work?.reconciler.hasCheckedAll();

  oldestChecks = () => this.#controller.leader.oldestChecks();

  followed = () => this.#controller.leader.work?.reconciler.workloads() ?? [];

  /** For each workload: `current`, or its conditions as `STATE REASON`. */
  conditions(): string[] {
    const conditions = this.followed().map((one) =>
      problemsOf(one).map((it) => `${it.state} ${it.reason}`),
    );
    return conditions.map((texts) => texts.join(', ') || 'current');
  }

  /** The Events since the last call, as `KIND/NAME REASON MESSAGE`. */
  events(): string[] {
    const all = this.notices.splice(0);
    return all.map(
      ({ pod, reason, message }) => `${pod.kind ?? 'Pod'}/${pod.name} ${reason} ${message}`,
    );
  }

  /** The samples that are not 0, without the prefix of their names. */
  async samples(): Promise<string[]> {
    const lines = (await this.#metrics.expose()).split('\n');
    return lines.flatMap((line) => /^kubernetesvault_(rollout.* [1-9]\d*)$/.exec(line)?.[1] ?? []);
  }

  /** The reasons for which the apps' teams are alerted about their workloads. */
  async appAlerts(): Promise<string[]> {
    const page = await this.#metrics.expose();
    return page.match(/(?<=app_outdated_workloads\{reason=")[^"]*/g) ?? [];
  }

  /** What the leader reports about the pod's secrets. */
  problemOf(workload: ModelWorkload, pod = workload.pods[0]): RunningProblem | undefined {
    const { uid } = this.#decode(workload, pod ?? assert.fail());
    return this.#controller.leader.work?.problems.of(uid)[0];
  }

  #allSettings() {
    const features = { rollouts: true, healing: this.heals, keepAlive: this.keepsTokensAlive };
    return settingsWith(features, this.#settings);
  }

  #decode(workload: ModelWorkload, pod: ModelWorkload['pods'][number]) {
    const json = asPod(workload.podJson(pod));
    return decodeWatchedPod(json, ANY_POD, this.#allSettings()) ?? assert.fail();
  }

  #take(event: PodEvent): void {
    this.#controller.pods.take(event);
  }

  /** Each pod that is starting tells the leader that Vault doesn't know its token's key. */
  #refusePushes(): void {
    for (const workload of this.workloads) {
      for (const pod of workload.pods.filter((one) => workload.hasBrokenInit(one))) {
        this.#controller.pods.logins.takeReport({
          kind: 'push-failed',
          pod: this.#decode(workload, pod),
          role: { kind: 'named', name: parseRoleName('web') ?? assert.fail() },
          symptom: {
            reason: 'login-refused',
            text: '',
            cause: 'untrusted-token',
            tokenUsed: false,
          },
        });
      }
    }
  }

  #deletePod(uid: string): object {
    for (const workload of this.workloads) {
      const pod = workload.pods.find(({ name }) => uid === `${workload.spec.namespace}/${name}`);
      if (pod === undefined) continue;
      if (this.hasGuard && !guardAdmits(workload, pod)) {
        this.denied.push(pod);
        throw refusalError('delete a pod', { code: 422, status: { message: REFUSAL } });
      }
      this.deleted.push(pod);
      workload.delete(pod);
    }
    this.#sendPodEvents();
    return {};
  }

  #sendPodEvents(): void {
    const gone = new Set(this.#sentPods.keys());
    for (const workload of this.workloads) {
      for (const pod of workload.listedPods()) {
        const uid = `${workload.spec.namespace}/${pod.name}`;
        const state = `${pod.state} ${pod.stateSince} ${pod.init?.at} ${workload.hasOrphans} ${pod.refreshAt} ${workload.cannotPull(pod)}`;
        gone.delete(uid);
        if (this.#sentPods.get(uid) === state) continue;
        this.#sentPods.set(uid, state);
        this.#take({ kind: 'pod', facts: this.#decode(workload, pod) });
      }
    }
    for (const uid of gone) {
      this.#sentPods.delete(uid);
      this.#take({ kind: 'gone', uid });
    }
  }

  async *#listRecords(request: KubeRequest): AsyncGenerator<Buffer> {
    this.intercept(request);
    this.requests.push(request.name);
    const items = [...this.records].map(([namespace, revisions]) => ({
      metadata: { namespace },
      data: { revisions },
    }));
    yield Buffer.from(JSON.stringify({ metadata: { resourceVersion: '1' }, items }));
  }

  #budgetsOf(workloads: readonly ModelWorkload[]): object[] {
    const budget = (name: string, disruptionsAllowed: number) => ({
      metadata: { name, resourceVersion: `${this.clock.now()}` },
      spec: { selector: {} },
      status: { disruptionsAllowed },
    });
    if (this.sharedBudget !== undefined)
      return [budget('shared', Math.max(0, this.sharedBudget - this.podsDown()))];
    return workloads
      .filter((one) => one.budget !== undefined)
      .map((one) => budget(one.spec.name, one.disruptionsAllowed()));
  }

  #answer(request: KubeRequest): object {
    this.intercept(request);
    this.requests.push(request.name);
    const applied: KubeObject = request.body?.value ?? {};
    if (applied.kind === 'LocalSubjectAccessReview')
      return { status: { allowed: this.secrets.allows(applied.spec) } };
    if (applied.kind === 'ConfigMap') {
      if (applied.data) this.records.set(applied.metadata.namespace, applied.data.revisions);
      return applied;
    }
    const refusal = (code: number, message: string) =>
      refusalError(request.name, { code, status: { message } });
    const inNamespace = this.workloads.filter(({ spec }) =>
      request.path.includes(`/namespaces/${spec.namespace}/`),
    );
    if (request.path.endsWith('/poddisruptionbudgets'))
      return { items: this.#budgetsOf(inNamespace) };
    if (request.path.endsWith('/resourcequotas')) return { items: inNamespace.map(quotaOf) };
    if (request.path.endsWith('/nodes')) return {};
    if (request.method === 'DELETE') {
      if (applied.dryRun && this.hasGuard) throw refusal(422, REFUSAL);
      return this.#deletePod(applied.preconditions?.uid);
    }
    const workload = this.workloads.find(
      ({ spec: { kind, namespace, name } }) =>
        request.path ===
        `/apis/${kind === 'Rollout' ? 'argoproj.io/v1alpha1' : 'apps/v1'}/namespaces/${namespace}/${kind.toLowerCase()}s/${name}`,
    );
    if (workload === undefined || workload.isMissing) throw refusal(404, 'not found');
    if (request.method !== 'PATCH') return workload.json();
    const { metadata, spec } = applied;
    const { annotations } = spec.template.metadata;
    const { [ANNOTATION.versions]: versionsAnnotation, ...others } = annotations;
    const isApply = request.body?.contentType.includes('apply');
    if (this.hasGuard && !isApply && Object.keys(others).length > 0) throw refusal(422, REFUSAL);
    if (request.query?.['dryRun'] === 'All') return workload.json();
    if (metadata.resourceVersion !== String(workload.resourceVersion))
      throw refusal(409, 'modified');
    if (isApply) {
      workload.coOwn(annotations);
      return workload.json();
    }
    workload.setVersionsAnnotation(versionsAnnotation, true);
    this.patches.push(`${workload.spec.namespace}/${workload.spec.name}`);
    return workload.json();
  }
}

/** The pods that files/healing/guard.yaml in the chart lets the controllers delete. All of the model's ask for rollouts. */
function guardAdmits({ spec }: ModelWorkload, pod: ModelWorkload['pods'][number]): boolean {
  const hasExpiringSecret = /^delivered: token .* (secret-ttl=|use=leases)/.test(
    pod.init?.message ?? '',
  );
  const isRolledOut = spec.kind === 'StatefulSet' && pod.template.versionsAnnotation !== undefined;
  return (
    pod.missed !== undefined ||
    pod.init === undefined ||
    hasExpiringSecret ||
    (isRolledOut && pod.state !== 'ready')
  );
}

/** The quota has no room for a further pod, and with `isOverQuota` not even for a replacement. */
function quotaOf({ isOverQuota }: ModelWorkload): object {
  const status = { hard: { pods: '2' }, used: { pods: isOverQuota ? '3' : '2' } };
  return { metadata: { name: 'compute' }, status };
}

/** A world in which one workload has been running for a while. */
export async function aRunningWorkload(spec: Partial<WorkloadSpec> = {}, intervalSeconds = 60) {
  const world = new RolloutWorld(intervalSeconds);
  const web = world.add(spec);
  await world.advanceSeconds(100);
  return { world, web, kv: world.kv, advanceSeconds: world.advanceSeconds };
}
