import { formatDuration } from '../../../shared/base/duration.ts';
import { OversizeError } from '../../../shared/base/http-request.ts';
import { type Fields, isObject } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { Secret } from '../../../shared/base/secret.ts';
import { type CallOptions, parseFields } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { InitError } from '../../../shared/wire/termination.ts';
import type { RetryDeps } from '../../base/retry.ts';
import type { VaultAccess } from '../../context/pod-secrets.ts';
import { keepDigits, namespaceOf, type SecretAnswer } from './answer.ts';
import type { Engine } from './engine.ts';
import { type Exchange, isOneTimeCode, lifetimeOf } from './lifetime.ts';
import { looksLikeKv, type SecretRequest } from './request.ts';

const MIN_TIMEOUT_MS = 10_000;
/**
 * Vault's own default timeout for a request. If the client gives up sooner, Vault may still create the credential, so
 * every attempt could leave an unused database user behind.
 */
const MAX_TIMEOUT_MS = 90_000;
/** The arguments whose values are not redacted from Vault's error messages. Any other argument could be a password. */
const PUBLIC_ARGUMENT = /^(?:common_name|alt_names|(?:ip|uri)_sans|valid_principals|policies)$/;
/** Matches a bare certificate or public key, which some endpoints of the PKI and SSH engines return instead of JSON. */
const PLAIN_TEXT = /^(?:-----BEGIN |ssh-|ecdsa-)/;

const UNUSABLE_REASONS = {
  tooLarge: 'is larger than 1 MiB, the limit for a secret: split it into several',
  plainText:
    'returns plain text: use a path that returns fields, such as pki/cert/ca#certificate or ssh/config/ca#public_key',
  empty: 'was accepted by Vault, but returned no secret: correct the path',
  oneTimeCode:
    'is a one-time code, which expires too soon for a file or a variable: let the app ask Vault for it, with the line token = auth/token/lookup-self#id',
};

/** Sends a single request for a secret, with its path unchanged, and converts the response into a SecretAnswer. */
export class SecretSender {
  /** The number of requests sent. Each one counts against a token with limited uses. */
  requestCount = 0;
  readonly #deps: RetryDeps;
  readonly #access: VaultAccess;
  #hasWarnedOfSkew = false;

  constructor(deps: RetryDeps, access: VaultAccess) {
    this.#deps = deps;
    this.#access = access;
  }

  /** @throws VaultError, or InitError if the answer cannot become a file */
  async send(
    request: SecretRequest,
    engine: Engine | undefined,
    timeoutMs: number = MAX_TIMEOUT_MS,
  ): Promise<SecretAnswer> {
    const { vault, login, inKvTurn } = this.#access;
    const { path, query, args } = request;
    const name = `${args === undefined ? 'read' : 'write'} ${sanitize(path)}`;
    const read = { name, method: 'GET', path, query, token: login.token } as const;
    const isKv = engine?.mount === undefined ? looksLikeKv(path) : engine.kvVersion !== undefined;
    let date = Number.NaN;
    this.requestCount += 1;
    const ask = (options?: CallOptions) =>
      vault.send(args ? { ...read, method: 'POST', body: bodyOf(args) } : read, {
        ...options,
        deadlineMs: isKv ? MIN_TIMEOUT_MS : boundedTimeout(timeoutMs),
        onDate(header) {
          date = Date.parse(header);
        },
      });
    const text = await (isKv && inKvTurn ? inKvTurn(ask) : ask()).catch(vaultFailure);
    if (isVaultError(text))
      throw text.cause instanceof OversizeError
        ? unusable(path, UNUSABLE_REASONS.tooLarge, text.cause)
        : text;
    if (PLAIN_TEXT.test(text)) throw unusable(path, UNUSABLE_REASONS.plainText);
    const { data, auth }: Fields = text === '' ? {} : parseFields(name, text).values;
    if (!isObject(data ?? auth)) throw unusable(path, UNUSABLE_REASONS.empty);
    return this.answerOf({ request, engine, json: JSON.parse(text, keepDigits) }, date);
  }

  /**
   * @param date the time in the response's Date header
   * @throws InitError if the answer cannot become a file
   */
  answerOf(exchange: Exchange, date: number = Number.NaN): SecretAnswer {
    if (isOneTimeCode(exchange))
      throw unusable(exchange.request.path, UNUSABLE_REASONS.oneTimeCode);
    const lifetime = lifetimeOf(exchange, this.#timeAtVault(date));
    const endsAt = this.#deps.clock.now() + lifetime.ms;
    return { ...exchange, namespace: namespaceOf(exchange), lifetime, endsAt };
  }

  /**
   * Returns the current time by Vault's clock. The Date header of Vault's answer has only whole seconds, so the node's
   * time is used unless the two clearly differ.
   */
  #timeAtVault(date: number): number {
    const { clock, log } = this.#deps;
    const now = clock.wallClock();
    const skewMs = Math.abs(now - date);
    if (skewMs > 60_000 && !this.#hasWarnedOfSkew) {
      this.#hasWarnedOfSkew = true;
      const skew = formatDuration(Math.round(skewMs / 60_000) * 60_000);
      const problem = `this node's clock is ${skew} ${now > date ? 'ahead of' : 'behind'} Vault's`;
      log.warn({}, `${problem}, so the app may reject valid certificates: check NTP on both`);
    }
    // Without a Date header, `skewMs` is NaN and the node's time is used.
    return skewMs > 2_000 ? date : now;
  }
}

function unusable(path: string, reason: string, cause?: Error): InitError {
  return new InitError('secret-unusable', `${sanitize(path)} ${reason}`, cause && { cause });
}

export function boundedTimeout(ms: number): number {
  return Math.max(MIN_TIMEOUT_MS, Math.min(MAX_TIMEOUT_MS, ms));
}

function bodyOf(args: Readonly<Record<string, string>>): Fields {
  const wrapIfSensitive = (name: string, text: string) =>
    PUBLIC_ARGUMENT.test(name) ? text : new Secret(text);
  return Object.fromEntries(
    Object.entries(args).map(([name, text]) => [name, wrapIfSensitive(name, text)]),
  );
}
