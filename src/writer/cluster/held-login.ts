import { backoffDelay } from '../../shared/base/backoff.ts';
import type { Timing } from '../../shared/base/clock.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { type ClientToken, lookupSelf, renewSelf, revokeSelf } from '../../shared/vault/token.ts';
import { TOKEN_CHECK_MS } from '../schedule.ts';

/** Hundreds of entries can wait for one login, and must not each try it again. */
const FAILURE_BACKOFF = { baseMs: 500, capMs: 15_000 };
/** A token keeps the policies of its login, so the role is compared with it this often, even if nothing is denied. */
const ROLE_CHECK_MS = 10 * 60_000;

export interface Login extends ClientToken {
  /** Asks Vault whether a new login would have other policies. */
  readonly isOutdated?: () => Promise<boolean>;
}

interface Held {
  readonly login: Login;
  /** Both on the monotonic clock. */
  renewAt: number;
  checkAt: number;
  /** Whether Vault has denied a request since the last check. */
  isSuspect: boolean;
}

/** One Vault token, which is obtained, renewed and replaced only when a refresh needs it. */
export class HeldLogin {
  readonly #timing: Timing;
  readonly #vault: VaultClient;
  readonly #logIn: () => Promise<Login>;
  #held: Held | undefined;
  #pending: Promise<Login> | undefined;
  #failure: { readonly error: unknown; readonly count: number; readonly until: number } | undefined;
  #suspectCheckedAt = -Infinity;

  constructor(timing: Timing, vault: VaultClient, logIn: () => Promise<Login>) {
    this.#timing = timing;
    this.#vault = vault;
    this.#logIn = logIn;
  }

  /** @throws what the last login has thrown, until it is time for another */
  async get(): Promise<Login> {
    const now = this.#timing.clock.now();
    const held = this.#held;
    if (held && now < Math.min(held.renewAt, held.checkAt)) return held.login;
    if (this.#failure && now < this.#failure.until) throw this.#failure.error;
    this.#pending ??= this.#obtain().finally(() => {
      this.#pending = undefined;
    });
    return await this.#pending;
  }

  /** Call this when Vault has denied a request. The token may be revoked, or lack the policy of a new grant. */
  suspect(): void {
    const held = this.#held;
    if (held === undefined) return;
    held.isSuspect = true;
    held.checkAt = Math.min(held.checkAt, this.#suspectCheckedAt + TOKEN_CHECK_MS);
  }

  /** If Vault doesn't get the request, the token expires within a day. */
  async revoke(): Promise<void> {
    await this.#pending?.catch(() => {});
    const token = this.#held?.login.token;
    this.#held = undefined;
    if (token) await revokeSelf(this.#vault, token).catch(vaultFailure);
  }

  async #obtain(): Promise<Login> {
    const { clock, random } = this.#timing;
    try {
      if (this.#held && !(await this.#isStillGood(this.#held))) this.#held = undefined;
      if (this.#held === undefined) {
        const [now, login] = [clock.now(), await this.#logIn()];
        const renewAt = now + login.leaseDurationSeconds * 500;
        this.#held = { login, renewAt, checkAt: this.#nextCheckAt(), isSuspect: false };
      }
      this.#failure = undefined;
      return this.#held.login;
    } catch (error) {
      const count = (this.#failure?.count ?? 0) + 1;
      const until = clock.now() + backoffDelay(FAILURE_BACKOFF, count, random());
      this.#failure = { error, count, until };
      throw error;
    }
  }

  /** @throws RetryableVaultError */
  async #isStillGood(held: Held): Promise<boolean> {
    const { token, isOutdated } = held.login;
    const now = this.#timing.clock.now();
    if (held.isSuspect) this.#suspectCheckedAt = now;
    try {
      if (now >= held.renewAt)
        held.renewAt = now + (await renewSelf(this.#vault, token)).ttlSeconds * 500;
      else if (held.isSuspect) await lookupSelf(this.#vault, token);
    } catch (error) {
      if (isVaultError(error) && !error.retryable) return false;
      throw error;
    }
    held.isSuspect = false;
    held.checkAt = this.#nextCheckAt();
    // A token that works is kept while the writer can't ask about its role.
    return !(await isOutdated?.().catch(() => false));
  }

  #nextCheckAt(): number {
    const { clock, random } = this.#timing;
    return clock.now() + ROLE_CHECK_MS * (1 - random() / 2);
  }
}
