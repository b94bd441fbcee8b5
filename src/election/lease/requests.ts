import type { KubeError } from '../../kube/api/kube-error.ts';
import type { KubeLease, LeaseChange } from '../../kube/leader-lease.ts';
import type { LeaseSight } from '../../kube/lease-api.ts';
import { isNewerVersion } from '../../kube/lease-api.ts';
import {
  type HoldCause,
  isSameLease,
  type Purpose,
  type Request,
  report,
  type Step,
} from './candidate.ts';
import type { LeaseInput } from './messages.ts';
import { endTerm, extendTerm, finishHandOver, isHolderGone } from './roles.ts';

/** How long the watch may take to show the change that a standby's write conflicted with. */
const WATCH_MS = 250;
/** The pause after an error that a person has to fix, such as missing rights. */
const SLOW_RETRY_MS = 2_000;
/** Adds up to this share to a pause. */
const JITTER = 0.25;

export function startRequest(step: Step, purpose: Purpose): void {
  const { state, now, actions } = step;
  const id = ++state.requests;
  const claim = 'claim' in state.role ? state.role.claim : undefined;
  state.request = { id, startedAt: now, basedOn: state.known, claim, purpose };
  if (purpose.kind === 'read') actions.push({ kind: 'read', request: id });
  else if (purpose.kind === 'release')
    write(step, id, { holder: null, peer: null, ...claimChange(step, undefined) });
  else write(step, id, holding(step, purpose.cause, claim));
}

function write({ state, actions }: Step, request: number, change: LeaseChange): void {
  const lease = state.known?.lease;
  if (lease === undefined) actions.push({ kind: 'create', request, change });
  else {
    const of = { uid: lease.uid, version: lease.version };
    actions.push({ kind: 'update', request, of, change });
  }
}

/** Renewals write all fields of the holder, so that they undo edits by hand. */
function holding(step: Step, cause: HoldCause, claim: string | undefined): LeaseChange {
  const { state, settings } = step;
  const lease = state.known?.lease;
  const change = {
    holder: settings.identity,
    peer: settings.peer,
    durationSeconds: Math.ceil(settings.durationMs / 1_000),
    isTakenByProbe: isDueToProbe(step, cause) || (state.isMarked && !mayRemoveMark(step)),
    ...claimChange(step, claim),
  };
  if (lease?.holder === settings.identity) return change;
  return { ...change, isAcquired: true, transitions: lease ? lease.transitions + 1 : 0 };
}

/** Without a claim, removes the claim of the holder before. */
function claimChange({ state }: Step, claim: string | undefined): Pick<LeaseChange, 'claim'> {
  if (claim !== undefined) return { claim };
  return state.known?.lease?.claim === undefined ? {} : { claim: null };
}

/** A takeover by probe, or a Raft election that started early because of one. */
function isDueToProbe({ state }: Step, cause: HoldCause): boolean {
  return cause === 'probe' || (cause === 'superseded' && isHolderGone(state));
}

function mayRemoveMark({ state: { role }, settings, now }: Step): boolean {
  return role.kind === 'leading' && now - role.beganAt >= settings.probeMarkMs;
}

/** The role may have changed since the request started. Its answer still shows the state of the Lease. */
export function onAnswer(step: Step, answer: Extract<LeaseInput, { request: number }>): void {
  const { state } = step;
  const { request } = state;
  if (request === undefined || request.id !== answer.request) return;
  state.request = undefined;
  if (answer.kind === 'failed') return onError(step, request, answer.error);
  const { lease } = answer;
  onSuccess(step, answer.kind === 'read' ? 'read' : 'write');
  if (lease === undefined) learnAbsence(step, request);
  else learnAnswer(step, request, { version: lease.version, lease });
  state.readAt = undefined;
  state.isOutcomeUnknown = false;
  const { purpose } = request;
  if (purpose.kind === 'release') finishHandOver(state);
  if (purpose.kind !== 'hold') return;
  extendTerm(step, purpose.cause, request);
  report(step, { kind: 'renewed', ms: step.now - request.startedAt });
}

function onError(step: Step, request: Request, error: KubeError): void {
  const { state, now } = step;
  const { purpose } = request;
  if (purpose.kind === 'read') return onFailure(step, 'read', error);
  if (error.kind === 'conflict') {
    onSuccess(step, 'write');
    if (!isSameLease(state.known?.lease, request.basedOn?.lease)) return;
    // The other write may even be our own, if only an error was received for it.
    state.readAt = state.role.kind === 'standby' ? now + WATCH_MS : now;
    return;
  }
  if (error.kind === 'notFound' && request.basedOn?.lease !== undefined) {
    onSuccess(step, 'write');
    return learnAbsence(step, request);
  }
  onFailure(step, 'write', error);
  if (error.retryable && purpose.kind === 'hold') state.isOutcomeUnknown = true;
  if (error.kind === 'rejected') state.readAt = now;
}

/** Pauses, and reports the error unless the last one was of the same kind. */
function onFailure(step: Step, verb: 'read' | 'write', error: KubeError): void {
  const { state, now, random } = step;
  state.pausedUntil = now + pauseMs(step, error) * (1 + JITTER * random);
  const before = state.failing.get(verb);
  state.failing.set(verb, error);
  if (before?.kind !== error.kind) report(step, { kind: 'failing', error });
}

/** A leader must renew in time, even if the server asks for a longer pause. */
function pauseMs({ settings }: Step, error: KubeError): number {
  if (!error.retryable) return SLOW_RETRY_MS;
  return Math.min(Math.max(settings.retryMs, error.retryAfterMs), settings.renewEveryMs);
}

function onSuccess(step: Step, verb: 'read' | 'write'): void {
  step.state.pausedUntil = 0;
  forgetErrors(step, [verb]);
}

/** Takes the state that the watch shows, unless a newer one is known. */
export function onSeen(step: Step, sight: LeaseSight<KubeLease>): void {
  const { known } = step.state;
  if (known === undefined || isNewerVersion(sight.version, known.version)) learn(step, sight);
}

/**
 * If nothing else was learned during the request, its answer counts even with an older version: an etcd
 * restored from a backup continues with lower versions.
 */
function learnAnswer(step: Step, { basedOn }: Request, sight: LeaseSight<KubeLease>): void {
  if (step.state.known === basedOn) learn(step, sight);
  else onSeen(step, sight);
}

/** A 404 has no version, so it does not count if anything else was learned during the request. */
function learnAbsence(step: Step, { basedOn }: Request): void {
  const { known } = step.state;
  if (known === basedOn) learn(step, { version: known?.version ?? '0', lease: undefined });
}

function learn(step: Step, { version, lease }: LeaseSight<KubeLease>): void {
  const { state, settings, now } = step;
  const { known } = state;
  const isSame = known !== undefined && isSameLease(known.lease, lease);
  state.known = { version, lease, changedAt: isSame ? known.changedAt : now };
  if (isSame) return;
  state.readAt = undefined;
  state.isOutcomeUnknown = false;
  if (lease !== undefined) {
    state.isMarked = lease.isTakenByProbe;
    if (lease.holder !== undefined) state.hasSeenHolder = true;
    if (lease.holder !== settings.identity) endTerm(step, 'taken');
  }
  forgetOutdatedErrors(step);
}

/**
 * A standby may have nothing to ask any more after the Lease has changed, so no success would end its
 * errors. If another controller could write the Lease, missing rights are outdated, too: all controllers
 * use the same service account.
 */
function forgetOutdatedErrors(step: Step): void {
  const { role, failing, known } = step.state;
  if (role.kind === 'leading') return;
  const isHeld = known?.lease?.holder !== undefined;
  forgetErrors(
    step,
    [...failing].flatMap(([verb, error]) => (isHeld || error.retryable ? [verb] : [])),
  );
}

function forgetErrors(step: Step, verbs: readonly ('read' | 'write')[]): void {
  const { failing } = step.state;
  if (failing.size === 0) return;
  for (const verb of verbs) failing.delete(verb);
  if (failing.size === 0) report(step, { kind: 'recovered' });
}
