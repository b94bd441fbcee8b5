/** When the leader reads which path in Vault, and how far it is behind. docs/adr/0037-one-schedule.md has the reasons. */

import type { Timing } from '../../../shared/base/clock.ts';
import { TokenBucket } from '../../../shared/base/token-bucket.ts';
import type { OldestCheck, OldestChecks } from '../../../shared/telemetry/metrics/oldest-checks.ts';
import type { GrantSettings } from '../../pods/granted-paths.ts';
import { CheckQueue } from './check-queue.ts';
import { isLeaseListPath } from './lease-list.ts';
import type { PolledPath } from './polled-path.ts';

export interface ScheduleDeps extends Timing {
  readonly settings: Pick<GrantSettings, 'rollouts'>;
  /** Takes a permit for one request, unless a quota of Vault leaves none. */
  readonly mayCheck: (path: string) => boolean;
}

type Subject = 'leases' | 'secrets';

/** What one namespace has asked for with the annotation `vault-refresh-at`. */
interface Requests {
  readonly waiting: Set<PolledPath>;
  readonly limit: TokenBucket;
}

/** Even in a small cluster, a new leader should not take a whole interval for its first round. */
const MIN_CHECKS_PER_SECOND = 9;
/** Requested checks come on top of the regular ones, so that they never delay another namespace. */
const MAX_REQUESTED_PER_SECOND = 5;
const REQUESTED_PER_NAMESPACE = { burst: 30, perSecond: 1 / 5 };
export const MAX_PATHS_PER_NAMESPACE = 1_000;
/** The times that the manual promises. Two intervals count instead, if that is longer. */
export const OVERDUE_AFTER_MS: Readonly<Record<Subject, number>> = {
  leases: 180_000,
  secrets: 300_000,
};
/** Checking a second early leaves time to patch the workload, so its rollout starts within one interval of the write. */
const EARLY_MS = 1_000;

/** It outlives a term, so that a leader whose Lease keeps lapsing still gets to every path. */
export class Schedule {
  readonly #deps: ScheduleDeps;
  readonly #paths = new Map<string, PolledPath>();
  readonly #queues = {
    leases: new CheckQueue<PolledPath>(),
    secrets: new CheckQueue<PolledPath>(),
  };
  /** By namespace, in the order of their turns. */
  readonly #requests = new Map<string, Requests>();
  #turn = 0;
  #lastBatchAt = 0;

  constructor(deps: ScheduleDeps) {
    this.#deps = deps;
  }

  get(path: string): PolledPath | undefined {
    return this.#paths.get(path);
  }

  namespaces(): string[] {
    return Object.values(this.#queues).flatMap((queue) => [...queue.namespaces()]);
  }

  /** A new term checks all paths, the oldest first. */
  beginTerm(): void {
    const { clock, settings } = this.#deps;
    const { intervalMs } = settings.rollouts;
    const awayMs = clock.now() - this.#lastBatchAt;
    this.#lastBatchAt = clock.now();
    for (const one of this.#paths.values()) {
      if (one.unsettledSince === undefined) one.dueAt = one.checkedAt;
      if (awayMs <= intervalMs) continue;
      // Another controller has led in the meantime. The result is too old to act on, but that time is no backlog.
      one.result = undefined;
      one.checkedAt += awayMs;
    }
  }

  /** A path that is already known keeps its result and its place. */
  setPaths(namespace: string, paths: readonly string[]): void {
    const checks = [...new Set(paths)]
      .slice(0, MAX_PATHS_PER_NAMESPACE)
      .map((path) => this.#paths.get(path) ?? this.#add(path));
    for (const [subject, queue] of Object.entries(this.#queues)) {
      const dropped = queue.set(
        namespace,
        checks.filter(({ path }) => subjectOf(path) === subject),
      );
      for (const { path } of dropped) this.#paths.delete(path);
    }
    const waiting = this.#requests.get(namespace)?.waiting;
    for (const unused of waiting?.difference(new Set(checks)) ?? []) waiting?.delete(unused);
    if (checks.length === 0) this.#requests.delete(namespace);
  }

  /** Has these paths read ahead of their time, and returns how many were not waiting for that yet. */
  request(namespace: string, paths: readonly string[]): number {
    const { burst, perSecond } = REQUESTED_PER_NAMESPACE;
    const requests = this.#requests.get(namespace) ?? {
      waiting: new Set(),
      limit: new TokenBucket(perSecond, burst),
    };
    this.#requests.set(namespace, requests);
    const before = requests.waiting.size;
    for (const one of paths.flatMap((path) => this.#paths.get(path) ?? []))
      requests.waiting.add(one);
    return requests.waiting.size - before;
  }

  /** Yields the checks of this second, each with the namespace that has requested it. Those that nothing takes stay due. */
  *batch(): Generator<[check: PolledPath, requestedBy?: string], undefined> {
    const { clock, settings } = this.#deps;
    const { intervalMs, maxChecksPerSecond } = settings.rollouts;
    const now = clock.now();
    this.#lastBatchAt = now;
    const needed = Math.ceil((1_000 * this.#paths.size) / Math.max(1_000, intervalMs - EARLY_MS));
    const rate = Math.min(Math.max(MIN_CHECKS_PER_SECOND, needed), maxChecksPerSecond);
    yield* this.#requested(now).take(MAX_REQUESTED_PER_SECOND);
    for (const check of this.#due(now).take(rate)) yield [check];
  }

  isOverdue({ path, checkedAt }: PolledPath): boolean {
    const { clock, settings } = this.#deps;
    const { intervalMs } = settings.rollouts;
    return clock.now() - checkedAt > Math.max(OVERDUE_AFTER_MS[subjectOf(path)], 2 * intervalMs);
  }

  oldestChecks(): OldestChecks {
    const now = this.#deps.clock.now();
    const oldest: Partial<Record<Subject, OldestCheck>> = {};
    for (const one of this.#paths.values()) {
      const [subject, ageMs] = [subjectOf(one.path), Math.max(0, now - one.checkedAt)];
      if (ageMs >= (oldest[subject]?.ageMs ?? 0))
        oldest[subject] = { ageMs, isOverdue: this.isOverdue(one) };
    }
    return oldest;
  }

  #add(path: string): PolledPath {
    // The random part shuffles the paths, so that leaders which each last only briefly don't all read the same ones.
    const now = this.#deps.clock.now() - this.#deps.random() * EARLY_MS;
    const added = { path, namespaces: [], result: undefined, dueAt: now, checkedAt: now };
    this.#paths.set(path, added);
    return added;
  }

  #take(check: PolledPath, now: number): boolean {
    if (!this.#deps.mayCheck(check.path)) return false;
    check.dueAt = now + Math.max(1, this.#deps.settings.rollouts.intervalMs - EARLY_MS);
    return true;
  }

  /** The orders take turns, so leases get half of the rate if they need it, however many secrets there are. */
  *#due(now: number): Generator<PolledPath, undefined> {
    const take = (check: PolledPath) => check.dueAt <= now && this.#take(check, now);
    const orders = Object.values(this.#queues).flatMap((queue) => [
      queue.byAge(take),
      queue.byTurns(take),
    ]);
    for (let exhausted = 0; exhausted < orders.length;) {
      const check = orders[this.#turn]?.next().value;
      this.#turn = (this.#turn + 1) % orders.length;
      exhausted = check ? 0 : exhausted + 1;
      if (check) yield check;
    }
  }

  *#requested(now: number): Generator<[PolledPath, string], undefined> {
    // An early read that finds the same version would count it as settled.
    const isReadable = ({ unsettledSince, dueAt }: PolledPath) =>
      unsettledSince === undefined || dueAt <= now;
    const taken = new Set<PolledPath>();
    for (const [namespace, requests] of this.#requests) {
      const { waiting, limit } = requests;
      const check = limit.allowsAt(now) <= now && waiting.values().find(isReadable);
      if (!check || taken.has(check) || !this.#take(check, now)) continue;
      limit.take(now);
      waiting.delete(check);
      taken.add(check);
      // This moves the namespace to the end, where the loop reaches it again.
      this.#requests.delete(namespace);
      this.#requests.set(namespace, requests);
      yield [check, namespace];
    }
  }
}

function subjectOf(path: string): Subject {
  return isLeaseListPath(path) ? 'leases' : 'secrets';
}
