import {
  type HoldCause,
  type Known,
  type LeaseState,
  type Move,
  type Request,
  type Role,
  report,
  type Sign,
  type Step,
} from './candidate.ts';
import type { LeaseSettings, TermEnd } from './messages.ts';

/** A holder counts as gone or silent for this long. While it is, the peer watch reports it again. */
const SIGN_MS = 1_000;

/** May lead from now on. With another claim than before, this controller was deposed in between. */
export function campaign(step: Step, claim: string | undefined): void {
  const { state, now } = step;
  if ('claim' in state.role && state.role.claim !== claim) endTerm(step, 'deposed');
  const { role } = state;
  if (role.kind === 'standby') state.role = { ...role, claim };
  else if (role.kind !== 'leading' && !isLeaving(role)) {
    state.role = { kind: 'standby', since: now, claim };
  }
}

/** Stops leading and releases the Lease, but may campaign again. */
export function stepDown(step: Step): void {
  const { role } = step.state;
  if (role.kind === 'watching' || role.kind === 'handing-over') return;
  endTerm(step, 'deposed');
  release(step, 'watching');
}

/** Stops leading, releases the Lease, and ends. */
export function handOver(step: Step): void {
  if (isLeaving(step.state.role)) return;
  endTerm(step, 'handed-over');
  release(step, 'ended');
}

function release({ state, settings, now }: Step, next: 'watching' | 'ended'): void {
  state.role = { kind: 'handing-over', endsAt: now + settings.handOverMs, next };
  state.pausedUntil = 0;
}

/** The Lease is released, or there is no more time for it. */
export function finishHandOver(state: LeaseState): void {
  if (state.role.kind === 'handing-over') state.role = { kind: state.role.next };
}

/** Whether this controller will not campaign again. */
export function isLeaving(role: Role): boolean {
  return role.kind === 'ended' || (role.kind === 'handing-over' && role.next === 'ended');
}

/**
 * Starts or extends the term after a successful write. A write with an earlier claim does not count:
 * the next one writes the current claim.
 */
export function extendTerm(step: Step, cause: HoldCause, { startedAt, claim }: Request): void {
  const { state, settings, now, actions } = step;
  const { role } = state;
  if ('claim' in role && role.claim !== claim) return;
  const until = startedAt + settings.renewDeadlineMs;
  const isOurs = state.known?.lease?.holder === settings.identity;
  // An admission webhook may have removed the holder again. Do not repeat that without a pause.
  if (!isOurs) state.pausedUntil = now + settings.retryMs;
  if (!isOurs || until <= now) return;
  const renewAt = startedAt + settings.renewEveryMs;
  if (role.kind === 'leading') state.role = { ...role, until, renewAt };
  else if (role.kind === 'standby')
    state.role = { kind: 'leading', beganAt: now, until, renewAt, claim: role.claim };
  else return;
  actions.push({ kind: 'lead', until });
  if (role.kind === 'leading') return;
  report(step, { kind: 'term-began', cause: cause === 'renewal' ? 'resumed' : cause });
}

/** A leader becomes a standby. */
export function endTerm(step: Step, end: TermEnd): void {
  const { state, now, actions } = step;
  const { role } = state;
  if (role.kind !== 'leading') return;
  state.role = { kind: 'standby', since: now, claim: role.claim };
  actions.push({ kind: 'stop-leading' });
  report(step, { kind: 'term-ended', end });
}

/** Peers may report an ended process falsely, so another engine hears of it only if the Lease has no mark. */
export function onHolderGone({ state, now, actions }: Step, holder: string): void {
  const { known } = state;
  if (known?.lease?.holder !== holder) return;
  state.gone = { holder, at: now };
  const { claim } = known.lease;
  if (claim !== undefined && isHolderGone(state)) actions.push({ kind: 'leader-gone', claim });
}

export function forgetOldSigns({ state, now }: Step): void {
  if (state.gone !== undefined && now >= state.gone.at + SIGN_MS) state.gone = undefined;
  if (state.silent !== undefined && now >= state.silent.at + SIGN_MS) state.silent = undefined;
}

export function isHolderGone({ gone, known }: LeaseState): boolean {
  return isAboutHolder(gone, known);
}

/** Never true while the Lease has the mark of a takeover by probe: two in a row could be forged (S43). */
function isAboutHolder(sign: Sign | undefined, known: Known | undefined): boolean {
  const lease = known?.lease;
  return sign !== undefined && lease?.holder === sign.holder && !lease.isTakenByProbe;
}

/** What the current role does next. */
export function moveOfRole(state: LeaseState, settings: LeaseSettings): Move | undefined {
  const { role, known, readAt } = state;
  switch (role.kind) {
    case 'standby':
      if (known === undefined) return { at: role.since + settings.durationMs, kind: 'read' };
      if (readAt !== undefined) return { at: readAt, kind: 'read' };
      return takeover(state, settings, known, role.claim);
    case 'leading': {
      if (readAt !== undefined) return { at: readAt, kind: 'read' };
      // A deleted Lease is created again at once, while standbys still wait for it to expire.
      const at = known?.lease === undefined ? 0 : role.renewAt;
      return { at, kind: 'hold', cause: 'renewal' };
    }
    case 'handing-over':
      if (known?.lease?.holder !== settings.identity) {
        return { at: 0, kind: state.isOutcomeUnknown ? 'read' : 'end' };
      }
      return { at: 0, kind: readAt === undefined ? 'release' : 'read' };
    default:
      return undefined;
  }
}

/** When and why a standby takes the Lease. If its knowledge is out of date, the write conflicts. */
function takeover(
  state: LeaseState,
  settings: LeaseSettings,
  { lease, changedAt }: Known,
  claim: string | undefined,
): Move {
  const kind = 'hold';
  const isFree = lease === undefined ? !state.hasSeenHolder : lease.holder === undefined;
  if (isFree) return { at: 0, kind, cause: 'free' };
  if (lease?.holder === settings.identity) return { at: 0, kind, cause: 'resumed' };
  if (isSuperseded(settings, claim, lease?.claim)) return { at: 0, kind, cause: 'superseded' };
  if (isHolderGone(state)) return { at: 0, kind, cause: 'probe' };
  // Blocked heartbeats alone change nothing: a leader that works still renews in time.
  if (isAboutHolder(state.silent, state.known)) {
    return { at: changedAt + settings.renewEveryMs + settings.lateMs, kind, cause: 'probe' };
  }
  return { at: changedAt + settings.durationMs, kind, cause: 'expired' };
}

/** A controller without a claim supersedes no one, and is not superseded. */
function isSuperseded(
  { supersedes }: LeaseSettings,
  claim: string | undefined,
  holders: string | undefined,
): boolean {
  if (claim === undefined || holders === undefined) return false;
  return supersedes?.(claim, holders) === true;
}
