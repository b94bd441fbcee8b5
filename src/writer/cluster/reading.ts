/** Reads Vault for the entries that share a token, which is obtained only when one of them needs it. */
import type { RetryDeps } from '../../pod/base/retry.ts';
import type { VaultAccess } from '../../pod/context/pod-secrets.ts';
import { isOwnToken } from '../../pod/secrets/read/lifetime.ts';
import { Mounts } from '../../pod/secrets/read/mounts.ts';
import { SecretReader } from '../../pod/secrets/read/reader.ts';
import { messageOf } from '../../shared/base/errors.ts';
import { fields } from '../../shared/base/json.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { Secret } from '../../shared/base/secret.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import { RetryableVaultError } from '../../shared/vault/client/vault-error.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { EntryError } from '../entry-error.ts';
import type { Reading } from '../entry-keeper.ts';
import type { HeldLogin } from './held-login.ts';

/** No request is sent with it, because the guard logs in first. */
const NOT_LOGGED_IN: ClientToken = {
  token: new Secret('none'),
  accessor: '',
  leaseDurationSeconds: 0,
  renewable: false,
  uses: 0,
};
/** The cache of engines also remembers each path that it was asked for, so it must not live forever. */
const MOUNTS_MS = 60 * 60_000;

/** A reader would log the paths that a template computes. The keeper logs each failure itself. */
const SILENT: Logger = { debug() {}, info() {}, warn() {}, error() {} };

export type GuardedReading = Reading & Required<Pick<Reading, 'guard'>>;

export class Readings {
  hasReadOwnToken = false;
  readonly #deps: RetryDeps;
  readonly #held: HeldLogin;
  readonly #access: Omit<VaultAccess, 'login'> & { login: ClientToken };
  #cache: { readonly mounts: Mounts; readonly until: number } | undefined;

  constructor(deps: RetryDeps, held: HeldLogin, access: Omit<VaultAccess, 'login'>) {
    this.#deps = { clock: deps.clock, random: deps.random, log: SILENT };
    this.#held = held;
    this.#access = { ...access, login: NOT_LOGGED_IN };
  }

  /** @param vault gets the requests for secrets */
  create(vault: VaultClient): GuardedReading {
    const access = { ...this.#access, vault };
    const reader = new SecretReader(this.#deps, access, undefined, this.#mounts());
    reader.onLoad = (answer) => {
      this.hasReadOwnToken ||= answer !== undefined && isOwnToken(answer);
    };
    const guard: Reading['guard'] = async (requested) => {
      access.login = await this.#logIn();
      await reader.load(requested).catch((error: unknown) => {
        if (error instanceof InitError && error.reason === 'secret-denied') this.#held.suspect();
        throw error;
      });
    };
    return { reader, seen: new Map(), guard };
  }

  /**
   * An entry keeps the answer with its own token for good, and may send no other request. This renews and checks that
   * token, and has the answer read again if there is a new one.
   */
  async forgetReplacedToken({ reader }: Reading): Promise<void> {
    const held = [...reader.answers].filter(([, answer]) => answer && isOwnToken(answer));
    if (held.length === 0) return;
    this.#held.suspect();
    const current = await this.#held.get().catch(() => undefined);
    // Without a login, the next read shows why.
    const isSame = ([, answer]: (typeof held)[number]) =>
      fields(answer?.json['data'])['id'] === current?.token.reveal();
    for (const [key] of held.filter((one) => !isSame(one))) reader.answers.delete(key);
  }

  #mounts(): Mounts {
    const now = this.#deps.clock.now();
    if (this.#cache === undefined || now >= this.#cache.until)
      this.#cache = { mounts: new Mounts(this.#access), until: now + MOUNTS_MS };
    return this.#cache.mounts;
  }

  async #logIn(): Promise<ClientToken> {
    try {
      this.#access.login = await this.#held.get();
      return this.#access.login;
    } catch (error) {
      const text = `the writer cannot log in with the role ${this.#access.role}: ${messageOf(error)}`;
      if (error instanceof RetryableVaultError) throw new InitError('vault-unavailable', text);
      throw new EntryError(new InitError('secret-rejected', text), { cause: 'no-login' });
    }
  }
}
