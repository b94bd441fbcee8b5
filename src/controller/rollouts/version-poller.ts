import type { Clock } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { TokenBucket } from '../../shared/base/token-bucket.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../shared/vault/client/vault-error.ts';
import { upToDateClient } from '../../shared/vault/up-to-date.ts';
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
  /** `revoked` has the digests of those pods' leases that an up-to-date node of Vault has not listed. */
  | { readonly kind: 'leases'; readonly revoked: ReadonlySet<Mark> }
  | { readonly kind: 'unreadable'; readonly detail: string }
  /** The secret is not polled, because its namespace exceeds `MAX_PATHS_PER_NAMESPACE`. */
  | { readonly kind: 'too-many' };

/** Returns what Vault last said about a secret, or undefined if Vault has not been asked yet. */
export type LookUp = (metadataPath: string) => PollResult | undefined;

/** What a pod has got from a path: the digest of a lease, or the creation time of a version. */
export type Mark = string | number;

/** The digests of a path's leases, or a secret's metadata. */
type Answer = Set<string> | KvMetadata;

interface PolledSecret {
  readonly path: string;
  /** The Kubernetes namespace whose share of the requests this secret uses. */
  readonly namespace: string;
  /** What the pods have got from this path. */
  marks: ReadonlySet<Mark>;
  /** Those of the marks that Vault has been confirmed to lack. */
  lost: ReadonlySet<Mark>;
  result: PollResult | undefined;
  nextPollAt: number;
  /** When the current burst of writes was first noticed. Undefined once the latest version has settled. */
  unsettledSince?: number | undefined;
  /** Since when its polls have been failing with temporary errors. */
  failingSince?: number | undefined;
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
const MAX_UNCONFIRMED_MS = 120_000;

const NO_MARKS: ReadonlySet<Mark> = new Set();

/**
 * Reads each secret's metadata, and each role's list of leases, once per interval, however many pods use them. An answer
 * that lacks what a pod has got may come from a standby that lags, so it counts only once it is confirmed.
 */
export class VersionPoller {
  readonly #deps: PollerDeps;
  #secrets = new Map<string, PolledSecret>();
  /** By namespace, in the order of their turns. */
  readonly #requests = new Map<string, Requests>();
  /** The most recent request, for whichever secret, failed with a temporary error. */
  #isVaultFailing = false;
  /** A result has changed since `poll` last returned. */
  #hasNews = false;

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
  setPaths(
    pathsByNamespace: ReadonlyMap<string, ReadonlySet<string>>,
    marksByPath: ReadonlyMap<string, ReadonlySet<Mark>>,
  ): void {
    const now = this.#deps.clock.now();
    const previous = this.#secrets;
    this.#secrets = new Map();
    for (const [namespace, paths] of pathsByNamespace) {
      for (const path of [...paths].slice(0, MAX_PATHS_PER_NAMESPACE)) {
        const marks = marksByPath.get(path) ?? NO_MARKS;
        const added = { path, namespace, lost: NO_MARKS, result: undefined, nextPollAt: now };
        this.#secrets.set(path, Object.assign(previous.get(path) ?? added, { marks }));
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
    const isDoubtful = await Promise.all(batch.map((secret) => this.#read(secret, signal)));
    const doubtful = batch.filter((_, index) => isDoubtful[index]);
    // A confirmation waits for Vault's replication, which must not hold up the leader's loop.
    if (doubtful.length > 0)
      this.#confirm(doubtful, signal).catch((error: unknown) => {
        if (!signal.aborted) throw error;
      });
    // A rollout needs a second read once the version has settled, which must not queue behind the regular polls.
    for (const { secret, waiting } of requested)
      if (secret.unsettledSince !== undefined) waiting.add(secret);
    const hasNews = this.#hasNews || requested.length > 0;
    this.#hasNews = false;
    return hasNews;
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

  /** Returns whether the answer has to be confirmed. */
  async #read(secret: PolledSecret, signal: AbortSignal): Promise<boolean> {
    const { vault, clock, intervalMs } = this.#deps;
    const [polledAt, { marks }] = [clock.now(), secret];
    const answer = await this.#ask(vault, secret, signal);
    // Polling a second early leaves time to patch the workload, so its rollout starts within one interval of the write.
    secret.nextPollAt = polledAt + intervalMs - 1_000;
    const isDoubtful = !isVaultError(answer) && !lackedBy(answer, marks).isSubsetOf(secret.lost);
    if (!isDoubtful) this.#take(secret, answer, polledAt);
    return isDoubtful;
  }

  async #confirm(secrets: readonly PolledSecret[], signal: AbortSignal): Promise<void> {
    const { vault, clock } = this.#deps;
    // Vault's answers cover only what the pods have got before this moment.
    const asked = secrets.map((secret) => [secret, secret.marks] as const);
    const polledAt = clock.now();
    const upToDate = await upToDateClient(vault, clock, signal).catch(vaultFailure);
    for (const [secret, marks] of asked) {
      const answer = isVaultError(upToDate) ? upToDate : await this.#ask(upToDate, secret, signal);
      if (!isVaultError(answer)) secret.lost = lackedBy(answer, marks);
      this.#take(secret, answer, polledAt);
      // If only the confirmations keep failing, nothing else shows that these leases are no longer watched.
      const isLasting = (secret.failingSince ?? Infinity) + MAX_UNCONFIRMED_MS <= polledAt;
      if (isVaultError(answer) && isLasting && isLeaseListPath(secret.path)) {
        this.#hasNews ||= secret.result?.kind !== 'unreadable';
        secret.result = { kind: 'unreadable', detail: answer.detail };
      }
    }
  }

  #ask(
    vault: VaultClient,
    { path }: PolledSecret,
    signal: AbortSignal,
  ): Promise<Answer | VaultError> {
    const request = isLeaseListPath(path)
      ? listLeases(vault, path, signal)
      : readMetadata(vault, path, this.#deps.clock.wallClock(), signal);
    return request.catch(vaultFailure);
  }

  #take(secret: PolledSecret, answer: Answer | VaultError, polledAt: number): void {
    const before = fingerprint(secret.result);
    if (isVaultError(answer)) this.#handleError(secret, answer);
    else {
      this.#isVaultFailing = false;
      secret.failingSince = undefined;
      if (answer instanceof Set) secret.result = { kind: 'leases', revoked: secret.lost };
      else this.#takeMetadata(secret, answer, polledAt);
    }
    this.#hasNews ||= fingerprint(secret.result) !== before;
  }

  #takeMetadata(secret: PolledSecret, latest: KvMetadata, polledAt: number): void {
    const { intervalMs } = this.#deps;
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
    // not look like an outage, and neither must a list of leases that has grown too long.
    const hasWorked = secret.result?.kind === 'read';
    if (!error.retryable || (error.kind === 'malformed' && !hasWorked)) {
      secret.result = { kind: 'unreadable', detail: error.detail };
      return;
    }
    secret.nextPollAt = Math.min(secret.nextPollAt, clock.now() + RETRY_MS);
    // An outage is logged once, and so is a single secret that keeps failing while the others work.
    if (!this.#isVaultFailing && secret.failingSince === undefined) {
      logger.warn({ error }, `cannot ask Vault for new versions of secrets: ${error.detail}`);
    }
    this.#isVaultFailing = true;
    secret.failingSince ??= clock.now();
  }
}

/** Returns the marks that the answer does not account for. */
function lackedBy(answer: Answer, marks: ReadonlySet<Mark>): Set<Mark> {
  if (answer instanceof Set) return marks.difference(answer);
  return new Set([...marks].filter((createdAt) => Number(createdAt) > answer.createdAt));
}

function fingerprint(result: PollResult | undefined): string | undefined {
  if (result?.kind === 'leases') return [...result.revoked].join();
  return result?.kind === 'read'
    ? `${result.version} ${result.createdAt} ${result.isDeleted} ${result.readable.length}`
    : result?.kind;
}
