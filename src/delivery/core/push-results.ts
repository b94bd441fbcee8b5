import { type Reply, saysSecretIdRejected } from '../../wire/answer.ts';
import { withRejectedLogin } from '../limits.ts';
import type { Reason } from '../report.ts';
import { mustStillLive, type WrappingToken } from '../wrapping-token.ts';
import { cleanUpBeforePush, destroyNow, destroyUnlessUsed } from './cleanup.ts';
import type { ProbeOutcome, PushOutcome } from './inputs-and-actions.ts';
import { delivered, onPod } from './pod-events.ts';
import {
  type Attempt,
  type Delivery,
  type DeliveryState,
  newId,
  type PositiveAnswer,
  report,
  type Suspect,
  subjectOf,
} from './state.ts';
import {
  addressOf,
  attemptOf,
  awaitConfirmation,
  awaitListener,
  backOff,
  endAttempt,
  enqueue,
  giveUp,
  releaseSlot,
  waitUntil,
} from './transitions.ts';

const BUSY_MS = 1_000;
const LONGEST_BUSY_MS = 60_000;

/** The init container can give these answers after it has used the token itself. */
const AFTER_USE: ReadonlySet<string> = new Set([
  'login-refused',
  'vault-unreachable',
  'write-failed',
]);

/** The push sends its body next. */
export function onConnected(state: DeliveryState, id: number): void {
  const attempt = attemptOf(state, id);
  const { delivery } = attempt;
  releaseSlot(state, attempt, 'connecting');
  cleanUpBeforePush(state, delivery);
  delivery.times.pushed = state.now;
  delivery.refusals = 0;
}

export function onProbed(state: DeliveryState, id: number, outcome: ProbeOutcome): void {
  const attempt = attemptOf(state, id);
  endAttempt(state, attempt);
  const { delivery } = attempt;
  if (delivery.stage.kind === 'ended') return;
  if (outcome.kind === 'ready' && delivery.target.mayHaveCredential) {
    return delivered(state, delivery);
  }
  if (outcome.kind === 'unreachable' && state.leading) {
    return awaitListener(state, delivery, outcome.detail);
  }
  if (outcome.kind !== 'unreachable') {
    delivery.mustProbe = false;
    delivery.refusals = 0;
  }
  enqueue(state, delivery);
}

export function onPushed(state: DeliveryState, id: number, outcome: PushOutcome): void {
  const attempt = attemptOf(state, id);
  const { delivery, token } = attempt;
  endAttempt(state, attempt);
  if (token === undefined) throw new Error(`attempt ${id} pushed no token`);
  if (outcome.kind === 'unsent') return onUnsent(state, delivery, token, outcome.detail);
  if (outcome.kind === 'unanswered') return onUnanswered(state, attempt, token, outcome.detail);
  onReply(state, delivery, token, outcome.reply);
  confirmSidecar(state, delivery);
}

/** The status of a native sidecar can show that it has started before its answer comes. */
function confirmSidecar(state: DeliveryState, { stage, pod }: Delivery): void {
  const { container } = pod.facts;
  if (stage.kind !== 'confirming') return;
  if (container.kind === 'running' && container.sidecarStarted) onPod(state, pod.facts);
}

/** No one else has seen the token, so it is pushed again until it expires (S11). */
function onUnsent(
  state: DeliveryState,
  delivery: Delivery,
  token: WrappingToken,
  detail: string,
): void {
  const isWanted = delivery.stage.kind !== 'ended';
  failed(state, delivery, { kind: 'not-listening', address: addressOf(delivery), detail });
  if (isWanted && state.leading) return awaitListener(state, delivery, detail, token);
  destroyNow(state, token);
  if (isWanted) enqueue(state, delivery);
}

/** The init container, or someone else, may be using the token, so it is never pushed again. */
function onUnanswered(
  state: DeliveryState,
  { delivery, decidedBy }: Attempt,
  token: WrappingToken,
  detail: string,
): void {
  if (decidedBy === 'success') return;
  const reason: Reason = { kind: 'no-answer', address: addressOf(delivery), detail };
  failed(state, delivery, reason);
  if (decidedBy !== 'abort') destroyUnlessUsed(state, delivery, token);
  suspect(state, delivery, token, 'possible');
  if (delivery.stage.kind !== 'ended') backOff(state, delivery, reason);
}

function onReply(
  state: DeliveryState,
  delivery: Delivery,
  token: WrappingToken,
  reply: Reply,
): void {
  delivery.times.answered = state.now;
  if (reply.kind === 'taken') return onTaken(state, delivery, token, 'taken');
  if (reply.kind === 'answered' && reply.result === 'exchanged') {
    return onTaken(state, delivery, token, 'exchanged');
  }
  destroyNow(state, token);
  if (!isUsedByPeer(reply)) suspect(state, delivery, token, 'suspected');
  const reason = reasonOf(reply);
  if (reason.kind === 'answered' && saysSecretIdRejected(reason.detail)) {
    delivery.pod.rejectedLogins = withRejectedLogin(delivery.pod.rejectedLogins, state.now);
  }
  failed(state, delivery, reason);
  if (delivery.stage.kind !== 'ended') retryAfter(state, delivery, token, reason);
}

function onTaken(
  state: DeliveryState,
  delivery: Delivery,
  token: WrappingToken,
  answer: PositiveAnswer,
): void {
  report(state, { kind: 'pushed', ...subjectOf(delivery) });
  if (delivery.stage.kind !== 'ended') awaitConfirmation(state, delivery, token, answer);
}

function retryAfter(
  state: DeliveryState,
  delivery: Delivery,
  token: WrappingToken,
  reason: Reason,
): void {
  const result = reason.kind === 'answered' ? reason.result : undefined;
  if (result === 'done') return awaitConfirmation(state, delivery, token, 'done');
  if (result === 'write-failed') return giveUp(state, delivery, reason);
  if (result !== 'busy') return backOff(state, delivery, reason);
  delivery.busy += 1;
  const delay = Math.min(LONGEST_BUSY_MS, BUSY_MS * 2 ** (delivery.busy - 1));
  waitUntil(state, delivery, state.now + delay, reason);
}

function isUsedByPeer(reply: Reply): boolean {
  return reply.kind === 'answered' && reply.tokenUsed && AFTER_USE.has(reply.result);
}

/** The texts are the pod's own. The pusher sanitised them and removed the token. */
function reasonOf(reply: Exclude<Reply, { kind: 'taken' }>): Reason {
  if (reply.kind === 'answered') {
    return { kind: 'answered', result: reply.result, detail: reply.reason };
  }
  return { kind: 'foreign-answer', status: reply.status, detail: reply.text };
}

function failed(state: DeliveryState, delivery: Delivery, reason: Reason): void {
  report(state, { kind: 'push-failed', ...subjectOf(delivery), reason });
}

/**
 * Asks Vault whether the token still exists, if the init container did not say that it used it. The
 * answer alone proves nothing, for any process in the pod can send one.
 */
function suspect(
  state: DeliveryState,
  delivery: Delivery,
  token: WrappingToken,
  certainty: Suspect['certainty'],
): void {
  if (!mustStillLive(token, state.now)) return;
  const id = newId(state);
  state.suspects.set(id, { token, certainty, ...subjectOf(delivery) });
  state.actions.push({ kind: 'look-up-token', suspect: id, token });
}

/** A token that is gone before it expires was used by someone. */
export function onTokenLookedUp(state: DeliveryState, id: number, gone: boolean): void {
  const found = state.suspects.get(id);
  state.suspects.delete(id);
  if (found === undefined || !gone || !mustStillLive(found.token, state.now)) return;
  const { token, ...suspicion } = found;
  report(state, { kind: 'interception', ...suspicion, accessor: token.accessor });
}
