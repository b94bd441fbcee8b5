import { bounded } from '../base/bounded.ts';
import type { Cancel, Timing } from '../base/clock.ts';
import { count, elements, fields, text } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import {
  lineSplitter,
  listScanner,
  MalformedJsonError,
  parseJson,
  parseTenantJson,
} from './api/json-stream.ts';
import { type KubeClient, MAX_OBJECT_BYTES } from './api/kube-client.ts';
import {
  asKubeError,
  type KubeError,
  RetryableKubeError,
  refusalError,
  withRbacHint,
} from './api/kube-error.ts';

export type Query = Readonly<Record<string, string>>;

/** Objects of the API that can be listed and watched. Each is an `Item`, such as a Pod, of which a `T` is kept. */
export interface Collection<T, Item = never> {
  readonly client: Pick<KubeClient, 'stream'>;
  /** Names the objects in errors, such as `pods`. */
  readonly name: string;
  readonly path: string;
  readonly selectors: Query;
  /** The media type of a list, if it is not `application/json`. */
  readonly accept?: string;
  /**
   * Keeps what is needed of an object, as plain data; undefined skips it. Lists and watches pass on a `bounded` copy
   * of the result. May throw a MalformedJsonError.
   */
  readonly decode: (object: Item) => T | undefined;
  /** Is told of an object that breaks its type, which is then skipped. Without it, such an object fails the request. */
  readonly onUnreadable?: (name: string, error: TypeError) => void;
  /** Nothing is cut. Only for a command, and for objects that no tenant can write. */
  readonly isUnbounded?: true;
  /** For errors about missing permissions. */
  readonly rbacRule: string;
  readonly listDeadlineMs: number;
}

export interface Page {
  /** The resource version that all pages of the list show. */
  readonly version: string;
  /** Requests the next page. Undefined on the last one. */
  readonly continueToken: string | undefined;
}

/**
 * Passes on the objects of one page while it arrives, so memory depends on the largest object.
 * @throws KubeError; the signal's reason
 */
export async function listPage<T>(
  collection: Collection<T>,
  parameters: Query,
  onObject: (object: T) => void,
  signal: AbortSignal,
): Promise<Page> {
  const { client, path, selectors, accept, listDeadlineMs: deadlineMs } = collection;
  const name = `list ${collection.name}`;
  const query = { ...selectors, ...parameters };
  const scanner = listScanner(MAX_OBJECT_BYTES);
  try {
    for await (const chunk of client.stream({ name, path, query, accept, deadlineMs, signal })) {
      for (const element of scanner.push(chunk)) {
        const object = keptOf(collection, parse(collection, element));
        if (object !== undefined) onObject(object);
      }
    }
    const { metadata, items } = fields(parseJson(scanner.frame()));
    const version = text(fields(metadata)['resourceVersion']);
    if (version === undefined || elements(items).length > 0) {
      throw new MalformedJsonError(`not a list of ${collection.name}`);
    }
    const continueToken = text(fields(metadata)['continue']);
    if (continueToken !== undefined && continueToken === parameters['continue']) {
      throw new RetryableKubeError('malformed', name, 'a page that leads to itself');
    }
    return { version, continueToken };
  } catch (error) {
    throw withRbacHint(error, name, collection.rbacRule);
  }
}

export interface WatchEvent<T> {
  /** DELETED also means that the object no longer matches the selectors. */
  readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK';
  /** All changes up to this resource version have now been received. */
  readonly version: string;
  /** Undefined for a bookmark, and for an object that is skipped. */
  readonly object: T | undefined;
}

interface Watch<T> extends Timing {
  /** The watch reports the changes after this resource version. */
  readonly version: string;
  /** A watch without data for this time counts as dead. By default, a little more than the server's timeout. */
  readonly silenceMs?: number | undefined;
  /** A watch that stays accepted for this time works, even without events. */
  readonly provenAfterMs: number;
  readonly onProven: () => void;
  /** Ends the watch, with its reason as the error. That must be a KubeError. */
  readonly interrupt?: AbortSignal;
  /** May throw a MalformedJsonError. */
  readonly onEvent: (event: WatchEvent<T>) => void;
}

interface WatchEnd {
  /** Undefined if the server ended the watch as usual. */
  readonly error: KubeError | undefined;
  readonly wasSilent: boolean;
}

/**
 * The server ends a watch after this time, plus up to a third of jitter. That end is the only sure sign of life:
 * bookmarks are due each minute, but kube-apiserver skips them until its cache has moved past the watch's version.
 */
const TIMEOUT_MS = 90_000;
const TIMEOUT_MARGIN_MS = 30_000;

/**
 * Runs one watch, until it ends, fails or is silent for too long.
 * @throws the signal's reason
 */
export async function watchOnce<T>(
  collection: Collection<T>,
  watch: Watch<T>,
  stop: AbortSignal,
): Promise<WatchEnd> {
  const { clock, random } = watch;
  const timeoutMs = TIMEOUT_MS * (1 + random() / 3);
  const query = {
    ...collection.selectors,
    watch: 'true',
    allowWatchBookmarks: 'true',
    resourceVersion: watch.version,
    timeoutSeconds: String(Math.ceil(timeoutMs / 1_000)),
  };
  const silence = new AbortController();
  let cancelSilence: Cancel = () => {};
  let cancelProof: Cancel = () => {};
  const expectData = () => {
    const ms = watch.silenceMs ?? timeoutMs + TIMEOUT_MARGIN_MS;
    cancelSilence();
    cancelSilence = clock.callAt(clock.now() + ms, () =>
      silence.abort(brokenWatch(collection, `nothing heard for ${Math.round(ms / 1_000)} s`)),
    );
  };
  const onAccepted = () => {
    expectData();
    cancelProof = clock.callAt(clock.now() + watch.provenAfterMs, watch.onProven);
  };
  const name = `watch ${collection.name}`;
  const signal = AbortSignal.any([
    stop,
    silence.signal,
    ...(watch.interrupt ? [watch.interrupt] : []),
  ]);
  const request = { name, path: collection.path, query, signal, onAccepted };
  const lines = lineSplitter(MAX_OBJECT_BYTES);
  try {
    expectData();
    for await (const chunk of collection.client.stream(request)) {
      for (const line of lines.push(chunk)) {
        stop.throwIfAborted();
        watch.onEvent(readEvent(collection, parse(collection, line)));
      }
      expectData();
    }
    if (lines.pendingBytes() > 0) throw brokenWatch(collection, 'the stream ended within an event');
    return { error: undefined, wasSilent: false };
  } catch (thrown) {
    stop.throwIfAborted();
    const error = asKubeError(withRbacHint(thrown, name, collection.rbacRule));
    return { error, wasSilent: silence.signal.aborted };
  } finally {
    cancelSilence();
    cancelProof();
  }
}

function readEvent<T>(collection: Collection<T>, value: unknown): WatchEvent<T> {
  const { type, object } = fields(value);
  const { code, metadata } = fields(object);
  if (type === 'ERROR') {
    throw refusalError(`watch ${collection.name}`, { code: count(code) ?? 500, status: object });
  }
  const version = text(fields(metadata)['resourceVersion']);
  if (version === undefined) throw new MalformedJsonError('an event without a resource version');
  if (type === 'BOOKMARK') return { type, version, object: undefined };
  if (type !== 'ADDED' && type !== 'MODIFIED' && type !== 'DELETED') {
    throw new MalformedJsonError('an event of an unknown type');
  }
  return { type, version, object: keptOf(collection, object) };
}

function parse({ isUnbounded }: Collection<unknown>, bytes: Buffer): unknown {
  return isUnbounded ? parseJson(bytes) : parseTenantJson(bytes);
}

function keptOf<T>(collection: Collection<T>, object: unknown): T | undefined {
  const { decode, isUnbounded, onUnreadable } = collection;
  try {
    // The API server has validated the object, so it has the type that the decoder names.
    const kept = decode(object as never);
    return isUnbounded ? kept : bounded(kept);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const { namespace, name } = fields(fields(object)['metadata']);
    const which = sanitize([text(namespace), text(name)].filter(Boolean).join('/'));
    if (onUnreadable === undefined) throw new MalformedJsonError(`the unexpected object ${which}`);
    onUnreadable(which, error);
    return undefined;
  }
}

export function brokenWatch({ name }: Collection<unknown>, why: string): KubeError {
  return new RetryableKubeError('unreachable', `watch ${name}`, why);
}
