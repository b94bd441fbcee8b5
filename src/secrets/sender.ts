import { formatDuration } from '../base/duration.ts';
import { type Fields, isObject } from '../base/json.ts';
import { sanitize } from '../base/sanitize.ts';
import { Secret } from '../base/secret.ts';
import type { VaultAccess } from '../init/pod-secrets.ts';
import type { RetryParts } from '../init/retry.ts';
import { OversizeError } from '../vault/client/http-round-trip.ts';
import { parseFields } from '../vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../vault/client/vault-error.ts';
import { InitError } from '../wire/termination.ts';
import { keepDigits, namespaceOf, type SecretAnswer } from './answer.ts';
import type { Engine } from './engine.ts';
import { isOneTimeCode, lifetimeOf } from './lifetime.ts';
import { looksLikeKv, type SecretRequest } from './request.ts';

const QUICK_MS = 10_000;
/** Vault's own limit for a request. A client that gives up sooner can leave an account behind at each attempt. */
const SLOW_MS = 90_000;
/** Arguments that stay readable in Vault's errors. Any other can be a password. */
const PUBLIC_ARGUMENT = /^(?:common_name|alt_names|(?:ip|uri)_sans|valid_principals|policies)$/;
/** A certificate or a public key, as some paths of the PKI and SSH engines return them. */
const PLAIN_TEXT = /^(?:-----BEGIN |ssh-|ecdsa-)/;

const UNUSABLE = {
  tooLarge: 'is larger than 1 MiB, the limit for a secret: split it into several',
  plainText:
    'returns plain text: use a path that returns fields, such as pki/cert/ca#certificate or ssh/config/ca#public_key',
  empty: 'was accepted by Vault, but returned no secret: correct the path',
  oneTimeCode:
    'is a one-time code, which expires too soon for a file or a variable: let the app ask Vault for it (WRITE_TOKEN=true)',
};

/** Sends a request for a secret to exactly its path, and makes a SecretAnswer of what comes back. */
export class SecretSender {
  /** Each request spends a use of a limited token. */
  sent = 0;
  readonly #parts: RetryParts;
  readonly #access: VaultAccess;
  #isClockReported = false;

  constructor(parts: RetryParts, access: VaultAccess) {
    this.#parts = parts;
    this.#access = access;
  }

  /** @throws VaultError, or InitError if the answer cannot become a file */
  async send(
    request: SecretRequest,
    engine: Engine | undefined,
    withinMs: number = SLOW_MS,
  ): Promise<SecretAnswer> {
    const { vault, login } = this.#access;
    const { path, query, args } = request;
    const name = `${args === undefined ? 'read' : 'write'} ${sanitize(path)}`;
    const unusable = (why: string) => new InitError('secret-unusable', `${sanitize(path)} ${why}`);
    const read = { name, method: 'GET', path, query, token: login.token } as const;
    const isQuick =
      engine?.mount === undefined ? looksLikeKv(path) : engine.kvVersion !== undefined;
    let date = Number.NaN;
    this.sent += 1;
    const text = await vault
      .send(args ? { ...read, method: 'POST', body: bodyOf(args) } : read, {
        deadlineMs: isQuick ? QUICK_MS : Math.max(QUICK_MS, Math.min(SLOW_MS, withinMs)),
        onDate(header) {
          date = Date.parse(header);
        },
      })
      .catch(vaultFailure);
    if (isVaultError(text))
      throw text.cause instanceof OversizeError ? unusable(UNUSABLE.tooLarge) : text;
    if (PLAIN_TEXT.test(text)) throw unusable(UNUSABLE.plainText);
    const { data, auth }: Fields = text === '' ? {} : parseFields(name, text).values;
    if (!isObject(data ?? auth)) throw unusable(UNUSABLE.empty);
    const exchange = { request, engine, json: JSON.parse(text, keepDigits) };
    if (isOneTimeCode(exchange)) throw unusable(UNUSABLE.oneTimeCode);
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

function bodyOf(args: Readonly<Record<string, string>>): Fields {
  const guard = (name: string, text: string) =>
    PUBLIC_ARGUMENT.test(name) ? text : new Secret(text);
  return Object.fromEntries(Object.entries(args).map(([name, text]) => [name, guard(name, text)]));
}
