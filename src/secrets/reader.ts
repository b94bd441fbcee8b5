import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { formatDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import { type Fields, isObject } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { Secret } from '../base/secret.ts';
import type { VaultAccess } from '../init/pod-secrets.ts';
import { limitOf } from '../init/renewal.ts';
import type { RetryParts } from '../init/retry.ts';
import { OversizeError } from '../vault/client/http-round-trip.ts';
import { ask, parseFields } from '../vault/client/vault-client.ts';
import {
  FinalVaultError,
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../vault/client/vault-error.ts';
import { EndError } from '../wire/termination.ts';
import {
  isRotationPending,
  keepDigits,
  kvVersionOf,
  namespaceOf,
  type SecretAnswer,
} from './answer.ts';
import { type Engine, isTakenInVersion2, pathsToRead } from './engine.ts';
import { isOneTimeCode, lifetimeOf } from './lifetime.ts';
import { Mounts } from './mounts.ts';
import { didYouMean, EngineChangedError, explainRefusal, wrongEngine } from './refusals.ts';
import {
  keyOf,
  looksLikeAction,
  looksLikeKv,
  type SecretRequest,
  type Wanted,
  WOULD_OVERWRITE,
} from './request.ts';

const BETWEEN_ATTEMPTS = { baseMs: 100, capMs: 2_000 };
/** A standby may not know the token or the secret yet. */
const REFUSED_FOR_MS = 2_000;
const QUICK_MS = 10_000;
/** Vault's own limit for a request. A client that gives up sooner can leave an account behind at each attempt. */
const SLOW_MS = 90_000;
/** Arguments that stay readable in Vault's errors. Any other can be a password. */
const PUBLIC_ARGUMENT = /^(?:common_name|alt_names|(?:ip|uri)_sans|valid_principals|policies)$/;

/** Sends the requests for secrets, with one token, and holds the latest answers. */
export class SecretReader {
  /** By the `keyOf` their request; undefined for an optional secret that does not exist. */
  readonly answers = new Map<string, SecretAnswer | undefined>();
  readonly access: VaultAccess;
  readonly #parts: RetryParts;
  readonly #mounts: Mounts;
  readonly #warnings = new Set<string>();
  #sent = 0;
  #isClockReported = false;

  constructor(parts: RetryParts, access: VaultAccess) {
    this.#parts = parts;
    this.access = access;
    this.#mounts = new Mounts(access);
  }

  /**
   * Adds the answers for all secrets. Those that make a lease come last: each can be another user in a database.
   * @param deadlineAt until then, requests are repeated while Vault is unavailable; without it, they are sent once
   * @throws EndError if one of them cannot be read
   */
  async gather(all: readonly Wanted[], deadlineAt?: number): Promise<void> {
    const errors: EndError[] = [];
    const add = async (wanted: Wanted) => {
      try {
        const answer = await this.#readWithRetries(wanted, deadlineAt, () => errors.length > 0);
        this.answers.set(keyOf(wanted.request), answer);
      } catch (error) {
        if (!(error instanceof EndError)) throw error;
        errors.push(error);
      }
    };
    await Promise.all(all.filter((wanted) => !makesLease(wanted)).map(add));
    if (errors.length === 0) await Promise.all(all.filter(makesLease).map(add));
    const [first] = errors;
    if (first === undefined) return;
    throw new EndError(first.reason, [...new Set(errors.map(messageOf))].join('; '));
  }

  /** Repeats a request while Vault is unavailable, and for a moment while it refuses. */
  async #readWithRetries(wanted: Wanted, deadlineAt: number | undefined, isGivenUp: () => boolean) {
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
  explain(error: VaultError, request: SecretRequest): EndError {
    const { role, login } = this.access;
    const isUsedUp = login.uses > 0 && this.#sent >= login.uses;
    const limit = isUsedUp || error.detail.includes('batch token') ? limitOf(login) : undefined;
    if (limit !== undefined && (error.kind === 'denied' || error.kind === 'rejected')) {
      const path = sanitize(request.path);
      return new EndError('secret-denied', `cannot get ${path} as ${role}: ${limit}`);
    }
    return explainRefusal(error, request, this.#mounts.known(request.path), role);
  }

  /**
   * Reads a secret, or writes the arguments and reads the answer.
   * @returns undefined if there is no such secret, and it is optional
   * @throws VaultError, or EndError, which can be an EngineChangedError
   */
  async read(wanted: Wanted, withinMs: number = SLOW_MS): Promise<SecretAnswer | undefined> {
    const { request, optional } = wanted;
    const held = this.answers.get(keyOf(request));
    const attempt =
      request.args === undefined
        ? this.#read(wanted, held, withinMs)
        : this.#write(request, withinMs);
    const result = await attempt.catch(vaultFailure);
    if (!isVaultError(result)) return this.#asSuccessor(result, held);
    const engine = this.#mounts.known(request.path);
    const wrong = wrongEngine(result);
    if (wrong !== undefined && (held ?? engine) !== undefined) {
      throw new EngineChangedError(request.path, wrong.change);
    }
    if (!optional || result.kind !== 'missing') throw result;
    const doubt = wrong?.problem ?? didYouMean(request.path, engine).trim();
    if (doubt !== '') this.warnOnce(request.path, `an [optional] secret has no file: ${doubt}`);
    return undefined;
  }

  /** Logs a doubt about a path, which each later read would raise again. */
  warnOnce(path: string, message: string): void {
    if (this.#warnings.has(path + message)) return;
    this.#warnings.add(path + message);
    this.#parts.log.warn({ path: sanitize(path) }, message);
  }

  async #read(
    wanted: Wanted,
    held: SecretAnswer | undefined,
    withinMs: number,
  ): Promise<SecretAnswer> {
    const { path } = wanted.request;
    const readFrom = (engine: Engine | undefined) => {
      if (held !== undefined) requireSameMeaning(wanted, held, engine);
      return this.#readFirst(wanted, engine, withinMs).catch(vaultFailure);
    };
    const assumed = (await this.#mounts.find(path)) ?? held?.engine;
    let result = await readFrom(assumed);
    if (isVaultError(result) && !isAbsent(result)) throw result;
    // Neither a refusal nor an answer at one of these paths shows whether KV was upgraded.
    const mayHaveChanged =
      isVaultError(result) ||
      (held && assumed?.kvVersion === 1 && isTakenInVersion2(path, assumed));
    const engine =
      (await (mayHaveChanged ? this.#mounts.lookUp(path) : this.#mounts.find(path, true))) ??
      assumed;
    if (engine?.kvVersion !== assumed?.kvVersion) result = await readFrom(engine);
    if (isVaultError(result)) throw result;
    return result;
  }

  /** The answer from the first of the paths that a request can stand for. */
  async #readFirst(
    { request, optional }: Wanted,
    engine: Engine | undefined,
    withinMs: number,
  ): Promise<SecretAnswer> {
    const [path, other] = pathsToRead(request.path, engine);
    const readAt = (at: string) => this.#send({ ...request, path: at }, engine, withinMs);
    const first = await readAt(path).catch(vaultFailure);
    if (!isVaultError(first)) return first;
    if (other === undefined || !isAbsent(first)) throw first;
    const second = await readAt(other).catch(vaultFailure);
    if (!isVaultError(second)) return second;
    throw second.retryable || (optional && second.kind === 'missing') ? second : first;
  }

  /** A write to a KV engine replaces the secret. The engine is looked up before each write, because a mount can change. */
  async #write(request: SecretRequest, withinMs: number): Promise<SecretAnswer> {
    const engine = await this.#mounts.require(request.path);
    const refusal = (why: string) =>
      new EndError('secret-rejected', `${sanitize(request.path)}: ${why}`);
    if (engine === undefined) {
      throw refusal(
        'its engine is unknown and may be KV, so no arguments are sent: let the pod reach sys/internal/ui/mounts',
      );
    }
    // `plugin` can be any engine.
    if (engine.kvVersion !== undefined || engine.type === 'plugin') throw refusal(WOULD_OVERWRITE);
    return await this.#send(request, engine, withinMs);
  }

  #asSuccessor(next: SecretAnswer, held: SecretAnswer | undefined): SecretAnswer {
    const now = this.#parts.clock.now();
    return held !== undefined && isRotationPending(held, next, now)
      ? { ...next, endsAt: now }
      : next;
  }

  async #send(
    request: SecretRequest,
    engine: Engine | undefined,
    withinMs: number,
  ): Promise<SecretAnswer> {
    const { vault, login } = this.access;
    const { path, query, args } = request;
    const name = `${args === undefined ? 'read' : 'write'} ${sanitize(path)}`;
    const read = { name, method: 'GET', path, query, token: login.token } as const;
    let date = Number.NaN;
    this.#sent += 1;
    const isQuick =
      engine?.mount === undefined ? looksLikeKv(path) : engine.kvVersion !== undefined;
    const unusable = (problem: string) => new EndError('secret-unusable', problem);
    const text = await vault
      .send(args ? { ...read, method: 'POST', body: bodyOf(args) } : read, {
        deadlineMs: isQuick ? QUICK_MS : Math.max(QUICK_MS, Math.min(SLOW_MS, withinMs)),
        onDate(header) {
          date = Date.parse(header);
        },
      })
      .catch((error: unknown) => {
        if (!(isVaultError(error) && error.cause instanceof OversizeError)) throw error;
        throw unusable(
          `${sanitize(path)} is larger than 1 MiB, the limit for a secret: split it into several`,
        );
      });
    if (/^(?:-----BEGIN |ssh-|ecdsa-)/.test(text)) {
      throw unusable(
        `${sanitize(path)} returns plain text: use a path that returns fields, such as pki/cert/ca#certificate or ssh/config/ca#public_key`,
      );
    }
    const { data, auth }: Fields = text === '' ? {} : parseFields(name, text).values;
    if (!isObject(data ?? auth)) {
      throw unusable(
        `Vault accepted the request to ${name}, but returned no secret: correct the path`,
      );
    }
    const exchange = { request, engine, json: JSON.parse(text, keepDigits) };
    if (isOneTimeCode(exchange)) {
      throw unusable(
        `${sanitize(path)} is a one-time code, which expires too soon for a file or a variable: let the app ask Vault for it (WRITE_TOKEN=true)`,
      );
    }
    const lifetime = lifetimeOf(exchange, this.#timeAtVault(date));
    const endsAt = this.#parts.clock.now() + lifetime.ms;
    return { ...exchange, namespace: namespaceOf(exchange), lifetime, endsAt };
  }

  /** The node's time, unless the Date of Vault's answer, which has whole seconds, contradicts it. */
  #timeAtVault(date: number): number {
    const { clock, log } = this.#parts;
    const now = clock.wallClock();
    const offMs = Math.abs(now - date);
    if (offMs > 60_000 && !this.#isClockReported) {
      this.#isClockReported = true;
      const off = formatDuration(Math.round(offMs / 60_000) * 60_000);
      const problem = `this node's clock is ${off} ${now > date ? 'ahead of' : 'behind'} Vault's`;
      log.warn({}, `${problem}, so the app may reject valid certificates: check NTP on both`);
    }
    return offMs > 2_000 ? date : now;
  }
}

function isAbsent({ kind }: VaultError): boolean {
  return kind === 'denied' || kind === 'missing';
}

/** A line follows an upgrade of KV. A template cannot: its `.Data.key` is `.Data.data.key` afterwards. */
function requireSameMeaning(
  { request: { path }, inTemplate }: Wanted,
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
  const isMisread = isTakenInVersion2(path, engine) && pathsToRead(path, engine)[0] === path;
  if (inTemplate || isMisread) throw new EngineChangedError(path, 'was upgraded to KV version 2');
}

function makesLease({ request }: Wanted): boolean {
  return request.args !== undefined || looksLikeAction(request.path);
}

function bodyOf(args: Readonly<Record<string, string>>): Fields {
  const guard = (name: string, text: string) =>
    PUBLIC_ARGUMENT.test(name) ? text : new Secret(text);
  return Object.fromEntries(Object.entries(args).map(([name, text]) => [name, guard(name, text)]));
}
