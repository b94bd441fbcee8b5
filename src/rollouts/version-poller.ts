import type { Clock } from '../base/clock.ts';
import type { Logger } from '../base/logger.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { isVaultError, type VaultError, vaultFailure } from '../vault/client/vault-error.ts';
import type { KvVersion } from '../wire/versions.ts';
import { type LatestVersion, readLatestVersion } from './kv-metadata.ts';
import { takeTurns } from './round-robin.ts';

export interface PollerParts {
  readonly vault: VaultClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly intervalMs: number;
}

/** What the leader knows about one secret. */
export type Known =
  | (LatestVersion & {
      readonly kind: 'read';
      /** A pod that was seen later may hold a newer version (ms, monotonic). */
      readonly askedAt: number;
      /** False while more writes may follow. */
      readonly isSettled: boolean;
    })
  | { readonly kind: 'unreadable'; readonly detail: string }
  | { readonly kind: 'too-many' };

interface Entry {
  readonly path: string;
  /** In whose turn it is read. */
  readonly namespace: string;
  known: Known | undefined;
  dueAt: number;
  /** Since when new versions have kept coming. */
  changingSince?: number | undefined;
  hasFailed?: boolean;
}

/** With the one request before a round of patches, Vault gets at most 10 a second. */
export const READS_A_SECOND = 9;
export const MOST_PATHS_OF_A_NAMESPACE = 1_000;
/** A version counts once it has stayed the latest for this long, or for half of the interval. */
const QUIET_MS = 10_000;
/** A secret that is written all the time counts after this long. */
const LONGEST_UNSETTLED_MS = 600_000;
const RETRY_MS = 5_000;

/** Reads the metadata of each distinct path once an interval, for all pods. */
export class VersionPoller {
  readonly #parts: PollerParts;
  #entries = new Map<string, Entry>();
  #isFailing = false;

  constructor(parts: PollerParts) {
    this.#parts = parts;
  }

  /** Undefined until the path has been read. */
  known(path: string): Known | undefined {
    const entry = this.#entries.get(path);
    return entry === undefined ? { kind: 'too-many' } : entry.known;
  }

  /** Follows these paths from now on, and no others. */
  follow(pathsByNamespace: ReadonlyMap<string, ReadonlySet<string>>): void {
    const [before, dueAt] = [this.#entries, this.#parts.clock.now()];
    this.#entries = new Map();
    for (const [namespace, paths] of pathsByNamespace) {
      for (const path of [...paths].slice(0, MOST_PATHS_OF_A_NAMESPACE)) {
        const added = { path, namespace, known: undefined, dueAt };
        this.#entries.set(path, before.get(path) ?? added);
      }
    }
  }

  /**
   * Does the reads of one second, and returns whether they have brought anything new.
   * @throws the signal's reason
   */
  async poll(signal: AbortSignal): Promise<boolean> {
    const now = this.#parts.clock.now();
    const due = [...this.#entries.values()].filter(({ dueAt }) => dueAt <= now);
    due.sort((a, b) => a.dueAt - b.dueAt);
    const chosen = takeTurns(due, ({ namespace }) => namespace, READS_A_SECOND);
    const before = chosen.map(({ known }) => gistOf(known));
    await Promise.all(chosen.map((entry) => this.#read(entry, signal)));
    return chosen.some(({ known }, at) => gistOf(known) !== before[at]);
  }

  async #read(entry: Entry, signal: AbortSignal): Promise<void> {
    const { vault, clock, intervalMs } = this.#parts;
    const askedAt = clock.now();
    const reading = readLatestVersion(vault, entry.path, clock.wallClock(), signal);
    const latest = await reading.catch(vaultFailure);
    // A second is left for the patch.
    entry.dueAt = askedAt + intervalMs - 1_000;
    if (isVaultError(latest)) return this.#failed(entry, latest);
    this.#isFailing = false;
    entry.hasFailed = false;
    const before = entry.known?.kind === 'read' ? entry.known : undefined;
    const isNew = before === undefined || !isSameVersion(before, latest);
    const waitMs = isNew ? Math.min(QUIET_MS, intervalMs / 2) - latest.ageMs : 0;
    entry.changingSince = waitMs > 0 ? (entry.changingSince ?? askedAt) : undefined;
    const isSettled = (entry.changingSince ?? -Infinity) + LONGEST_UNSETTLED_MS <= askedAt;
    if (isSettled) entry.changingSince = undefined;
    else entry.dueAt = askedAt + waitMs;
    entry.known = { kind: 'read', ...latest, askedAt, isSettled };
  }

  #failed(entry: Entry, error: VaultError): void {
    const { clock, logger } = this.#parts;
    // A tenant can name a path whose answer is no metadata. That must not look like an outage.
    if (!error.retryable || (error.kind === 'malformed' && entry.known?.kind !== 'read')) {
      entry.known = { kind: 'unreadable', detail: error.detail };
      return;
    }
    entry.dueAt = Math.min(entry.dueAt, clock.now() + RETRY_MS);
    if (!this.#isFailing && !entry.hasFailed) {
      logger.warn({ error }, `cannot ask Vault for new versions of secrets: ${error.detail}`);
    }
    this.#isFailing = true;
    entry.hasFailed = true;
  }
}

export function isSameVersion(one: KvVersion, other: KvVersion): boolean {
  return one.version === other.version && one.createdAt === other.createdAt;
}

function gistOf(known: Known | undefined): string | undefined {
  return known?.kind === 'read'
    ? `${known.version} ${known.createdAt} ${known.isGone}`
    : known?.kind;
}
