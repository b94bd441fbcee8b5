import type { Core } from '../../base/driver.ts';
import type { RoleName } from '../../wire/role-name.ts';
import { isNormalAtStart } from '../eligibility.ts';
import { destroyNow, onDestroyed } from './cleanup.ts';
import { dispatch } from './dispatch.ts';
import type { Action, Input } from './inputs-and-actions.ts';
import { onMinted, onMintFailed, onSelfLookedUp, retryRole } from './mint-results.ts';
import { onNotConfirmed, onPodEvent, reportFailure } from './pod-events.ts';
import { onConnected, onProbed, onPushed, onTokenLookedUp } from './push-results.ts';
import {
  type Alarm,
  type Attempt,
  type DeliveryOptions,
  type DeliveryState,
  deliveriesIn,
  isSent,
  keptToken,
  newState,
  podRef,
  report,
  waitsForMint,
} from './state.ts';
import { enqueue } from './transitions.ts';
import { reportMintBlocker, reportWaiting, type WaitingPod, waitingPods } from './wait-reasons.ts';

/**
 * Decides what to do next for every pod that asks for a credential.
 *
 * To follow one pod, read `pod-events.ts` (is it eligible?), `dispatch.ts` (whose turn is it?),
 * `mint-results.ts` and `push-results.ts`, then `pod-events.ts` for the container's exit.
 */
export interface DeliveryCore extends Core<Input, Action> {
  /** Whether an attempt is in flight, or a secret_id is due to be destroyed. */
  isBusy(): boolean;
  /** Every pod that asks for a credential and has none at `now` (ms, monotonic). */
  waitingPods(now: number): Iterable<WaitingPod>;
  /** How many entries of each kind the core holds, to detect leaks. */
  counts(): ReturnType<typeof counts>;
}

export function createDeliveryCore(options: DeliveryOptions): DeliveryCore {
  const state = newState(options);
  return {
    step(input, now, random) {
      state.now = now;
      state.random = random;
      state.actions = [];
      const startsLeading = input.kind === 'start-leading' && !state.leading;
      handle(state, input);
      handleDueAlarms(state);
      dispatch(state);
      // After the dispatch, so that reports do not delay the first mints.
      if (startsLeading) reportUnserved(state);
      return state.actions;
    },
    nextWake: () => state.alarms.next(),
    isBusy: () => state.attempts.size > 0 || state.cleanups.isBusy,
    waitingPods: (now) => waitingPods(state, now),
    counts: () => counts(state),
  };
}

function counts(state: DeliveryState) {
  const { pods, attempts, cleanups, suspects, addresses, roles, mints, slots } = state;
  return {
    pods: pods.size,
    attempts: attempts.size,
    cleanups: cleanups.size,
    suspects: suspects.size,
    addresses: addresses.size,
    unacceptedRoles: roles.unacceptedRoles,
    mintedFor: mints.size,
    minting: slots.minting.held,
    connecting: slots.connecting.held,
    answering: slots.answering.held,
  };
}

function handle(state: DeliveryState, input: Input): void {
  switch (input.kind) {
    case 'pods':
      return onPodEvent(state, input.event);
    case 'start-leading':
      return startLeading(state);
    case 'stop-leading':
      return stopLeading(state, input.finishPushes);
    case 'wake':
      return;
    case 'minted':
      return onMinted(state, input.attempt, input.token);
    case 'mint-failed':
      return onMintFailed(state, input.attempt, input.failure);
    case 'connected':
      return onConnected(state, input.attempt);
    case 'pushed':
      return onPushed(state, input.attempt, input.outcome);
    case 'probed':
      return onProbed(state, input.attempt, input.outcome);
    case 'self-looked-up':
      return onSelfLookedUp(state, input.answer);
    case 'token-looked-up':
      return onTokenLookedUp(state, input.suspect, input.gone);
    case 'destroyed':
      return onDestroyed(state, input.cleanup, input.failure);
  }
}

function handleDueAlarms(state: DeliveryState): void {
  for (;;) {
    const alarm = state.alarms.takeDue(state.now);
    if (alarm === undefined) return;
    handleAlarm(state, alarm);
  }
}

function handleAlarm(state: DeliveryState, alarm: Alarm): void {
  switch (alarm.kind) {
    case 'pod':
      return wakePod(state, alarm.uid);
    case 'role':
      return wakeRole(state, alarm.role);
    case 'cleanup':
      return state.cleanups.makeDue(alarm.id);
  }
}

function wakePod(state: DeliveryState, uid: string): void {
  const delivery = state.pods.get(uid)?.delivery;
  if (delivery === undefined) return;
  const { stage } = delivery;
  if (!('until' in stage) || stage.until > state.now) return;
  if (stage.kind === 'waiting') return enqueue(state, delivery, stage.token);
  onNotConfirmed(state, delivery);
}

function wakeRole(state: DeliveryState, role: RoleName): void {
  const roleState = state.roles.stateOf(role);
  if (roleState.kind === 'refused' && roleState.until <= state.now) retryRole(state, role);
}

/** Pods that wait are tried at once, and their reasons are reported again. */
function startLeading(state: DeliveryState): void {
  if (state.leading) return;
  state.leading = true;
  for (const delivery of deliveriesIn(state)) {
    delivery.reported.clear();
    const { stage } = delivery;
    if (stage.kind === 'waiting') enqueue(state, delivery, stage.token);
  }
}

/** Reports every pod that cannot be served: the previous leader may have ended before it could. */
function reportUnserved(state: DeliveryState): void {
  for (const pod of state.pods.values()) {
    reportFailure(state, pod, false);
    const { facts, ineligible, delivery } = pod;
    if (ineligible !== undefined && !isNormalAtStart(ineligible.reason)) {
      report(state, { kind: 'ineligible', pod: podRef(facts), ...ineligible });
    }
    if (delivery === undefined) continue;
    const { stage } = delivery;
    if (stage.kind === 'given-up') reportWaiting(state, delivery, stage.reason);
    if (waitsForMint(delivery)) reportMintBlocker(state, delivery);
  }
}

/**
 * Another controller may be leading: no mint or push starts, and tokens that were not sent are
 * destroyed. Pushes that are still connecting go on only if `finishPushes`, as at a planned handover.
 */
function stopLeading(state: DeliveryState, finishPushes: boolean): void {
  state.leading = false;
  for (const delivery of deliveriesIn(state)) {
    const token = keptToken(delivery);
    if (token === undefined) continue;
    destroyNow(state, token);
    enqueue(state, delivery);
  }
  for (const attempt of state.attempts.values()) {
    if (isProbe(attempt) || (isUnsentPush(attempt) && !finishPushes)) {
      state.actions.push({ kind: 'abort', attempt: attempt.id });
    }
  }
}

function isProbe({ token, holds }: Attempt): boolean {
  return token === undefined && !holds.has('minting');
}

function isUnsentPush(attempt: Attempt): boolean {
  return attempt.token !== undefined && !isSent(attempt);
}
