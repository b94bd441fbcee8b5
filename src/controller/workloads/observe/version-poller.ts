import { setMaxListeners } from 'node:events';
import { pause } from '../../../shared/base/clock.ts';
import type { Logger } from '../../../shared/base/logger.ts';
import { isTemporary } from '../../../shared/vault/client/outage.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  RetryableVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { lookupSelf } from '../../../shared/vault/token.ts';
import { upToDateClient } from '../../../shared/vault/up-to-date.ts';
import type { Symptom } from '../../../shared/wire/problems/workloads.ts';
import { isSameVersion } from '../../../shared/wire/versions.ts';
import { type KvMetadata, readMetadata } from './kv-metadata.ts';
import { isLeaseListPath, listLeases } from './lease-list.ts';
import type { Mark, PolledPath, PollResult } from './polled-path.ts';
import type { Schedule, ScheduleDeps } from './schedule.ts';
import type { SecretUser } from './vault-view.ts';
import { marksOf, polledPathsOf } from './vault-view.ts';

export interface PollerDeps extends ScheduleDeps {
  readonly vault: VaultClient;
  readonly logger: Logger;
}

/** The digests of a path's leases, or a secret's metadata. */
type Answer = Set<string> | KvMetadata;

const TICK_MS = 1_000;
const RECENT_MS = 1_500;
/** This is half of the connections to Vault, so that a delivery never waits for one behind the checks. */
const MAX_READERS = 16;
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
  readonly #schedule: Schedule;
  readonly #workloadsByNamespace = new Map<string, readonly SecretUser[]>();
  /** The checks that may still start in this second. */
  #batch: ReturnType<Schedule['batch']> | undefined;
  #readers = 0;
  readonly #doubtful: PolledPath[] = [];
  /** The most recent request, for whichever secret, failed with a temporary error. */
  #isVaultFailing = false;
  /** The namespaces for which a result has changed since `takeNews`. */
  #news = new Set<string>();

  constructor(deps: PollerDeps, schedule: Schedule) {
    this.#deps = deps;
    this.#schedule = schedule;
    schedule.beginTerm();
  }

  /** Returns undefined until the path has been polled. Only a path beyond its namespace's limit is not in the schedule. */
  lastResult(path: string): PollResult | undefined {
    const secret = this.#schedule.get(path);
    return secret === undefined ? { kind: 'too-many' } : secret.result;
  }

  /** Returns why the results don't prove that the workload is current, if they don't. */
  whyUnchecked(workload: SecretUser): Symptom<'unchecked'> | undefined {
    const checks = polledPathsOf(workload).flatMap((path) => this.#schedule.get(path) ?? []);
    if (checks.some((one) => this.#schedule.isOverdue(one))) return { reason: 'check-overdue' };
    return checks.every(({ result }) => result) ? undefined : { reason: 'not-checked-yet' };
  }

  setWorkloads(namespace: string, workloads: readonly SecretUser[]): void {
    if (workloads.length > 0) this.#workloadsByNamespace.set(namespace, workloads);
    else this.#workloadsByNamespace.delete(namespace);
    this.#schedule.setPaths(namespace, workloads.flatMap(polledPathsOf));
  }

  /** Has these paths read ahead of their time. If the namespace has asked for too much, they wait. */
  request(namespace: string, paths: readonly string[]): void {
    const secrets = this.#schedule.request(namespace, paths);
    const message = 'vault-refresh-at has changed: checking for new versions of secrets';
    if (secrets > 0) this.#deps.logger.info({ namespace, secrets }, message);
  }

  /** Reads a path again, unless it is a secret whose result is recent. Leases may have been lost a moment ago. */
  async recheck(path: string, signal: AbortSignal): Promise<'skipped' | 'read' | 'failed'> {
    const [secret, now] = [this.#schedule.get(path), this.#deps.clock.now()];
    if (secret === undefined) return 'skipped';
    const isRecent = secret.result !== undefined && now - secret.checkedAt <= RECENT_MS;
    if (isRecent && !isLeaseListPath(path)) return 'skipped';
    // An early read that finds the same version would count it as settled.
    if (secret.unsettledSince !== undefined) return 'skipped';
    await this.#read(secret, signal);
    return secret.result && secret.checkedAt >= now ? 'read' : 'failed';
  }

  takeNews(): ReadonlySet<string> {
    const news = this.#news;
    this.#news = new Set();
    return news;
  }

  /** This loop waits for no answer, so neither a slow path nor a slow API server lowers the rate of the checks. */
  async run(mayCheck: () => boolean, signal: AbortSignal): Promise<never> {
    const { clock } = this.#deps;
    const ignoreAbort = (error: unknown) => {
      if (!signal.aborted) throw error;
    };
    setMaxListeners(0, signal);
    for (;;) {
      await pause(clock, TICK_MS, signal);
      this.#batch = undefined;
      if (!mayCheck() || this.#workloadsByNamespace.size === 0) continue;
      if (this.#doubtful.length > 0)
        this.#confirm(this.#doubtful.splice(0), signal).catch(ignoreAbort);
      this.#batch = this.#schedule.batch();
      for (let free = MAX_READERS - this.#readers; free > 0; free -= 1)
        this.#readBatch(signal).catch(ignoreAbort);
    }
  }

  async #readBatch(signal: AbortSignal): Promise<void> {
    this.#readers += 1;
    while (!signal.aborted) {
      const [secret, requestedBy] = this.#batch?.next().value ?? [];
      if (secret === undefined) break;
      await this.#read(secret, signal);
      if (requestedBy === undefined) continue;
      this.#news.add(requestedBy);
      // A rollout needs a second read once the version has settled, which must not queue behind the regular checks.
      if (secret.unsettledSince !== undefined) this.#schedule.request(requestedBy, [secret.path]);
    }
    this.#readers -= 1;
  }

  async #read(secret: PolledPath, signal: AbortSignal): Promise<void> {
    const [polledAt, marks] = [this.#deps.clock.now(), this.#marksOf(secret)];
    const answer = await this.#ask(this.#deps.vault, secret, signal);
    const isDoubtful =
      !isVaultError(answer) && !lackedBy(answer, marks).isSubsetOf(secret.lost ?? NO_MARKS);
    if (isDoubtful) this.#doubtful.push(secret);
    else this.#take(secret, answer, polledAt);
  }

  #marksOf({ path, namespaces }: PolledPath): Set<Mark> {
    const workloads = namespaces.flatMap((name) => this.#workloadsByNamespace.get(name) ?? []);
    return marksOf(
      workloads.flatMap(({ pods }) => pods),
      path,
    );
  }

  #announce({ namespaces }: PolledPath): void {
    for (const namespace of namespaces) this.#news.add(namespace);
  }

  async #confirm(secrets: readonly PolledPath[], signal: AbortSignal): Promise<void> {
    const { vault, clock } = this.#deps;
    // Vault's answers cover only what the pods have got before this moment.
    const asked = secrets.map((secret) => [secret, this.#marksOf(secret)] as const);
    const polledAt = clock.now();
    const upToDate = await upToDateClient(vault, clock, signal).catch(vaultFailure);
    for (const [secret, marks] of asked) {
      const answer = isVaultError(upToDate) ? upToDate : await this.#ask(upToDate, secret, signal);
      if (!isVaultError(answer)) secret.lost = lackedBy(answer, marks);
      this.#take(secret, answer, polledAt);
      // If only the confirmations keep failing, nothing else shows that these leases are no longer watched.
      const isLasting = (secret.failingSince ?? Infinity) + MAX_UNCONFIRMED_MS <= polledAt;
      if (isVaultError(answer) && isLasting && isLeaseListPath(secret.path)) {
        this.#announce(secret);
        secret.result = { kind: 'unreadable', detail: answer.detail };
      }
    }
  }

  /** A 403 says something about the path only if the token is valid, and an outage of Vault can outlast the token. */
  async #ask(
    vault: VaultClient,
    { path, result }: PolledPath,
    signal: AbortSignal,
  ): Promise<Answer | VaultError> {
    const request = (): Promise<Answer> =>
      isLeaseListPath(path)
        ? listLeases(vault, path, signal)
        : readMetadata(vault, path, this.#deps.clock.wallClock(), signal);
    const answer = await request().catch(vaultFailure);
    if (!isVaultError(answer) || answer.kind !== 'denied') return answer;
    if (result?.kind === 'unreadable' && result.detail === answer.detail) return answer;
    const lookup = await lookupSelf(vault, undefined, { signal }).catch(vaultFailure);
    // The controller may have logged in again since the denial, so the lookup vouches only for a later request.
    if (!isVaultError(lookup)) return await request().catch(vaultFailure);
    return new RetryableVaultError('unavailable', answer.request, lookup.message, {
      cause: lookup,
    });
  }

  #take(secret: PolledPath, answer: Answer | VaultError, polledAt: number): void {
    // Two reads of a path can overlap, and the earlier one may end last.
    if (secret.result && polledAt < secret.checkedAt) return;
    const [before, wasOverdue] = [secret.result, this.#schedule.isOverdue(secret)];
    if (isVaultError(answer)) this.#handleError(secret, answer);
    else {
      this.#isVaultFailing = false;
      secret.failingSince = undefined;
      if (answer instanceof Set)
        secret.result = { kind: 'leases', revoked: secret.lost ?? NO_MARKS };
      else this.#takeMetadata(secret, answer, polledAt);
    }
    if (secret.result === before) return;
    secret.checkedAt = polledAt;
    if (wasOverdue || fingerprint(secret.result) !== fingerprint(before)) this.#announce(secret);
  }

  #takeMetadata(secret: PolledPath, latest: KvMetadata, polledAt: number): void {
    const { intervalMs } = this.#deps.settings.rollouts;
    const previous = secret.result?.kind === 'read' ? secret.result : undefined;
    const isNewVersion = previous === undefined || !isSameVersion(previous, latest);
    const settlesInMs = isNewVersion ? Math.min(SETTLE_MS, intervalMs / 2) - latest.ageMs : 0;
    const unsettledSince = secret.unsettledSince ?? polledAt;
    const isSettled = settlesInMs <= 0 || unsettledSince + MAX_UNSETTLED_MS <= polledAt;
    secret.unsettledSince = isSettled ? undefined : unsettledSince;
    if (!isSettled) secret.dueAt = polledAt + settlesInMs;
    secret.result = { kind: 'read', ...latest, polledAt, isSettled };
  }

  #handleError(secret: PolledPath, error: VaultError): void {
    const { clock, logger } = this.#deps;
    // The paths come from the pods, so a tenant can name one that returns something other than KV metadata. That must
    // not look like an outage, and neither must a list of leases that has grown too long.
    const hasWorked = secret.result?.kind === 'read';
    if (!isTemporary(error) && !(error.kind === 'malformed' && hasWorked)) {
      secret.result = { kind: 'unreadable', detail: error.detail };
      return;
    }
    secret.dueAt = Math.min(secret.dueAt, clock.now() + RETRY_MS);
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
    ? `${result.version} ${result.createdAt} ${result.isDeleted} ${result.isSettled} ${result.readable.length}`
    : result?.kind;
}
