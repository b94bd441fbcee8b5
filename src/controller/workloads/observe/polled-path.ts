/** What the leader knows about one path in Vault: a secret's metadata, or a role's list of leases. */

import type { Check } from './check-queue.ts';
import type { KvMetadata } from './kv-metadata.ts';

/** The outcome of the last poll of one secret. */
export type PollResult =
  | (KvMetadata & {
      readonly kind: 'read';
      /**
       * When the request was sent, in milliseconds on the monotonic clock. A pod that read the secret after this time
       * may have a newer version than this result shows.
       */
      readonly polledAt: number;
      /** False while the secret was written so recently that more writes may follow. */
      readonly isSettled: boolean;
    })
  /** `revoked` has the digests of those pods' leases that an up-to-date node of Vault has not listed. */
  | { readonly kind: 'leases'; readonly revoked: ReadonlySet<Mark> }
  | { readonly kind: 'unreadable'; readonly detail: string }
  /** The secret is not polled, because its namespace exceeds `MAX_PATHS_PER_NAMESPACE`. */
  | { readonly kind: 'too-many' };

/** Returns what Vault last said about a secret, or undefined if Vault has not been asked yet. */
export type LookUp = (metadataPath: string) => PollResult | undefined;

/** What a pod has got from a path: the digest of a lease, or the creation time of a version. */
export type Mark = string | number;

/** Times are in milliseconds on the monotonic clock. */
export interface PolledPath extends Check {
  readonly path: string;
  result: PollResult | undefined;
  /** When the request for `result` was sent. Without a result, since when the leader has needed one. */
  checkedAt: number;
  /** What pods have got from this path, and Vault has been confirmed to lack. */
  lost?: ReadonlySet<Mark>;
  /** When the current burst of writes was first noticed. Undefined once the latest version has settled. */
  unsettledSince?: number | undefined;
  /** Since when its polls have been failing with temporary errors. */
  failingSince?: number | undefined;
}
