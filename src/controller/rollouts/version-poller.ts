import type { Clock } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { TokenBucket } from '../../shared/base/token-bucket.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../shared/vault/client/vault-error.ts';
import { isSameVersion } from '../../shared/wire/versions.ts';
import { roundRobin } from './decide/round-robin.ts';
import { type KvMetadata, readMetadata } from './kv-metadata.ts';
import { isLeaseListPath, listLeases } from './lease-list.ts';

export interface PollerDeps {
  readonly vault: VaultClient;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The setting `rollouts.interval`. */
  readonly intervalMs: number;
}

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
  | { readonly kind: 'leases'; readonly digests: ReadonlySet<string>; readonly polledAt: number }
  | { readonly kind: 'unreadable'; readonly detail: string }
  /** The secret is not polled, because its namespace exceeds `MAX_PATHS_PER_NAMESPACE`. */
  | { readonly kind: 'too-many' };

/** Returns what Vault last said about a secret, or undefined if Vault has not been asked yet. */
export type LookUp = (metadataPath: string) => PollResult | undefined;

interface PolledSecret {
  readonly path: string;
  /** The Kubernetes namespace whose share of the requests this secret uses. */
  readonly namespace: string;
  result: PollResult | undefined;
  nextPollAt: number;
  /** When the current burst of writes was first noticed. Undefined once the latest version has settled. */
  unsettledSince?: number | undefined;
  /** The last poll failed with a temporary error. */
  hasFailed?: boolean;
}

/** What one namespace has asked for with the annotation `vault-refresh-at`. */
interface Requests {
  readonly waiting: Set<PolledSecret>;
  readonly limit: TokenBucket;
}

/**
 * Rollouts may send Vault 10 requests a second in total. One of those is reserved for the check of Vault's health that
 * precedes a rollout, which leaves 9 for polling.
 */
const MAX_READS_PER_SECOND = 9;
/** Requested reads come on top of those, so that they never delay another namespace's regular polls. */
const MAX_REQUESTED_READS_PER_SECOND = 5;
const REQUESTED_READS_PER_NAMESPACE = { burst: 30, perSecond: 1 / 5 };
export const MAX_PATHS_PER_NAMESPACE = 1_000;
/**
 * Several writes in a row should cause one rollout. So a version has settled only when it has been the latest for
 * this long, or for half of the polling interval if that is shorter.
 */
const SETTLE_MS = 10_000;
/** A secret that is written continuously is treated as settled after this long, or it would never be rolled out. */
const MAX_UNSETTLED_MS = 600_000;
const RETRY_MS = 5_000;

/** Reads each secret's metadata, and each role's list of leases, once per interval, however many pods use them. */
export class VersionPoller {
  readonly #deps: PollerDeps;
  #secrets = new Map<string, PolledSecret>();
  /** By namespace, in the order of their turns. */
  readonly #requests = new Map<string, Requests>();
  /** The most recent request, for whichever secret, failed with a temporary error. */
  #isVaultFailing = false;

  constructor(deps: PollerDeps) {
    this.#deps = deps;
  }

  /**
   * Returns undefined until the path has been polled. The path must have been passed to `setPaths`, so an unknown path
   * is one that was dropped there for exceeding `MAX_PATHS_PER_NAMESPACE`, and its result is `too-many`.
   */
  lastResult(path: string): PollResult | undefined {
    const secret = this.#secrets.get(path);
    return secret === undefined ? { kind: 'too-many' } : secret.result;
  }

  /** Replaces the set of metadata paths to poll. A path that was already in the set keeps its result. */
  setPaths(pathsByNamespace: ReadonlyMap<string, ReadonlySet<string>>): void {
    const now = this.#deps.clock.now();
    const previous = this.#secrets;
    this.#secrets = new Map();
    for (const [namespace, paths] of pathsByNamespace) {
      for (const path of [...paths].slice(0, MAX_PATHS_PER_NAMESPACE)) {
        const added = { path, namespace, result: undefined, nextPollAt: now };
        this.#secrets.set(path, previous.get(path) ?? added);
      }
    }
    for (const [namespace, { waiting }] of this.#requests) {
      if (!pathsByNamespace.has(namespace)) this.#requests.delete(namespace);
      for (const secret of waiting) if (!this.#secrets.has(secret.path)) waiting.delete(secret);
    }
  }

  /** Has these paths read ahead of their time. If the namespace has asked for too much, they wait. */
  request(namespace: string, paths: readonly string[]): void {
    const { burst, perSecond } = REQUESTED_READS_PER_NAMESPACE;
    const requests = this.#requests.get(namespace) ?? {
      waiting: new Set(),
      limit: new TokenBucket(perSecond, burst),
    };
    this.#requests.set(namespace, requests);
    const { waiting } = requests;
    const before = waiting.size;
    for (const secret of paths.flatMap((path) => this.#secrets.get(path) ?? []))
      waiting.add(secret);
    if (waiting.size === before) return;
    const message = 'vault-refresh-at has changed: checking for new versions of secrets';
    this.#deps.logger.info({ namespace, secrets: waiting.size }, message);
  }

  /**
   * Call this once a second. It reads the secrets that are due, up to the rate limit, and returns whether any
   * result may have changed.
   * @throws the abort reason if the signal is aborted
   */
  async poll(signal: AbortSignal): Promise<boolean> {
    const now = this.#deps.clock.now();
    const due = [...this.#secrets.values()].filter(({ nextPollAt }) => nextPollAt <= now);
    due.sort((a, b) => a.nextPollAt - b.nextPollAt);
    const regular = roundRobin(due, ({ namespace }) => namespace, MAX_READS_PER_SECOND);
    const requested = this.#takeRequested(now);
    const batch = [...new Set([...regular, ...requested.map(({ secret }) => secret)])];
    const before = batch.map(({ result }) => fingerprint(result));
    await Promise.all(batch.map((secret) => this.#read(secret, signal)));
    // A rollout needs a second read once the version has settled, which must not queue behind the regular polls.
    for (const { secret, waiting } of requested)
      if (secret.unsettledSince !== undefined) waiting.add(secret);
    // A list that looks the same may still lack a lease that was created and revoked since the last one.
    return (
      requested.length > 0 ||
      batch.some(({ result }, index) => fingerprint(result) !== before[index])
    );
  }

  /** Takes one secret from each namespace in turn. */
  #takeRequested(now: number): { secret: PolledSecret; waiting: Set<PolledSecret> }[] {
    const taken = [];
    // An early read that finds the same version would count it as settled.
    const isReadable = ({ unsettledSince, nextPollAt }: PolledSecret) =>
      unsettledSince === undefined || nextPollAt <= now;
    for (const [namespace, requests] of this.#requests) {
      if (taken.length === MAX_REQUESTED_READS_PER_SECOND) break;
      const { waiting, limit } = requests;
      if (limit.allowsAt(now) > now) continue;
      const secret = [...waiting].find(isReadable);
      if (secret === undefined) continue;
      limit.take(now);
      waiting.delete(secret);
      taken.push({ secret, waiting });
      // This moves the namespace to the end, where the loop reaches it again.
      this.#requests.delete(namespace);
      this.#requests.set(namespace, requests);
    }
    return taken;
  }

  async #read(secret: PolledSecret, signal: AbortSignal): Promise<void> {
    const { vault, clock, intervalMs } = this.#deps;
    const polledAt = clock.now();
    const request = isLeaseListPath(secret.path)
      ? listLeases(vault, secret.path, signal)
      : readMetadata(vault, secret.path, clock.wallClock(), signal);
    const latest = await request.catch(vaultFailure);
    // Polling a second early leaves time to patch the workload, so its rollout starts within one interval of the write.
    secret.nextPollAt = polledAt + intervalMs - 1_000;
    if (isVaultError(latest)) return this.#handleError(secret, latest);
    this.#isVaultFailing = false;
    secret.hasFailed = false;
    if (latest instanceof Set) {
      secret.result = { kind: 'leases', digests: latest, polledAt };
      return;
    }

    const previous = secret.result?.kind === 'read' ? secret.result : undefined;
    const isNewVersion = previous === undefined || !isSameVersion(previous, latest);
    const settlesInMs = isNewVersion ? Math.min(SETTLE_MS, intervalMs / 2) - latest.ageMs : 0;
    const unsettledSince = secret.unsettledSince ?? polledAt;
    const isSettled = settlesInMs <= 0 || unsettledSince + MAX_UNSETTLED_MS <= polledAt;
    secret.unsettledSince = isSettled ? undefined : unsettledSince;
    if (!isSettled) secret.nextPollAt = polledAt + settlesInMs;
    secret.result = { kind: 'read', ...latest, polledAt, isSettled };
  }

  #handleError(secret: PolledSecret, error: VaultError): void {
    const { clock, logger } = this.#deps;
    // The paths come from the pods, so a tenant can name one that returns something other than KV metadata. That must
    // not look like an outage.
    const hasWorked = secret.result !== undefined && 'polledAt' in secret.result;
    if (!error.retryable || (error.kind === 'malformed' && !hasWorked)) {
      secret.result = { kind: 'unreadable', detail: error.detail };
      return;
    }
    secret.nextPollAt = Math.min(secret.nextPollAt, clock.now() + RETRY_MS);
    // An outage is logged once, and so is a single secret that keeps failing while the others work.
    if (!this.#isVaultFailing && !secret.hasFailed) {
      logger.warn({ error }, `cannot ask Vault for new versions of secrets: ${error.detail}`);
    }
    this.#isVaultFailing = true;
    secret.hasFailed = true;
  }
}

function fingerprint(result: PollResult | undefined): string | undefined {
  if (result?.kind === 'leases') return `${result.digests.size}`;
  return result?.kind === 'read'
    ? `${result.version} ${result.createdAt} ${result.isDeleted} ${result.readable.length}`
    : result?.kind;
}
