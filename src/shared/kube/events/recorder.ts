import { inBackground, Sleeper } from '../../base/background.ts';
import type { Cancel, Timing } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { TokenBucket } from '../../base/token-bucket.ts';
import { asKubeError, type KubeError } from '../api/kube-error.ts';
import { Retries, type RetryPolicy } from '../retries.ts';
import {
  EVENT_RANK,
  EventQueue,
  MAX_QUEUED_PODS,
  type QueuedEvent,
  RecentMap,
} from './event-queue.ts';
import {
  type CompactNotice,
  compacted,
  EVENTS_RBAC_RULE,
  type EventsApi,
  type KnownEvent,
  newEvent,
  type PodNotice,
  writeEvent,
} from './events-api.ts';
import { WRITES_PER_SECOND } from './rates.ts';
import type { EventType } from './reasons.ts';

interface RecorderDeps extends EventsApi, Timing {
  readonly logger: Logger;
}

const EACH_POD = { perSecond: 1 / 60, burst: 15 };
/**
 * With more Normal Events than this in the queue, deliveries have priority: one is written each
 * QUIET_MS, until no new one has arrived for QUIET_MS.
 */
const BACKLOG = 20;
const QUIET_MS = 1_000;
const PATIENCE_MS = 5_000;
/** How long a namespace is skipped after a 403. */
const FORBIDDEN_MS = 600_000;
const RETRY: RetryPolicy = { backoff: { baseMs: 1_000, capMs: 60_000 } };
const MAX_ATTEMPTS = 12;
const MAX_REMEMBERED = 4_096;
const REPORT_DROPS_AFTER_MS = 60_000;
/** Requests at a time while the controller stops. Before that, there is only one. */
const FINISHING_WRITES = 16;

/** Writes notices as Events in the background. A repeated notice raises the count of its Event. */
export class EventRecorder {
  readonly #deps: RecorderDeps;
  readonly #sleeper: Sleeper;
  readonly #running: Disposable;
  readonly #queue = new EventQueue();
  readonly #rate = new TokenBucket(WRITES_PER_SECOND, WRITES_PER_SECOND);
  readonly #events = new RecentMap<KnownEvent>(MAX_REMEMBERED);
  readonly #pods = new RecentMap<{ rate: TokenBucket; type: EventType }>(MAX_REMEMBERED);
  /** The pods whose last Event may be a warning. */
  readonly #warned = new RecentMap<true>(MAX_QUEUED_PODS);
  readonly #forbiddenUntil = new RecentMap<number>(MAX_REMEMBERED);
  readonly #lastNormal = { noticedAt: -Infinity, writtenAt: -Infinity };
  #created = 0;
  #dropped = { normal: 0, warning: 0 };
  #cancelDropReport: Cancel | undefined;
  #finishing: { readonly since: number; readonly done: () => void } | undefined;

  constructor(deps: RecorderDeps) {
    this.#deps = deps;
    this.#sleeper = new Sleeper(deps.clock);
    this.#running = inBackground((signal) => this.#run(signal));
  }

  /** Returns at once and never throws. */
  write(given: PodNotice): void {
    const notice = compacted(given);
    const { pod, reason, topic, type, urgency } = notice;
    const now = this.#deps.clock.now();
    if (this.#isForbidden(notice, now)) return;
    const dropPatient = () =>
      this.#queue.remove(pod.uid, (entry) => entry.notice.urgency === 'patient');
    if (type === 'Normal') {
      dropPatient();
      this.#lastNormal.noticedAt = now;
    }
    const key = `${pod.uid} ${reason} ${topic}`;
    if (!this.#tryAccept(key, notice, now)) {
      const event = this.#events.get(key);
      if (event === undefined) this.#countDropped(notice);
      else event.count += 1;
      return;
    }
    if (reason === 'VaultSecretFailed' && urgency === 'usual') dropPatient();
    const dueAt = urgency === 'patient' ? now + PATIENCE_MS : -Infinity;
    const at = this.#deps.clock.wallClock();
    const rank = this.#rankOf(notice);
    const entry = { key, notice, firstAt: at, at, dueAt, count: 1, attempts: 0, rank };
    for (const dropped of this.#queue.add(entry)) this.#countDropped(dropped.notice);
    // Behind a backlog, the loop already waits for the right time.
    if (!this.#isInBacklog(rank)) this.#sleeper.wake();
  }

  /**
   * Writes the queue without a rate limit, because the next leader does not know these Events. What
   * is delayed stays unwritten. Resolves when that is done, or after `withinMs`.
   */
  async finish(withinMs: number): Promise<void> {
    const { clock } = this.#deps;
    const { promise, resolve: done } = Promise.withResolvers<void>();
    const cancel = clock.callAt(clock.now() + withinMs, done);
    this.#finishing = { since: clock.now(), done };
    this.#sleeper.wake();
    await promise;
    cancel();
  }

  /** Aborts the requests in flight. Nothing is written after it. */
  stop(): void {
    this.#running[Symbol.dispose]();
    this.#cancelDropReport?.();
  }

  /** Charges the notice to the rate limit of its pod. Returns false if the notice is over the limit. */
  #tryAccept(key: string, { pod, type, urgency }: CompactNotice, now: number): boolean {
    const last = this.#pods.get(pod.uid);
    const rate = last?.rate ?? new TokenBucket(EACH_POD.perSecond, EACH_POD.burst);
    this.#pods.set(pod.uid, { rate, type });
    if (urgency === 'urgent' && !this.#events.has(key)) return true;
    if (this.#queue.entriesOf(pod.uid).some((entry) => entry.key === key)) return true;
    // A change between failure and success always passes, so that the last Event is true.
    if (rate.allowsAt(now) > now) return type !== last?.type;
    rate.take(now);
    return true;
  }

  #rankOf({ pod, type, urgency }: CompactNotice): number {
    if (type === 'Warning' || urgency === 'urgent') return EVENT_RANK[urgency];
    const willWarn = this.#queue.entriesOf(pod.uid).some(({ notice }) => notice.type === 'Warning');
    return willWarn || this.#warned.has(pod.uid) ? EVENT_RANK.correction : EVENT_RANK.normal;
  }

  async #run(signal: AbortSignal): Promise<never> {
    const { logger } = this.#deps;
    const retries = new Retries(RETRY, this.#deps, (report) => {
      if (report.kind === 'recovered') return logger.info({}, 'can write Events again');
      const { error, retryInMs } = report;
      logger.warn({ error, retryInMs }, `cannot write Events: ${error.message}`);
    });
    for (;;) {
      const { entries, nextAt } = this.#takeDue();
      if (entries.length === 0) {
        this.#finishing?.done();
        await this.#sleeper.until(nextAt, signal);
        continue;
      }
      const errors = await Promise.all(entries.map((entry) => this.#send(entry, signal)));
      if (errors.includes(undefined)) retries.succeeded();
      else await retries.pauseAfter(errors[0], signal);
    }
  }

  /** Takes what may be written now, at most one entry of each pod. */
  #takeDue(): { readonly entries: readonly QueuedEvent[]; readonly nextAt: number } {
    const now = this.#deps.clock.now();
    const dueBy = this.#finishing?.since ?? now;
    const entries: QueuedEvent[] = [];
    const taken = new Set<string>();
    while (entries.length < (this.#finishing ? FINISHING_WRITES : 1)) {
      const pod = this.#queue.next(dueBy, taken);
      if (pod === undefined) break;
      const [entry] = pod.entries;
      if (this.#finishing && entry.dueAt > dueBy) break;
      const nextAt = Math.max(entry.dueAt, this.#allowedAt(pod.rank, now));
      if (nextAt > now) return { entries, nextAt };
      this.#queue.remove(pod.uid, (one) => one === entry);
      if (this.#isForbidden(entry.notice, now)) continue;
      if (pod.rank !== EVENT_RANK.urgent) this.#rate.take(now);
      if (pod.rank === EVENT_RANK.normal) this.#lastNormal.writtenAt = now;
      entries.push(entry);
      taken.add(pod.uid);
    }
    return { entries, nextAt: Infinity };
  }

  #allowedAt(rank: number, now: number): number {
    if (rank === EVENT_RANK.urgent || this.#finishing) return now;
    const { noticedAt, writtenAt } = this.#lastNormal;
    const quietAt = this.#isInBacklog(rank) ? Math.min(noticedAt, writtenAt) + QUIET_MS : now;
    return Math.max(quietAt, this.#rate.allowsAt(now));
  }

  #isInBacklog(rank: number): boolean {
    return rank === EVENT_RANK.normal && this.#queue.podsOfRank(rank) > BACKLOG;
  }

  /** Returns the error if the API server does not work. A refusal shows that it does. */
  async #send(entry: QueuedEvent, signal: AbortSignal): Promise<KubeError | undefined> {
    const { key, notice } = entry;
    const { uid, namespace } = notice.pod;
    const { random } = this.#deps;
    const event = this.#events.get(key) ?? newEvent(entry, this.#created++, random());
    this.#events.set(key, event);
    event.count += entry.count;
    entry.count = 0;
    if (notice.type === 'Warning') this.#warned.set(uid, true);
    try {
      await writeEvent(this.#deps, event, entry, signal);
    } catch (thrown) {
      const error = asKubeError(thrown);
      const isTemporary = error.retryable || error.kind === 'unauthorized';
      if (!isTemporary) this.#refused(notice, error);
      else if (++entry.attempts < MAX_ATTEMPTS) this.#queue.putBack(entry);
      else this.#countDropped(notice);
      return isTemporary ? error : undefined;
    }
    if (notice.type === 'Normal') this.#warned.delete(uid);
    if (this.#forbiddenUntil.has(namespace)) {
      // If one namespace allows Events again, the others probably do, too.
      this.#forbiddenUntil.clear();
      this.#deps.logger.info({}, 'the controller may write Events again');
    }
    return undefined;
  }

  #refused(notice: CompactNotice, error: KubeError): void {
    const { clock, logger } = this.#deps;
    if (error.kind !== 'forbidden' || error.reason === 'namespace-terminating') {
      this.#countDropped(notice);
      return logger.debug({ error }, 'the API server refused an Event');
    }
    const retryInMs = FORBIDDEN_MS;
    if (this.#forbiddenUntil.size === 0) {
      const remedy = `grant the controller's service account the rule ${EVENTS_RBAC_RULE}`;
      const message = `the controller has no permission to write Events; pods get their credentials without them: ${error.detail}`;
      logger.warn({ error, retryInMs, remedy }, message);
    }
    this.#forbiddenUntil.set(notice.pod.namespace, clock.now() + retryInMs);
  }

  #isForbidden({ pod }: CompactNotice, now: number): boolean {
    return (this.#forbiddenUntil.get(pod.namespace) ?? now) > now;
  }

  #countDropped({ type }: CompactNotice): void {
    const { clock, logger } = this.#deps;
    this.#dropped[type === 'Normal' ? 'normal' : 'warning'] += 1;
    this.#cancelDropReport ??= clock.callAt(clock.now() + REPORT_DROPS_AFTER_MS, () => {
      const message = 'some Events were not written: there were too many, or they were refused';
      const { normal, warning } = this.#dropped;
      logger.info({ normal, warning }, message);
      this.#dropped = { normal: 0, warning: 0 };
      this.#cancelDropReport = undefined;
    });
  }
}
