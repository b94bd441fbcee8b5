import type { Cancel } from '../../../src/shared/base/clock.ts';
import { expired, type Status } from './api-error.ts';
import { apiVersionOf, type Kind } from './kinds.ts';
import type { KubeObject } from './object.ts';
import { type Matcher, matcherOf, type Selectors } from './selectors.ts';
import type { Change } from './store.ts';
import type { Tools } from './write.ts';

export interface WatchQuery extends Selectors {
  readonly namespace?: string;
  /** Empty or `0`: everything there is first, as ADDED. */
  readonly resourceVersion?: string;
  readonly allowWatchBookmarks?: boolean;
  /** Absent or 0: half an hour to an hour. */
  readonly timeoutSeconds?: number;
}

export type WatchEvent =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED'; readonly object: KubeObject }
  | { readonly type: 'BOOKMARK'; readonly object: object }
  | { readonly type: 'ERROR'; readonly object: Status };

export interface Watcher {
  event(event: WatchEvent): void;
  /** The server has ended the watch: in good order, or by breaking its connection. */
  end(how: 'closed' | 'broken'): void;
}

/** How a test ends running watches: in good order, by broken connections, or with a 410 event first. */
export type WatchEnd = 'closed' | 'broken' | 'expired';

/** As the real API server's: about once a minute, and two seconds before the timeout. */
const BOOKMARK_EVERY_MS = 60_000;
const BOOKMARK_BEFORE_END_MS = 2_000;
/** Without `timeoutSeconds`: once to twice this. */
const MIN_DEFAULT_TIMEOUT_MS = 30 * 60_000;
const INITIAL_EVENTS_END = { annotations: { 'k8s.io/initial-events-end': 'true' } };

/** The functions that end the running watches. */
export type Watches = Set<(how: WatchEnd) => void>;

/** Events come within the call that causes them. Returns what ends the watch. */
export function watch(tools: Tools, kind: Kind, query: WatchQuery, watcher: Watcher): Cancel {
  const { store, clock, random, watches } = tools;
  const matches = matcherOf(kind, query.namespace ?? '', query);
  const from = Number(query.resourceVersion ?? 0);
  const after = Math.max(store.version, from);
  const hear = (change: Change) => change.version > after && pass(change, kind, matches, watcher);
  const timers: Cancel[] = [];
  const stop = () => {
    watches.delete(end);
    store.listeners.delete(hear);
    for (const cancel of timers) cancel();
  };
  const end = (how: WatchEnd) => {
    stop();
    const tooOld = `too old resource version: ${from} (${store.version})`;
    if (how === 'expired') watcher.event({ type: 'ERROR', object: expired(tooOld).status });
    watcher.end(how === 'broken' ? 'broken' : 'closed');
  };
  const bookmark = (more?: object) => {
    const metadata = { resourceVersion: String(store.version), ...more };
    const object = { kind: kind.kind, apiVersion: apiVersionOf(kind), metadata };
    if (query.allowWatchBookmarks) watcher.event({ type: 'BOOKMARK', object });
  };

  const missed = from === 0 ? [] : store.changesSince(from);
  if (missed === undefined) {
    end('expired');
    return stop;
  }
  watches.add(end);
  store.listeners.add(hear);
  const timeoutMs = (query.timeoutSeconds ?? 0) * 1_000 || MIN_DEFAULT_TIMEOUT_MS * (1 + random());
  timers.push(clock.callAt(clock.now() + timeoutMs, () => end('closed')));
  for (const ms of query.allowWatchBookmarks ? bookmarkTimes(timeoutMs) : []) {
    timers.push(clock.callAt(clock.now() + ms, () => bookmark()));
  }

  for (const change of missed) pass(change, kind, matches, watcher);
  if (from === 0) {
    const present = store.allAt(kind, store.version) ?? [];
    for (const object of present.filter(matches)) watcher.event({ type: 'ADDED', object });
    bookmark(INITIAL_EVENTS_END);
  }
  return stop;
}

function* bookmarkTimes(timeoutMs: number): Iterable<number> {
  const last = timeoutMs - BOOKMARK_BEFORE_END_MS;
  for (let ms = BOOKMARK_EVERY_MS; ms < last; ms += BOOKMARK_EVERY_MS) yield ms;
  if (last > 0) yield last;
}

/** A change as a watch with selectors shows it: an object that comes to match is ADDED, one that ceases to is DELETED. */
function pass(change: Change, kind: Kind, matches: Matcher, watcher: Watcher): void {
  if (change.kind !== kind) return;
  const matched = change.previous !== undefined && matches(change.previous);
  const matching = !change.isDeleted && matches(change.object);
  if (matching) watcher.event({ type: matched ? 'MODIFIED' : 'ADDED', object: change.object });
  else if (matched && change.previous) {
    const { resourceVersion } = change.object.metadata;
    const metadata = { ...change.previous.metadata, resourceVersion };
    watcher.event({ type: 'DELETED', object: { ...change.previous, metadata } });
  }
}
