import { hash } from 'node:crypto';
import type { Clock } from '../../../shared/base/clock.ts';
import type { KubeError } from '../../../shared/kube/api/kube-error.ts';
import type { PodWatchReport } from '../../../shared/kube/follow-pods.ts';
import { isNewerVersion } from '../../../shared/kube/lease-api.ts';
import type { Unfitness } from '../election.ts';

/** Far more than an event takes to reach all controllers. */
const STANDSTILL_MS = 5_000;
/** A watch that is moving gets this long, because a controller that is short of CPU takes time to work through a burst. */
const LAG_MS = 30_000;
/** Longer than one request may take, and than a restart of the API server usually does. */
const UNREADABLE_MS = 20_000;
const STANDS_STILL = 'its watch of pods stands still';

/**
 * Whether this controller's watch of pods works. A watch that hangs looks like a quiet cluster, so only a comparison
 * can tell: another controller or a consistent read shows a change of a pod, and this watch doesn't deliver it.
 */
export class WatchProgress {
  /** The last change of a pod that this controller has seen, in its watch or in a list, for the others' `compare`. */
  lastChange: string | undefined;
  readonly #clock: Clock;
  readonly #scope: string;
  /** All changes up to this resource version have been received. */
  #position = '0';
  #movedAt = -Infinity;
  /** The first change that is known to exist, and has not been received. */
  #awaited: { readonly version: string; readonly since: number } | undefined;
  /** The last awaited change came too late. A watch with a constant lag delivers each change in the end. */
  #wasLate = false;
  /**
   * All pods were listed again while the watch was behind, as happens every few minutes in a busy cluster. That repairs
   * no watch, so it counts as behind until it delivers a change, or until this time, by which new comparisons can tell.
   */
  #doubtedUntil: number | undefined;
  /** When the first of a series of failed reads was sent. */
  #readsFailSince: number | undefined;
  /** Set once that series has lasted too long. */
  #readError: KubeError | undefined;
  /** The watch stands still for a reason that another leader would have too. At first, the pods have yet to be listed. */
  #isExcused = true;

  /** @param scope which pods it watches. During an update, another controller may watch others */
  constructor(clock: Clock, scope = '') {
    this.#clock = clock;
    this.#scope = hash('sha256', scope).slice(0, 12);
  }

  /** @param isChange false for a list or a bookmark, which each controller gets at its own time */
  advanced(version: string, isChange: boolean): void {
    const now = this.#clock.now();
    // An API server whose cache has stalled keeps sending bookmarks, all with the same version.
    if (version !== this.#position) this.#movedAt = now;
    this.#position = version;
    if (isChange) {
      this.lastChange = `${version} ${this.#scope}`;
      this.#doubtedUntil = undefined;
    }
    this.#isExcused = false;
    if (this.#awaited === undefined || !this.hasReached(this.#awaited.version)) return;
    this.#wasLate = now - this.#awaited.since >= LAG_MS;
    this.#awaited = undefined;
  }

  /** Each controller has to list the pods again at times. */
  take(report: PodWatchReport): void {
    if (report.kind === 'relisting') {
      if (this.#findLag() !== undefined) this.#doubtedUntil = this.#clock.now() + LAG_MS;
      this.#isExcused = true;
    }
    if (report.kind === 'recovered') this.#isExcused = false;
    if (report.kind === 'failing') this.#isExcused = isCommonToAll(report.error);
    if (this.#isExcused) [this.#awaited, this.#wasLate] = [undefined, false];
  }

  hasReached(version: string): boolean {
    return !isNewerVersion(version, this.#position);
  }

  /** Another controller has just seen a pod change. */
  compare(change: string): void {
    const [version = '', scope] = change.split(' ');
    if (scope === this.#scope) this.#await(version);
  }

  /**
   * The other controllers hear of the change too. Behind the same proxy, one that had yet to miss it would look fit, and
   * replace the leader in vain.
   * @param version the newest one that a watched pod has had, according to a list
   */
  expect(version: string): void {
    if (!this.hasReached(version)) this.lastChange = `${version} ${this.#scope}`;
    this.#await(version);
  }

  #await(version: string): void {
    if (this.#isExcused || this.#awaited !== undefined) return;
    if (this.hasReached(version)) this.#wasLate = false;
    else this.#awaited = { version, since: this.#clock.now() };
  }

  /** @param version that of all of etcd, according to a consistent read */
  readSucceeded(sentAt: number, version: string): void {
    [this.#readsFailSince, this.#readError] = [undefined, undefined];
    // After a restore of etcd, the awaited change no longer exists.
    const awaited = this.#awaited;
    if (awaited && awaited.since < sentAt && isNewerVersion(awaited.version, version))
      this.#awaited = undefined;
  }

  /** An API server that can't read pods from etcd can't report their changes either, although it keeps the watch open. */
  readFailed(sentAt: number, error: KubeError): void {
    this.#readsFailSince = isCommonToAll(error) ? undefined : (this.#readsFailSince ?? sentAt);
    const hasLasted = this.#clock.now() - (this.#readsFailSince ?? Infinity) >= UNREADABLE_MS;
    this.#readError = hasLasted ? error : undefined;
  }

  unfitness(): Unfitness | undefined {
    const detail = this.#findProblem();
    return detail === undefined ? undefined : { reason: 'watch', detail };
  }

  /** Whether the watch is behind, and the API server is able to list pods in its place. */
  needsLists(): boolean {
    return this.#readError === undefined && this.#findProblem() !== undefined;
  }

  #findProblem(): string | undefined {
    if (this.#readError) return `the API server doesn't list pods (${this.#readError.detail})`;
    const isDoubted = this.#doubtedUntil !== undefined && this.#clock.now() < this.#doubtedUntil;
    return this.#findLag() ?? (isDoubted ? STANDS_STILL : undefined);
  }

  #findLag(): string | undefined {
    const now = this.#clock.now();
    const { since = Infinity } = this.#awaited ?? {};
    if (now - Math.max(since, this.#movedAt) >= STANDSTILL_MS) return STANDS_STILL;
    if (!this.#wasLate && now - since < LAG_MS) return undefined;
    return `its watch of pods is more than ${LAG_MS / 1_000} s behind`;
  }
}

/** All controllers share the API server's load and their rights. */
function isCommonToAll({ kind }: KubeError): boolean {
  return kind === 'throttled' || kind === 'forbidden';
}
