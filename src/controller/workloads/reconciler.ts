import { inBackground } from '../../shared/base/background.ts';
import { pause } from '../../shared/base/clock.ts';
import type { Term } from '../../shared/base/term.ts';
import { forEachInSlices } from '../../shared/base/time-slices.ts';
import type { EventReporterDeps } from '../../shared/kube/events/events-api.ts';
import type { Owner } from '../../shared/kube/owner.ts';
import type { Writer } from '../../shared/kube/writer-access.ts';
import { namespaceOf, type SecretChanges } from '../../shared/wire/secret-changes.ts';
import type { GrantSettings } from '../pods/granted-paths.ts';
import type { RolloutPod } from '../pods/rollout-pod.ts';
import type { BudgetAccount, Share } from './act/budget-account.ts';
import type { ConfirmPods } from './act/known-pods.ts';
import type { Limits } from './act/limits.ts';
import { Recorder, type RecorderDeps } from './act/recorder.ts';
import { Starter } from './act/roll-out.ts';
import { holdsShare, shareOf } from './decide/budget-share.ts';
import type { Deadline } from './decide/deadlines.ts';
import { pace } from './decide/pacing.ts';
import { Ramps } from './decide/ramps.ts';
import type { Correction, WorkloadStatus } from './decide/workload-status.ts';
import type { KnownWorkload } from './known-workload.ts';
import type { Evidence } from './observe/evidence.ts';
import { Fetcher, type FetcherDeps } from './observe/fetcher.ts';
import type { RealSecrets } from './observe/real-secrets.ts';
import type { Schedule } from './observe/schedule.ts';
import {
  lostNamedVersions,
  namedPathsOf,
  polledPathsOf,
  viewOfVault,
} from './observe/vault-view.ts';
import { type PollerDeps, VersionPoller } from './observe/version-poller.ts';
import { EventReporter } from './report/event-reporter.ts';
import type { TrackedWorkload } from './tracked-workload.ts';
import { TrackedWorkloads } from './tracked-workloads.ts';
import type { Change } from './versions-annotation.ts';

export interface ReconcilerDeps
  extends PollerDeps,
    EventReporterDeps,
    RecorderDeps,
    Pick<FetcherDeps, 'policy' | 'initImages' | 'logins'> {
  readonly settings: GrantSettings;
  readonly confirmPods: ConfirmPods;
  readonly account: BudgetAccount;
  /** The setting `healing.enabled`. */
  readonly hasHealing: boolean;
  /** Whether the controllers have found that the token of the pod with this UID no longer exists. */
  readonly isTokenGone: (uid: string) => boolean;
  /** Is called for each rollout that has been started. */
  readonly onStart: (cause: Change['kind']) => void;
}

/** What outlives a term. */
export interface Memory {
  readonly schedule: Schedule;
  readonly realSecrets: RealSecrets;
}

type PodsByNamespace = ReadonlyMap<string, ReadonlyMap<string, RolloutPod>>;

const TICK_MS = 1_000;
/** Idle workloads are evaluated this often, a share in each tick, because a lease nears its end without any event. */
const RESYNC_EVERY_TICKS = 15;
/** Workloads without pods are dropped after a while, even if no pod changes. */
const REGROUP_EVERY_TICKS = 300;
/** The delay after the API server has been unavailable. */
const RETRY_MS = 5_000;

/**
 * The loop that runs during one leadership term. It polls Vault for new versions of secrets. If a workload's pods are
 * outdated, it starts a rollout by patching the annotation `vault-versions` in the workload's pod template.
 */
export class Reconciler implements Disposable {
  /** By the pods' UIDs. Undefined until the first tick has ended. */
  deadlines: ReadonlyMap<string, Deadline> | undefined;
  /** By the pods' UIDs. */
  corrections: ReadonlyMap<string, Correction> = new Map();
  readonly #deps: ReconcilerDeps;
  readonly #pods: PodsByNamespace;
  readonly #term: Term;
  readonly #poller: VersionPoller;
  readonly #events: EventReporter;
  readonly #recorder: Recorder;
  readonly #realSecrets: RealSecrets;
  readonly #evidence: Evidence;
  readonly #ramps: Ramps;
  readonly #fetcher: Fetcher;
  readonly #starter: Starter;
  readonly #loop: Disposable;
  readonly #workloads = new TrackedWorkloads((dropped) => this.#events.forget(dropped.known));
  /** The UIDs of the pods whose annotation `vault-refresh-at` has changed since the last tick. */
  readonly #requestingPods = new Set<string>();
  /** Each workload has been checked once in this term. */
  #hasCheckedAll = false;
  /** The namespaces whose pods have changed since the last tick. */
  #changedNamespaces: Set<string>;
  /** The poller waits for this, because it sees a revocation only if it knows which leases the pods have. */
  #knowsAllPods = false;
  /** The namespaces whose real Secrets may have changed since the last tick. */
  readonly #newsFromWriters = new Set<string>();
  #toResync: TrackedWorkload[] = [];

  constructor(
    deps: ReconcilerDeps,
    pods: PodsByNamespace,
    { schedule, realSecrets }: Memory,
    term: Term,
  ) {
    this.#deps = deps;
    this.#pods = pods;
    this.#term = term;
    this.#poller = new VersionPoller(deps, schedule);
    this.#ramps = new Ramps(deps.settings.rollouts.maxConcurrent);
    this.#events = new EventReporter(deps, deps.settings.namespaceRoles);
    this.#recorder = new Recorder(deps);
    this.#realSecrets = realSecrets;
    realSecrets.beginTerm();
    // A namespace may have lost all its pods since the last term.
    this.#changedNamespaces = new Set([...schedule.namespaces(), ...realSecrets.namespaces()]);
    this.#evidence = {
      lookUp: (path) => this.#poller.lastResult(path),
      isTokenGone: deps.isTokenGone,
      realSecrets,
      whyUnchecked: (workload) =>
        this.#poller.whyUnchecked(workload) ??
        workload.pods.map((pod) => realSecrets.whyUnchecked(pod)).find(Boolean),
      minLifetimeMs: deps.settings.rollouts.minLifetimeMs,
    };
    this.#fetcher = new Fetcher(deps, term);
    this.#starter = new Starter({
      ...deps,
      term,
      poller: this.#poller,
      fetcher: this.#fetcher,
      evaluate: (workload) =>
        this.#setStatus(workload, this.#evaluate(workload), deps.clock.wallClock()),
      onStarted: (workload, changes) => {
        this.#ramps.noteStart(workload.owner, changes);
        this.#events.rolloutStarted(workload, changes);
        deps.onStart(changes[0]?.kind ?? 'version');
      },
    });
    const mayCheck = () => this.#knowsAllPods && term.isValid(deps.clock.now());
    this.#loop = inBackground((signal) =>
      Promise.race([this.#poller.run(mayCheck, signal), this.#run(signal)]),
    );
  }

  markPodsChanged(namespace: string): void {
    this.#changedNamespaces.add(namespace);
  }

  takeChanges(writer: Writer, changes: SecretChanges): void {
    const namespaces = new Set(changes.keys().map(namespaceOf));
    // A new leader may hear from a writer before its first tick.
    if (!this.#knowsAllPods)
      for (const namespace of namespaces)
        this.#realSecrets.setPods(namespace, this.#podsIn(namespace));
    void this.#realSecrets.take(writer, changes).then((hasNews) => {
      if (hasNews) for (const namespace of namespaces) this.#newsFromWriters.add(namespace);
    });
  }

  requestCheck(uid: string): void {
    this.#requestingPods.add(uid);
  }

  async checkNamedVersions(
    pods: readonly RolloutPod[],
    signal: AbortSignal,
  ): Promise<Limits['namedVersions']> {
    const isAnyLost = () =>
      lostNamedVersions(pods, viewOfVault({ pods }, this.#evidence.lookUp)).length > 0;
    // The regular polls show when a lost version is back.
    if (isAnyLost()) return 'lost';
    for (const path of namedPathsOf(pods))
      if (!this.#knowsAllPods || (await this.#poller.recheck(path, signal)) === 'failed')
        return 'unknown';
    return isAnyLost() ? 'lost' : 'readable';
  }

  refetch(owner: Owner): void {
    this.#workloads.get(owner)?.refetch();
  }

  sharesIn(namespace: string): Share[] {
    const now = this.#deps.clock.wallClock();
    const workloads = this.#workloads.inNamespace(namespace).map(({ known }) => known);
    return workloads.filter((one) => holdsShare(one, now)).map(shareOf);
  }

  workloads(): KnownWorkload[] {
    return this.#workloads.all().flatMap((one) => (one.isReportable() ? one.known : []));
  }

  workloadsWithOutage(): KnownWorkload[] {
    return this.#workloads.all().flatMap(({ known }) => (known.outage ? known : []));
  }

  /** Until this is true, a workload that has a problem may not show it yet. */
  hasCheckedAll(): boolean {
    return this.#hasCheckedAll;
  }

  [Symbol.dispose](): void {
    this.#loop[Symbol.dispose]();
  }

  async #run(signal: AbortSignal): Promise<never> {
    const { clock } = this.#deps;
    await this.#restoreRevisions(signal);
    for (let tick = 0; ; tick += 1) {
      const nextTickAt = clock.now() + TICK_MS;
      if (this.#term.isValid(clock.now())) await this.#tick(tick, signal);
      await pause(clock, nextTickAt - clock.now(), signal);
    }
  }

  async #tick(tick: number, signal: AbortSignal): Promise<void> {
    const { clock, intervalMs, hasHealing } = this.#deps;
    if (tick % REGROUP_EVERY_TICKS === 0) {
      for (const namespace of [...this.#workloads.namespaces(), ...this.#pods.keys()])
        this.markPodsChanged(namespace);
    }
    const changed = this.#changedNamespaces;
    this.#changedNamespaces = new Set();
    await forEachInSlices(clock, changed, (namespace) => this.#regroup(namespace), signal);
    this.#knowsAllPods = true;
    if (this.#requestingPods.size > 0) this.#passOnRequests();
    await this.#fetcher.fetchAll(this.#workloads.nextToFetch(clock.now(), intervalMs), signal);

    const workloads = this.#nextToEvaluate(tick);
    const due = await this.#updateStatuses(workloads, signal);
    await this.#recorder.save(this.#workloads, this.#term, signal);
    await this.#starter.startAll(due, signal);
    // Healing acts on these, so they follow the record that gives a replacement its versions.
    await forEachInSlices(
      clock,
      workloads,
      (one) => one.updateDeadlines(clock.wallClock()),
      signal,
    );
    this.deadlines = new Map(workloads.flatMap(({ known }) => [...known.deadlines]));
    const corrections = workloads.flatMap(({ known }) => known.status.correction ?? []);
    this.corrections = new Map(corrections.map((one) => [one.uid, one]));
    this.#hasCheckedAll ||= this.#workloads.all().every((one) => one.isChecked());

    // A Warning Event stays visible for an hour, so it must not be based on an old copy of the workload.
    const now = clock.now();
    const recentlyFetched = workloads.filter(
      (workload) =>
        workload.isReportable() &&
        !workload.needsFetch(now, intervalMs) &&
        !(hasHealing && workload.awaitsHealing(clock.wallClock())),
    );
    const reportable = recentlyFetched.map(({ known }) => known);
    this.#events.writeWarnings(reportable, now);
  }

  /** Nothing may roll before this has succeeded, because only the records tell which versions are held back. */
  async #restoreRevisions(signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps;
    for (;;) {
      const records = await this.#recorder.load(signal);
      if (records !== undefined) return this.#workloads.restore(records, clock.wallClock());
      await pause(clock, RETRY_MS, signal);
    }
  }

  /** Gives a namespace's workloads their current pods, and tells the poller which secrets those pods use. */
  #regroup(namespace: string): void {
    const { settings, clock } = this.#deps;
    const pods = this.#podsIn(namespace);
    this.#workloads.setPods(namespace, pods, settings, clock.wallClock());
    const workloads = this.#workloads.inNamespace(namespace).map(({ known }) => known);
    this.#poller.setWorkloads(namespace, workloads);
    this.#realSecrets.setPods(namespace, pods);
  }

  #podsIn(namespace: string): RolloutPod[] {
    return [...(this.#pods.get(namespace)?.values() ?? [])];
  }

  /** A request covers the pod's whole workload, because a pod that fails on a wrong value reports no secrets. */
  #passOnRequests(): void {
    for (const { known: workload } of this.#workloads.all()) {
      if (!workload.pods.some(({ uid }) => this.#requestingPods.has(uid))) continue;
      this.#poller.request(workload.owner.namespace, polledPathsOf(workload));
    }
    this.#requestingPods.clear();
  }

  #nextToEvaluate(tick: number): TrackedWorkload[] {
    const all = this.#workloads.all();
    const ticksLeft = RESYNC_EVERY_TICKS - (tick % RESYNC_EVERY_TICKS);
    if (ticksLeft === RESYNC_EVERY_TICKS) this.#toResync = [...all];
    const share = new Set(this.#toResync.splice(0, Math.ceil(this.#toResync.length / ticksLeft)));
    const news = this.#poller.takeNews().union(this.#newsFromWriters);
    this.#newsFromWriters.clear();
    return all.filter(
      (one) => !one.isIdle() || share.has(one) || news.has(one.known.owner.namespace),
    );
  }

  /** Returns the workloads whose rollouts may start now. Only those are left in the state `due`. */
  async #updateStatuses(
    workloads: readonly TrackedWorkload[],
    signal: AbortSignal,
  ): Promise<TrackedWorkload[]> {
    const { clock } = this.#deps;
    const statuses = new Map<TrackedWorkload, WorkloadStatus>();
    await forEachInSlices(
      clock,
      workloads,
      (one) => statuses.set(one, this.#evaluate(one)),
      signal,
    );
    const entries = this.#workloads
      .all()
      .filter((workload) => statuses.has(workload) || workload.waitsForTurn())
      .map((workload) => {
        const status: WorkloadStatus = statuses.get(workload) ?? {
          ...workload.known.status,
          progress: { state: 'due' },
        };
        const { owner, facts, revisions, pods, recordedSecrets = [], blocker } = workload.known;
        return { workload, owner, facts, revisions, pods, recordedSecrets, blocker, status };
      });
    const now = clock.wallClock();
    const decisions = pace(entries, this.#ramps.update(entries, clock.now()), now);
    for (const entry of entries) {
      const progress = decisions.get(entry);
      this.#setStatus(entry.workload, progress ? { ...entry.status, progress } : entry.status, now);
    }
    return entries
      .map(({ workload }) => workload)
      .filter(({ known }) => known.status.progress.state === 'due');
  }

  #evaluate(workload: TrackedWorkload): WorkloadStatus {
    const { known } = workload;
    const before = known.revisions;
    workload.updateBudgets(this.#deps.account);
    const status = workload.evaluate(this.#evidence, this.#deps.clock.wallClock());
    if (known.revisions !== before) this.#recorder.markChanged(known.owner.namespace);
    const current = known.revisions.at(-1);
    if (current && current.hash !== before.at(-1)?.hash)
      this.#events.revisionChanged(known, current, status.vault);
    return status;
  }

  #setStatus(workload: TrackedWorkload, status: WorkloadStatus, now: number): void {
    const { known } = workload;
    const { progress: previous, hasCompleted } = known.status;
    workload.setStatus(status, now);
    const wasInProgress =
      previous.state === 'rolling' ||
      previous.state === 'stuck' ||
      (previous.state === 'waiting' && previous.reason === 'promotion');
    const isComplete = status.progress.state === 'current' && status.isComplete && !known.blocker;
    if (wasInProgress && isComplete && !hasCompleted) this.#events.rolloutCompleted(known);
  }
}
