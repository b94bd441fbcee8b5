import type { Remedy } from '../../shared/base/advice.ts';
import type { Clock } from '../../shared/base/clock.ts';
import { compact, interned } from '../../shared/base/compact.ts';
import { RecentMap } from '../../shared/kube/events/event-queue.ts';
import { type Owner, ownerKey } from '../../shared/kube/owner.ts';
import { type PodEvent, roleOf } from '../../shared/kube/pod-facts.ts';
import { Relist } from '../../shared/kube/relist.ts';
import type { Symptom } from '../../shared/wire/problems/starting-pods.ts';
import { failureProblem } from '../delivery/classify.ts';
import type { GrantSettings } from './granted-paths.ts';
import { InitImages } from './init-images.ts';
import { Logins } from './logins.ts';
import type { Replica } from './replica.ts';
import { asksForRollout, type RolloutPod, withGrants } from './rollout-pod.ts';
import { type StoredPod, storedPodOf } from './stored-pod.ts';
import type { WatchedPod } from './watched-pod.ts';

/** The store calls these after it has changed. */
export interface PodListener {
  changed?(pod: StoredPod, previous: StoredPod | undefined, facts: WatchedPod): void;
  removed?(pod: StoredPod): void;
  /** A list of all pods has ended. */
  listed?(): void;
}

interface StoreDeps {
  readonly clock: Clock;
  readonly settings: GrantSettings;
}

interface Replicas {
  /** By UID. */
  readonly all: Map<string, Replica>;
  /** The one that was seen last. The next one shares its labels and versions, if they are equal. */
  latest: Replica | undefined;
}

interface SharedFailure extends Required<Pick<StoredPod, 'failure'>> {
  readonly cause: Symptom;
}

const MAX_SHARED_FAILURES = 1_000;

/**
 * What is known of each pod that uses Vault, by UID and by workload. Every controller fills it from the watch, so that a
 * new leader can start at once.
 */
export class PodStore {
  readonly initImages: InitImages;
  readonly logins: Logins;
  /** What healing does about a missed or obsolete pod, by UID. Its delivery adds that to the pod's warning. */
  readonly remedies = new Map<string, Remedy | undefined>();
  readonly #deps: StoreDeps;
  readonly #pods = new Map<string, StoredPod>();
  /** By namespace, and then by `ownerKey`. */
  readonly #workloads = new Map<string, Map<string, Replicas>>();
  readonly #relist = new Relist(this.#pods);
  /** These come from a watch of their own, whose lists say nothing about the other pods. */
  readonly #clusterWriters = new Map<string, StoredPod>();
  readonly #relistOfWriters = new Relist(this.#clusterWriters);
  readonly #listeners = new Set<PodListener>();
  /** A CronJob can leave thousands of pods with one cause, so they share it, and it is put into words only once. */
  readonly #failures = new RecentMap<SharedFailure>(MAX_SHARED_FAILURES);
  #isListed = false;

  constructor(deps: StoreDeps) {
    this.#deps = deps;
    this.initImages = new InitImages(deps.clock, this);
    this.logins = new Logins(deps.clock, this);
    this.listen(this.initImages);
    this.listen(this.logins);
  }

  /** Whether all pods have been listed once. */
  get isListed(): boolean {
    return this.#isListed;
  }

  get(uid: string): StoredPod | undefined {
    return this.#clusterWriters.get(uid) ?? this.#pods.get(uid);
  }

  all(): MapIterator<StoredPod> {
    return this.#pods.values();
  }

  /** The pods of the cluster's writer, which `all` leaves out. */
  clusterWriters(): MapIterator<StoredPod> {
    return this.#clusterWriters.values();
  }

  /** The facts of the pods that wait for our container. */
  *starting(): Generator<WatchedPod> {
    for (const { starting } of this.#pods.values()) if (starting) yield starting;
  }

  /** The namespaces that have replicas. */
  namespaces(): Iterable<string> {
    return this.#workloads.keys();
  }

  replicasOf(owner: Owner): Replica[] {
    return [...(this.#workloads.get(owner.namespace)?.get(ownerKey(owner))?.all.values() ?? [])];
  }

  hasReplicas(owner: Owner): boolean {
    return this.#workloads.get(owner.namespace)?.has(ownerKey(owner)) === true;
  }

  rolloutPodsIn(namespace: string): RolloutPod[] {
    const workloads = [...(this.#workloads.get(namespace)?.values() ?? [])];
    return workloads.flatMap(({ all }) => [...all.values()].filter(asksForRollout));
  }

  listen(listener: PodListener): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Stores an event of the watch. Returns the events for those who keep a queue of their own: see `InitImages.correct`. */
  take(watched: PodEvent): PodEvent[] {
    const events: PodEvent[] = [];
    for (const event of this.initImages.correct(watched)) {
      this.#apply(event);
      events.push(event);
    }
    return events;
  }

  /** Stores an event of the watch of the cluster's writer. */
  takeClusterWriter(event: PodEvent): void {
    if (event.kind === 'pod') {
      const previous = this.#clusterWriters.get(event.facts.uid);
      const pod = storedPodOf(event.facts, undefined, previous);
      this.#clusterWriters.set(pod.uid, pod);
      for (const listener of this.#listeners) listener.changed?.(pod, previous, event.facts);
    }
    for (const uid of this.#relistOfWriters.take(event)) {
      const pod = this.#clusterWriters.get(uid);
      this.#clusterWriters.delete(uid);
      if (pod) for (const listener of this.#listeners) listener.removed?.(pod);
    }
  }

  #apply(event: PodEvent): void {
    if (event.kind === 'pod') this.#see(event.facts);
    if (event.kind === 'failed-earlier') this.#seeEarlierFailure(event.facts);
    const listed: PodEvent = event.kind === 'failed-earlier' ? { ...event, kind: 'pod' } : event;
    for (const uid of this.#relist.take(listed)) this.#remove(uid);
    if (event.kind !== 'sync-finished') return;
    this.#isListed = true;
    for (const listener of this.#listeners) listener.listed?.();
  }

  #see(facts: WatchedPod): void {
    if (!usesVault(facts)) return this.#remove(facts.uid);
    const previous = this.#pods.get(facts.uid);
    const replica = facts.replica && this.#completed(facts.replica, previous?.replica);
    this.#file(replica, previous?.replica);
    const pod = this.#withFailure(storedPodOf(facts, replica, previous), facts);
    this.#pods.set(pod.uid, pod);
    for (const listener of this.#listeners) listener.changed?.(pod, previous, facts);
  }

  /** The pod may have failed long ago, so it is only to be shown, and no listener hears of it. */
  #seeEarlierFailure(facts: WatchedPod): void {
    this.#remove(facts.uid);
    if (!usesVault(facts)) return;
    const pod = storedPodOf(facts, undefined, undefined);
    const shown = { ...pod, starting: undefined, variables: undefined };
    this.#pods.set(pod.uid, this.#withFailure(shown, facts));
  }

  #remove(uid: string): void {
    const pod = this.#pods.get(uid);
    if (pod === undefined) return;
    this.#pods.delete(uid);
    this.remedies.delete(uid);
    this.#file(undefined, pod.replica);
    for (const listener of this.#listeners) listener.removed?.(pod);
  }

  #completed(replica: Replica, previous: Replica | undefined): Replica {
    if (!asksForRollout(replica)) return replica;
    const { settings, clock } = this.#deps;
    const { owner, held } = replica;
    // After a restart of the pod's node, the init container runs again and writes a new report.
    const isSameReport =
      asksForRollout(previous) && previous.held?.deliveredAt === held?.deliveredAt;
    const pod = withGrants(replica, settings, isSameReport ? previous.reportSeenAt : clock.now());
    const latest = this.#workloads.get(owner.namespace)?.get(ownerKey(owner))?.latest;
    compact(pod, latest ?? previous);
    return pod;
  }

  /** Keeps the pods by workload. A pod that stays in its workload keeps its place there. */
  #file(replica: Replica | undefined, previous: Replica | undefined): void {
    if (previous && ownerKey(previous.owner) !== (replica && ownerKey(replica.owner)))
      this.#unfile(previous);
    if (replica === undefined) return;
    const { uid, owner } = replica;
    const workloads = this.#workloads.getOrInsertComputed(owner.namespace, () => new Map());
    const replicas = workloads.get(ownerKey(owner)) ?? { all: new Map(), latest: undefined };
    if (replicas.all.size === 0) workloads.set(interned(ownerKey(owner)), replicas);
    replicas.all.set(uid, replica);
    replicas.latest = replica;
  }

  #unfile({ uid, owner }: Replica): void {
    const workloads = this.#workloads.get(owner.namespace);
    const replicas = workloads?.get(ownerKey(owner));
    replicas?.all.delete(uid);
    if (replicas?.latest?.uid === uid) replicas.latest = undefined;
    if (replicas?.all.size === 0) workloads?.delete(ownerKey(owner));
    if (workloads?.size === 0) this.#workloads.delete(owner.namespace);
  }

  #withFailure(stored: StoredPod, facts: WatchedPod): StoredPod {
    const { state } = stored;
    if (state.kind !== 'failed' || state.cause === undefined) return stored;
    const { namespace, serviceAccount, approle, vaultRole, usesNamespaceRole = false } = facts;
    const pod = {
      namespace,
      serviceAccount,
      approle,
      usesNamespaceRole,
      ...(vaultRole && { vaultRole }),
    };
    const key = JSON.stringify([state.cause, pod]);
    const setup = this.#deps.settings.namespaceRoles;
    const shared = this.#failures.get(key) ?? {
      cause: state.cause,
      failure: failureProblem(state.cause, { setup, pod }),
    };
    this.#failures.set(key, shared);
    return { ...stored, state: { ...state, cause: shared.cause }, failure: shared.failure };
  }
}

function usesVault(pod: WatchedPod): boolean {
  const { initContainer, unserved, ourContainer, replica } = pod;
  return (roleOf(pod) ?? initContainer ?? unserved ?? ourContainer ?? replica) !== undefined;
}
