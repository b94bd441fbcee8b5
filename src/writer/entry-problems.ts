import { graceMsOf, type LocalProblem, type UnnamedProblem } from '../pod/base/problems.ts';
import type { SecretAnswer } from '../pod/secrets/read/answer.ts';
import { caProblems } from '../pod/secrets/read/ca-expiry.ts';
import { problemReasonOf } from '../pod/secrets/refresh/refresher.ts';
import {
  deletionWarning,
  withoutPastDeletions,
} from '../pod/secrets/refresh/scheduled-deletion.ts';
import { messageOf } from '../shared/base/errors.ts';
import { sanitize } from '../shared/base/sanitize.ts';
import { expiresSoon } from '../shared/wire/life.ts';
import type { ProblemReason } from '../shared/wire/problems/reported-by-pods.ts';
import { InitError } from '../shared/wire/termination.ts';
import { ConflictError, UnavailableError } from './api.ts';
import type { WriterDeps } from './deps.ts';
import { EntryError, RejectedError } from './entry-error.ts';
import { type Edit, NotEqualError, NotOwnedError, OtherTypeError } from './kept-secret.ts';
import type { Entry } from './list.ts';
import type { LiveSecret } from './live-secret.ts';
import type { Expiry, Note } from './note.ts';

/** The usual messages for these reasons speak of an app's files and variables. */
const ENTRY_REASONS: Readonly<Partial<Record<ProblemReason, ProblemReason>>> = {
  missing: 'entry-missing',
  unusable: 'entry-unusable',
  'over-limit': 'entry-unusable',
};
/** A single edit is only repaired. A second one within this many refreshes is reported, until as many have passed. */
const CONTEST_REFRESHES = 3;

/** The error is for the log and for a VaultSecret's status. It is never sent to the leader. */
type Failure = UnnamedProblem & { readonly error: unknown };

/** Only a problem that has kept a refresh from succeeding has an error. */
export type EntryProblem = LocalProblem & { readonly error?: unknown };

/** What is known about one of the entry's Secrets. */
interface SecretState {
  failure?: Failure | undefined;
  isAbsent?: boolean;
  repair?: Edit & { readonly at: number; readonly since: number | undefined };
  ownedSince?: number | undefined;
  expiry?: Expiry | undefined;
}

/** What is wrong with one entry and its Secrets. */
export class EntryProblems {
  readonly #deps: WriterDeps;
  readonly #entry: Entry;
  /** By `NAMESPACE/NAME`. */
  readonly #states = new Map<string, SecretState>();
  #readFailure: Failure | undefined;
  #deletions: readonly UnnamedProblem[] = [];

  constructor(deps: WriterDeps, entry: Entry) {
    this.#deps = deps;
    this.#entry = entry;
  }

  get hasFailure(): boolean {
    return this.#readFailure !== undefined || this.#states.values().some(({ failure }) => failure);
  }

  /** A problem with reading from Vault is listed for each Secret, because each may belong to another team. */
  all(): EntryProblem[] {
    const { name, key = name, namespaces } = this.#entry;
    return namespaces.flatMap((namespace) => {
      const secret = `${namespace}/${name}`;
      return this.#problemsOf(secret).map((problem) => ({
        ...problem,
        secret,
        entry: { key, ...problem.entry, ...(this.#stateOf(secret).isAbsent && { isAbsent: true }) },
      }));
    });
  }

  #problemsOf(secret: string): LocalProblem[] {
    const { clock } = this.#deps;
    const name = `Secret ${secret}`;
    const { failure, repair, expiry, ownedSince } = this.#stateOf(secret);
    // Vault is not read for a Secret that the writer can't access, so the last result may be out of date.
    const hasNoAccess = failure?.entry?.cause === 'no-access' && failure.reportFrom <= clock.now();
    const problems: (UnnamedProblem | undefined)[] = hasNoAccess
      ? [failure]
      : [failure, this.#readFailure, ...this.#deletions];
    if (repair?.since !== undefined && this.#isRecent(repair.at)) {
      const { since, keys, editors } = repair;
      problems.push({ reason: 'secret-contested', reportFrom: since, keys, editors });
    }
    if (expiry) {
      const reportFrom = expiry.expiresAt - clock.wallClock() + clock.now();
      problems.push(
        { reason: 'expired', reportFrom },
        ...caProblems(name, expiry.caExpiresAt, clock),
      );
    }
    if (ownedSince !== undefined)
      problems.push({ reason: 'secret-has-owner', reportFrom: ownedSince });
    // Each probe comes here for every Secret, and most have no problem.
    if (!problems.some(Boolean)) return [];
    const named = problems.flatMap((problem) => (problem ? { ...problem, name } : []));
    return withoutPastDeletions(named, clock.now());
  }

  /** The time that is left for each certificate that should have been replaced by now. */
  overdueMs(): number[] {
    const now = this.#deps.clock.wallClock();
    return [...this.#states.values()].flatMap(({ expiry }) =>
      expiry && expiresSoon(expiry.expiresAt - now, 2 * (expiry.expiresAt - expiry.renewAt))
        ? expiry.expiresAt - now
        : [],
    );
  }

  succeeded(secret: string): void {
    this.#stateOf(secret).failure = undefined;
  }

  /** Records that all of the entry's secrets have been read from Vault. */
  wasRead(answers: readonly (SecretAnswer | undefined)[]): void {
    this.#readFailure = undefined;
    this.#deletions = answers.flatMap((answer) => deletionWarning(answer, this.#deps.clock) ?? []);
  }

  readFailed(error: InitError, startedAt: number): void {
    const { name, namespaces } = this.#entry;
    const secret = namespaces.length === 1 ? `${namespaces[0]}/${name}` : name;
    this.#readFailure = this.#logFailure(secret, error, startedAt, this.#readFailure);
  }

  failed(secret: string, error: unknown, startedAt: number): void {
    const state = this.#stateOf(secret);
    state.failure = this.#logFailure(secret, error, startedAt, state.failure);
    if (state.failure.entry?.cause === 'no-access') state.isAbsent = false;
  }

  /** @param startedAt when the attempt began, because a timeout takes as long as the grace period */
  #logFailure(
    secret: string,
    error: unknown,
    startedAt: number,
    previous: Failure | undefined,
  ): Failure {
    const [reason, message] = [reasonOf(error), forLog(error)];
    const line = { secret, entry: this.#entry.key ?? this.#entry.name, reason: message };
    if (error instanceof ConflictError)
      this.#deps.log.info(line, 'retrying a Secret after a conflict');
    else if (previous === undefined || message !== forLog(previous.error))
      this.#deps.log.error(line, 'could not update a Secret: leaving it unchanged');
    const time = previous?.reason === reason ? (previous.time ?? startedAt) : startedAt;
    return {
      reason,
      error,
      time,
      reportFrom: previous?.reportFrom ?? time + graceMsOf(reason),
      ...(error instanceof NotEqualError && { keys: error.keys }),
      ...((error instanceof EntryError || error instanceof RejectedError) && {
        entry: error.details,
      }),
    };
  }

  repaired(secret: string, edit: Edit): void {
    const { clock, log } = this.#deps;
    const clean = (names: readonly string[]) => sanitize(names.join(', '));
    log.warn(
      { secret, keys: clean(edit.keys), changedBy: clean(edit.editors) },
      'repaired a Secret that another party had changed',
    );
    const [at, last] = [clock.now(), this.#stateOf(secret).repair];
    const since = last && this.#isRecent(last.at) ? (last.since ?? at) : undefined;
    this.#stateOf(secret).repair = { ...edit, at, since };
  }

  /** Records the state in which a refresh has left a Secret. */
  seen(secret: string, live: LiveSecret | undefined, note: Note | undefined): void {
    const state = this.#stateOf(secret);
    state.isAbsent = live === undefined;
    state.expiry = note?.expiry;
    state.ownedSince =
      note && live?.hasOwner ? (state.ownedSince ?? this.#deps.clock.now()) : undefined;
  }

  #stateOf(secret: string): SecretState {
    return this.#states.getOrInsertComputed(secret, () => ({}));
  }

  #isRecent(at: number): boolean {
    const { clock, settings } = this.#deps;
    return clock.now() < at + CONTEST_REFRESHES * settings.refreshMs;
  }
}

function forLog(error: unknown): string {
  if (!(error instanceof EntryError)) return messageOf(error);
  const { trace, details, reason } = error;
  if (trace.isComputed) {
    const what = details.cause ?? reason;
    return `${details.dataKey ?? 'from'}: ${what}; the details are left out, because the template computes a path or an argument`;
  }
  // Vault's words add nothing to a secret that is denied or missing.
  const addsNothing = reason === 'secret-denied' || reason === 'secret-missing';
  return trace.refusal && !addsNothing
    ? `${error.message} (${trace.refusal.words})`
    : error.message;
}

function reasonOf(error: unknown): ProblemReason {
  if (error instanceof NotOwnedError) return 'secret-not-owned';
  if (error instanceof NotEqualError) return 'secret-not-equal';
  if (error instanceof OtherTypeError) return 'secret-type-differs';
  if (error instanceof UnavailableError) return 'api-server-unavailable';
  if (!(error instanceof InitError)) return 'secret-not-written';
  const reason = problemReasonOf(error instanceof EntryError ? error.original : error);
  return ENTRY_REASONS[reason] ?? reason;
}
