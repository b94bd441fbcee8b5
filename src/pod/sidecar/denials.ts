/**
 * A token keeps the policies that it was created with. If its role is later given another policy, Vault denies secrets
 * that a new token could read. So after a denial, the sidecar tries a new token and keeps the better of the two. It
 * either logs in by itself, or exits so that the controller pushes a new credential after the restart.
 */

import { pause } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import { vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { allows, type ClientToken, readCapabilities } from '../../shared/vault/token.ts';
import { InitError } from '../../shared/wire/termination.ts';
import { revoke } from '../base/retry.ts';
import type { OwnPod } from '../context/pod.ts';
import type { RequiredCapability, TokenState } from '../context/pod-secrets.ts';
import type { Renewal } from '../credential/renewal.ts';
import { type StateFile, stateFile } from '../credential/state-file.ts';
import { requestToken } from '../login/service-account.ts';
import type { ServiceAccountLogin } from '../settings/login-settings.ts';

/** While a denial lasts, the delay between logins doubles from the minimum up to the maximum. */
const MIN_LOGIN_DELAY_MS = 60_000;
const MAX_LOGIN_DELAY_MS = 10 * 60_000;

/**
 * What the pod uses its token for, which is needed to compare that token with a new one. A sidecar that exits to get a
 * push saves this in `trial.json` for its next run.
 */
export interface TokenUsage {
  readonly needs: readonly RequiredCapability[];
  /** Whether the app holds the token, or secrets that expire with the token. */
  readonly isInUse: boolean;
}

interface DenialHandlerDeps extends OwnPod {
  readonly vault: VaultClient;
  readonly token: ClientToken;
  readonly renewal: Renewal;
  /** Logs in again. It is undefined if the controller pushes the pod's credentials. */
  readonly tryNewLogin: TryNewLogin | undefined;
  readonly tokenUsage: () => TokenUsage;
  /** This aborts when the sidecar stops using the token. */
  readonly signal: AbortSignal;
}

/** Tries to get a better token when Vault denies a secret to the current one. */
export class DenialHandler implements TokenState {
  readonly #deps: DenialHandlerDeps;
  readonly #betterToken = Promise.withResolvers<ClientToken>();
  readonly #needsPush = Promise.withResolvers<'denied'>();
  /** Resolves with a better token. This only happens in a pod that logs in by itself (VAULT_ROLE). */
  readonly betterToken = this.#betterToken.promise;
  /** Resolves when the sidecar should exit, because the controller only pushes a new token after a restart. */
  readonly needsPush = this.#needsPush.promise;
  /** The running attempt to replace the token, which concurrent denials share. */
  #attempt: Promise<boolean> | undefined;

  constructor(deps: DenialHandlerDeps) {
    this.#deps = deps;
  }

  get endsAt(): number {
    return this.#deps.renewal.endsAt;
  }

  onAccepted(): void {
    this.#deps.renewal.accepted();
  }

  async onDenial(hasLostEngine: () => Promise<boolean>): Promise<void> {
    const { clock, signal } = this.#deps;
    this.#attempt ??= this.#tryNewToken(hasLostEngine);
    // If the token is being replaced, the caller would log misleading advice about the denial. So the caller waits here
    // until the signal aborts, which happens when the sidecar stops using the token.
    if (await this.#attempt) await pause(clock, MAX_LOGIN_DELAY_MS, signal);
    this.#attempt = undefined;
  }

  /** Resolves with true if the token is about to be replaced. */
  async #tryNewToken(hasLostEngine: () => Promise<boolean>): Promise<boolean> {
    const deps = this.#deps;
    const { vault, token, renewal, tryNewLogin, tokenUsage, settings, signal } = deps;
    await renewal.recheck();
    // Each capability check would consume one use of a token that has a limited number of uses.
    if (renewal.isSpent || token.uses > 0) return false;
    if (tryNewLogin === undefined) {
      // Exit only if the state can be saved. Otherwise the next run could not fall back to the old token.
      const shouldExit =
        settings.statePath !== undefined &&
        (await hasLostEngine()) &&
        saveTokenUsage(deps, tokenUsage());
      if (shouldExit) this.#needsPush.resolve('denied');
      return shouldExit;
    }
    const newToken = await tryNewLogin(token, tokenUsage().needs);
    if (newToken === undefined) return false;
    if (renewal.isSpent || signal.aborted) {
      await revoke(deps, vault, newToken);
      return false;
    }
    this.#betterToken.resolve(newToken);
    return true;
  }
}

/** Saves the token's usage for the next run, and returns whether that succeeded. */
function saveTokenUsage(pod: OwnPod, tokenUsage: TokenUsage): boolean {
  const file = usageFile(pod);
  file.write(() => ({ ...tokenUsage }));
  return file.read() !== undefined;
}

/** Reads and deletes what the previous run saved. It is only there if that run exited to try a new token. */
export function takeSavedTokenUsage(pod: OwnPod): TokenUsage | undefined {
  const file = usageFile(pod);
  const usage = file.read() as TokenUsage | undefined;
  if (usage !== undefined) file.remove();
  return usage;
}

function usageFile(pod: OwnPod): StateFile {
  return stateFile(pod, 'trial.json');
}

/**
 * Returns true if `newToken` should replace `oldToken`, and otherwise revokes `newToken`. Changing the token replaces
 * all leases, so the new token must have every required capability that the old one has, and at least one more.
 */
export async function keepIfBetter(
  pod: OwnPod,
  vault: VaultClient,
  oldToken: ClientToken,
  newToken: ClientToken,
  needs: readonly RequiredCapability[],
): Promise<boolean> {
  const [before, after] = await Promise.all([
    grantedCapabilities(vault, oldToken, needs),
    grantedCapabilities(vault, newToken, needs),
  ]);
  const isBetter =
    before !== undefined &&
    after !== undefined &&
    after.length > before.length &&
    before.every((required) => after.includes(required));
  if (isBetter) return true;
  pod.log.info({}, 'access is still denied after a new login: revoking the new token');
  await revoke(pod, vault, newToken);
  return false;
}

/**
 * Returns the required capabilities that the token has, or undefined if Vault does not answer. A token without the
 * default policy may not query its capabilities, and counts as having none.
 */
async function grantedCapabilities(
  vault: VaultClient,
  { token }: ClientToken,
  needs: readonly RequiredCapability[],
): Promise<RequiredCapability[] | undefined> {
  const paths = needs.map(({ path }) => path);
  const capabilities = await readCapabilities(vault, paths, token).catch(vaultFailure);
  if (!Array.isArray(capabilities)) return capabilities.retryable ? undefined : [];
  return needs.filter(({ capability }, index) => allows(capabilities[index] ?? [], capability));
}

/** Logs in again, unless the last attempt was too recent. Resolves with the new token if it is better than `token`. */
export type TryNewLogin = (
  token: ClientToken,
  needs: readonly RequiredCapability[],
) => Promise<ClientToken | undefined>;

/** Returns a function that tries new logins, with a growing delay between them while the denials continue. */
export function rateLimitedLogins(
  pod: OwnPod,
  vault: VaultClient,
  serviceAccountLogin: ServiceAccountLogin,
): TryNewLogin {
  const { clock, random, log } = pod;
  let nextLoginAt = -Infinity;
  let delayMs = MIN_LOGIN_DELAY_MS;
  return async (token, needs) => {
    if (clock.now() < nextLoginAt) return undefined;
    const isNewDenial = clock.now() > nextLoginAt + MAX_LOGIN_DELAY_MS;
    delayMs = isNewDenial ? MIN_LOGIN_DELAY_MS : Math.min(2 * delayMs, MAX_LOGIN_DELAY_MS);
    nextLoginAt = clock.now() + delayMs * (0.8 + random() * 0.2);
    const newToken = await requestToken(pod, vault, serviceAccountLogin, {}).catch(
      (error: unknown) => {
        const reason = messageOf(error instanceof InitError ? error : vaultFailure(error));
        log.warn({ reason }, 'could not log in to try a new token: keeping the old one');
      },
    );
    if (!newToken) return undefined;
    return (await keepIfBetter(pod, vault, token, newToken, needs)) ? newToken : undefined;
  };
}
