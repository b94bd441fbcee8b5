import { formatDuration } from '../base/duration.ts';
import { sanitize } from '../base/sanitize.ts';
import { Secret } from '../base/secret.ts';
import type { RetryParts } from '../init/retry.ts';
import type { Access } from '../init/secret-files.ts';
import { ask, parseFields } from '../vault/client/vault-client.ts';
import { FinalVaultError, isVaultError } from '../vault/client/vault-error.ts';
import { EndError } from '../wire/termination.ts';
import { isObject, type SecretData } from './formats.ts';
import { type Lifetime, lifetimeOf } from './lifetime.ts';
import { looksLikeKv, type SecretRequest, WOULD_OVERWRITE } from './request.ts';

export interface Wanted {
  readonly request: SecretRequest;
  /** Whether the secret may be missing. */
  readonly optional: boolean;
}

/** What Vault answered to a request for a secret. */
export interface SecretAnswer {
  readonly request: SecretRequest;
  /** As Vault sent it; numbers that JavaScript would change are what `JSON.rawJSON` makes. */
  readonly json: SecretData;
  readonly lifetime: Lifetime;
  /** On the clock. Renewals move it. */
  endsAt: number;
}

const QUICK_MS = 10_000;
/** Vault's own limit for a request. A client that gives up sooner can leave an account behind at each attempt. */
const SLOW_MS = 90_000;
/** Arguments that stay readable in Vault's errors. Any other can be a password. */
const PUBLIC_ARGUMENT = /^(?:common_name|alt_names|(?:ip|uri)_sans|valid_principals|policies)$/;
/** `generic` is the former name of KV, and `plugin` can be any engine. */
const STORES_ARGUMENTS = /\bkv|cubbyhole|^generic$|^plugin$/;

/** Sends the requests for secrets, with one token. */
export class SecretReader {
  access: Access;
  readonly #parts: RetryParts;
  /** Paths of KV version 2 that lack their `data/`, and the complete ones. */
  readonly #dataPaths = new Map<string, string>();
  #sent = 0;
  #isClockReported = false;

  constructor(parts: RetryParts, access: Access) {
    this.#parts = parts;
    this.access = access;
  }

  /** Whether the token has a limited number of uses, and the secrets have taken them all. */
  get isUsedUp(): boolean {
    const { uses } = this.access.login;
    return uses > 0 && this.#sent >= uses;
  }

  /** The request as it is sent, and as a policy must allow it. */
  completed(request: SecretRequest): SecretRequest {
    const path = request.args === undefined ? this.#dataPaths.get(request.path) : undefined;
    return { ...request, path: path ?? request.path };
  }

  /**
   * Reads a secret, or writes the arguments and reads the answer.
   * @returns undefined if there is no such secret, and it is optional
   * @throws VaultError, or EndError
   */
  async read(wanted: Wanted, withinMs: number = SLOW_MS): Promise<SecretAnswer | undefined> {
    const request = this.completed(wanted.request);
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
    const { data, auth }: SecretData = text === '' ? {} : parseFields(name, text).values;
    if (!isObject(data ?? auth)) {
      const problem = `Vault accepted the request to ${name}, but returned no secret: correct the path`;
      throw new EndError('secret-unusable', problem);
    }
    const json: SecretData = JSON.parse(text, keepDigits);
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
      const off = `${formatDuration(Math.round(offMs / 60_000) * 60_000)} ${now > date ? 'ahead of' : 'behind'}`;
      log.warn(
        {},
        `this node's clock is ${off} Vault's, so the app may reject valid certificates: check NTP on both`,
      );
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
    const hasKvVersion = isObject(options) && 'version' in options;
    if (STORES_ARGUMENTS.test(type) || hasKvVersion) throw refusal(WOULD_OVERWRITE);
  }

  async #findDataPath(path: string): Promise<boolean> {
    const {
      path: at,
      type,
      options,
    } = await this.#mountOf(path, ['missing', 'rejected', 'denied', 'malformed']);
    const isVersioned = type === 'kv' && isObject(options) && options['version'] === '2';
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
  async #mountOf(of: string, unknownAfter: readonly string[]): Promise<SecretData> {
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

function bodyOf(args: Readonly<Record<string, string>>): SecretData {
  const guarded = ([name, text]: [string, string]) => [
    name,
    PUBLIC_ARGUMENT.test(name) ? text : new Secret(text),
  ];
  return Object.fromEntries(Object.entries(args).map(guarded));
}

declare global {
  interface JSON {
    rawJSON(text: string): unknown;
  }
}

/** Numbers that JavaScript would round or shorten are written as Vault sent them. */
function keepDigits(_name: string, value: unknown, context?: { readonly source?: string }) {
  const source = context?.source;
  if (typeof value !== 'number' || source === undefined || String(value) === source) return value;
  return JSON.rawJSON(source);
}

/** The fields of the secret itself: KV version 2 has them beside its metadata, and a new token is in `auth`. */
export function fieldsOf({ json }: SecretAnswer): SecretData {
  const fields = [json['data'], json['auth']].find(isObject) ?? {};
  const { data, metadata } = fields;
  return isObject(data) && isObject(metadata) && 'version' in metadata ? data : fields;
}
