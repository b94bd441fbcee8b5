import { FairQueue } from '../../shared/base/fair-queue.ts';
import type { OldestCheck } from '../../shared/telemetry/metrics/oldest-checks.ts';
import type { PodIdentity } from '../pods/running-pod.ts';

/** The shortest time between two routine polls of one sidecar. */
const POLL_INTERVAL_MS = 30_000;
/**
 * Each group of sidecars has its own limit, so that no group can starve another. The limit for healthy sidecars is the
 * lowest, because their polls never stop and each costs the leader a TLS handshake
 * (docs/adr/0025-stale-secrets.md).
 */
const POLLS_PER_SECOND = { urgent: 20, unhealthy: 20, new: 10, healthy: 10 };
/** Leaves room for a lapse of the term, and for sidecars that are slow to answer. */
const GRACE_MS = 60_000;

/** Decides which sidecars the leader polls next. */
export class PollSchedule {
  /** Namespaces take turns here, because anyone who may write Events in a namespace can request urgent polls. */
  readonly #urgent = new FairQueue<PodIdentity>();
  /** These two maps hold the time of the last poll by pod UID, oldest first. */
  readonly #unhealthy = new Map<string, number>();
  readonly #healthy = new Map<string, number>();
  /** These two hold since when a sidecar has waited for its first poll. A new one has started under this leader. */
  readonly #firstRound = new Map<string, number>();
  readonly #new = new Map<string, number>();
  readonly #groups = [this.#firstRound, this.#new, this.#unhealthy, this.#healthy];

  /** The number of sidecars that were running when this leader took over, and that it has not polled yet. */
  get leftInFirstRound(): number {
    return this.#firstRound.size;
  }

  get size(): number {
    return this.#groups.reduce((sum, { size }) => sum + size, 0);
  }

  /**
   * A round takes longer with each sidecar, and no setting changes that. So a poll is overdue only if the leader keeps
   * less than half of its pace. Undefined without sidecars.
   */
  oldestCheck(now: number): OldestCheck | undefined {
    if (this.size === 0) return undefined;
    const ageMs =
      now - Math.min(...this.#groups.map((group) => group.values().next().value ?? now));
    const roundMs = Math.max(POLL_INTERVAL_MS, (this.size / POLLS_PER_SECOND.healthy) * 1_000);
    return { ageMs, isOverdue: ageMs > 2 * roundMs + GRACE_MS };
  }

  isNotYetPolled(uid: string): boolean {
    return this.#firstRound.has(uid) || this.#new.has(uid);
  }

  /** Counts every sidecar as not yet polled. Those that the schedule already has keep their order. */
  startFirstRound(uids: readonly string[], now: number): void {
    const known = this.#groups.flatMap((group) => [...group.keys()]);
    for (const group of this.#groups) group.clear();
    for (const uid of [...known, ...uids]) this.#firstRound.set(uid, now);
  }

  /** A sidecar that the schedule already has keeps its place. */
  add({ uid }: PodIdentity, now: number): void {
    if (!this.#groups.some((group) => group.has(uid))) this.#new.set(uid, now);
  }

  /** Requests a poll ahead of the routine ones, because there is a sign that the sidecar's problems have changed. */
  pollSoon(pod: PodIdentity): void {
    this.#urgent.add(pod);
  }

  /** Moves the sidecar to the end of the healthy or the unhealthy group. */
  markPolled({ uid }: PodIdentity, isUnhealthy: boolean, now: number): void {
    this.#removeFromGroups(uid);
    (isUnhealthy ? this.#unhealthy : this.#healthy).set(uid, now);
  }

  remove(pod: PodIdentity): void {
    this.#removeFromGroups(pod.uid);
    this.#urgent.remove(pod);
  }

  /** Returns the UIDs of the pods to poll in this second. A routine poll stays due until `markPolled` is called. */
  takeBatch(now: number, isInFlight: (uid: string) => boolean): Set<string> {
    const batch = new Set<string>();
    for (let taken = 0; taken < POLLS_PER_SECOND.urgent; taken += 1) {
      const pod = this.#urgent.take(() => true);
      if (pod !== undefined) batch.add(pod.uid);
    }
    /** Returns the unused part of the limit. */
    const addUpTo = (limit: number, uids: Iterable<string>) => {
      const maxSize = batch.size + limit;
      for (const uid of uids) {
        if (batch.size === maxSize) break;
        if (!isInFlight(uid)) batch.add(uid);
      }
      return maxSize - batch.size;
    };
    addUpTo(POLLS_PER_SECOND.unhealthy, dueForPoll(this.#unhealthy, now));
    addUpTo(POLLS_PER_SECOND.new, this.#new.keys());
    const unused = addUpTo(POLLS_PER_SECOND.healthy, this.#firstRound.keys());
    addUpTo(unused, dueForPoll(this.#healthy, now));
    return batch;
  }

  #removeFromGroups(uid: string): void {
    for (const group of this.#groups) group.delete(uid);
  }
}

function* dueForPoll(group: ReadonlyMap<string, number>, now: number): Generator<string> {
  for (const [uid, polledAt] of group) {
    if (polledAt + POLL_INTERVAL_MS > now) return;
    yield uid;
  }
}
