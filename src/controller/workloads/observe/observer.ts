import { inBackground, waitAtMost } from '../../../shared/base/background.ts';
import { pause } from '../../../shared/base/clock.ts';
import { forEachInSlices } from '../../../shared/base/time-slices.ts';
import { NOT_CHECKED } from '../../freshness/problems.ts';
import { asksForRollout, type RolloutPod } from '../../pods/rollout-pod.ts';
import type { StoredPod } from '../../pods/stored-pod.ts';
import type { Limits } from '../act/limits.ts';
import type { Recorder } from '../act/recorder.ts';
import type { TermDeps } from '../deps.ts';
import { UNCHECKED_AFTER_MS } from '../tracked-workload.ts';
import type { TrackedWorkloads } from '../tracked-workloads.ts';
import type { Evidence } from './evidence.ts';
import type { RealSecrets } from './real-secrets.ts';
import type { Schedule } from './schedule.ts';
import { lostNamedVersions, namedPathsOf, polledPathsOf, viewOfVault } from './vault-view.ts';
import { VersionPoller } from './version-poller.ts';

interface ObserverDeps extends TermDeps {
  readonly workloads: TrackedWorkloads;
  readonly recorder: Recorder;
  readonly schedule: Schedule;
  readonly realSecrets: RealSecrets;
}

/** Workloads without pods are dropped after a while, even if no pod changes. */
const REGROUP_EVERY_TICKS = 300;
/** The delay after the API server has been unavailable. */
const RETRY_MS = 5_000;
const USUAL_LIST_MS = 1_000;

/** Gives the workloads with rollouts their pods and revisions, and finds out what Vault has of their secrets. */
export class Observer implements Disposable {
  readonly evidence: Evidence;
  readonly poller: VersionPoller;
  readonly #deps: ObserverDeps;
  readonly #running = new DisposableStack();
  /** The UIDs of the pods whose annotation `vault-refresh-at` has changed since the last tick. */
  readonly #requestingPods = new Set<string>();
  /** The namespaces whose pods have changed since the last tick. */
  #changedNamespaces: Set<string>;
  #ticks = 0;
  #hasRecords = false;
  /** The poller waits for this, because it sees a revocation only if it knows which leases the pods have. */
  #knowsAllPods = false;

  constructor(deps: ObserverDeps) {
    const { schedule, realSecrets, tokens, settings } = deps;
    this.#deps = deps;
    this.poller = new VersionPoller(deps, schedule);
    realSecrets.beginTerm();
    // A namespace may have lost all its pods since the last term.
    this.#changedNamespaces = new Set([...schedule.namespaces(), ...realSecrets.namespaces()]);
    this.evidence = {
      lookUp: (path) => this.poller.lastResult(path),
      isTokenGone: (uid) => tokens?.outlook(uid)?.risk === 'gone',
      realSecrets,
      whyUnchecked: (workload) =>
        this.poller.whyUnchecked(workload) ??
        workload.pods.map((pod) => realSecrets.whyUnchecked(pod)).find(Boolean),
      minLifetimeMs: settings.rollouts.minLifetimeMs,
    };
  }

  /** Nothing may roll before this is true, because only the records tell which versions are held back. */
  get hasRecords(): boolean {
    return this.#hasRecords;
  }

  /** Returns once the records are read, or if that takes long, so that healing doesn't depend on them. */
  async start(signal: AbortSignal): Promise<void> {
    const { clock, term, pods } = this.#deps;
    const mayCheck = () => this.#knowsAllPods && term.isValid(clock.now());
    this.#running.use(pods.listen(this));
    this.#running.use(inBackground((stop) => this.poller.run(mayCheck, stop)));
    await waitAtMost(clock, USUAL_LIST_MS, this.#restoreRevisions(signal), signal);
  }

  changed({ replica }: StoredPod, previous: StoredPod | undefined): void {
    if (previous) this.removed(previous);
    if (!asksForRollout(replica)) return;
    const { uid, owner, refreshRequest } = replica;
    const before = previous?.replica;
    this.#changedNamespaces.add(owner.namespace);
    // Only a change is a request. A new pod has just read its secrets, and a new leader polls all paths anyway.
    if (asksForRollout(before) && refreshRequest && refreshRequest !== before.refreshRequest)
      this.#requestingPods.add(uid);
  }

  removed({ namespace, replica }: StoredPod): void {
    if (asksForRollout(replica)) this.#changedNamespaces.add(namespace);
  }

  async observe(signal: AbortSignal): Promise<void> {
    const { clock, workloads, pods } = this.#deps;
    const isAllDue = this.#ticks % REGROUP_EVERY_TICKS === 0;
    const others = isAllDue ? [...workloads.namespaces(), ...pods.namespaces()] : [];
    const changed = this.#changedNamespaces.union(new Set(others));
    this.#ticks += 1;
    this.#changedNamespaces = new Set();
    await forEachInSlices(clock, changed, (namespace) => this.#regroup(namespace), signal);
    this.#knowsAllPods = true;
    if (this.#requestingPods.size > 0) this.#passOnRequests();
  }

  /** Returns the namespaces about whose secrets Vault or a writer has said something new since the last call. */
  takeNews(): ReadonlySet<string> {
    return this.poller.takeNews().union(this.#deps.realSecrets.takeNews());
  }

  /** Asks Vault whether it still has the versions that these pods' paths name with `?version=`. */
  async checkNamedVersions(
    pods: readonly RolloutPod[],
    signal: AbortSignal,
  ): Promise<Limits['namedVersions']> {
    const isAnyLost = () =>
      lostNamedVersions(pods, viewOfVault({ pods }, this.evidence.lookUp)).length > 0;
    // The regular polls show when a lost version is back.
    if (isAnyLost()) return 'lost';
    for (const path of namedPathsOf(pods))
      if (!this.#knowsAllPods || (await this.poller.recheck(path, signal)) === 'failed')
        return 'unknown';
    return isAnyLost() ? 'lost' : 'readable';
  }

  [Symbol.dispose](): void {
    this.#running.dispose();
  }

  async #restoreRevisions(signal: AbortSignal): Promise<void> {
    const { clock, recorder, workloads, pods, problems } = this.#deps;
    const reportUnchecked = ({ uid }: StoredPod) => problems.setReplacement(uid, NOT_CHECKED);
    const startedAt = clock.now();
    for (;;) {
      const records = await recorder.load(signal);
      if (records !== undefined) {
        workloads.restore(records, clock.wallClock());
        this.#hasRecords = true;
        return;
      }
      // No workload gets a turn, but their pods' secrets still run out.
      if (startedAt + UNCHECKED_AFTER_MS <= clock.now())
        await forEachInSlices(clock, pods.all(), reportUnchecked, signal);
      await pause(clock, RETRY_MS, signal);
    }
  }

  /** Gives a namespace's workloads their current pods, and tells the poller which secrets those pods use. */
  #regroup(namespace: string): void {
    const { settings, clock, workloads, pods, realSecrets } = this.#deps;
    workloads.setPods(namespace, pods.rolloutPodsIn(namespace), settings, clock.wallClock());
    const tracked = workloads.inNamespace(namespace);
    if (tracked.some(({ isStarting }) => isStarting)) this.#changedNamespaces.add(namespace);
    this.poller.setWorkloads(
      namespace,
      tracked.map(({ known }) => known),
    );
    realSecrets.follow(namespace);
  }

  /** A request covers the pod's whole workload, because a pod that fails on a wrong value reports no secrets. */
  #passOnRequests(): void {
    for (const { known: workload } of this.#deps.workloads.all()) {
      if (!workload.pods.some(({ uid }) => this.#requestingPods.has(uid))) continue;
      this.poller.request(workload.owner.namespace, polledPathsOf(workload));
    }
    this.#requestingPods.clear();
  }
}
