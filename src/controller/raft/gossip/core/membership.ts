import type { Alive, Dead, Endpoint, Suspect, Versions } from '../messages.ts';
import { LEFT } from './gossip-io.ts';
import {
  addGossipReport,
  adjustAwareness,
  type GossipStep,
  insertAnywhere,
  isGone,
  type Member,
  spread,
  tellChange,
} from './member-list.ts';
import { sendAlone } from './sending.ts';
import { type GossipRules, suspicionMs } from './settings.ts';

/** A member says that it is alive. Only a higher incarnation is news (memberlist, aliveNode). */
export function handleAlive(step: GossipStep, alive: Alive): void {
  if (!isPossible(alive.versions)) return;
  if (alive.node === step.settings.node) return handleAliveOfUs(step, alive);
  const member = step.state.members.get(alive.node);
  if (member === undefined) return takeIn(step, alive);
  const isElsewhere = !isSameEndpoint(member.endpoint, alive.endpoint);
  if (isElsewhere && !mayMove(step, member)) {
    return addGossipReport(step, { kind: 'conflict', node: alive.node, endpoint: alive.endpoint });
  }
  if (alive.incarnation <= member.incarnation && !isElsewhere) return;
  comeAlive(step, member, alive);
}

function comeAlive(step: GossipStep, member: Member, alive: Alive): void {
  const wasGone = isGone(member);
  const isChanged = Buffer.compare(member.meta, alive.meta) !== 0;
  const { endpoint, meta, versions, incarnation } = alive;
  Object.assign(member, { endpoint, meta, versions, incarnation });
  if (member.status.kind !== 'alive') member.status = { kind: 'alive', since: step.now };
  spread(step, member.node, alive);
  if (wasGone) tellChange(step, 'joined', member);
  else if (isChanged) tellChange(step, 'updated', member);
}

function takeIn(step: GossipStep, alive: Alive): void {
  const { state, settings, now, random } = step;
  const { node, endpoint, meta, versions, incarnation } = alive;
  if (incarnation === 0) return;
  if (state.members.size >= settings.mostMembers) {
    return addGossipReport(step, { kind: 'refused', node, reason: 'crowd' });
  }
  const status = { kind: 'alive', since: now } as const;
  const member: Member = { node, endpoint, meta, versions, incarnation, status };
  state.members.set(node, member);
  insertAnywhere(state.order, member, random);
  spread(step, node, alive);
  tellChange(step, 'joined', member);
}

/** After a restart under the same name, old news about this member may still be around. It is refuted. */
function handleAliveOfUs(step: GossipStep, alive: Alive): void {
  const { me, isLeaving } = step.state;
  if (isLeaving || alive.incarnation < me.incarnation) return;
  if (!isSameEndpoint(me.endpoint, alive.endpoint)) {
    return addGossipReport(step, { kind: 'conflict', node: me.node, endpoint: alive.endpoint });
  }
  if (alive.incarnation === me.incarnation && isSameDescription(me, alive)) return;
  refute(step, alive.incarnation);
}

function isSameDescription(me: Member, alive: Alive): boolean {
  return (
    Buffer.compare(me.meta, alive.meta) === 0 && me.versions.join('.') === alive.versions.join('.')
  );
}

/** A name belongs to one address until its member has left or has been dead for long. */
function mayMove({ settings, now }: GossipStep, { status }: Member): boolean {
  const { reclaimDeadAfterMs } = settings;
  if (status.kind === 'left') return true;
  return (
    status.kind === 'dead' && reclaimDeadAfterMs > 0 && now - status.since > reclaimDeadAfterMs
  );
}

function isSameEndpoint(one: Endpoint, other: Endpoint): boolean {
  return one.host === other.host && one.port === other.port;
}

function isPossible([min, max]: Versions): boolean {
  return min > 0 && max > 0 && min <= max;
}

/** A member suspects another one (memberlist, suspectNode). */
export function handleSuspect(step: GossipStep, message: Suspect): void {
  const { state, settings, now } = step;
  const member = state.members.get(message.node);
  if (member === undefined) return;
  if (message.incarnation < member.incarnation) return setRight(step, message);
  const { status } = member;
  if (status.kind === 'suspect') return handleConfirmed(step, member, status, message);
  if (status.kind !== 'alive') return;
  if (member === state.me) return refute(step, message.incarnation);
  spread(step, member.node, message);
  const suspicion = suspect(settings, message.from, state.order.length + 1, now);
  member.incarnation = message.incarnation;
  member.status = { kind: 'suspect', since: now, suspicion };
  addGossipReport(step, { kind: 'suspected', node: member.node, by: message.from });
}

type Suspected = Extract<Member['status'], { kind: 'suspect' }>;

/** Passes on a new accusation, so that all members count the accusers. */
function handleConfirmed(
  step: GossipStep,
  member: Member,
  status: Suspected,
  message: Suspect,
): void {
  const suspicion = confirm(status.suspicion, message.from);
  if (suspicion === undefined) return;
  member.status = { ...status, suspicion };
  spread(step, member.node, message);
}

/** A member has left, or another one declares it dead (memberlist, deadNode). */
export function handleDead(step: GossipStep, message: Dead): void {
  const { state, now } = step;
  const member = state.members.get(message.node);
  if (member === undefined) return;
  if (message.incarnation < member.incarnation) return setRight(step, message);
  if (isGone(member)) return;
  const isUs = member === state.me;
  if (isUs && !state.isLeaving) return refute(step, message.incarnation);
  spread(step, member.node, message, isUs ? LEFT : undefined);
  member.incarnation = message.incarnation;
  const hasLeft = message.from === member.node;
  member.status = { kind: hasLeft ? 'left' : 'dead', since: now };
  if (!isUs) tellChange(step, hasLeft ? 'left' : 'failed', member);
}

/**
 * An accuser that has not heard our refutation gets it directly, before the suspicion times out. Memberlist leaves
 * that to chance.
 */
function setRight(step: GossipStep, { node, from }: Suspect | Dead): void {
  const { me, members, isLeaving } = step.state;
  const accuser = members.get(from);
  if (node !== me.node || isLeaving || accuser === undefined || accuser === me) return;
  sendAlone(step, accuser, [ownAlive(step)]);
}

/** Declares suspects dead that have not refuted in time. */
export function endSuspicions(step: GossipStep): void {
  const { state, settings, now } = step;
  if (now < state.judgeAt) return;
  for (const { node, incarnation, status } of state.order) {
    if (status.kind !== 'suspect' || suspicionEnd(status.suspicion) > now) continue;
    handleDead(step, { kind: 'dead', incarnation, node, from: settings.node });
  }
}

/** Announces that this member leaves. From then on it refutes nothing. */
export function leave(step: GossipStep): void {
  const { state, settings, actions } = step;
  if (state.isLeaving) return;
  state.isLeaving = true;
  const { node } = settings;
  handleDead(step, { kind: 'dead', incarnation: state.me.incarnation, node, from: node });
  if (state.order.every(isGone)) actions.push({ kind: 'told', token: LEFT });
}

/** Incarnations have 32 bits. This limit leaves room for refutations and new descriptions. */
const MAX_REFUTABLE = 2 ** 31 - 1;

/** No member reaches such an incarnation by counting. It could not be refuted, so it is ignored. */
export function isRefutable(incarnation: number): boolean {
  return incarnation <= MAX_REFUTABLE;
}

/**
 * Refutes an accusation with a higher incarnation. An accused member may be slow, so it also lowers its own health
 * score (memberlist, refute).
 */
function refute(step: GossipStep, accused: number): void {
  const { me } = step.state;
  me.incarnation = Math.max(me.incarnation, accused) + 1;
  adjustAwareness(step, 1);
  announce(step);
  addGossipReport(step, { kind: 'refuted', incarnation: me.incarnation });
}

/** Sends the description of this member to all. */
export function announce(step: GossipStep): void {
  spread(step, step.settings.node, ownAlive(step));
}

function ownAlive({ state }: GossipStep): Alive {
  const { node, endpoint, meta, versions, incarnation } = state.me;
  return { kind: 'alive', incarnation, node, endpoint, meta, versions };
}

/**
 * A suspect has a long time to refute. Each further accuser shortens it, because a single one may be wrong
 * (Lifeguard's dynamic suspicion timeout, as in memberlist).
 */
export interface Suspicion {
  /** The members that suspect it. */
  readonly accusers: ReadonlySet<string>;
  /** With this many further accusers, the time is the shortest. */
  readonly wanted: number;
  readonly since: number;
  readonly minMs: number;
  readonly maxMs: number;
}

export function suspect(
  rules: GossipRules,
  accuser: string,
  members: number,
  now: number,
): Suspicion {
  const confirmations = rules.suspicionFactor - 2;
  const minMs = suspicionMs(rules, members);
  return {
    accusers: new Set([accuser]),
    // Ourselves and the suspect cannot confirm.
    wanted: members - 2 < confirmations ? 0 : confirmations,
    since: now,
    minMs,
    maxMs: rules.suspicionMaxFactor * minMs,
  };
}

/** Adds an accuser. Undefined: it is already counted, or there are enough. */
export function confirm(suspicion: Suspicion, accuser: string): Suspicion | undefined {
  const { accusers, wanted } = suspicion;
  if (accusers.size > wanted || accusers.has(accuser)) return undefined;
  return { ...suspicion, accusers: new Set([...accusers, accuser]) };
}

/** When the suspect is declared dead (ms, monotonic). */
export function suspicionEnd({ accusers, wanted, since, minMs, maxMs }: Suspicion): number {
  if (wanted === 0) return since + minMs;
  const share = Math.log(accusers.size) / Math.log(wanted + 1);
  return since + Math.max(minMs, Math.floor(maxMs - share * (maxMs - minMs)));
}
