import type { PureCore } from '../../../shared/base/driver.ts';
import type { Leader, UnfitLeader } from '../election.ts';
import { LeaseView } from './lease-view.ts';
import type { Holder, LeaseAction, LeaseInput, LeaseSettings, TermEnd } from './messages.ts';
import { type HolderWrite, LeaseRequests, type RequestPurpose } from './requests.ts';

type Role =
  /** Knows the leader, but does not campaign. */
  | { readonly kind: 'watching' }
  | { readonly kind: 'standby'; readonly since: number; readonly claim: string | undefined }
  | {
      readonly kind: 'leading';
      readonly beganAt: number;
      readonly until: number;
      readonly renewAt: number;
      readonly claim: string | undefined;
    }
  /** Releases the Lease if this controller holds it, or gets it by a write that is still in flight. */
  | { readonly kind: 'handing-over'; readonly until: number; readonly next: 'watching' | 'ended' }
  | { readonly kind: 'ended' };

/** The next thing to do, and when (ms, monotonic; 0: at once). */
type Move = { readonly at: number } & (RequestPurpose | { readonly kind: 'end' });

/**
 * Decides when this controller takes, renews and releases the Lease, and until when it leads. Only the
 * changes of the Lease that it has seen, and its own clock, show whether another leader is alive
 * (docs/adr/0010).
 */
export class LeaseCore implements PureCore<LeaseInput, LeaseAction> {
  readonly #settings: LeaseSettings;
  readonly #view: LeaseView;
  readonly #requests: LeaseRequests;
  /** The actions of the current step. */
  readonly #actions: LeaseAction[] = [];
  #role: Role = { kind: 'watching' };
  /** The holder that was reported last. */
  #holder: Leader | undefined;
  /** The holder whose peer port is watched. */
  #following: Holder | undefined;

  constructor(settings: LeaseSettings) {
    this.#settings = settings;
    this.#view = new LeaseView(settings, (now) => this.#onLeaseChanged(now));
    this.#requests = new LeaseRequests(settings, this.#view, this.#actions);
  }

  step(input: LeaseInput, now: number, random: number): readonly LeaseAction[] {
    if (this.#is('ended')) return [];
    this.#passTime(now);
    this.#handle(input, now, random);
    this.#makeMove(now);
    this.#reportHolder(now);
    this.#followHolder();
    if (this.#is('ended')) this.#actions.push({ kind: 'ended' });
    return this.#actions.splice(0);
  }

  nextWake(): number | undefined {
    const moveAt = this.#nextMove()?.at;
    return 'until' in this.#role ? Math.min(this.#role.until, moveAt ?? Infinity) : moveAt;
  }

  /** The known leader. This controller only while it leads, and another one only until its Lease expires. */
  leader(now: number): Leader | undefined {
    if (this.#holder?.isUs) return this.#is('leading') ? this.#holder : undefined;
    const { changedAt = -Infinity } = this.#view.known ?? {};
    return now < changedAt + this.#settings.durationMs ? this.#holder : undefined;
  }

  unfitLeader(): UnfitLeader | undefined {
    const { holder: identity, unfit: reason } = this.#view.lease ?? {};
    return identity && reason && !this.#view.isOurs ? { identity, reason } : undefined;
  }

  /** The claim of the holder, which may be this controller. */
  claim(): string | undefined {
    const { holder, claim } = this.#view.lease ?? {};
    return holder === undefined ? undefined : claim;
  }

  #is(kind: Role['kind']): boolean {
    return this.#role.kind === kind;
  }

  /** Runs before each input is handled, because the process may have been paused for a long time. */
  #passTime(now: number): void {
    const role = this.#role;
    if (role.kind === 'leading' && role.until <= now) this.#endTerm('lapsed', now);
    if (role.kind === 'handing-over' && role.until <= now) this.#finishHandOver();
    this.#view.forgetOldSigns(now);
  }

  #handle(input: LeaseInput, now: number, random: number): void {
    switch (input.kind) {
      case 'wake':
        return;
      case 'campaign':
        return this.#campaign(input.claim, now);
      case 'step-down':
        if (this.#is('watching') || this.#is('handing-over')) return;
        this.#endTerm('deposed', now);
        return this.#release('watching', now);
      case 'hand-over':
        if (isLeaving(this.#role)) return;
        this.#endTerm('handed-over', now);
        return this.#release('ended', now);
      case 'fitness':
        this.#view.fitness = input;
        return;
      case 'seen':
        return this.#view.see(input.sight, now);
      case 'holder-gone':
        return this.#onHolderGone(input.holder, now);
      case 'holder-silent':
        this.#view.silent = { holder: input.holder, at: now };
        return;
      default:
        return this.#onAnswer(input, now, random);
    }
  }

  /** May lead from now on. With another claim than before, this controller was deposed in between. */
  #campaign(claim: string | undefined, now: number): void {
    if ('claim' in this.#role && this.#role.claim !== claim) this.#endTerm('deposed', now);
    const role = this.#role;
    if (role.kind === 'leading' || isLeaving(role)) return;
    this.#role = { kind: 'standby', since: role.kind === 'standby' ? role.since : now, claim };
  }

  #release(next: 'watching' | 'ended', now: number): void {
    this.#role = { kind: 'handing-over', until: now + this.#settings.handOverMs, next };
    this.#requests.pausedUntil = 0;
  }

  /** The Lease is released, or there is no more time for it. */
  #finishHandOver(): void {
    if (this.#role.kind === 'handing-over') this.#role = { kind: this.#role.next };
  }

  #onLeaseChanged(now: number): void {
    if (this.#view.lease !== undefined && !this.#view.isOurs) this.#endTerm('taken', now);
    if (!this.#is('leading')) this.#requests.forgetOutdatedErrors();
  }

  /** Peers may report an ended process falsely, so another engine hears of it only if the Lease has no mark. */
  #onHolderGone(holder: string, now: number): void {
    const view = this.#view;
    if (view.lease?.holder !== holder) return;
    view.gone = { holder, at: now };
    const { claim } = view.lease;
    if (claim !== undefined && view.isHolderGone)
      this.#actions.push({ kind: 'leader-gone', claim });
  }

  /** The role may have changed since the request started. Its answer still shows the state of the Lease. */
  #onAnswer(answer: Extract<LeaseInput, { request: number }>, now: number, random: number): void {
    const succeeded = this.#requests.onAnswer(answer, {
      now,
      random,
      isStandby: this.#is('standby'),
    });
    if (succeeded === undefined) return;
    const { purpose, startedAt } = succeeded;
    if (purpose.kind === 'release') this.#finishHandOver();
    if (purpose.kind !== 'hold') return;
    this.#extendTerm(purpose, startedAt, now);
    this.#actions.push({ kind: 'report', report: { kind: 'renewed', ms: now - startedAt } });
  }

  /**
   * Starts or extends the term after a successful write. A write with an earlier claim does not count:
   * the next one writes the current claim.
   */
  #extendTerm({ cause, claim }: HolderWrite, startedAt: number, now: number): void {
    const { renewDeadlineMs, renewEveryMs, retryMs } = this.#settings;
    const role = this.#role;
    if ('claim' in role && role.claim !== claim) return;
    if (!this.#view.isOurs) {
      // An admission webhook may have removed the holder again. Do not repeat that without a pause.
      this.#requests.pausedUntil = now + retryMs;
      return;
    }
    const until = startedAt + renewDeadlineMs;
    if (until <= now || (role.kind !== 'leading' && role.kind !== 'standby')) return;
    const beganAt = role.kind === 'leading' ? role.beganAt : now;
    this.#role = { kind: 'leading', beganAt, until, renewAt: startedAt + renewEveryMs, claim };
    this.#actions.push({ kind: 'lead', until });
    if (role.kind === 'leading') return;
    const takeover = cause === 'renewal' ? 'resumed' : cause;
    this.#actions.push({ kind: 'report', report: { kind: 'term-began', cause: takeover } });
  }

  /** A leader becomes a standby. */
  #endTerm(end: TermEnd, now: number): void {
    if (this.#role.kind !== 'leading') return;
    this.#role = { kind: 'standby', since: now, claim: this.#role.claim };
    this.#actions.push({ kind: 'stop-leading' });
    this.#actions.push({ kind: 'report', report: { kind: 'term-ended', end } });
  }

  #makeMove(now: number): void {
    const move = this.#nextMove();
    if (move === undefined || move.at > now) return;
    if (move.kind === 'end') this.#finishHandOver();
    else this.#requests.start(move, now);
  }

  #nextMove(): Move | undefined {
    const { inFlight, pausedUntil } = this.#requests;
    if (inFlight !== undefined) return undefined;
    const move = this.#moveOfRole();
    return move && { ...move, at: Math.max(move.at, pausedUntil) };
  }

  #moveOfRole(): Move | undefined {
    const role = this.#role;
    const { known, readAt, isOurs, isOutcomeUnknown } = this.#view;
    switch (role.kind) {
      case 'standby': {
        const { since, claim } = role;
        if (known === undefined) return { at: since + this.#settings.durationMs, kind: 'read' };
        if (readAt !== undefined) return { at: readAt, kind: 'read' };
        return { ...this.#view.takeover(known, claim), kind: 'hold', claim };
      }
      case 'leading': {
        if (readAt !== undefined) return { at: readAt, kind: 'read' };
        // A deleted Lease is created again at once, while standbys still wait for it to expire.
        const at = known?.lease === undefined ? 0 : role.renewAt;
        return { at, kind: 'hold', cause: 'renewal', claim: role.claim, beganAt: role.beganAt };
      }
      case 'handing-over':
        if (!isOurs) return { at: 0, kind: isOutcomeUnknown ? 'read' : 'end' };
        return { at: 0, kind: readAt === undefined ? 'release' : 'read' };
      default:
        return undefined;
    }
  }

  /** The leader still counts as the holder while it recreates a deleted Lease. */
  #reportHolder(now: number): void {
    const { lease, isOurs: isUs } = this.#view;
    if (lease === undefined && this.#is('leading')) return;
    const holder = lease?.holder;
    if (this.#holder?.identity === holder) return;
    this.#holder = holder === undefined ? undefined : { identity: holder, since: now, isUs };
    this.#actions.push({ kind: 'report', report: { kind: 'holder', holder, isUs } });
  }

  #followHolder(): void {
    const holder = isLeaving(this.#role) ? undefined : this.#view.otherHolder;
    const following = this.#following;
    if (following?.identity === holder?.identity && following?.peer === holder?.peer) return;
    this.#following = holder;
    this.#actions.push({ kind: 'follow', holder });
  }
}

/** Whether this controller will not campaign again. */
function isLeaving(role: Role): boolean {
  return role.kind === 'ended' || (role.kind === 'handing-over' && role.next === 'ended');
}
