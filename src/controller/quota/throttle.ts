import type { Clock } from '../../shared/base/clock.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { VaultClient, VaultRequest } from '../../shared/vault/client/vault-client.ts';
import { isVaultError } from '../../shared/vault/client/vault-error.ts';
import { lookupSelf } from '../../shared/vault/token.ts';
import { type CheckKind, Quota } from './quota.ts';
import { GLOBAL, type LoggedRequest, prefixesOf, RequestLog, WINDOW_MS } from './request-log.ts';

/** A 429 doesn't name its quota. If this path is refused too, the quota is taken to be global. */
const PROBE_PATH = 'auth/token/lookup-self';
const PROBE_GAP_MS = 250;
/** Refusals that are further apart are not one series. After a refusal, even an idle controller asks more often. */
const SERIES_GAP_MS = 20_000;
/** The log gets one warning in this time, and `isLimiting` looks back as far. */
const REPORT_MS = 60_000;
const REMEDY =
  'if pods or checks are late, raise the quota in Vault (see vault list sys/quotas/rate-limit), or the rate limit of a proxy ' +
  'in front of Vault; the controllers notice that within an hour, or when they restart';

/**
 * Learns Vault's rate limit quotas from its refusals, and keeps the controller within them. It holds nothing back until
 * Vault has answered 429. docs/adr/0039-rate-limits.md describes how Vault counts.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #log = new RequestLog();
  /** By prefix. A quota moves from `#refusing` to `#learned` when Vault admits requests again. */
  readonly #refusing = new Map<string, Quota>();
  readonly #learned = new Map<string, Quota>();
  /** The checks that are permitted and logged, but not sent yet. */
  readonly #permits = new Set<LoggedRequest>();
  #probedAt = -Infinity;
  #limitedAt = -Infinity;
  #warnedAt = -Infinity;
  #sweptAt = -Infinity;

  constructor({ clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Whether a request was refused or held back in the last minute. */
  get isLimiting(): boolean {
    return this.#clock.now() < this.#limitedAt + REPORT_MS;
  }

  /** Returns a client whose requests are counted, but never wait. */
  observed(client: VaultClient): VaultClient {
    const send: VaultClient['send'] = (...call) => {
      this.#sweep();
      const logged = this.#log.add(prefixesOf(call[0].path), this.#clock.now());
      return this.#send(client, logged, ...call);
    };
    return { ...client, send };
  }

  /** Returns a client whose requests wait for their turn under a quota that blocks, unless they have a permit. */
  paced(client: VaultClient): VaultClient {
    const observed = this.observed(client);
    const send: VaultClient['send'] = async (request, options) => {
      const permit = [...this.#permits].find((one) => one.prefixes.at(-1) === request.path);
      if (permit !== undefined) {
        this.#permits.delete(permit);
        return await this.#send(client, permit, request, options);
      }
      for (const quota of covering(this.#learned, prefixesOf(request.path)).reverse()) {
        if (quota.needsPacing && (await quota.turn())) this.#report(quota);
      }
      return await observed.send(request, options);
    };
    return { ...client, send };
  }

  /** Takes a permit to check the path now through a `paced` client, if the other requests leave room for that. */
  takePermit(kind: CheckKind, path: string): boolean {
    this.#sweep();
    const prefixes = prefixesOf(path);
    const refusing = covering(this.#refusing, prefixes);
    const learned = covering(this.#learned, prefixes);
    const full =
      refusing.find((quota) => !quota.hasRoomFor(kind, path, true)) ??
      learned.find((quota) => !quota.hasRoomFor(kind, path, false));
    if (full !== undefined) {
      this.#report(full);
      return false;
    }
    for (const quota of [...refusing, ...learned]) quota.checkedAt[kind] = this.#clock.now();
    this.#permits.add(this.#log.add(prefixes, this.#clock.now()));
    return true;
  }

  async #send(
    client: VaultClient,
    logged: LoggedRequest,
    ...[request, options]: Parameters<VaultClient['send']>
  ): Promise<string> {
    try {
      const body = await client.send(request, options);
      this.#admitted(logged);
      return body;
    } catch (error) {
      if (isRateLimit(error, request)) this.#refused(logged, client);
      else if (isVaultError(error) && !error.retryable) this.#admitted(logged);
      throw error;
    }
  }

  #admitted(request: LoggedRequest): void {
    request.outcome = 'admitted';
    for (const quota of covering(this.#refusing, request.prefixes)) {
      if (quota.isReopenedBy(request)) this.#learn(quota);
    }
  }

  #learn(quota: Quota): void {
    const { prefix } = quota;
    this.#refusing.delete(prefix);
    // The quotas of two tenants look like brief refusals in their parent folder, which must not slow it again and again.
    const isCertain = prefix === GLOBAL || quota.blocks;
    if (isCertain || !this.#learned.get(prefix)?.isRateKnown) this.#learned.set(prefix, quota);
    this.#report(quota);
  }

  #refused(request: LoggedRequest, client: VaultClient): void {
    const now = this.#clock.now();
    request.outcome = 'refused';
    this.#limitedAt = now;
    const [known] = covering(this.#refusing, request.prefixes);
    const quota = known ?? this.#widenOrAdd(request);
    quota.refused(request);
    quota.checkedAt = (this.#learned.get(quota.prefix) ?? quota).checkedAt;
    if (quota.blocks) this.#report(quota);
    if (known || quota.prefix === GLOBAL || now < this.#probedAt + PROBE_GAP_MS) return;
    this.#probedAt = now;
    // Only the outcome matters, and `observed` records it.
    lookupSelf(this.observed(client)).catch(() => {});
  }

  /** Two refused paths of a mount are under one quota, unless Vault has meanwhile admitted a request near both. */
  #widenOrAdd(request: LoggedRequest): Quota {
    const { prefixes } = request;
    const candidates = prefixes.includes(PROBE_PATH) ? [GLOBAL] : prefixes.slice(1);
    for (const quota of this.#refusing.values()) {
      const own = prefixesOf(quota.prefix);
      const shared = candidates.findLast((prefix) => own.includes(prefix));
      if (shared === undefined) continue;
      const meanwhile = this.#log.sentAfter(quota.firstRefusedAt, shared);
      if (meanwhile.some(({ outcome }) => outcome === 'admitted')) continue;
      this.#refusing.delete(quota.prefix);
      quota.prefix = shared;
      this.#refusing.set(shared, quota);
      return quota;
    }
    const quota = new Quota(candidates.at(-1) ?? GLOBAL, request, this.#log, this.#clock);
    this.#refusing.set(quota.prefix, quota);
    return quota;
  }

  #sweep(): void {
    const now = this.#clock.now();
    if (now < this.#sweptAt + WINDOW_MS) return;
    this.#sweptAt = now;
    for (const quota of this.#refusing.values()) {
      if (now > quota.lastRefusedAt + SERIES_GAP_MS) this.#learn(quota);
    }
    for (const [prefix, { forgetAt }] of this.#learned) {
      if (now > forgetAt) this.#learned.delete(prefix);
    }
    for (const permit of this.#permits) {
      if (now > permit.sentAt + WINDOW_MS) this.#permits.delete(permit);
    }
  }

  #report(quota: Quota): void {
    const now = this.#clock.now();
    this.#limitedAt = now;
    if (now < this.#warnedAt + REPORT_MS) return;
    this.#warnedAt = now;
    const perSecond = quota.isRateKnown ? quota.rate : undefined;
    this.#logger.warn(
      { paths: `${sanitize(quota.prefix)}*`, perSecond, remedy: REMEDY },
      "a rate limit slows the controller's requests to Vault",
    );
  }
}

/** Returns the quotas that have one of the prefixes, the widest first. */
function covering(quotas: ReadonlyMap<string, Quota>, prefixes: readonly string[]): Quota[] {
  return prefixes.flatMap((prefix) => quotas.get(prefix) ?? []);
}

/** A lease count quota answers 429 too, and so does a standby of OpenBao that has not reached the request's index. */
function isRateLimit(error: unknown, { index, upToDate }: VaultRequest): boolean {
  if (!isVaultError(error) || !error.retryable || error.kind !== 'throttled') return false;
  return error.reason === 'rate-quota' || !(error.maybeDone || index || upToDate);
}
