/**
 * A token keeps the list of policies that it was created with. After its role has been given another policy, Vault
 * denies what a new token could read. So a sidecar tries a new login, and keeps the better of the two tokens.
 */

import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import { vaultFailure } from '../vault/client/vault-error.ts';
import { allows, type ClientToken, readCapabilities } from '../vault/token.ts';
import { InitError } from '../wire/termination.ts';
import type { AccountLogin } from './login-settings.ts';
import type { OwnPod } from './pod.ts';
import type { RequiredCapability, TokenState } from './pod-secrets.ts';
import type { Renewal } from './renewal.ts';
import { revoke } from './retry.ts';
import { logInWithAccount } from './service-account.ts';
import { type StateFile, stateFile } from './state-file.ts';

/** While a denial lasts, the pause between logins doubles from the first of these to the second. */
const FIRST_PAUSE_MS = 60_000;
const LONGEST_PAUSE_MS = 10 * 60_000;

/** What the comparison of two tokens needs. A sidecar that exits for a push leaves it to its next run. */
export interface Trial {
  readonly needs: readonly RequiredCapability[];
  /** Whether the app holds the old token, or secrets that end with it. */
  readonly isInUse: boolean;
}

interface DenialParts extends OwnPod {
  readonly vault: VaultClient;
  readonly token: ClientToken;
  readonly renewal: Renewal;
  /** Undefined for a pod that gets its tokens by push. */
  readonly tryLogin: TryLogin | undefined;
  readonly trial: () => Trial;
  /** Aborts when the sidecar is done with the token. */
  readonly signal: AbortSignal;
}

/** Acts on the denials that one token meets. */
export class Denials implements TokenState {
  readonly #parts: DenialParts;
  readonly #betterToken = Promise.withResolvers<ClientToken>();
  readonly #needsPush = Promise.withResolvers<'denied'>();
  /** For a pod that logs in by itself. */
  readonly betterToken = this.#betterToken.promise;
  /** For all others. Only a sidecar that restarts gets a push. */
  readonly needsPush = this.#needsPush.promise;
  #trying: Promise<boolean> | undefined;

  constructor(parts: DenialParts) {
    this.#parts = parts;
  }

  get endsAt(): number {
    return this.#parts.renewal.endsAt;
  }

  async onDenial(hasLostEngine: () => Promise<boolean>): Promise<void> {
    const { clock, signal } = this.#parts;
    this.#trying ??= this.#tryNewToken(hasLostEngine);
    // Advice about a token that is being replaced would mislead, so its secrets wait here until the signal aborts.
    if (await this.#trying) await pause(clock, LONGEST_PAUSE_MS, signal);
    this.#trying = undefined;
  }

  /** Resolves with whether a new token is on its way. */
  async #tryNewToken(hasLostEngine: () => Promise<boolean>): Promise<boolean> {
    const parts = this.#parts;
    const { vault, token, renewal, tryLogin, trial, settings, signal } = parts;
    await renewal.recheck();
    // Each question would take one of a limited token's uses.
    if (renewal.isSpent || token.uses > 0) return false;
    if (tryLogin === undefined) {
      // Without its state, the next run could not go back to the old token.
      const exits =
        settings.statePath !== undefined && (await hasLostEngine()) && saveTrial(parts, trial());
      if (exits) this.#needsPush.resolve('denied');
      return exits;
    }
    const next = await tryLogin(token, trial().needs);
    if (next === undefined) return false;
    if (renewal.isSpent || signal.aborted) {
      await revoke(parts, vault, next);
      return false;
    }
    this.#betterToken.resolve(next);
    return true;
  }
}

/** Returns whether the next run will find the trial. */
function saveTrial(pod: OwnPod, trial: Trial): boolean {
  const file = trialFileOf(pod);
  file.write(() => ({ ...trial }));
  return file.read() !== undefined;
}

export function takeTrial(pod: OwnPod): Trial | undefined {
  const file = trialFileOf(pod);
  const trial = file.read() as Trial | undefined;
  if (trial !== undefined) file.remove();
  return trial;
}

function trialFileOf(pod: OwnPod): StateFile {
  return stateFile(pod, 'trial.json');
}

/**
 * Returns whether `next` should replace `token`, and otherwise revokes `next`. A change of token replaces all leases,
 * so the new one must allow more of what the pod needs, and nothing less.
 */
export async function keepIfBetter(
  pod: OwnPod,
  vault: VaultClient,
  [token, next]: readonly [ClientToken, ClientToken],
  needs: readonly RequiredCapability[],
): Promise<boolean> {
  const [before, after] = await Promise.all([token, next].map((one) => granted(vault, one, needs)));
  const isBetter =
    before !== undefined &&
    after !== undefined &&
    after.length > before.length &&
    before.every((right) => after.includes(right));
  if (isBetter) return true;
  pod.log.info({}, 'a new login does not help against the denial: revoking its token');
  await revoke(pod, vault, next);
  return false;
}

/** Undefined if Vault does not answer. A token without the default policy may not ask, and counts as having no rights. */
async function granted(
  vault: VaultClient,
  { token }: ClientToken,
  needs: readonly RequiredCapability[],
): Promise<RequiredCapability[] | undefined> {
  const paths = needs.map(({ path }) => path);
  const found = await readCapabilities(vault, paths, token).catch(vaultFailure);
  if (!Array.isArray(found)) return found.retryable ? undefined : [];
  return needs.filter(({ capability }, at) => allows(found[at] ?? [], capability));
}

/** Resolves with a better token, if a login is due and gives one. */
export type TryLogin = (
  token: ClientToken,
  needs: readonly RequiredCapability[],
) => Promise<ClientToken | undefined>;

export function trialLogins(pod: OwnPod, vault: VaultClient, account: AccountLogin): TryLogin {
  const { clock, random, log } = pod;
  let [nextAt, pauseMs] = [-Infinity, FIRST_PAUSE_MS];
  return async (token, needs) => {
    if (clock.now() < nextAt) return undefined;
    const isNewDenial = clock.now() > nextAt + LONGEST_PAUSE_MS;
    pauseMs = isNewDenial ? FIRST_PAUSE_MS : Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
    nextAt = clock.now() + pauseMs * (0.8 + random() * 0.2);
    const next = await logInWithAccount(pod, vault, account, {}).catch((error: unknown) => {
      const reason = messageOf(error instanceof InitError ? error : vaultFailure(error));
      log.warn({ reason }, 'could not log in to try a new token: keeping the old one');
    });
    return next && (await keepIfBetter(pod, vault, [token, next], needs)) ? next : undefined;
  };
}
