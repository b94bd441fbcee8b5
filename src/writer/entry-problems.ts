import { type LocalProblem, OUTAGE_GRACE_MS } from '../pod/base/problems.ts';
import type { PodSecretsDeps } from '../pod/context/pod-secrets.ts';
import type { SecretAnswer } from '../pod/secrets/read/answer.ts';
import { caProblems } from '../pod/secrets/read/ca-expiry.ts';
import { problemReasonOf, REJECTION_GRACE_MS } from '../pod/secrets/refresh/refresher.ts';
import {
  deletionWarning,
  withoutPastDeletions,
} from '../pod/secrets/refresh/scheduled-deletion.ts';
import { messageOf } from '../shared/base/errors.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { expiresSoon } from '../shared/wire/life.ts';
import type { ProblemReason } from '../shared/wire/secret-problem.ts';
import { InitError } from '../shared/wire/termination.ts';
import { ConflictError, UnavailableError } from './api.ts';
import { type Edit, NotEqualError, NotOwnedError, OtherTypeError } from './kept-secret.ts';
import type { Expiry } from './note.ts';

/** The usual messages for these reasons speak of an app's files and variables. */
const ENTRY_REASONS: Readonly<Partial<Record<ProblemReason, ProblemReason>>> = {
  missing: 'entry-missing',
  unusable: 'entry-unusable',
};
/** A single edit is only repaired. A second one within this many refreshes is reported, until as many have passed. */
const CONTEST_REFRESHES = 3;

/** What is wrong with one entry and its Secrets. The maps' keys are `NAMESPACE/NAME`, or the entry's name for a read. */
export class EntryProblems {
  readonly #deps: PodSecretsDeps;
  readonly #failures = new Map<string, LocalProblem & { readonly message: string }>();
  readonly #repairs = new Map<string, Edit & { readonly at: number; since: number | undefined }>();
  readonly #ownedSince = new Map<string, number>();
  readonly #expiries = new Map<string, Expiry | undefined>();
  #deletions: readonly LocalProblem[] = [];

  constructor(deps: PodSecretsDeps) {
    this.#deps = deps;
  }

  get hasFailure(): boolean {
    return this.#failures.size > 0;
  }

  all(): LocalProblem[] {
    const { clock } = this.#deps;
    const of = (secret: string, reason: ProblemReason, reportFrom: number): LocalProblem => ({
      reason,
      name: `Secret ${secret}`,
      reportFrom,
    });
    const contested = [...this.#repairs].flatMap(([secret, { at, since, keys, editors }]) =>
      since !== undefined && this.#isRecent(at)
        ? { ...of(secret, 'secret-contested', since), keys, editors }
        : [],
    );
    const expired = [...this.#expiries].flatMap(([secret, expiry]) =>
      expiry ? of(secret, 'expired', expiry.expiresAt - clock.wallClock() + clock.now()) : [],
    );
    const ofCas = [...this.#expiries].flatMap(([secret, expiry]) =>
      caProblems(`Secret ${secret}`, expiry?.caExpiresAt, clock),
    );
    const owned = [...this.#ownedSince].map(([secret, at]) => of(secret, 'secret-has-owner', at));
    const ofRefresh = withoutPastDeletions(
      [...this.#failures.values(), ...this.#deletions],
      clock.now(),
    );
    return [...ofRefresh, ...contested, ...expired, ...ofCas, ...owned];
  }

  /** The time that is left for each certificate that should have been replaced by now. */
  overdueMs(): number[] {
    const now = this.#deps.clock.wallClock();
    return [...this.#expiries.values()].flatMap((expiry) =>
      expiry && expiresSoon(expiry.expiresAt - now, 2 * (expiry.expiresAt - expiry.renewAt))
        ? expiry.expiresAt - now
        : [],
    );
  }

  succeeded(secret: string): void {
    this.#failures.delete(secret);
  }

  /** Records that all of the entry's secrets have been read from Vault. */
  wasRead(entry: string, answers: readonly (SecretAnswer | undefined)[]): void {
    this.succeeded(entry);
    this.#deletions = answers
      .flatMap((answer) => deletionWarning(answer, this.#deps.clock) ?? [])
      .map((warning) => ({ ...warning, name: `Secret ${entry}` }));
  }

  /** @param startedAt when the attempt began, because a timeout takes as long as the grace period */
  failed(secret: string, error: unknown, startedAt: number): void {
    const [reason, message] = [reasonOf(error), messageOf(error)];
    const previous = this.#failures.get(secret);
    const line = { secret, reason: message };
    if (error instanceof ConflictError) this.#deps.log.info(line, 'starting again with a Secret');
    else if (message !== previous?.message)
      this.#deps.log.error(line, 'could not update a Secret: it stays as it is');
    const time = previous?.reason === reason ? (previous.time ?? startedAt) : startedAt;
    const isOutage = reason === 'vault-unavailable' || reason === 'api-server-unavailable';
    this.#failures.set(secret, {
      reason,
      name: `Secret ${secret}`,
      message,
      time,
      reportFrom: previous?.reportFrom ?? time + (isOutage ? OUTAGE_GRACE_MS : REJECTION_GRACE_MS),
      ...(error instanceof NotEqualError && { keys: error.keys }),
    });
  }

  repaired(secret: string, edit: Edit): void {
    const { clock, log } = this.#deps;
    const clean = (names: readonly string[]) => sanitize(names.join(', '));
    log.warn(
      { secret, keys: clean(edit.keys), changedBy: clean(edit.editors) },
      'repaired a Secret that another party had changed',
    );
    const [at, last] = [clock.now(), this.#repairs.get(secret)];
    const since = last && this.#isRecent(last.at) ? (last.since ?? at) : undefined;
    this.#repairs.set(secret, { ...edit, at, since });
  }

  /** Records the state in which a refresh has left a Secret. */
  seen(secret: string, expiry: Expiry | undefined, hasOwner: boolean): void {
    this.#expiries.set(secret, expiry);
    if (!hasOwner) this.#ownedSince.delete(secret);
    else if (!this.#ownedSince.has(secret)) this.#ownedSince.set(secret, this.#deps.clock.now());
  }

  #isRecent(at: number): boolean {
    const { clock, settings } = this.#deps;
    return clock.now() < at + CONTEST_REFRESHES * settings.refreshMs;
  }
}

function reasonOf(error: unknown): ProblemReason {
  if (error instanceof NotOwnedError) return 'secret-not-owned';
  if (error instanceof NotEqualError) return 'secret-not-equal';
  if (error instanceof OtherTypeError) return 'secret-type-differs';
  if (error instanceof UnavailableError) return 'api-server-unavailable';
  if (!(error instanceof InitError)) return 'secret-not-written';
  const reason = problemReasonOf(error);
  return ENTRY_REASONS[reason] ?? reason;
}
