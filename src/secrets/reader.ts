import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import type { VaultAccess } from '../init/pod-secrets.ts';
import { tokenRestriction } from '../init/renewal.ts';
import type { RetryParts } from '../init/retry.ts';
import { isVaultError, type VaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { InitError } from '../wire/termination.ts';
import { isRotationPending, kvVersionOf, type SecretAnswer } from './answer.ts';
import { type Engine, isReservedInKvV2, pathsToRead } from './engine.ts';
import { Mounts } from './mounts.ts';
import { didYouMean, EngineChangedError, engineMismatch, explainReadError } from './read-errors.ts';
import {
  looksLikeAction,
  type RequestedSecret,
  requestKey,
  type SecretRequest,
  WOULD_OVERWRITE,
} from './request.ts';
import { SecretSender } from './sender.ts';

const BETWEEN_ATTEMPTS = { baseMs: 100, capMs: 2_000 };
/** A standby may not know the token or the secret yet. */
const REFUSED_FOR_MS = 2_000;

/** Reads secrets with one token, each in the way of its engine, and holds the latest answers. */
export class SecretReader {
  /** By the `keyOf` their request; undefined for an optional secret that does not exist. */
  readonly answers = new Map<string, SecretAnswer | undefined>();
  readonly access: VaultAccess;
  readonly #parts: RetryParts;
  readonly #mounts: Mounts;
  readonly #sender: SecretSender;
  readonly #warnings = new Set<string>();

  constructor(parts: RetryParts, access: VaultAccess) {
    this.#parts = parts;
    this.access = access;
    this.#mounts = new Mounts(access);
    this.#sender = new SecretSender(parts, access);
  }

  /**
   * Adds the answers for all secrets. Those that make a lease come last: each can be another user in a database.
   * @param deadlineAt until then, requests are repeated while Vault is unavailable; without it, they are sent once
   * @throws InitError if one of them cannot be read
   */
  async readAll(all: readonly RequestedSecret[], deadlineAt?: number): Promise<void> {
    const errors: InitError[] = [];
    const add = async (wanted: RequestedSecret) => {
      try {
        const answer = await this.#readWithRetries(wanted, deadlineAt, () => errors.length > 0);
        this.answers.set(requestKey(wanted.request), answer);
      } catch (error) {
        if (!(error instanceof InitError)) throw error;
        errors.push(error);
      }
    };
    await Promise.all(all.filter((wanted) => !makesLease(wanted)).map(add));
    if (errors.length === 0) await Promise.all(all.filter(makesLease).map(add));
    const [first] = errors;
    if (first === undefined) return;
    throw new InitError(first.reason, [...new Set(errors.map(messageOf))].join('; '));
  }

  /** Repeats a request while Vault is unavailable, and for a moment while it refuses. */
  async #readWithRetries(
    wanted: RequestedSecret,
    deadlineAt: number | undefined,
    isGivenUp: () => boolean,
  ) {
    const { clock, random, log } = this.#parts;
    const { token, uses } = this.access.login;
    let refusedUntil = Number.POSITIVE_INFINITY;
    for (let failures = 1; ; failures += 1) {
      try {
        return await this.read(wanted, deadlineAt && deadlineAt - clock.now());
      } catch (error) {
        if (!isVaultError(error)) throw error;
        if (!error.retryable) {
          // Retries would use up a limited token, and hide the first reason.
          const patience = error.kind === 'rejected' || uses > 0 ? 0 : REFUSED_FOR_MS;
          refusedUntil = Math.min(refusedUntil, clock.now() + patience);
        }
        const reason = sanitize(error.message, [token]);
        const isOver = isGivenUp() || clock.now() >= (deadlineAt ?? 0);
        const delay = backoffDelay(BETWEEN_ATTEMPTS, failures, random());
        if (isOver || clock.now() + delay >= refusedUntil) {
          log.error({ reason }, 'could not read a secret');
          throw this.explain(error, wanted.request);
        }
        log.debug({ reason }, 'could not read a secret: retrying');
        await pause(clock, delay);
      }
    }
  }

  /** What an operator can do. */
  explain(error: VaultError, request: SecretRequest): InitError {
    const { role, login } = this.access;
    const isUsedUp = login.uses > 0 && this.#sender.sent >= login.uses;
    const limit =
      isUsedUp || error.detail.includes('batch token') ? tokenRestriction(login) : undefined;
    if (limit !== undefined && (error.kind === 'denied' || error.kind === 'rejected')) {
      const path = sanitize(request.path);
      return new InitError('secret-denied', `cannot get ${path} as ${role}: ${limit}`);
    }
    return explainReadError(error, request, this.#mounts.known(request.path), this.access);
  }

  /**
   * Reads a secret, or writes the arguments and reads the answer.
   * @returns undefined if there is no such secret, and it is optional
   * @throws VaultError, or InitError, which can be an EngineChangedError
   */
  async read(wanted: RequestedSecret, withinMs?: number): Promise<SecretAnswer | undefined> {
    const { request, optional } = wanted;
    const held = this.answers.get(requestKey(request));
    const attempt =
      request.args === undefined
        ? this.#read(wanted, held, withinMs)
        : this.#write(request, withinMs);
    const result = await attempt.catch(vaultFailure);
    if (!isVaultError(result)) return this.#asSuccessor(result, held);
    const engine = this.#mounts.known(request.path);
    const wrong = engineMismatch(result);
    if (wrong !== undefined && (held ?? engine) !== undefined) {
      throw new EngineChangedError(request.path, wrong.change);
    }
    if (!optional || result.kind !== 'missing') throw result;
    const doubt = wrong?.problem ?? didYouMean(request.path, engine).trim();
    if (doubt !== '') this.warnOnce(request.path, `an [optional] secret has no file: ${doubt}`);
    return undefined;
  }

  /** The engine that served the path when it was last read. */
  engineOf(path: string): Engine | undefined {
    return this.#mounts.known(path);
  }

  /** Whether the token has no right at all in the engine of this path. */
  isMountDenied(path: string): Promise<boolean> {
    return this.#mounts.isHidden(path);
  }

  /** Logs a doubt about a path, which each later read would raise again. */
  warnOnce(path: string, message: string): void {
    if (this.#warnings.has(path + message)) return;
    this.#warnings.add(path + message);
    this.#parts.log.warn({ path: sanitize(path) }, message);
  }

  async #read(
    wanted: RequestedSecret,
    held: SecretAnswer | undefined,
    withinMs: number | undefined,
  ): Promise<SecretAnswer> {
    const { path } = wanted.request;
    const readFrom = (engine: Engine | undefined) => {
      if (held !== undefined) requireSameMeaning(wanted, held, engine);
      return this.#readFirst(wanted, engine, withinMs).catch(vaultFailure);
    };
    const assumed = (await this.#mounts.find(path)) ?? held?.engine;
    let result = await readFrom(assumed);
    if (isVaultError(result) && !isAbsent(result)) throw result;
    // After an upgrade of KV, most paths are refused, but a few get an answer about something else.
    const isDoubtful =
      held !== undefined && assumed?.kvVersion === 1 && isReservedInKvV2(path, assumed);
    const asked =
      isVaultError(result) || isDoubtful
        ? this.#mounts.lookUp(path)
        : this.#mounts.find(path, true);
    const engine = (await asked) ?? assumed;
    if (engine?.kvVersion !== assumed?.kvVersion) result = await readFrom(engine);
    if (isVaultError(result)) throw result;
    return result;
  }

  /** The answer from the first of the paths that a request can stand for. */
  async #readFirst(
    { request, optional }: RequestedSecret,
    engine: Engine | undefined,
    withinMs: number | undefined,
  ): Promise<SecretAnswer> {
    const [path, other] = pathsToRead(request.path, engine);
    const readAt = (at: string) => this.#sender.send({ ...request, path: at }, engine, withinMs);
    const first = await readAt(path).catch(vaultFailure);
    if (!isVaultError(first)) return first;
    if (other === undefined || !isAbsent(first)) throw first;
    const second = await readAt(other).catch(vaultFailure);
    if (!isVaultError(second)) return second;
    throw second.retryable || (optional && second.kind === 'missing') ? second : first;
  }

  /** A write to a KV engine replaces the secret. The engine is looked up before each write, because a mount can change. */
  async #write(request: SecretRequest, withinMs: number | undefined): Promise<SecretAnswer> {
    const engine = await this.#mounts.require(request.path);
    const refusal = (why: string) =>
      new InitError('secret-rejected', `${sanitize(request.path)}: ${why}`);
    if (engine === undefined) {
      throw refusal(
        'its engine is unknown and may be KV, so no arguments are sent: let the pod reach sys/internal/ui/mounts',
      );
    }
    // `plugin` can be any engine.
    if (engine.kvVersion !== undefined || engine.type === 'plugin') throw refusal(WOULD_OVERWRITE);
    return await this.#sender.send(request, engine, withinMs);
  }

  #asSuccessor(next: SecretAnswer, held: SecretAnswer | undefined): SecretAnswer {
    const now = this.#parts.clock.now();
    return held !== undefined && isRotationPending(held, next, now)
      ? { ...next, endsAt: now }
      : next;
  }
}

function isAbsent({ kind }: VaultError): boolean {
  return kind === 'denied' || kind === 'missing';
}

/** A line follows an upgrade of KV. A template cannot: its `.Data.key` is `.Data.data.key` afterwards. */
function requireSameMeaning(
  { request: { path }, inTemplate }: RequestedSecret,
  held: SecretAnswer,
  engine: Engine | undefined,
): void {
  const before = kvVersionOf(held);
  if (before === undefined || engine?.mount === undefined || engine.kvVersion === before) return;
  if (engine.kvVersion !== 2) {
    // Without an engine, the earlier version was only a guess.
    if (held.engine === undefined) return;
    throw new EngineChangedError(path, 'was replaced by another kind');
  }
  // `config` stays a secret, because `data/` is added to it.
  const isMisread = isReservedInKvV2(path, engine) && pathsToRead(path, engine)[0] === path;
  if (inTemplate || isMisread) throw new EngineChangedError(path, 'was upgraded to KV version 2');
}

function makesLease({ request }: RequestedSecret): boolean {
  return request.args !== undefined || looksLikeAction(request.path);
}
