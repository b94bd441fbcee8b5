/** Whole collections: listed once for a command, or kept up to date if they are small. */
import type { Timing } from '../base/clock.ts';
import type { KubeObject } from '../wire/kubernetes.ts';
import { MalformedJsonError } from './api/json-stream.ts';
import { asKubeError, withRbacHint } from './api/kube-error.ts';
import {
  brokenWatch,
  type Collection,
  listPage,
  type Query,
  type WatchEvent,
  watchOnce,
} from './list-watch.ts';
import type { Retries } from './retries.ts';

/**
 * All objects of a collection, for those who look only once.
 * @throws KubeError
 */
export async function listAll<T>(collection: Collection<T>, parameters: Query = {}): Promise<T[]> {
  const objects: T[] = [];
  const { signal } = new AbortController();
  await listEach(collection, parameters, (one) => objects.push(one), signal);
  return objects;
}

/**
 * Passes on the objects of all pages while they arrive, and keeps none.
 * @returns the list's resource version
 * @throws KubeError; the signal's reason
 */
export async function listEach<T>(
  collection: Collection<T>,
  parameters: Query,
  onObject: (object: T) => void,
  signal: AbortSignal,
): Promise<string> {
  for (let next: string | undefined; ;) {
    const query = { ...parameters, limit: '500', ...(next && { continue: next }) };
    const { version, continueToken } = await listPage(collection, query, onObject, signal);
    if (continueToken === undefined) return version;
    next = continueToken;
  }
}

/** Everything at a path such as `/api/v1/nodes`, for a command. Without `decode`, whole objects: `collectionAt<Pod>(…)`. */
export function collectionAt<T>(
  client: Collection<T>['client'],
  path: string,
  decode: Collection<T>['decode'] = (object) => object,
): Collection<T> {
  const name = path.slice(path.lastIndexOf('/') + 1);
  const rbacRule = `a role with {resources: [${name}], verbs: [list]}`;
  const limits = { listDeadlineMs: 30_000, isUnbounded: true } as const;
  return { client, name, path, selectors: {}, decode, rbacRule, ...limits };
}

interface FollowDeps<T> extends Timing {
  readonly collection: Collection<T>;
  /** A watch without data for this time counts as dead. By default, a little more than the server's timeout. */
  readonly silenceMs?: number;
  readonly retries: Retries;
  /** Called with all objects and their resource version, at first and after each change. */
  readonly onChange: (objects: readonly T[], version: string) => void;
}

/** A watch that ends sooner than this counts as failed. */
const SHORT_WATCH_MS = 1_000;

/**
 * Lists and watches a small collection in the controllers' own namespace, and cuts nothing. Every watch starts with
 * a new list, which recovers from any problem: an expired version, an API server restored from a backup, an
 * unreadable event.
 * @throws the KubeError on which `retries` gives up; the signal's reason
 */
export async function followObjects<T>(deps: FollowDeps<T>, signal: AbortSignal): Promise<never> {
  const { name, rbacRule } = deps.collection;
  for (;;) {
    try {
      const hasLasted = await listAndWatch(deps, signal);
      if (!hasLasted) await deps.retries.pauseAfter(undefined, signal);
    } catch (error) {
      const isUnreadable = error instanceof MalformedJsonError;
      const failure = isUnreadable ? withRbacHint(error, `list ${name}`, rbacRule) : error;
      await deps.retries.pauseAfter(asKubeError(failure), signal);
    }
  }
}

type Named<T> = readonly [name: string, kept: T | undefined];

/** Returns whether the watch has lasted long enough for the next list to follow at once. */
async function listAndWatch<T>(deps: FollowDeps<T>, signal: AbortSignal): Promise<boolean> {
  const { collection, retries, onChange, clock, random } = deps;
  const objects = new Map<string, T>();
  const store = ([name, kept]: Named<T>) => kept !== undefined && objects.set(name, kept);
  const decode = (object: never): Named<T> => [nameOf(object), collection.decode(object)];
  const named = { ...collection, decode, isUnbounded: true } as const;
  const { version } = await listPage(named, {}, store, signal);
  signal.throwIfAborted();
  onChange([...objects.values()], decimalVersion(version));

  let hasLasted = false;
  let hasEvents = false;
  const watch = {
    clock,
    random,
    version,
    silenceMs: deps.silenceMs,
    provenAfterMs: SHORT_WATCH_MS,
    onProven() {
      hasLasted = true;
      retries.succeeded();
    },
    onEvent(event: WatchEvent<Named<T>>) {
      if (event.object && event.type === 'DELETED') objects.delete(event.object[0]);
      else if (event.object) store(event.object);
      const reached = decimalVersion(event.version);
      hasEvents = true;
      retries.succeeded();
      if (event.type !== 'BOOKMARK') onChange([...objects.values()], reached);
    },
  };
  const { error } = await watchOnce(named, watch, signal);
  // A broken connection may have worked before. A watch that got only an error never did.
  const wasRefused = !hasEvents && error !== undefined && error.kind !== 'unreachable';
  if (hasLasted && !wasRefused) return true;
  if (hasEvents && error === undefined) return false;
  throw error ?? brokenWatch(collection, 'the watch ended immediately');
}

function nameOf(object: KubeObject | undefined): string {
  const name = object?.metadata?.name;
  if (!name) throw new MalformedJsonError('an object without a name');
  return name;
}

/**
 * Resource versions can be compared if they are decimal numbers (KEP-5504).
 * @throws MalformedJsonError for any other version
 */
export function decimalVersion(version: string | undefined): string {
  if (version !== undefined && /^(0|[1-9]\d{0,39})$/.test(version)) return version;
  throw new MalformedJsonError('a resource version that is not a number');
}
