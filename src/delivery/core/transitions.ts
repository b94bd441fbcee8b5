import { type Backoff, backoffDelay } from '../../base/backoff.ts';
import { hostPort } from '../../base/ip.ts';
import type { RoleName } from '../../wire/role-name.ts';
import type { FairQueue, Ticket } from '../fair-queue.ts';
import type { Reason } from '../report.ts';
import type { WrappingToken } from '../wrapping-token.ts';
import { destroyNow, destroyUnlessUsed } from './cleanup.ts';
import {
  type Attempt,
  type Delivery,
  type DeliveryState,
  isSent,
  keptToken,
  newId,
  type PositiveAnswer,
  type Slot,
  type Stage,
  subjectOf,
} from './state.ts';
import { reportMintBlocker, reportWaiting } from './wait-reasons.ts';

/** After the pod answered with an error, or did not answer. */
const POD_BACKOFF: Backoff = { baseMs: 1_000, capMs: 60_000 };

/**
 * For an init container that does not listen yet: most do within milliseconds, on a busy node
 * within seconds.
 */
const LISTEN_BACKOFF: Backoff = { baseMs: 20, capMs: 2_000 };

/** How long the init container may take to succeed after its answer. */
const CONFIRMATION_MS = 30_000;

/** The pod waits for its turn. */
export function enqueue(state: DeliveryState, delivery: Delivery, token?: WrappingToken): void {
  setStage(state, delivery, { kind: 'queued', token });
  if (token === undefined) reportMintBlocker(state, delivery);
}

/** The pod waits until a time (ms, monotonic), and then for its turn. */
export function waitUntil(
  state: DeliveryState,
  delivery: Delivery,
  until: number,
  reason: Reason,
  token?: WrappingToken,
): void {
  setStage(state, delivery, { kind: 'waiting', reason, until, token });
  reportWaiting(state, delivery, reason);
}

/** After a failure of the pod itself. The next try needs a new token. */
export function backOff(state: DeliveryState, delivery: Delivery, reason: Reason): void {
  delivery.failures += 1;
  const delay = backoffDelay(POD_BACKOFF, delivery.failures, state.random);
  waitUntil(state, delivery, state.now + delay, reason);
}

/** The init container does not listen yet. The token, if there is one, is kept. */
export function awaitListener(
  state: DeliveryState,
  delivery: Delivery,
  detail: string,
  token?: WrappingToken,
): void {
  delivery.refusals += 1;
  const delay = backoffDelay(LISTEN_BACKOFF, delivery.refusals, state.random);
  const reason: Reason = { kind: 'not-listening', address: addressOf(delivery), detail };
  waitUntil(state, delivery, state.now + delay, reason, token);
}

/** An answer is not proof, for the peer is not authenticated. The pod's status is. */
export function awaitConfirmation(
  state: DeliveryState,
  delivery: Delivery,
  token: WrappingToken,
  answer: PositiveAnswer,
): void {
  delivery.refusals = 0;
  const until = state.now + CONFIRMATION_MS;
  setStage(state, delivery, { kind: 'confirming', token, answer, until });
}

/** Only a restart of the init container can help. */
export function giveUp(state: DeliveryState, delivery: Delivery, reason: Reason): void {
  setStage(state, delivery, { kind: 'given-up', reason });
  reportWaiting(state, delivery, reason);
}

/**
 * Aborts what is in flight, and destroys a token that was not sent. Only if the init container has
 * succeeded, a push that was sent may still get its answer.
 */
export function endDelivery(state: DeliveryState, delivery: Delivery, hasSucceeded = false): void {
  const { stage } = delivery;
  const token = keptToken(delivery);
  if (token !== undefined) destroyNow(state, token);
  if (stage.kind === 'probing' || stage.kind === 'pushing') {
    const attempt = state.attempts.get(stage.attempt);
    if (attempt !== undefined) decide(state, attempt, hasSucceeded);
  }
  setStage(state, delivery, { kind: 'ended' });
}

function decide(state: DeliveryState, attempt: Attempt, hasSucceeded: boolean): void {
  const { id, delivery, token } = attempt;
  if (hasSucceeded && isSent(attempt)) {
    attempt.decidedBy = 'success';
    return;
  }
  attempt.decidedBy = 'abort';
  state.actions.push({ kind: 'abort', attempt: id });
  // Arranged now, because the result may come after the container's exit.
  if (token !== undefined && isSent(attempt)) destroyUnlessUsed(state, delivery, token);
}

function setStage(state: DeliveryState, delivery: Delivery, next: Stage): void {
  leaveStage(state, delivery);
  delivery.stage = next;
  const { uid, hostNetwork } = delivery.pod.facts;
  if (next.kind === 'queued') queueFor(state, delivery, next.token).add(ticketOf(delivery));
  if (next.kind === 'waiting' || next.kind === 'confirming') {
    state.alarms.set({ kind: 'pod', uid, at: next.until });
  }
  if (hostNetwork && usesAddress(next)) state.addresses.set(addressOf(delivery), uid);
}

/** Takes the pod out of its queue, and frees its address for other pods with hostNetwork. */
function leaveStage(state: DeliveryState, delivery: Delivery): void {
  const { stage, target, pod } = delivery;
  if (stage.kind === 'queued') {
    queueFor(state, delivery, stage.token).remove(ticketOf(delivery));
    forgetRole(state, target.role);
  }
  if (pod.facts.hostNetwork && !isAddressTaken(state, delivery)) {
    state.addresses.delete(addressOf(delivery));
  }
}

/** Whether another pod with hostNetwork is being served at the same address. */
export function isAddressTaken(state: DeliveryState, delivery: Delivery): boolean {
  const owner = state.addresses.get(addressOf(delivery));
  return owner !== undefined && owner !== delivery.pod.facts.uid;
}

/** `ip:port` of the init container. */
export function addressOf({ target }: Delivery): string {
  return hostPort(target.ip, target.port);
}

function usesAddress({ kind }: Stage): boolean {
  return ['minting', 'probing', 'pushing', 'confirming'].includes(kind);
}

function queueFor(
  { queues, roles }: DeliveryState,
  { mustProbe, target }: Delivery,
  token: WrappingToken | undefined,
): FairQueue {
  if (token !== undefined || mustProbe) return queues.connecting;
  return roles.isAccepted(target.role) ? queues.accepted : queues.unaccepted;
}

function ticketOf({ pod, target }: Delivery): Ticket {
  const { namespace, uid } = pod.facts;
  return { namespace, role: target.role, uid };
}

/** Forgets a role that no pod asks for any more. */
function forgetRole(state: DeliveryState, role: RoleName): void {
  if (state.roles.stateOf(role).kind !== 'unaccepted' || state.queues.unaccepted.has(role)) return;
  state.roles.allowRetry(role, true);
}

const PROBE_SLOTS: readonly Slot[] = ['connecting'];

export function newAttempt(
  state: DeliveryState,
  delivery: Delivery,
  slots: readonly Slot[],
): Attempt {
  const id = newId(state);
  const { namespace } = delivery.pod.facts;
  for (const slot of slots) state.slots[slot].acquire(namespace);
  const holds = new Set(slots);
  const attempt = { id, delivery, holds, token: undefined, decidedBy: undefined };
  state.attempts.set(id, attempt);
  return attempt;
}

/** The attempt must hold the slots of a mint. */
export function startMint(state: DeliveryState, { id, delivery }: Attempt): void {
  setStage(state, delivery, { kind: 'minting', attempt: id });
  state.actions.push({ kind: 'mint', attempt: id, ...subjectOf(delivery) });
}

export function startProbe(state: DeliveryState, delivery: Delivery): void {
  const { id } = newAttempt(state, delivery, PROBE_SLOTS);
  setStage(state, delivery, { kind: 'probing', attempt: id });
  const { ip, port } = delivery.target;
  state.actions.push({ kind: 'probe', attempt: id, ip, port });
}

/** The attempt must hold the slots of a push. */
export function startPush(state: DeliveryState, attempt: Attempt, token: WrappingToken): void {
  const { delivery, id } = attempt;
  attempt.token = token;
  setStage(state, delivery, { kind: 'pushing', attempt: id, token });
  const { ip, port } = delivery.target;
  state.actions.push({ kind: 'push', attempt: id, ip, port, token });
}

/** Throws for a second result of the same attempt, which would be a bug in the runner. */
export function attemptOf(state: DeliveryState, id: number): Attempt {
  const attempt = state.attempts.get(id);
  if (attempt === undefined) throw new Error(`attempt ${id} is not in flight`);
  return attempt;
}

export function releaseSlot(state: DeliveryState, { delivery, holds }: Attempt, slot: Slot): void {
  if (holds.delete(slot)) state.slots[slot].release(delivery.pod.facts.namespace);
}

export function endAttempt(state: DeliveryState, attempt: Attempt): void {
  for (const slot of attempt.holds) releaseSlot(state, attempt, slot);
  state.attempts.delete(attempt.id);
}
