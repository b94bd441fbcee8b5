import { inBackground } from '../../base/background.ts';
import { type Backoff, backoffDelay } from '../../base/backoff.ts';
import { pause } from '../../base/clock.ts';
import { formatDuration } from '../../base/duration.ts';
import { type FollowedText, followFile } from '../../base/keep-fresh.ts';
import type { OwnTokenSettings, Secret } from '../../base/secret.ts';
import { FinalVaultError, vaultFailure } from '../client/vault-error.ts';
import { revokeSelf } from '../token.ts';
import {
  type CheckedToken,
  HeldToken,
  type RenewalDeps,
  type TokenStatus,
  wallTime,
} from './held-token.ts';
import {
  type BrokenRule,
  brokenRules,
  gatherTokenFacts,
  limitsOf,
  type TokenRequirements,
} from './requirements.ts';
import {
  asUnreadable,
  type ControllerLogin,
  type LoginDeps,
  loginBy,
  parseCredential,
  UnreadableCredentialError,
} from './sources.ts';

interface KeeperDeps extends RenewalDeps, LoginDeps {
  readonly source: OwnTokenSettings;
  /** Whether to accept a configured token that was not made by a token role. */
  readonly skipRoleCheck: boolean;
}

/** Why a token is not put into use: it breaks rules, or a step has failed. */
type Problem = { readonly rules: BrokenRule[] } | { readonly step: string; readonly error: Error };

/** The controller cannot work with its token. The message contains no secret. */
export class InvalidTokenError extends Error {
  /** People query the log for this type. */
  override readonly name = 'UnfitTokenError';
}

/** While Vault is unavailable. */
const UNANSWERED: Backoff = { baseMs: 500, capMs: 5_000 };
/** After Vault refused: retrying helps only once something is changed there. */
const REFUSED: Backoff = { baseMs: 1_000, capMs: 30_000 };
/** How long a policy that was added to the login's role may take to be noticed. */
const POLICY_LOGIN_EVERY_MS = 60_000;

const CANNOT_READ = "cannot read the controller's token";
const CANNOT_LOG_IN = 'the controller cannot log in to Vault';
const CANNOT_CHECK = "cannot check the controller's token";

/** Finds a token for the controller that passes the rules, and another one whenever it is needed. */
export class TokenKeeper {
  readonly #first = Promise.withResolvers<void>();
  /**
   * Resolves when there is a token for the first time; until then it waits for Vault.
   * @throws InvalidTokenError when the first token breaks rules, or can never become valid
   */
  readonly ready: Promise<void> = this.#first.promise;
  readonly #deps: KeeperDeps;
  readonly #requirements: TokenRequirements;
  /** Undefined if the token is configured, or written to a file by something else. */
  readonly #newToken: ControllerLogin | undefined;
  #file: FollowedText | undefined;
  #last: CheckedToken | undefined;
  #held: HeldToken | undefined;
  /** Why no token is held. */
  #lack: Lack = { kind: 'waiting', summary: 'not checked yet', detail: '' };
  /** The search for another token, beside or after the one in use. */
  #search: Disposable | undefined;
  /** The search only checks whether a new token has other policies, and is not retried. */
  #isForPolicies = false;
  #policyLoginAt = -Infinity;

  constructor(deps: KeeperDeps) {
    const { source, skipRoleCheck } = deps;
    const isGiven = source.kind === 'token' || source.kind === 'file';
    this.#deps = deps;
    this.#requirements = { renewable: isGiven, role: isGiven && !skipRoleCheck };
    this.#newToken = isGiven ? undefined : loginBy(source, deps);
  }

  start(): void {
    const { source } = this.#deps;
    if (source.kind === 'token') return this.#offered(source.token);
    if (source.kind !== 'file') return this.#logIn();
    // Such as a mounted Secret, or the sink of Vault Agent.
    this.#file = followFile(source.path, this.#deps, {
      changed: (text) => this.#offered(parseCredential(source.path, text)),
      failed: (error) => this.#note({ step: CANNOT_READ, error: asUnreadable(error) }),
    });
  }

  /** The token in use, or the last that was; undefined before the first. */
  token(): Secret | undefined {
    return this.#last?.token;
  }

  status(): TokenStatus {
    const { kind, summary, detail } = this.#lack;
    const reason = detail === '' ? summary : `${summary}: ${detail}`;
    return this.#held?.status() ?? { kind, reason, leftMs: 0 };
  }

  /** The full TTL of the token in use; undefined without one. */
  lifetimeMs(): number | undefined {
    return this.#held?.lifetimeMs();
  }

  /** Updates the metric of the remaining TTL. It has no value before the first token. */
  measure(): void {
    const { kind, leftMs } = this.status();
    if (kind !== 'waiting') this.#deps.metrics.tokenTtl.set(leftMs / 1_000);
  }

  /** A request with the token has succeeded, which postpones the next routine check. */
  accepted(): void {
    this.#held?.postponeCheck();
  }

  /** Has the token checked soon. */
  recheck(): void {
    this.#file?.look();
    this.#held?.recheck();
  }

  /** Vault denied a request with the token: has it checked, and replaced if it lacks a policy. */
  denied(): void {
    this.recheck();
    const now = this.#deps.clock.now();
    if (this.#held === undefined || this.#search !== undefined || now < this.#policyLoginAt) return;
    this.#policyLoginAt = now + POLICY_LOGIN_EVERY_MS;
    // A token keeps the policies that it was created with. Only a new one has those added since.
    this.#logIn({ isForPolicies: true });
  }

  stop(): void {
    this.#policyLoginAt = Infinity;
    this.#endSearch();
    this.#held?.stop();
    this.#file?.stop();
  }

  /** A login that is under way continues, for the new purpose. */
  #logIn({ isForPolicies = false } = {}): void {
    const newToken = this.#newToken;
    if (newToken === undefined) return;
    this.#isForPolicies = isForPolicies;
    this.#search ??= inBackground((signal) => this.#find(newToken, signal));
  }

  #offered(token: Secret): void {
    this.#endSearch();
    if (this.#held !== undefined && this.token()?.reveal() === token.reveal()) return;
    this.#search = inBackground((signal) => this.#find(async () => token, signal));
  }

  #endSearch(): void {
    this.#search?.[Symbol.dispose]();
    this.#search = undefined;
  }

  /** Even the same token is checked again and again: its role or policy may be corrected. */
  async #find(obtain: ControllerLogin, signal: AbortSignal): Promise<void> {
    const { clock, random } = this.#deps;
    let noted: string | undefined;
    for (let failures = 1; ; failures += 1) {
      const result = await this.#check(obtain, signal);
      signal.throwIfAborted();
      if ('token' in result) return this.#accept(result);
      this.#note(result, detailOf(result) !== noted);
      noted = detailOf(result);
      if (this.#isForPolicies) return this.#endSearch();
      const isRefused = 'rules' in result || result.error instanceof FinalVaultError;
      const backoff = isRefused ? REFUSED : UNANSWERED;
      await pause(clock, backoffDelay(backoff, failures, random()), signal);
    }
  }

  async #check(obtain: ControllerLogin, signal: AbortSignal): Promise<CheckedToken | Problem> {
    const { client, clock } = this.#deps;
    let token: Secret | undefined;
    try {
      token = await obtain({ signal });
      const askedAt = clock.now();
      const facts = await gatherTokenFacts(client, token, this.#requirements, { signal });
      const rules = brokenRules(facts, this.#requirements);
      return rules.length === 0 ? { token, facts, askedAt } : { rules };
    } catch (cause) {
      const error = cause instanceof UnreadableCredentialError ? cause : vaultFailure(cause);
      return { step: token === undefined ? CANNOT_LOG_IN : CANNOT_CHECK, error };
    }
  }

  #accept(checked: CheckedToken): void {
    const { client, logger } = this.#deps;
    const { token, facts } = checked;
    this.#search = undefined;
    if (this.#isForPolicies && policiesOf(checked) === policiesOf(this.#last)) {
      // If that fails, the token ends by its TTL.
      return void revokeSelf(client, token).catch(vaultFailure);
    }
    const ttlMs = facts.token.ttlSeconds * 1_000;
    const what = this.#held ? 'the controller has a new token,' : "the controller's token is";
    logger.info({ ttlMs }, `${what} valid for ${formatDuration(ttlMs)}`);
    for (const limit of limitsOf(facts, this.#requirements)) {
      logger.warn({}, `the controller's token ${limit}`);
    }
    const replace = this.#newToken === undefined ? undefined : () => this.#logIn();
    const onLost = this.#lose.bind(this, token);
    this.#held?.stop();
    this.#held = new HeldToken({ ...this.#deps, replace, onLost }, checked);
    this.#last = checked;
    this.#first.resolve();
  }

  #lose(token: Secret, how: keyof typeof LOST, detail: string): void {
    const { clock, random, logger } = this.#deps;
    this.#held?.stop();
    this.#held = undefined;
    const summary = `expired at ${wallTime(clock, clock.now())}`;
    this.#lack = how === 'expired' ? { kind: how, summary, detail } : invalid(detail);
    const lost = detail === '' ? LOST[how] : `${LOST[how]} (${detail})`;
    logger.error({ how }, `${lost}; pods get no credentials until there is a new one`);
    if (this.#newToken !== undefined) return this.#logIn();
    this.#file?.look();
    // Vault's clock may differ, or the token may become valid again.
    this.#search ??= inBackground(async (signal) => {
      await pause(clock, backoffDelay(REFUSED, 1, random()), signal);
      await this.#find(async () => token, signal);
    });
  }

  /** Shows a problem in the log and the status, and ends the start if waiting cannot help. */
  #note(problem: Problem, isNew = true): void {
    const detail = detailOf(problem);
    if (isNew) this.#log(problem);
    if ('rules' in problem) {
      this.#lack = invalid(detail);
      const messages = problem.rules.map(({ message }) => message).join('; it ');
      this.#first.reject(new InvalidTokenError(`the controller's token ${messages}`));
    } else if (problem.error instanceof FinalVaultError) {
      // Vault denies an expired token, too, which says less.
      this.#lack = this.#lack.kind === 'expired' ? { ...this.#lack, detail } : invalid(detail);
      if (this.#deps.source.kind === 'token') this.#first.reject(neverValid(problem.error));
    } else if (this.#lack.kind === 'waiting') this.#lack = { ...this.#lack, detail };
  }

  #log(problem: Problem): void {
    const { logger } = this.#deps;
    const stays = this.#held === undefined ? '' : '; the current token stays in use';
    if ('rules' in problem) {
      for (const { message, remedy } of problem.rules) {
        logger.error({ remedy }, `the controller's token ${message}${stays}`);
      }
      return;
    }
    const failed = `${problem.step}: ${problem.error.message}`;
    if (this.#held !== undefined) logger.warn({}, `${failed}${stays}`);
    else logger.error({}, `${failed}; pods get no credentials until this works`);
  }
}

const LOST = {
  expired: "the controller's token has expired",
  denied: "Vault has stopped accepting the controller's token",
};

interface Lack {
  readonly kind: Exclude<TokenStatus['kind'], 'valid'>;
  readonly summary: string;
  readonly detail: string;
}

function invalid(detail: string): Lack {
  return { kind: 'invalid', summary: 'invalid', detail };
}

function detailOf(problem: Problem): string {
  if ('error' in problem) return problem.error.message;
  return problem.rules.map(({ message }) => `it ${message}`).join('; ');
}

/** For a token in the configuration, which nothing can replace. */
function neverValid({ kind, message }: FinalVaultError): InvalidTokenError {
  const problem =
    kind === 'denied'
      ? "Vault does not accept the controller's token: it is expired, revoked, bound to other addresses, or from another Vault or namespace"
      : "Vault cannot check the controller's token: check vault.addr and vault.namespace";
  return new InvalidTokenError(`${problem} (${message})`);
}

function policiesOf(checked: CheckedToken | undefined): string | undefined {
  return checked?.facts.token.policies.toSorted().join();
}
