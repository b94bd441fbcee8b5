import { backoffDelay } from '../../shared/base/backoff.ts';
import { type Cancel, pause, type Timing } from '../../shared/base/clock.ts';
import { messageOf } from '../../shared/base/errors.ts';
import type { LogFields, Logger } from '../../shared/base/logger.ts';
import type { Term } from '../../shared/base/term.ts';
import { forEachInSlices } from '../../shared/base/time-slices.ts';
import { hasEnded, type PodEvent } from '../../shared/kube/pod-facts.ts';
import { Relist } from '../../shared/kube/relist.ts';
import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import { TOKEN_RISKS, type TokenRisk } from '../../shared/wire/problems/running-pods.ts';
import { isWorthChecking, type PodWithTokenClaim, type TokenClaim } from '../pods/token-claim.ts';
import type { AccessorLookup, Accessors } from './accessors.ts';
import {
  CheckRound,
  firstLookDelay,
  renewalDelay,
  retryBackoff,
  sharedAttempts,
  WorkerPool,
} from './schedule.ts';

interface KeepAliveDeps extends Timing {
  /** A standby of Vault that lags answers these from old data, and does not know a new token. */
  readonly vault: Accessors;
  /** For answers that reflect at least what Vault had stored at this call. It costs a write. @throws VaultError */
  readonly upToDateVault: () => Promise<Accessors>;
  /** Takes a permit for one check, if Vault's quotas leave room for it. Renewals and revocations need none. */
  readonly mayCheck: () => boolean;
  /** Asks the API server. @throws KubeError */
  readonly isAlive: (claim: TokenClaim) => Promise<boolean>;
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** `missing`: the watch no longer has the pod, which does not prove that it is gone. */
type PodState = 'alive' | 'missing' | 'ended';

/** Replaced when the claim or the pod's state changes, which cancels the work on the old one. */
interface Token {
  /** The pod's UID, or for a token that the pod has replaced, that and the accessor. */
  readonly key: string;
  readonly claim: TokenClaim;
  readonly pod: PodState;
  readonly since: number;
  failures: number;
  risk: TokenRisk | undefined;
  /** By Vault's last answer, in milliseconds since the Unix epoch. */
  endsAt: number | undefined;
  /** The time of its next visit (ms, monotonic), while that is too far off for a timer. */
  dueAt: number | undefined;
  cancel: Cancel | undefined;
}

/** A standby cannot tell whether the leader has revoked a token, so it remembers the pod's end for this long. */
const REMEMBER_MS = 10 * 60_000;
/** How long the leader tries to revoke a token. */
const REVOKE_FOR_MS = 24 * 3_600_000;
/** Limits the rate of requests while Vault is failing. */
const AFTER_FAILURE_MS = 200;
/** Smaller differences in a token's end come from slow answers and from clocks. */
const SET_BACK_MS = 60_000;
/** Timers and the wall clock do not agree to the millisecond. */
const TOLERANCE_MS = 100;
/** A timer takes more memory than the rest of a token, so timers are set only this far ahead. */
const HORIZON_MS = 5 * 60_000;

/**
 * Renews each pod's token while the pod lives, checks in between that it still exists, and revokes it afterwards.
 * Every controller tracks the tokens, and only the leader sends requests.
 */
export class KeepAlive implements Disposable {
  readonly #deps: KeepAliveDeps;
  /** By their keys. */
  readonly #tokens = new Map<string, Token>();
  /** Separate, so that a wave of one kind, or a slow API server, does not delay the other. */
  readonly #renewals = new WorkerPool<Token>((token) => this.#visit(token));
  readonly #revocations = new WorkerPool<Token>((token) => this.#visit(token));
  /** A second visit to each token that Vault did not know. It can wait for seconds, which must delay no renewal. */
  readonly #confirmations = new WorkerPool<Token>((token) => this.#visit(token, 'up-to-date'));
  /** A token was in Vault before its pod reported it, so any write after `Token.since` will do. */
  readonly #upToDateSince: (since: number) => Promise<Accessors>;
  readonly #checks = new WorkerPool<Token>((token) => this.#check(token));
  readonly #round = new CheckRound<Token>();
  #cancelRound: Cancel | undefined;
  /** The visits before this time have their timers. */
  #horizon = 0;
  #cancelHorizon: Cancel | undefined;
  readonly #relist = new Relist(this.#tokens);
  #term: Term | undefined;

  constructor(deps: KeepAliveDeps) {
    this.#deps = deps;
    this.#upToDateSince = sharedAttempts(deps.clock, deps.upToDateVault);
    deps.metrics.onScrape(() => this.#measure());
  }

  take(event: PodEvent): void {
    if (event.kind === 'pod') this.#see(event.facts);
    for (const uid of this.#relist.take(event)) this.#miss(uid);
  }

  lead(term: Term): void {
    this.#term = term;
    void forEachInSlices(this.#deps.clock, this.#tokens.values(), (token) => this.#start(token));
    this.#cancelRound?.();
    this.#checkNext();
    this.#cancelHorizon?.();
    this.#moveHorizon();
  }

  /** What the leader knows about a pod's token. */
  outlook(uid: string): Readonly<Pick<Token, 'risk'> & Partial<Pick<Token, 'endsAt'>>> | undefined {
    return this.#tokens.get(uid);
  }

  [Symbol.dispose](): void {
    this.#term = undefined;
    this.#cancelRound?.();
    this.#cancelHorizon?.();
    for (const uid of this.#tokens.keys()) this.#forget(uid);
  }

  #see(pod: PodWithTokenClaim): void {
    if (pod.claim === 'opted-out') return this.#forget(pod.uid);
    const known = this.#tokens.get(pod.uid);
    // A pod that loses its annotations or its termination message still has its token.
    const accessor = pod.claim?.accessor ?? known?.claim.accessor;
    const claim = known && accessor === known.claim.accessor ? known.claim : pod.claim;
    const state = hasEnded(pod) ? 'ended' : 'alive';
    // An init container that runs again, as after a reboot, gets a new token, and the old one's leases would stay.
    if (known?.claim.accessor && claim && claim !== known.claim)
      this.#track(known.claim, 'ended', `${pod.uid} ${known.claim.accessor}`);
    if (claim && (claim !== known?.claim || state !== known.pod)) this.#track(claim, state);
  }

  #miss(uid: string): void {
    const known = this.#tokens.get(uid);
    if (known?.pod === 'alive') this.#track(known.claim, 'missing');
  }

  #track(claim: TokenClaim, pod: PodState, key = claim.uid): void {
    this.#forget(key);
    const since = this.#deps.clock.now();
    const token = {
      key,
      claim,
      pod,
      since,
      failures: 0,
      risk: undefined,
      endsAt: undefined,
      dueAt: undefined,
      cancel: undefined,
    };
    this.#tokens.set(key, token);
    if (pod === 'alive' && isWorthChecking(claim)) this.#round.add(token, since);
    this.#start(token);
  }

  #forget(uid: string): void {
    const token = this.#tokens.get(uid);
    if (token === undefined) return;
    cancelVisit(token);
    this.#round.remove(token);
    this.#tokens.delete(uid);
  }

  #start(token: Token): void {
    this.#plan(token, token.pod === 'alive' ? firstLookDelay(token.claim) : 0);
  }

  /** Replaces the token's next visit. */
  #plan(token: Token, inMs: number): void {
    const { clock } = this.#deps;
    if (!this.#isCurrent(token)) return;
    cancelVisit(token);
    if (this.#hasTerm()) {
      token.dueAt = clock.now() + inMs;
      this.#setTimerIfNear(token);
    } else if (token.pod !== 'alive') {
      token.cancel = clock.callAt(clock.now() + REMEMBER_MS, () => this.#forget(token.key));
    }
  }

  #setTimerIfNear(token: Token): void {
    if (token.dueAt === undefined || token.dueAt > this.#horizon) return;
    const lane = token.pod === 'alive' ? this.#renewals : this.#revocations;
    token.cancel = this.#deps.clock.callAt(token.dueAt, () => lane.add(token));
    token.dueAt = undefined;
  }

  #moveHorizon(): void {
    const { clock } = this.#deps;
    this.#horizon = clock.now() + HORIZON_MS;
    for (const token of this.#tokens.values()) this.#setTimerIfNear(token);
    if (this.#hasTerm())
      this.#cancelHorizon = clock.callAt(this.#horizon, () => this.#moveHorizon());
  }

  /** A slow Vault slows the round down, so that no backlog builds up. */
  #checkNext(): void {
    if (!this.#hasTerm()) return;
    const { clock, mayCheck } = this.#deps;
    const due = this.#checks.isBehind ? [] : this.#round.take(clock.now(), mayCheck);
    for (const token of due) this.#checks.add(token);
    this.#cancelRound = clock.callAt(this.#round.nextAt(clock.now()), () => this.#checkNext());
  }

  /** A failed request says nothing about the token. A dead token stays in the round, so a wrong verdict is corrected. */
  async #check(token: Token): Promise<void> {
    const { claim } = token;
    if (!this.#mayAct(token) || !isWorthChecking(claim)) return;
    const { vault, clock } = this.#deps;
    const leftMs = await vault.timeLeft(claim.accessor).catch(() => 'failed' as const);
    if (leftMs === 'failed') return;
    const wasGone = token.risk === 'gone';
    if (leftMs === undefined) return wasGone ? undefined : this.#confirmations.add(token);
    // A restore of Vault undoes renewals, so the token may not last until the next one.
    const isSetBack = clock.wallClock() + leftMs < (token.endsAt ?? 0) - SET_BACK_MS;
    if (wasGone || isSetBack) this.#plan(token, 0);
  }

  #noteGone(token: Token): void {
    cancelVisit(token);
    if (token.claim.isUnused) return this.#note(token, undefined);
    token.endsAt = Math.min(token.endsAt ?? Infinity, this.#deps.clock.wallClock());
    this.#note(token, 'gone');
  }

  async #visit(token: Token, answers: 'any' | 'up-to-date' = 'any'): Promise<void> {
    if (!this.#mayAct(token)) return this.#retry(token);
    const isTooLate = token.pod !== 'alive' && this.#deps.clock.now() - token.since > REVOKE_FOR_MS;
    if (isTooLate) return this.#forget(token.key);
    try {
      const vault = answers === 'any' ? this.#deps.vault : await this.#upToDateSince(token.since);
      const found = await vault.lookUp(token.claim);
      const isDoubtful = found.risk === 'gone' && token.risk !== 'gone' && answers === 'any';
      if (isDoubtful) return this.#confirmations.add(token);
      await (token.pod === 'alive'
        ? this.#renew(token, found, vault)
        : this.#revoke(token, found, vault));
    } catch (error) {
      this.#note(token, 'failing', messageOf(error));
      this.#retry(token);
      await pause(this.#deps.clock, AFTER_FAILURE_MS);
    }
  }

  async #renew(token: Token, found: AccessorLookup, vault: Accessors): Promise<void> {
    const { clock, metrics } = this.#deps;
    const { claim } = token;
    if (!this.#mayAct(token)) return this.#retry(token);
    if (found.risk === 'gone') return this.#noteGone(token);
    token.endsAt = found.isOwn ? clock.wallClock() + found.leftMs : undefined;
    if (!found.isOwn) return this.#note(token, found.risk);
    const ageMs = Math.max(0, found.ttlMs - found.leftMs);
    let dueInMs = renewalDelay(claim.uid, found.ttlMs, clock.wallClock() - ageMs) - ageMs;
    if (dueInMs < TOLERANCE_MS) {
      const ttlMs = await vault.renew(claim);
      token.endsAt = clock.wallClock() + ttlMs;
      dueInMs = renewalDelay(claim.uid, ttlMs, clock.wallClock());
      metrics.tokens.actions.inc({ action: 'renewed' });
    }
    token.failures = 0;
    this.#note(token, found.risk);
    this.#plan(token, dueInMs);
  }

  async #revoke(token: Token, { isOwn }: AccessorLookup, vault: Accessors): Promise<void> {
    const { isAlive, logger, metrics } = this.#deps;
    const { claim } = token;
    const isUnwatched = isOwn && token.pod === 'missing' && (await isAlive(claim));
    if (!this.#mayAct(token)) return this.#retry(token);
    if (isUnwatched) {
      const message = 'the pod no longer matches kubernetes.podSelector, so its token will expire';
      logger.warn({ ...about(claim), remedy: "restore the pod's labels" }, message);
    } else if (isOwn) {
      await vault.revoke(claim);
      metrics.tokens.actions.inc({ action: 'revoked' });
      const which = token.key === claim.uid ? 'of a pod that has ended' : 'that a pod has replaced';
      logger.info(about(claim), `revoked the token ${which}`);
    }
    if (this.#isCurrent(token)) this.#forget(token.key);
  }

  #retry(token: Token): void {
    token.failures += 1;
    const backoff = retryBackoff(token.claim);
    this.#plan(token, backoffDelay(backoff, token.failures, this.#deps.random()));
  }

  #isCurrent(token: Token): boolean {
    return this.#tokens.get(token.key) === token;
  }

  #hasTerm(): boolean {
    return this.#term?.signal.aborted === false;
  }

  #mayAct(token: Token): boolean {
    return this.#isCurrent(token) && this.#term?.isValid(this.#deps.clock.now()) === true;
  }

  #note(token: Token, risk: TokenRisk | undefined, detail?: string): void {
    if (risk !== undefined && risk !== token.risk) {
      const { message, remedy } = TOKEN_RISKS[risk].explain();
      this.#deps.logger.warn(
        { ...about(token.claim), reason: risk, detail, remedy: String(remedy) },
        message,
      );
    }
    token.risk = risk;
  }

  #measure(): void {
    const { atRisk } = this.#deps.metrics.tokens;
    atRisk.reset();
    if (!this.#hasTerm()) return;
    for (const { risk } of this.#tokens.values()) if (risk) atRisk.inc({ reason: risk });
  }
}

function cancelVisit(token: Token): void {
  token.cancel?.();
  token.cancel = undefined;
  token.dueAt = undefined;
}

function about({ namespace, name, uid, role }: TokenClaim): LogFields {
  return { pod: `${namespace}/${name}`, uid, role };
}
