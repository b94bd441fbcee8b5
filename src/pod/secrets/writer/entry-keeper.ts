import { backoffDelay } from '../../../shared/base/backoff.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { expiresSoon } from '../../../shared/wire/expiry.ts';
import type { ProblemReason } from '../../../shared/wire/secret-problem.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { PodSecretsDeps } from '../../pod-secrets.ts';
import { type LocalProblem, OUTAGE_GRACE_MS } from '../../problems.ts';
import { refreshDelayMs } from '../../sidecar/renewal.ts';
import type { SecretAnswer } from '../read/answer.ts';
import { isGenerated } from '../read/lifetime.ts';
import type { SecretReader } from '../read/reader.ts';
import { problemReasonOf, REJECTION_GRACE_MS, RETRY_BACKOFF } from '../refresh/refresher.ts';
import { type Entry, readEntry, type SecretData } from './entries.ts';
import { KeptSecret, NotOwnedError } from './kept-secret.ts';
import type { SecretsApi } from './secrets-api.ts';

/** The usual messages for these reasons speak of an app's files and variables. */
const ENTRY_REASONS: Readonly<Partial<Record<ProblemReason, ProblemReason>>> = {
  missing: 'entry-missing',
  unusable: 'entry-unusable',
};
/** A secret that is overdue in Vault, such as a static role's password, is read no more often than this. */
const MIN_DELAY_MS = 5_000;

/** Keeps the Secrets of one entry up to date. Each entry has a keeper of its own, so that none can stop another. */
export class EntryKeeper {
  readonly #deps: PodSecretsDeps;
  readonly #entry: Entry;
  readonly #secrets: readonly KeptSecret[];
  /** By the name of the entry for a failed read, and by `NAMESPACE/NAME` for a failed write. */
  readonly #problems = new Map<string, LocalProblem & { readonly message: string }>();
  readonly #kvVersions = new Map<string, number>();
  /** The certificates and other expiring secrets in the Secrets. */
  #expiring: readonly SecretAnswer[] = [];
  #failures = 0;

  constructor(deps: PodSecretsDeps, api: SecretsApi, entry: Entry) {
    this.#deps = deps;
    this.#entry = entry;
    this.#secrets = entry.namespaces.map((namespace) => new KeptSecret(api, namespace, entry));
  }

  /** The Secrets that this process has not yet written, or found to be current. */
  unwritten(): string[] {
    return this.#secrets.filter(({ data }) => data === undefined).map(({ name }) => name);
  }

  problems(): LocalProblem[] {
    const name = `Secret ${this.#entry.name}`;
    const expiries = this.#expiring.map(
      ({ endsAt }): LocalProblem => ({ reason: 'expired', name, reportFrom: endsAt }),
    );
    return [...this.#problems.values(), ...expiries];
  }

  /** The time that is left for each secret that should have been replaced by now. */
  overdueMs(): number[] {
    const now = this.#deps.clock.now();
    return this.#expiring.flatMap(({ endsAt, lifetime }) =>
      expiresSoon(endsAt - now, lifetime.ms) ? endsAt - now : [],
    );
  }

  /** Reads what may have changed in Vault, and writes the Secrets. Resolves with the time of the next refresh. */
  async refresh(reader: SecretReader): Promise<number> {
    const { clock, random } = this.#deps;
    const startedAt = clock.now();
    for (const [key, answer] of reader.answers) {
      if (!answer || !isGenerated(answer) || replacedAt(answer) <= startedAt)
        reader.answers.delete(key);
    }
    const latest = await this.#read(reader);
    for (const secret of this.#secrets) await this.#write(secret, latest);

    const answers = [...reader.answers.values()].filter((answer) => answer !== undefined);
    this.#failures = this.#problems.size === 0 ? 0 : this.#failures + 1;
    if (this.#failures === 0)
      this.#expiring = answers.filter(({ lifetime }) => lifetime.kind === 'expiring');
    return Math.min(
      startedAt + refreshDelayMs(this.#deps),
      this.#failures === 0
        ? Infinity
        : clock.now() + backoffDelay(RETRY_BACKOFF, this.#failures, random()),
      ...answers.map((answer) => Math.max(replacedAt(answer), startedAt + MIN_DELAY_MS)),
    );
  }

  async #read(reader: SecretReader): Promise<SecretData | undefined> {
    try {
      const data = await readEntry(this.#entry, {
        ...this.#deps,
        reader,
        kvVersions: this.#kvVersions,
      });
      this.#problems.delete(this.#entry.name);
      return data;
    } catch (error) {
      if (!(error instanceof InitError)) throw error;
      const reason = problemReasonOf(error);
      this.#report(this.#entry.name, ENTRY_REASONS[reason] ?? reason, error.message);
      return undefined;
    }
  }

  /** Without a usable value from Vault, a Secret that was deleted or edited still gets its last value back. */
  async #write(secret: KeptSecret, latest: SecretData | undefined): Promise<void> {
    const { name, data: last } = secret;
    const data = latest ?? last;
    if (data === undefined) return;
    try {
      if (await secret.write(data)) this.#deps.log.info({ secret: name }, 'wrote a Secret');
      this.#problems.delete(name);
    } catch (error) {
      const reason = error instanceof NotOwnedError ? 'secret-not-owned' : 'secret-not-written';
      this.#report(name, reason, messageOf(error));
      if (last && last !== data) await secret.write(last).catch(() => {});
    }
  }

  #report(secret: string, reason: ProblemReason, message: string): void {
    const { clock, log } = this.#deps;
    const previous = this.#problems.get(secret);
    if (message !== previous?.message)
      log.error({ secret, reason: message }, 'could not update a Secret: it stays as it is');
    const time = (previous?.reason === reason && previous.time) || clock.now();
    const graceMs = reason === 'vault-unavailable' ? OUTAGE_GRACE_MS : REJECTION_GRACE_MS;
    this.#problems.set(secret, {
      reason,
      name: `Secret ${secret}`,
      message,
      time,
      reportFrom: previous?.reportFrom ?? time + graceMs,
    });
  }
}

/** A leased secret is refused, and never read again, because each read could create a database user. */
function replacedAt({ lifetime: { kind, ms }, endsAt }: SecretAnswer): number {
  if (kind === 'expiring') return endsAt - ms / 2;
  return kind === 'rotated' ? endsAt : Infinity;
}
