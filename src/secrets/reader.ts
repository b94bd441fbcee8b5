import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { formatDuration } from '../base/duration.ts';
import { messageOf } from '../base/errors.ts';
import { type Fields, fields, isObject } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { Secret } from '../base/secret.ts';
import type { VaultAccess } from '../init/pod-secrets.ts';
import { limitOf } from '../init/renewal.ts';
import type { RetryParts } from '../init/retry.ts';
import { ask, parseFields } from '../vault/client/vault-client.ts';
import { FinalVaultError, isVaultError, type VaultError } from '../vault/client/vault-error.ts';
import { EndError } from '../wire/termination.ts';
import { keepDigits, lifetimeOf, type SecretAnswer } from './answer.ts';
import {
  keyOf,
  looksLikeAction,
  looksLikeKv,
  policyLine,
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
/** `generic` is the former name of KV, and `plugin` can be any engine. */
const STORES_ARGUMENTS = /\bkv|cubbyhole|^generic$|^plugin$/;

/** Sends the requests for secrets, with one token, and holds the latest answers. */
export class SecretReader {
  /** By the `keyOf` their request; undefined for an optional secret that does not exist. */
  readonly answers = new Map<string, SecretAnswer | undefined>();
  readonly access: VaultAccess;
  readonly #parts: RetryParts;
  /** Paths of KV version 2 that lack their `data/`, and the complete ones. */
  readonly #dataPaths = new Map<string, string>();
  #sent = 0;
  #isClockReported = false;

  constructor(parts: RetryParts, access: VaultAccess) {
    this.#parts = parts;
    this.access = access;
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
          throw this.#endOf(error, this.#completed(wanted.request));
        }
        log.debug({ reason }, 'could not read a secret: retrying');
        await pause(clock, delay);
      }
    }
  }

  /** What an operator can do. Contains nothing of Vault's words, which may repeat an argument. */
  #endOf({ kind, detail }: VaultError, request: SecretRequest): EndError {
    const { role, login } = this.access;
    const path = sanitize(request.path);
    const isUsedUp = login.uses > 0 && this.#sent >= login.uses;
    const limit = isUsedUp || detail.includes('batch token') ? limitOf(login) : undefined;
    if (limit !== undefined && (kind === 'denied' || kind === 'rejected')) {
      return new EndError('secret-denied', `cannot get ${path} as ${role}: ${limit}`);
    }
    if (kind === 'denied') {
      const line = policyLine(request);
      return new EndError('secret-denied', `the policy of the AppRole ${role} needs: ${line}`);
    }
    if (kind === 'missing') {
      const advice = 'create it, correct the path, or mark its file [optional]';
      return new EndError('secret-missing', `Vault has no secret at ${path}: ${advice}`);
    }
    if (kind === 'rejected') {
      const advice = "the init container's log says why";
      return new EndError('secret-rejected', `Vault rejected the request for ${path}: ${advice}`);
    }
    const problem = `Vault did not deliver ${path} in time (${kind})`;
    const advice = 'check Vault, and the network between it and the pod';
    return new EndError('vault-unavailable', `${problem}: ${advice}`);
  }

  /** The request as it is sent, and as a policy must allow it. */
  #completed(request: SecretRequest): SecretRequest {
    const path = request.args === undefined ? this.#dataPaths.get(request.path) : undefined;
    return { ...request, path: path ?? request.path };
  }

  /**
   * Reads a secret, or writes the arguments and reads the answer.
   * @returns undefined if there is no such secret, and it is optional
   * @throws VaultError, or EndError
   */
  async read(wanted: Wanted, withinMs: number = SLOW_MS): Promise<SecretAnswer | undefined> {
    const request = this.#completed(wanted.request);
    if (request.args !== undefined) await this.#requireNoKv(request.path);
    try {
      return await this.#send(request, withinMs);
    } catch (error) {
      if (!(error instanceof FinalVaultError) || error.kind === 'rejected') throw error;
      const mayLackData = request.args === undefined && request.path === wanted.request.path;
      if (mayLackData && (await this.#findDataPath(request.path))) {
        return await this.read(wanted, withinMs);
      }
      if (wanted.optional && error.kind === 'missing') return undefined;
      throw error;
    }
  }

  /**
   * Renews a lease for as long as it was granted.
   * Vault API: `sys/leases/renew`.
   * @returns its new TTL, which is shorter near the max TTL; undefined if it cannot be renewed
   * @throws RetryableVaultError
   */
  async renew({ json, lifetime }: SecretAnswer): Promise<number | undefined> {
    if (!json['renewable'] || !json['lease_id']) return undefined;
    const { vault, login } = this.access;
    const name = 'renew a lease';
    const body = { lease_id: json['lease_id'], increment: lifetime.ms / 1_000 };
    const path = 'sys/leases/renew';
    try {
      const request = { name, method: 'POST', path, token: login.token, body } as const;
      const deadlineMs = Math.max(QUICK_MS, Math.min(SLOW_MS, lifetime.ms / 4));
      return (await ask(vault, request, { deadlineMs })).number('lease_duration') * 1_000;
    } catch (error) {
      if (error instanceof FinalVaultError) return undefined;
      throw error;
    }
  }

  async #send(request: SecretRequest, withinMs: number): Promise<SecretAnswer> {
    const { vault, login } = this.access;
    const { path, query, args } = request;
    const name = `${args === undefined ? 'read' : 'write'} ${sanitize(path)}`;
    const read = { name, method: 'GET', path, query, token: login.token } as const;
    let date = Number.NaN;
    this.#sent += 1;
    const text = await vault.send(args ? { ...read, method: 'POST', body: bodyOf(args) } : read, {
      deadlineMs: looksLikeKv(path) ? QUICK_MS : Math.max(QUICK_MS, Math.min(SLOW_MS, withinMs)),
      onDate(header) {
        date = Date.parse(header);
      },
    });
    const { data, auth }: Fields = text === '' ? {} : parseFields(name, text).values;
    if (!isObject(data ?? auth)) {
      const problem = `Vault accepted the request to ${name}, but returned no secret: correct the path`;
      throw new EndError('secret-unusable', problem);
    }
    const json: Fields = JSON.parse(text, keepDigits);
    const lifetime = lifetimeOf(request, json, this.#timeAtVault(date));
    return { request, json, lifetime, endsAt: this.#parts.clock.now() + lifetime.ms };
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

  /** A write to a KV engine replaces the secret. Asked before each write, because a mount can change. */
  async #requireNoKv(path: string): Promise<void> {
    const { type, options } = await this.#mountOf(path, ['missing', 'rejected']);
    const refusal = (why: string) => new EndError('secret-rejected', `${sanitize(path)}: ${why}`);
    if (typeof type !== 'string' || type === '') {
      throw refusal(
        'its engine is unknown and may be KV, so no arguments are sent: let the pod reach sys/internal/ui/mounts',
      );
    }
    // A KV plugin can be registered under any name.
    if (STORES_ARGUMENTS.test(type) || 'version' in fields(options)) throw refusal(WOULD_OVERWRITE);
  }

  async #findDataPath(path: string): Promise<boolean> {
    const mount = await this.#mountOf(path, ['missing', 'rejected', 'denied', 'malformed']);
    const { path: at, type, options } = mount;
    const isVersioned = type === 'kv' && fields(options)['version'] === '2';
    if (!isVersioned || typeof at !== 'string') return false;
    if (!path.startsWith(at) || path.startsWith(`${at}data/`)) return false;
    this.#dataPaths.set(path, `${at}data/${path.slice(at.length)}`);
    return true;
  }

  /**
   * Vault API: `sys/internal/ui/mounts/:path`, which every token may ask about the mounts in its policies, without
   * spending a use.
   * @param unknownAfter the kinds of errors that give an empty result
   */
  async #mountOf(of: string, unknownAfter: readonly string[]): Promise<Fields> {
    const { vault, login } = this.access;
    const path = `sys/internal/ui/mounts/${of}`;
    const name = `read ${sanitize(path)}`;
    try {
      const answer = await ask(vault, { name, method: 'GET', path, token: login.token });
      return answer.object('data').values;
    } catch (error) {
      if (isVaultError(error) && unknownAfter.includes(error.kind)) return {};
      throw error;
    }
  }
}

function makesLease({ request }: Wanted): boolean {
  return request.args !== undefined || looksLikeAction(request.path);
}

function bodyOf(args: Readonly<Record<string, string>>): Fields {
  const guard = (name: string, text: string) =>
    PUBLIC_ARGUMENT.test(name) ? text : new Secret(text);
  return Object.fromEntries(Object.entries(args).map(([name, text]) => [name, guard(name, text)]));
}
