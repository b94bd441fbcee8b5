import type { Clock } from '../../../shared/base/clock.ts';
import { isOutage, SLOW_RESPONSE_MS } from '../../../shared/vault/client/outage.ts';
import type { VaultClient, VaultRequest } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { isHealthy } from '../../../shared/vault/health.ts';
import type { TokenStatus } from '../../../shared/vault/own-token/held-token.ts';
import { lookupSelf } from '../../../shared/vault/token.ts';
import type { Unfitness } from '../election.ts';

interface VaultContactDeps {
  readonly clock: Clock;
  /** Has connections of its own, so that a lookup does not wait behind the requests for pods. */
  readonly client: VaultClient;
  /** Shares the connections of `client`, but has no Vault namespace. */
  readonly healthClient: VaultClient;
  readonly token: () => Pick<TokenStatus, 'kind' | 'reason'>;
  /** Hears after a request whether Vault has responded to it in time, even by rejecting it. */
  readonly onResult?: (isUp: boolean) => void;
}

/** Together, these are the time that a controller takes to notice that Vault is unreachable. */
const QUIET_MS = 6_000;
const DEADLINE_MS = SLOW_RESPONSE_MS;

/**
 * Whether this controller can use Vault. Any answer counts, so a controller that is busy with pods never looks cut off.
 * While nothing fails, a quiet controller sends only health checks, which Vault doesn't audit. In any doubt, a lookup of
 * the token decides.
 */
export class VaultContact {
  readonly #deps: VaultContactDeps;
  #answeredAt: number;
  /** The last answer to an observed request, not counting denials. */
  #servedAt = -Infinity;
  /** Whether the last observed request is still open, was slow, or has to be repeated. No health check changes this. */
  #isInDoubt = false;
  /** The start of the first health check or lookup since the last answer. */
  #askedAt: number | undefined;
  #failure: { readonly at: number; readonly detail: string } | undefined;

  constructor(deps: VaultContactDeps) {
    this.#deps = deps;
    this.#answeredAt = deps.clock.now();
  }

  /** Returns a client whose requests show whether Vault works. */
  observed(client: VaultClient): VaultClient {
    const send: VaultClient['send'] = (request, options) => {
      this.#isInDoubt = true;
      const sentAt = this.#deps.clock.now();
      const sent = client.send(request, options);
      sent.then(
        () => this.#requestEnded(request, sentAt, undefined),
        (error: unknown) => isVaultError(error) && this.#requestEnded(request, sentAt, error),
      );
      return sent;
    };
    return { ...client, send };
  }

  /** Asks Vault if it has been quiet, or `isUrgent`. Requests may overlap, so that one that hangs hides no recovery. */
  check(isUrgent: boolean): void {
    const { clock, token } = this.#deps;
    const isDue = isUrgent || clock.now() - this.#answeredAt >= QUIET_MS;
    if (!isDue || token().kind !== 'valid') return;
    const needsLookup = isUrgent || this.#isInDoubt || this.#askedAt !== undefined;
    void (needsLookup ? this.#lookUp() : this.#checkHealth());
  }

  /** Whether a lookup has failed since then (ms, monotonic). */
  hasFailedSince(time: number): boolean {
    return this.#failure !== undefined && this.#failure.at >= time;
  }

  /** Whether Vault would serve a new pod. A health check doesn't show that, so this may look up the token. */
  async confirmUsable(): Promise<boolean> {
    const isConfirmed = () => this.#deps.clock.now() - this.#servedAt < QUIET_MS;
    if (this.unfitness() !== undefined) return false;
    if (!isConfirmed() && !this.hasFailedSince(this.#answeredAt)) await this.#lookUp();
    return isConfirmed();
  }

  unfitness(): Unfitness | undefined {
    const { kind, reason } = this.#deps.token();
    if (kind !== 'valid') return { reason: 'vault', detail: `it has no valid token (${reason})` };
    if (this.#deps.clock.now() - (this.#askedAt ?? Infinity) < DEADLINE_MS) return undefined;
    const failure = this.hasFailedSince(this.#answeredAt) ? this.#failure : undefined;
    return { reason: 'vault', detail: failure?.detail ?? 'no answer' };
  }

  async #checkHealth(): Promise<void> {
    const { clock, healthClient } = this.#deps;
    const askedAt = clock.now();
    this.#askedAt = askedAt;
    const hasPassed = await isHealthy(healthClient, { deadlineMs: DEADLINE_MS });
    // The result of another request takes precedence.
    if (this.#askedAt !== askedAt || this.hasFailedSince(askedAt)) return;
    if (hasPassed) this.#answered();
    else await this.#lookUp();
  }

  async #lookUp(): Promise<void> {
    const { clock, client } = this.#deps;
    this.#askedAt ??= clock.now();
    const lookup = lookupSelf(this.observed(client), undefined, { deadlineMs: DEADLINE_MS });
    const error = await lookup.then(() => undefined, vaultFailure);
    if (error && !isAnswer(error)) this.#failure = { at: clock.now(), detail: error.detail };
  }

  #requestEnded({ path }: VaultRequest, sentAt: number, error: VaultError | undefined): void {
    const { clock, onResult } = this.#deps;
    // Other requests may take longer than a lookup. If they counted as up, a slow Vault would be up and down in turns.
    const isUp = !error?.retryable && clock.now() - sentAt <= DEADLINE_MS;
    this.#isInDoubt = !isUp;
    // A tenant's path can cause a malformed answer. At an auth method, such an answer means that this isn't Vault.
    const mayBeTenants = error?.kind === 'malformed' && !path.startsWith('auth/');
    if (!mayBeTenants) onResult?.(isUp);
    if (error && !isAnswer(error)) return;
    this.#answered();
    if (error?.kind !== 'denied') this.#servedAt = this.#answeredAt;
  }

  #answered(): void {
    this.#answeredAt = this.#deps.clock.now();
    this.#askedAt = undefined;
  }
}

/**
 * A refusal is an answer too, and so is a rate limit, which a tenant's pods can make the leader hit. A malformed answer
 * may come from a proxy, so it proves nothing.
 */
function isAnswer(error: VaultError): boolean {
  return !isOutage(error) && error.kind !== 'malformed';
}
