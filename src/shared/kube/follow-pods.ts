import { inBackground } from '../base/background.ts';
import { backoffDelay } from '../base/backoff.ts';
import { pause, type Timing } from '../base/clock.ts';
import type { WatchedNamespaces } from '../base/pattern.ts';
import type { Pod } from '../wire/kubernetes.ts';
import { asKubeError, type KubeError } from './api/kube-error.ts';
import { CatchUp } from './catch-up.ts';
import {
  brokenWatch,
  type Collection,
  listPage,
  type Page,
  type WatchEvent,
  watchOnce,
} from './list-watch.ts';
import type { PodEvent, PodFacts } from './pod-facts.ts';
import { Retries, type RetryPolicy, type RetryReport } from './retries.ts';

/** For logs, metrics and readiness. */
export type PodWatchReport =
  | (RetryReport & { readonly verb: 'list' | 'watch' })
  /** A watch ended and will be resumed. */
  | { readonly kind: 'watch-ended'; readonly error: KubeError | undefined }
  /** The watch cannot be resumed, so all pods are listed again. */
  | { readonly kind: 'relisting'; readonly error: KubeError }
  /** All pods have been listed. */
  | { readonly kind: 'synced'; readonly pods: number; readonly ms: number };

interface Deps extends Timing {
  readonly pods: Collection<PodFacts>;
  /** Pods per page. */
  readonly pageLimit?: number;
  readonly sink: (event: PodEvent) => void;
  readonly report: (report: PodWatchReport) => void;
  /** All changes up to this resource version have been received. `isChange`: it is that of a pod. */
  readonly onPosition?: (version: string, isChange: boolean) => void;
}

/** Pending pods are listed first, because they may be waiting for a credential. */
const PENDING = 'status.phase=Pending';
const REST = 'status.phase!=Pending,status.phase!=Succeeded';
const PAGE_LIMIT = 500;
const RETRY: RetryPolicy = {
  backoff: { baseMs: 200, capMs: 5_000 },
  slowBackoff: { baseMs: 2_000, capMs: 30_000 },
};
/** A watch that ends sooner than this counts as failed. */
const SHORT_WATCH_MS = 5_000;
/** An API server that was restored from a backup sends no events for a version from its future. */
const SILENT_WATCHES_BEFORE_RELIST = 3;

export interface PodWatch extends Disposable {
  /** Resumes the watch on a new connection, which may lead to another API server. */
  reconnect(): void;
  /**
   * Reports the starting pods from a list, for a watch that is behind. Does nothing while all pods are being listed.
   * @returns how long the list took (ms)
   * @throws KubeError
   */
  catchUp(): Promise<number>;
}

/** Lists and watches pods until it is disposed of, and retries after every error. */
export function followPods(deps: Deps): PodWatch {
  const follower = new PodFollower(deps);
  return {
    ...inBackground((signal) => follower.run(signal)),
    reconnect: () => follower.reconnect(),
    catchUp: () => follower.catchUp(),
  };
}

/** One list of all pods, and the watch that continues it. */
interface Sync {
  /** All changes up to this resource version have been received. */
  position: string;
  /** Pods that the watch has reported during the list, which may have an older state of them. */
  seenByWatch: Set<string> | undefined;
  listed: number;
  readonly catchUp: CatchUp;
  readonly startedAt: number;
  readonly signal: AbortSignal;
}

interface FirstPage extends Page {
  readonly pods: PodFacts[];
}

class PodFollower {
  readonly #deps: Deps;
  readonly #limit: string;
  readonly #lists: Retries;
  readonly #watches: Retries;
  /** Both count consecutive ones. */
  #failedSyncs = 0;
  #silentWatches = 0;
  /** A server need not send bookmarks. */
  #hasBookmarks = false;
  #interrupt: AbortController | undefined;
  #sync: Sync | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#limit = String(deps.pageLimit ?? PAGE_LIMIT);
    this.#lists = new Retries(RETRY, deps, (one) => deps.report({ ...one, verb: 'list' }));
    this.#watches = new Retries(RETRY, deps, (one) => deps.report({ ...one, verb: 'watch' }));
  }

  /**
   * The watch starts at the version of the first page. The other pods are listed at a version that
   * the watch has reached, without those that it has reported already. So no pod is missed, and no
   * old state follows a newer one.
   */
  async run(stop: AbortSignal): Promise<never> {
    const { clock, sink, report } = this.#deps;
    for (;;) {
      const startedAt = clock.now();
      sink({ kind: 'sync-started' });
      await this.#backOff(this.#failedSyncs - 1, stop);
      const first = await this.#firstPage(stop);
      this.#deps.onPosition?.(first.version, false);
      const end = new AbortController();
      const sync = this.#newSync(first.version, startedAt, AbortSignal.any([stop, end.signal]));
      this.#sync = sync;
      try {
        await Promise.all([this.#listAll(sync, first), this.#watch(sync)]);
      } catch (error) {
        end.abort();
        stop.throwIfAborted();
        this.#failedSyncs += 1;
        report({ kind: 'relisting', error: asKubeError(error) });
      }
    }
  }

  reconnect(): void {
    this.#interrupt?.abort(brokenWatch(this.#deps.pods, 'the watch is behind'));
  }

  async catchUp(): Promise<number> {
    const sync = this.#sync;
    if (sync === undefined || sync.seenByWatch !== undefined) return 0;
    try {
      sync.signal.throwIfAborted();
      return await sync.catchUp.run();
    } catch (error) {
      if (sync.signal.aborted) return 0;
      throw error;
    }
  }

  #newSync(position: string, startedAt: number, signal: AbortSignal): Sync {
    const { pods, clock } = this.#deps;
    const catchUp = new CatchUp({
      clock,
      pods,
      podsIn: (name) => ({ ...pods, path: podScope({ kind: 'one', name }).path }),
      pageLimit: this.#limit,
      position: () => sync.position,
      emit: (event) => this.#emit(sync, event),
      signal,
    });
    const sync: Sync = { position, seenByWatch: new Set(), listed: 0, catchUp, startedAt, signal };
    return sync;
  }

  /** Its pods wait for its end: if it failed halfway, no watch would report their deletion. */
  async #firstPage(signal: AbortSignal): Promise<FirstPage> {
    const query = { fieldSelector: PENDING, limit: this.#limit };
    for (;;) {
      try {
        const pods: PodFacts[] = [];
        const page = await listPage(this.#deps.pods, query, (pod) => pods.push(pod), signal);
        this.#lists.succeeded();
        return { ...page, pods };
      } catch (error) {
        await this.#lists.pauseAfter(asKubeError(error), signal);
      }
    }
  }

  async #listAll(sync: Sync, first: FirstPage): Promise<void> {
    const { clock, report } = this.#deps;
    // Emptied, because the page stays in memory for as long as the watch lasts.
    for (const pod of first.pods.splice(0)) this.#emitListed(sync, pod);
    if (first.continueToken !== undefined) await this.#list(sync, PENDING, first.continueToken);
    this.#emit(sync, { kind: 'pending-listed' });
    await this.#list(sync, REST, undefined);
    sync.seenByWatch = undefined;
    this.#emit(sync, { kind: 'sync-finished' });
    report({ kind: 'synced', pods: sync.listed, ms: clock.now() - sync.startedAt });
  }

  /**
   * Lists page by page. If a continue token expires, it starts again at the watch's position.
   * @throws KubeError if that position has expired, too
   */
  async #list(sync: Sync, fieldSelector: string, from: string | undefined): Promise<void> {
    const emit = (pod: PodFacts) => this.#emitListed(sync, pod);
    let continueToken = from;
    let restarts = 0;
    for (;;) {
      const place =
        continueToken === undefined
          ? { resourceVersion: sync.position, resourceVersionMatch: 'Exact' }
          : { continue: continueToken };
      try {
        const query = { fieldSelector, limit: this.#limit, ...place };
        const page = await listPage(this.#deps.pods, query, emit, sync.signal);
        this.#lists.succeeded();
        if (page.continueToken === undefined) return;
        continueToken = page.continueToken;
      } catch (thrown) {
        const error = asKubeError(thrown);
        if (isExpiredVersion(error)) {
          if (continueToken === undefined) throw error;
          continueToken = undefined;
          // Pages succeed between restarts, so these need a backoff of their own.
          await this.#backOff(restarts, sync.signal);
          restarts += 1;
        }
        await this.#lists.pauseAfter(error, sync.signal);
      }
    }
  }

  /**
   * Watches, and resumes the watch whenever it ends.
   * @throws KubeError when that has become impossible
   */
  async #watch(sync: Sync): Promise<never> {
    const { pods, clock, random, report } = this.#deps;
    this.#watches.resetBackoff();
    for (;;) {
      const openedAt = clock.now();
      let hasEvents = false;
      let hasPods = false;
      let isProven = false;
      this.#interrupt = new AbortController();
      const watch = {
        interrupt: this.#interrupt.signal,
        clock,
        random,
        version: sync.position,
        provenAfterMs: SHORT_WATCH_MS,
        onProven: () => {
          isProven = true;
          this.#watches.reportRecovery();
        },
        onEvent: (event: WatchEvent<PodFacts>) => {
          hasEvents = true;
          hasPods ||= event.object !== undefined;
          this.#emitWatched(sync, event);
        },
      };
      const { error, wasSilent } = await watchOnce(pods, watch, sync.signal);
      report({ kind: 'watch-ended', error });
      if (sync.catchUp.isTooFarAhead) throw brokenWatch(pods, 'the watch has missed too many pods');
      if (watch.interrupt.aborted) continue;
      const hasLasted = clock.now() - openedAt >= SHORT_WATCH_MS;
      if (hasLasted) this.#failedSyncs = 0;
      if (hasLasted || hasPods) this.#watches.resetBackoff();
      if (error !== undefined && isExpiredVersion(error)) throw error;
      const endedAsUsual = hasLasted && error === undefined;
      if (wasSilent || (endedAsUsual && this.#hasBookmarks && !hasEvents)) this.#countSilentWatch();
      if (endedAsUsual) continue;
      // Load balancers cut connections that work. It is a failure only if the next watch fails, too.
      const wasCut = isProven && error?.kind === 'unreachable';
      const endedAtOnce = hasPods ? undefined : brokenWatch(pods, 'the watch ended immediately');
      await this.#watches.pauseAfter(wasCut ? undefined : (error ?? endedAtOnce), sync.signal);
    }
  }

  /** @throws KubeError if it is time to list all pods again */
  #countSilentWatch(): void {
    if (++this.#silentWatches >= SILENT_WATCHES_BEFORE_RELIST) {
      this.#silentWatches = 0;
      const why = `${SILENT_WATCHES_BEFORE_RELIST} watches in a row had no events, not even bookmarks`;
      throw brokenWatch(this.#deps.pods, why);
    }
  }

  #emitListed(sync: Sync, facts: PodFacts): void {
    if (sync.seenByWatch?.has(facts.uid)) return;
    sync.listed += 1;
    this.#emit(sync, { kind: facts.phase === 'Failed' ? 'failed-earlier' : 'pod', facts });
  }

  #emitWatched(sync: Sync, { type, version, object: facts }: WatchEvent<PodFacts>): void {
    sync.position = version;
    this.#deps.onPosition?.(version, type !== 'BOOKMARK');
    this.#hasBookmarks ||= type === 'BOOKMARK';
    this.#silentWatches = 0;
    this.#watches.reportRecovery();
    if (facts === undefined) return;
    const { uid } = facts;
    sync.seenByWatch?.add(uid);
    const event: PodEvent = type === 'DELETED' ? { kind: 'gone', uid } : { kind: 'pod', facts };
    if (!sync.catchUp.isOutdated(event, version)) this.#emit(sync, event);
    sync.catchUp.forgetIfOvertaken();
  }

  /** A sync that has ended must not add to the next one. */
  #emit(sync: Sync, event: PodEvent): void {
    sync.signal.throwIfAborted();
    sync.catchUp.note(event);
    this.#deps.sink(event);
  }

  async #backOff(failures: number, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    if (failures > 0) await pause(clock, backoffDelay(RETRY.backoff, failures, random()), signal);
  }
}

/** The server no longer has this resource version, so retrying the same request does not help. */
export function isExpiredVersion(error: KubeError): boolean {
  return error.kind === 'gone' || error.kind === 'rejected';
}

/** The pods in `scope` that match the label selector, each reduced by `keep` to save memory. */
export function createPodsApi<T>(
  client: Collection<T>['client'],
  { path, includes, rbacRule }: PodScope,
  labelSelector: string | undefined,
  keep: (pod: Pod) => T | undefined,
): Collection<T, Pod> {
  const selectors = labelSelector === undefined ? {} : { labelSelector };
  const decode = (pod: Pod) => (includes(pod.metadata?.namespace ?? '') ? keep(pod) : undefined);
  // kube-apiserver ends requests after 60 s as well.
  return { client, name: 'pods', path, selectors, decode, rbacRule, listDeadlineMs: 60_000 };
}

/** Which pods to request, and which of them to keep. */
export interface PodScope {
  /** The API path to list and watch. */
  readonly path: string;
  includes(namespace: string): boolean;
  /** For errors about missing permissions. */
  readonly rbacRule: string;
}

const RULE = '{apiGroups: [""], resources: [pods], verbs: [list, watch]}';

/**
 * A single namespace needs only a Role. A pattern needs a ClusterRole: all pods are requested and
 * then filtered.
 */
export function podScope(watched: WatchedNamespaces): PodScope {
  if (watched.kind === 'one') {
    return {
      path: `/api/v1/namespaces/${encodeURIComponent(watched.name)}/pods`,
      includes: (namespace) => namespace === watched.name,
      rbacRule: `a Role in namespace ${watched.name} with ${RULE}`,
    };
  }
  return {
    path: '/api/v1/pods',
    includes: (namespace) => watched.regex.test(namespace),
    rbacRule: `a ClusterRole with ${RULE}`,
  };
}
