/**
 * The tokens that the pod holds. A lease belongs to its token, so this also decides how long the leases live
 * (docs/adr/0035-dead-secrets.md).
 *
 * A token is the app's once the files have been written with it, and the next run then resumes it. Every other token is
 * listed until Vault has revoked it, or it has expired. So a run that fails or is killed leaves nothing behind that the
 * next run doesn't know of.
 */
import { Secret } from '../../shared/base/secret.ts';
import type { VaultClient } from '../../shared/vault/client/vault-client.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import { REVOKE_TIMEOUT_MS, type Revocation, revoke } from '../base/retry.ts';
import type { OwnPod } from '../context/pod.ts';
import { AppGate } from '../credential/app-gate.ts';
import { fromUnixTime, type StateFile, stateFile, toUnixTime } from '../credential/state-file.ts';
import { appHasToken } from '../settings/settings.ts';

/** A token that expires this soon is treated as expired, and is not revoked. */
const EXPIRY_MARGIN_MS = 1_000;

type StoredToken = Omit<ClientToken, 'token'> & { readonly token: string };

/** The app's token, as it is stored in `token.json`. */
interface CurrentToken extends StoredToken {
  readonly role: string;
  /** The time from which the TTL counts, in milliseconds since the Unix epoch. */
  readonly renewedAt: number;
  /** Whether an ordinary init container saved the token for the sidecar that follows it, as in a Job. */
  readonly isHandedOver?: boolean;
}

/** Any other token, as it is stored in `former-tokens.json`. */
interface OtherToken extends StoredToken {
  /** When the token expires, in milliseconds since the Unix epoch. JSON has null if that is unknown. */
  readonly endsAt: number;
  /** Whether the app may still hold the token or one of its leases. It is then revoked only when the pod terminates. */
  readonly isInUse: boolean;
}

/** The app's token, as an earlier run has saved it. Its time is on the monotonic clock. */
export type SavedToken = Omit<CurrentToken, keyof StoredToken> & { readonly token: ClientToken };

export class Tokens {
  readonly #pod: OwnPod;
  readonly #currentFile: StateFile;
  readonly #othersFile: StateFile;
  readonly #gate: AppGate;
  #others: readonly OtherToken[];

  constructor(pod: OwnPod) {
    this.#pod = pod;
    this.#currentFile = stateFile(pod, 'token.json');
    this.#othersFile = stateFile(pod, 'former-tokens.json');
    this.#others = (this.#othersFile.read()?.['tokens'] ?? []) as OtherToken[];
    this.#gate = new AppGate(pod, 'token');
    this.#gate.create();
    const saved = this.saved();
    if (saved === undefined) this.#followOldTokens();
    else this.endAt(saved.renewedAt + lifetimeMs(saved.token));
  }

  /** Records when the app's token ends. If the app has the token in a file, it can't start after that. */
  endAt(time: number): void {
    this.#gate.keepOpenUntil(appHasToken(this.#pod.settings) ? time : Infinity);
  }

  saved(): SavedToken | undefined {
    const current = this.#currentFile.read() as CurrentToken | undefined;
    if (current === undefined) return undefined;
    const { role, renewedAt, isHandedOver = false, ...stored } = current;
    const token = clientTokenOf(stored);
    return { token, role, renewedAt: fromUnixTime(this.#pod.clock, renewedAt), isHandedOver };
  }

  /** Makes this the app's token. */
  save(token: ClientToken, role: string, renewedAt: number): void {
    const { clock, settings } = this.#pod;
    this.#currentFile.write(() => ({
      ...token,
      token: token.token.reveal(),
      role,
      renewedAt: toUnixTime(clock, renewedAt),
      isHandedOver: !settings.keepRenewing,
    }));
    if (this.#without(token).length < this.#others.length) this.#list(this.#without(token));
    this.endAt(renewedAt + lifetimeMs(token));
  }

  /**
   * Records a token that is not the app's, or not any longer. The next run can't resume a token after this.
   * @param endsAt when the token expires, on the monotonic clock
   */
  setAside(token: ClientToken, { endsAt = Infinity, isInUse = false } = {}): void {
    const stored = { ...token, token: token.token.reveal() };
    const other = { ...stored, endsAt: toUnixTime(this.#pod.clock, endsAt), isInUse };
    this.#list([...this.#without(token), other]);
    this.#currentFile.remove();
    this.#followOldTokens();
  }

  /**
   * Revokes the tokens that the app doesn't need.
   * @returns false if one that has leases may still be valid
   */
  async revokeUnused(vault: VaultClient, timeoutMs?: number): Promise<boolean> {
    const unused = this.#unexpired().filter(({ isInUse }) => !isInUse);
    const results = await Promise.all(
      unused.map(clientTokenOf).map((token) => this.#revoke(vault, token, timeoutMs)),
    );
    return !results.some(({ outcome, hasLeases }) => hasLeases && isWorthRepeating(outcome));
  }

  /**
   * Revokes the app's token, and then all others. If Vault has left the app's token alone, the next run can
   * still resume it.
   * @returns false if the revocation of the app's token has failed
   */
  async revokeAll(vault: VaultClient, token: ClientToken): Promise<boolean> {
    const { clock } = this.#pod;
    const deadlineAt = clock.now() + REVOKE_TIMEOUT_MS;
    const saved = this.saved();
    this.setAside(token);
    const { outcome } = await this.#revoke(vault, token);
    const isUntouched =
      outcome === 'refused'
        ? token.lacksDefaultPolicy
        : !['revoked', 'unconfirmed'].includes(outcome);
    if (saved && isUntouched) this.save(saved.token, saved.role, saved.renewedAt);
    if (isWorthRepeating(outcome)) return false;
    this.#list(this.#others.map((other) => ({ ...other, isInUse: false })));
    await this.revokeUnused(vault, Math.max(1_000, deadlineAt - clock.now()));
    return outcome !== 'refused';
  }

  async #revoke(
    vault: VaultClient,
    token: ClientToken,
    timeoutMs?: number,
  ): Promise<{ outcome: Revocation; hasLeases: boolean }> {
    // This comes first, because the process may be killed before Vault answers.
    const hasLeases = this.#pod.secrets?.endLeasesOf?.(token.token) ?? false;
    const outcome = await revoke(this.#pod, vault, token, timeoutMs);
    if (!isWorthRepeating(outcome)) this.#list(this.#without(token));
    return { outcome, hasLeases };
  }

  /** Until there is a new token, the app's file holds the last one that was set aside while in use. */
  #followOldTokens(): void {
    if (!appHasToken(this.#pod.settings)) return;
    const last = this.#others.findLast(({ isInUse }) => isInUse);
    this.endAt(last === undefined ? -Infinity : fromUnixTime(this.#pod.clock, last.endsAt));
  }

  #without({ token }: ClientToken): OtherToken[] {
    return this.#unexpired().filter((other) => other.token !== token.reveal());
  }

  #unexpired(): OtherToken[] {
    const { clock } = this.#pod;
    return this.#others.filter(
      ({ endsAt }) => fromUnixTime(clock, endsAt) > clock.now() + EXPIRY_MARGIN_MS,
    );
  }

  #list(tokens: readonly OtherToken[]): void {
    this.#others = tokens;
    if (tokens.length === 0) this.#othersFile.remove();
    else this.#othersFile.write(() => ({ tokens }));
  }
}

/** A TTL of zero means that the token never expires. */
function lifetimeMs({ leaseDurationSeconds }: ClientToken): number {
  return leaseDurationSeconds * 1_000 || Infinity;
}

function clientTokenOf(stored: StoredToken): ClientToken {
  return { ...stored, token: new Secret(stored.token) };
}

function isWorthRepeating(outcome: Revocation): boolean {
  return outcome === 'not-received' || outcome === 'unconfirmed';
}
