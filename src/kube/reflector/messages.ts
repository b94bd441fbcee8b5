import type { Backoff } from '../../base/backoff.ts';
import type { KubeError } from '../api/kube-error.ts';
import type { PodEvent } from '../pod-events.ts';
import type { PodFacts } from '../pod-facts.ts';

/** All pages of a list show the same resource version. */
export interface ListQuery {
  readonly fieldSelector: string;
  readonly limit: number;
  /**
   * List exactly this resource version. Undefined: the latest one, or the one of `continueToken`.
   */
  readonly exactVersion?: string;
  /** From the previous page. */
  readonly continueToken?: string;
}

export interface PodPage {
  /** Without the pods that were reported while the page arrived. */
  readonly facts: readonly PodFacts[];
  /** The resource version that the list shows. */
  readonly version: string;
  /** Requests the next page. Undefined on the last one. */
  readonly continueToken: string | undefined;
}

export interface WatchQuery {
  /** Watch changes after this resource version. */
  readonly version: string;
  /** The server ends the watch after this time. */
  readonly timeoutSeconds: number;
}

/** An event of a watch. All changes up to its resource version have now been received. */
export type WatchEvent =
  | { readonly kind: 'pod'; readonly version: string; readonly facts: PodFacts }
  | { readonly kind: 'gone'; readonly version: string; readonly facts: PodFacts }
  | { readonly kind: 'bookmark'; readonly version: string }
  /** About a pod outside the scope, or an unreadable object. */
  | { readonly kind: 'other'; readonly version: string };

/** Inputs of the reflector. `request` is the number of the request that caused it. */
export type ReflectorInput =
  /** The time from `nextWake` has come. Also the first input. */
  | { readonly kind: 'wake' }
  /** Pods of a page that is still arriving. The watch must be open, so never of the first page. */
  | { readonly kind: 'listed'; readonly request: number; readonly facts: readonly PodFacts[] }
  | { readonly kind: 'page'; readonly request: number; readonly page: PodPage }
  | { readonly kind: 'list-failed'; readonly request: number; readonly error: KubeError }
  /** The server has accepted the watch; there may be no events yet. */
  | { readonly kind: 'watch-accepted'; readonly request: number }
  | { readonly kind: 'events'; readonly request: number; readonly events: readonly WatchEvent[] }
  /** Undefined error: the server ended the watch as usual. */
  | {
      readonly kind: 'watch-ended';
      readonly request: number;
      readonly error: KubeError | undefined;
    };

/** Actions for the runner, in order. */
export type ReflectorAction =
  | { readonly kind: 'list'; readonly request: number; readonly query: ListQuery }
  | { readonly kind: 'watch'; readonly request: number; readonly query: WatchQuery }
  | { readonly kind: 'abort'; readonly request: number }
  | { readonly kind: 'emit'; readonly event: PodEvent }
  | { readonly kind: 'report'; readonly report: ReflectorReport };

/** For logs, metrics and readiness. */
export type ReflectorReport =
  /** Reported once for each new kind of error. */
  | {
      readonly kind: 'failing';
      readonly verb: 'list' | 'watch';
      readonly error: KubeError;
      readonly retryInMs: number;
    }
  | { readonly kind: 'recovered'; readonly verb: 'list' | 'watch' }
  /** A watch ended and will be resumed. */
  | { readonly kind: 'watch-ended'; readonly error: KubeError | undefined }
  /** The watch cannot be resumed, so all pods are listed again. */
  | { readonly kind: 'relisting'; readonly error: KubeError }
  /** All pods have been listed. */
  | { readonly kind: 'synced'; readonly pods: number; readonly ms: number };

export interface ReflectorSettings {
  /** Pods per page. */
  readonly pageLimit: number;
  /** The server ends the watch after this time, plus up to 50% jitter. */
  readonly watchTimeoutMs: number;
  /** A watch without data for this time counts as dead. Bookmarks arrive each minute. */
  readonly silenceMs: number;
  /** A watch that ends sooner than this counts as failed. */
  readonly shortWatchMs: number;
  /** After temporary errors. */
  readonly retry: Backoff;
  /** After errors that someone has to fix, such as missing permissions. */
  readonly slowRetry: Backoff;
}

export const DEFAULT_REFLECTOR_SETTINGS: ReflectorSettings = {
  pageLimit: 500,
  watchTimeoutMs: 240_000,
  silenceMs: 150_000,
  shortWatchMs: 5_000,
  retry: { baseMs: 200, capMs: 5_000 },
  slowRetry: { baseMs: 2_000, capMs: 30_000 },
};
