import { backoffDelay } from '../../../shared/base/backoff.ts';
import { pause } from '../../../shared/base/clock.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import {
  isEngineError,
  isVaultError,
  MAX_ENGINE_ERROR_LENGTH,
  NoRouteError,
  RetryableVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { hasWildcard } from '../../../shared/wire/mistakes.ts';
import { EXCHANGE_BUDGET_MS } from '../../../shared/wire/push-answer.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { RetryDeps } from '../../base/retry.ts';
import type { VaultAccess } from '../../context/pod-secrets.ts';
import { tokenRestriction } from '../../credential/renewal.ts';
import { isRotationPending, kvVersionOf, provesKvV2, type SecretAnswer } from './answer.ts';
import { type Engine, isReservedInKvV2, likelyEngine, pathsToRead } from './engine.ts';
import { type KeptVersions, readKeptVersion } from './kept-versions.ts';
import { Mounts } from './mounts.ts';
import {
  didYouMean,
  EngineChangedError,
  engineMismatch,
  explainReadError,
  explainSlowEngine,
} from './read-errors.ts';
import {
  type RequestedSecret,
  requestKey,
  type SecretRequest,
  WOULD_OVERWRITE,
} from './request.ts';
import { SecretSender } from './sender.ts';

const RETRY_BACKOFF = { baseMs: 100, capMs: 2_000 };
/**
 * A denied or missing secret is retried for this long, because a Vault standby may not know the token or secret yet.
 */
const STANDBY_LAG_MS = 2_000;
/** An engine that fails for this long is reported, although the request is still retried. */
const ENGINE_GRACE_MS = 2_000;
/** The same for an engine that doesn't answer. The controller is then still waiting for the answer to its push. */
const SLOW_ENGINE_MS = EXCHANGE_BUDGET_MS / 2;
/** While a secret has yet to be written, its engine is looked up again only this often. */
const MOUNT_RECHECK_MS = 60_000;

/** Reads secrets with one token, adapts each request to its engine, and keeps the latest answers. */
export class SecretReader {
  /** The latest answers, keyed by `requestKey`. The value is undefined for an optional secret that does not exist. */
  readonly answers = new Map<string, SecretAnswer | undefined>();
  readonly access: VaultAccess;
  readonly mounts: Mounts;
  /** Called when `load` has stored an answer. */
  onLoad: ((answer: SecretAnswer | undefined) => void) | undefined;
  /** Called with each answer before it is used. If it throws an InitError, the read fails. */
  onAnswer: ((answer: SecretAnswer, previous: SecretAnswer | undefined) => void) | undefined;
  /** Called with Vault's own error before `load` throws its explanation. */
  onRefusal: ((error: VaultError) => void) | undefined;
  /** Called when a read has shown that the token is valid. */
  onAccepted: (() => void) | undefined;
  readonly #deps: RetryDeps;
  readonly #kept: KeptVersions;
  readonly #sender: SecretSender;
  readonly #warnings = new Set<string>();
  /** The last error that was logged for each path. */
  readonly #loggedErrors = new Map<string, string>();
  #mountsCheckedAt: number;

  /** @param mounts readers with the same token can share them */
  constructor(
    deps: RetryDeps,
    access: VaultAccess,
    kept: KeptVersions = new Map(),
    mounts: Mounts = new Mounts(access),
  ) {
    this.#deps = deps;
    this.#kept = kept;
    this.#mountsCheckedAt = deps.clock.now();
    this.access = access;
    this.mounts = mounts;
    this.#sender = new SecretSender(deps, access);
  }

  /**
   * Reads a secret and stores its answer.
   * @param deadlineAt the request is retried until this time while Vault is unavailable, and briefly if the secret is
   *   denied or missing. If undefined, it is sent once.
   * @throws InitError if the secret cannot be read
   */
  async load(
    requested: RequestedSecret,
    deadlineAt?: number,
    isCancelled = (): boolean => false,
  ): Promise<void> {
    const { clock, random, log } = this.#deps;
    const { request } = requested;
    const { token, uses } = this.access.login;
    let giveUpAt = Number.POSITIVE_INFINITY;
    let reportAt = clock.now() + ENGINE_GRACE_MS;
    for (let failures = 1; ; failures += 1) {
      const cancelReport = clock.callAt(clock.now() + SLOW_ENGINE_MS, () =>
        this.#reportSlowEngine(request),
      );
      try {
        const timeoutMs = deadlineAt && deadlineAt - clock.now();
        const answer = await this.read(requested, timeoutMs).finally(cancelReport);
        this.answers.set(requestKey(request), answer);
        this.onLoad?.(answer);
        this.#loggedErrors.delete(request.path);
        return;
      } catch (error) {
        if (!isVaultError(error)) throw error;
        if (!error.retryable) {
          // A token with limited uses is not retried: that would use it up, and the new error would hide the original
          // one.
          const retryForMs = error.kind === 'rejected' || uses > 0 ? 0 : STANDBY_LAG_MS;
          giveUpAt = Math.min(giveUpAt, clock.now() + retryForMs);
        }
        const reason = sanitize(error.message, [token], MAX_ENGINE_ERROR_LENGTH);
        const mustStop = isCancelled() || clock.now() >= (deadlineAt ?? 0);
        const delay = backoffDelay(RETRY_BACKOFF, failures, random());
        if (mustStop || clock.now() + delay >= giveUpAt) {
          this.#logError(request, error, reason);
          this.onRefusal?.(error);
          throw this.explain(error, request);
        }
        if (isEngineError(error) && clock.now() >= reportAt) {
          reportAt = Number.POSITIVE_INFINITY;
          this.#logError(request, error, reason);
          this.access.reportWait?.(this.explain(error, request).diagnosis);
        }
        log.debug({ reason }, 'could not read a secret: retrying');
        await pause(clock, delay);
      }
    }
  }

  #reportSlowEngine({ path }: SecretRequest): void {
    const diagnosis = explainSlowEngine(path, this.mounts.cached(path));
    if (diagnosis === undefined) return;
    this.warnOnce(path, diagnosis.text);
    this.access.reportWait?.(diagnosis);
  }

  #logError({ path }: SecretRequest, error: VaultError, reason: string): void {
    // Vault's words add nothing to a secret that is denied or missing.
    const isNews = !isDeniedOrMissing(error) && this.#loggedErrors.get(path) !== reason;
    this.#loggedErrors.set(path, reason);
    this.#deps.log[isNews ? 'error' : 'debug']({ reason }, 'could not read a secret');
  }

  /** Converts a Vault error into an error that tells the operator what to do. */
  explain(error: VaultError, request: SecretRequest): InitError {
    const { role, login } = this.access;
    // `uses` is the token's limit on requests, and 0 means no limit.
    const isUsedUp = login.uses > 0 && this.#sender.requestCount >= login.uses;
    const restriction =
      isUsedUp || error.reason === 'batch-token' ? tokenRestriction(login) : undefined;
    if (restriction !== undefined && (error.kind === 'denied' || error.kind === 'rejected')) {
      const path = sanitize(request.path);
      return new InitError('secret-denied', `cannot get ${path} as ${role}: ${restriction}`);
    }
    return explainReadError(error, request, this.mounts.cached(request.path), this.access);
  }

  /**
   * Fetches a secret with a read, or with a write if the request has arguments.
   * @returns undefined if the secret is optional and does not exist
   * @throws VaultError, or InitError, which can be an EngineChangedError
   */
  async read(requested: RequestedSecret, timeoutMs?: number): Promise<SecretAnswer | undefined> {
    const { request, optional } = requested;
    const previous = this.answers.get(requestKey(request));
    const attempt =
      request.args === undefined
        ? this.#read(requested, previous, timeoutMs)
        : this.#write(request, timeoutMs);
    const result = await attempt.catch(vaultFailure);
    if (!isVaultError(result)) {
      if (requiresToken(result)) this.onAccepted?.();
      this.onAnswer?.(result, previous);
      return this.#markIfRotationPending(result, previous);
    }
    const engine = this.mounts.cached(request.path);
    const mismatch = engineMismatch(result);
    const hasSeenEngine = (previous ?? engine) !== undefined;
    if (mismatch !== undefined && hasSeenEngine) {
      throw new EngineChangedError(request.path, mismatch.change);
    }
    if (!optional || result.kind !== 'missing') throw result;
    // A gateway can answer in Vault's format, and must not make the pod delete a file.
    if (previous !== undefined && result instanceof NoRouteError)
      throw new RetryableVaultError('malformed', result.request, result.detail);
    const hint =
      mismatch || hasWildcard(request.path)
        ? this.explain(result, request).message
        : didYouMean(request.path, engine);
    if (hint !== '') this.warnOnce(request.path, `an [optional] secret has no file: ${hint}`);
    return undefined;
  }

  /**
   * Logs a warning about a path only once, because every later read would repeat it.
   * @param template the file or variable whose template has a mistake, if that is the cause
   */
  warnOnce(path: string, message: string, template?: string): void {
    if (this.#warnings.has(path + message)) return;
    this.#warnings.add(path + message);
    this.#deps.log.warn({ path: sanitize(path), ...(template && { template }) }, message);
  }

  /** Reads a secret according to its cached engine, and reads it again if the engine turns out to have changed. */
  async #read(
    requested: RequestedSecret,
    previous: SecretAnswer | undefined,
    timeoutMs: number | undefined,
  ): Promise<SecretAnswer> {
    const { path } = requested.request;
    const readFrom = (engine: Engine | undefined) => {
      if (previous !== undefined) checkEngineCompatible(requested, previous, engine);
      return this.#readWithFallback(requested, engine, timeoutMs).catch(vaultFailure);
    };
    let [assumed, result] = await this.#findEngineAndRead(path, previous, readFrom);
    if (isVaultError(result) && !isDeniedOrMissing(result)) throw result;
    if (isVaultError(result) && result.kind === 'missing' && !previous && !engineMismatch(result)) {
      const now = this.#deps.clock.now();
      if (now < this.#mountsCheckedAt + MOUNT_RECHECK_MS) throw result;
      this.#mountsCheckedAt = now;
    }
    // After a mount is upgraded to KV version 2, reading an old path usually fails, and the engine is looked up again.
    // A path that version 2 reserves, such as `MOUNT/config`, can succeed and return something other than the secret,
    // so its engine is looked up after every read.
    const mayHideUpgrade =
      previous !== undefined && assumed?.kvVersion === 1 && isReservedInKvV2(path, assumed);
    const lookup =
      isVaultError(result) || mayHideUpgrade
        ? this.mounts.lookUp(path)
        : this.mounts.find(path, true);
    // Where lookups are blocked, another secret's answer may have proved the engine meanwhile.
    const engine = (await lookup) ?? this.mounts.cached(path) ?? assumed;
    if (engine?.kvVersion !== assumed?.kvVersion) result = await readFrom(engine);
    if (isVaultError(result)) throw result;
    return result;
  }

  /** Saves the lookup of the engine if the secret's own answer can show it. */
  async #findEngineAndRead(
    path: string,
    previous: SecretAnswer | undefined,
    readFrom: (engine: Engine | undefined) => Promise<SecretAnswer | VaultError>,
  ): Promise<[Engine | undefined, SecretAnswer | VaultError]> {
    // A wrong guess would cost a token with limited uses one of them, and a lookup doesn't.
    const mayGuess = !previous && !this.mounts.cached(path) && this.access.login.uses === 0;
    const likely = mayGuess ? likelyEngine(path) : undefined;
    const first = likely && (await readFrom(likely));
    if (likely && first && !isVaultError(first) && provesKvV2(first)) {
      this.mounts.remember(likely);
      return [likely, first];
    }
    if (isVaultError(first) && first.retryable) throw first;
    const engine = (await this.mounts.find(path)) ?? previous?.engine;
    if (!first || pathsToRead(path, engine).at(-1) !== path)
      return [engine, await readFrom(engine)];
    return [engine, isVaultError(first) ? first : this.#sender.answerOf({ ...first, engine })];
  }

  /**
   * Reads the request's path. In KV version 2, a path such as `MOUNT/metadata/x` can mean the metadata of `x` or a
   * secret in a folder named `metadata`. If the first is denied or missing, this tries the second.
   */
  async #readWithFallback(
    { request, optional }: RequestedSecret,
    engine: Engine | undefined,
    timeoutMs: number | undefined,
  ): Promise<SecretAnswer> {
    const [path, fallback] = pathsToRead(request.path, engine);
    const source = {
      kept: this.#kept,
      engine,
      hasLimitedUses: this.access.login.uses > 0,
      send: (sent: SecretRequest) => this.#sender.send(sent, engine, timeoutMs),
      warn: (secret: string, message: string) => this.warnOnce(secret, message),
    };
    const readAt = (target: string) =>
      readKeptVersion(source, { request: { ...request, path: target }, optional });
    const first = await readAt(path).catch(vaultFailure);
    if (!isVaultError(first)) return first;
    if (fallback === undefined || !isDeniedOrMissing(first)) throw first;
    const second = await readAt(fallback).catch(vaultFailure);
    if (!isVaultError(second)) return second;
    throw second.retryable || (optional && second.kind === 'missing') ? second : first;
  }

  /**
   * Sends a request with arguments. Such a write would overwrite a secret in a KV engine, so the engine is checked
   * first. The check is repeated before every write, because a mount can be replaced.
   */
  async #write(request: SecretRequest, timeoutMs: number | undefined): Promise<SecretAnswer> {
    const engine = await this.mounts.require(request.path);
    const rejection = (reason: string) =>
      new InitError('secret-rejected', `${sanitize(request.path)}: ${reason}`);
    if (engine === undefined) {
      throw rejection(
        'its engine is unknown and may be KV, so no arguments are sent: let the pod reach sys/internal/ui/mounts',
      );
    }
    // The type `plugin` can be any engine, including KV.
    if (engine.kvVersion !== undefined || engine.type === 'plugin')
      throw rejection(WOULD_OVERWRITE);
    return await this.#sender.send(request, engine, timeoutMs);
  }

  /** Marks a static role's password as due now if Vault has reset its `ttl` but has not rotated the password yet. */
  #markIfRotationPending(next: SecretAnswer, previous: SecretAnswer | undefined): SecretAnswer {
    const now = this.#deps.clock.now();
    return previous !== undefined && isRotationPending(previous, next, now)
      ? { ...next, endsAt: now }
      : next;
  }
}

/** Some paths, such as `pki/cert/ca`, are served even to a revoked token. KV secrets and static roles never are. */
function requiresToken({ engine, lifetime }: SecretAnswer): boolean {
  return engine?.kvVersion !== undefined || lifetime.kind === 'rotated';
}

function isDeniedOrMissing({ kind }: VaultError): boolean {
  return kind === 'denied' || kind === 'missing';
}

/**
 * Throws if a change of engine has changed what the request means. A `FILE = PATH` line in VAULT_SECRETS or an
 * annotation keeps working after an upgrade to KV version 2. A template does not, because its `.Data.key` becomes
 * `.Data.data.key`.
 */
function checkEngineCompatible(
  { request: { path }, inTemplate }: RequestedSecret,
  previous: SecretAnswer,
  engine: Engine | undefined,
): void {
  const before = kvVersionOf(previous);
  if (before === undefined || engine?.mount === undefined || engine.kvVersion === before) return;
  if (engine.kvVersion !== 2) {
    // If the engine was unknown at the last read, the earlier version was only a guess.
    if (previous.engine === undefined) return;
    throw new EngineChangedError(path, 'was replaced by another kind');
  }
  // A path that version 2 reserves no longer reaches the secret if it is sent unchanged. `MOUNT/config` is reserved
  // but safe, because it is sent as `MOUNT/data/config`.
  const isMisread = isReservedInKvV2(path, engine) && pathsToRead(path, engine)[0] === path;
  if (inTemplate || isMisread) throw new EngineChangedError(path, 'was upgraded to KV version 2');
}
