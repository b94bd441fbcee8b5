import type { Ticket } from '../fair-queue.ts';
import { mayLogInAt } from '../limits.ts';
import { usableUntil, type WrappingToken } from '../wrapping-token.ts';
import { destroyNow } from './cleanup.ts';
import { type Delivery, type DeliveryState, report, type Slot, subjectOf } from './state.ts';
import {
  addressOf,
  enqueue,
  isAddressTaken,
  newAttempt,
  startMint,
  startProbe,
  startPush,
  waitUntil,
} from './transitions.ts';

const ADDRESS_RETRY_MS = 1_000;

/** A mint also takes the slots of the push that follows, so that no token ages in a queue. */
const MINT_SLOTS: readonly Slot[] = ['minting', 'connecting', 'answering'];
const PUSH_SLOTS: readonly Slot[] = ['connecting', 'answering'];

/** Starts everything that the limits allow now. */
export function dispatch(state: DeliveryState): void {
  if (state.leading) serve(state);
  destroyDue(state);
}

function serve(state: DeliveryState): void {
  // Pushes first, because their tokens age.
  for (;;) {
    const { connecting } = state.queues;
    const ticket = connecting.take((namespace) => hasSlots(state, namespace, PUSH_SLOTS));
    if (ticket === undefined) break;
    connect(state, ticket);
  }
  for (;;) {
    const ticket = nextToMint(state);
    if (ticket === undefined) break;
    mint(state, ticket);
  }
}

/** A controller destroys the secret_ids that it minted even when it no longer leads. */
function destroyDue(state: DeliveryState): void {
  if (!state.cleanups.hasDue) return;
  const allowedAt = state.vault.allowsAt(state.now);
  wakeAt(state, allowedAt);
  while (state.cleanups.hasDue && allowedAt === state.now) {
    const cleanup = state.cleanups.takeDue();
    if (cleanup === undefined) return;
    state.actions.push({ kind: 'destroy', cleanup: cleanup.id, token: cleanup.token });
  }
}

function hasSlots(state: DeliveryState, namespace: string, slots: readonly Slot[]): boolean {
  return slots.every((slot) => state.slots[slot].canAcquire(namespace));
}

/**
 * Roles that Vault has not accepted yet go first: one quick mint, limited in rate, shows whether
 * Vault has the role.
 */
function nextToMint(state: DeliveryState): Ticket | undefined {
  const { vault, queues, unacceptedRate, now } = state;
  const allowedAt = vault.allowsAt(now);
  wakeAt(state, allowedAt);
  if (allowedAt !== now) return undefined;
  wakeAt(state, vault.nextNamespaceAt(now));
  const mayServe = (namespace: string) =>
    vault.allowsNamespace(namespace, now) && hasSlots(state, namespace, MINT_SLOTS);
  const unacceptedAt = unacceptedRate.allowsAt(now);
  wakeAt(state, unacceptedAt);
  const first = unacceptedAt === now ? queues.unaccepted.take(mayServe) : undefined;
  return first ?? queues.accepted.take(mayServe);
}

/** Dispatches again at a time (ms, monotonic) that is still to come. */
function wakeAt(state: DeliveryState, time: number | undefined): void {
  if (time !== undefined && time > state.now) state.alarms.dispatchAt(time);
}

function connect(state: DeliveryState, ticket: Ticket): void {
  const next = takeQueued(state, ticket);
  if (next === undefined) return;
  const { delivery, token } = next;
  if (token === undefined) return startProbe(state, delivery);
  if (usableUntil(token) <= state.now) return expire(state, delivery, token);
  startPush(state, newAttempt(state, delivery, PUSH_SLOTS), token);
}

/** The token expired. Before the next mint, a probe must show that the init container listens. */
function expire(state: DeliveryState, delivery: Delivery, token: WrappingToken): void {
  report(state, { kind: 'undelivered', ...subjectOf(delivery) });
  destroyNow(state, token);
  delivery.mustProbe = true;
  enqueue(state, delivery);
}

function mint(state: DeliveryState, ticket: Ticket): void {
  const next = takeQueued(state, ticket);
  if (next === undefined) return;
  const { delivery } = next;
  const { uid, namespace } = delivery.pod.facts;
  const { role } = delivery.target;
  const until = Math.max(
    state.mints.mayMintAt(uid, state.now),
    mayLogInAt(delivery.pod.rejectedLogins, state.now),
  );
  if (until > state.now) return waitUntil(state, delivery, until, { kind: 'mint-limit' });
  state.mints.record(uid, state.now);
  const attempt = newAttempt(state, delivery, MINT_SLOTS);
  state.vault.mintStarted(attempt.id, namespace);
  if (!state.roles.isAccepted(role)) {
    state.unacceptedRate.take(state.now);
    state.roles.try(role, attempt.id);
    state.queues.unaccepted.park(role);
  }
  startMint(state, attempt);
}

/**
 * The delivery of a ticket, by what is known of the pod now (S6); undefined if it cannot be served
 * yet.
 */
function takeQueued(state: DeliveryState, ticket: Ticket) {
  const delivery = state.pods.get(ticket.uid)?.delivery;
  if (delivery?.stage.kind !== 'queued') return undefined;
  const { token } = delivery.stage;
  if (!isAddressTaken(state, delivery)) return { delivery, token };
  const reason = { kind: 'address-shared', address: addressOf(delivery) } as const;
  waitUntil(state, delivery, state.now + ADDRESS_RETRY_MS, reason, token);
  return undefined;
}
