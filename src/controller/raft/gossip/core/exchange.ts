import type { Endpoint, PushPull, RemoteNode, Versions } from '../messages.ts';
import type { ConnectionId } from './gossip-io.ts';
import { addGossipReport, choose, type GossipStep, toRemote } from './member-list.ts';
import { handleAlive, handleDead, handleSuspect, isRefutable } from './membership.ts';
import { pushPullMs } from './settings.ts';

const NOTHING = new Uint8Array();

/** Exchanges everything with a random member from time to time (memberlist, pushPull). */
export function exchangeOn(step: GossipStep): void {
  const { state, settings, now, random } = step;
  if (state.pushPullAt > now) return;
  state.pushPullAt = now + pushPullMs(settings, state.order.length + 1);
  const living = state.order.filter(({ status }) => status.kind === 'alive');
  for (const { endpoint } of choose(living, 1, random)) push(step, endpoint, false);
}

export function push(step: GossipStep, to: Endpoint, isJoin: boolean): void {
  step.actions.push({ kind: 'push-pull', to, state: ownState(step, isJoin) });
}

/** Answers with what this member knew before the exchange. */
export function handlePushed(step: GossipStep, connection: ConnectionId, state: PushPull): void {
  step.actions.push({ kind: 'pull', connection, state: ownState(step, state.isJoin) });
  merge(step, state, false);
}

/** Takes what another member knows (memberlist, mergeState). */
export function merge(step: GossipStep, { nodes, userState }: PushPull, isOurJoin: boolean): void {
  const understand = understanding(step);
  const stranger = nodes.find((one) => one.state === 'alive' && !understand(one.versions));
  if (stranger !== undefined) {
    return addGossipReport(step, { kind: 'refused', node: stranger.node, reason: 'versions' });
  }
  for (const node of nodes) mergeNode(step, node);
  step.actions.push({ kind: 'merged', userState, isOurJoin });
}

function mergeNode(step: GossipStep, { state, ...rest }: RemoteNode): void {
  const { incarnation, node } = rest;
  if (!isRefutable(incarnation)) return;
  switch (state) {
    case 'alive':
      return handleAlive(step, { kind: 'alive', ...rest });
    case 'left':
      return handleDead(step, { kind: 'dead', incarnation, node, from: node });
    default:
      // A member that another one declares dead is only suspected here, so that it can still refute.
      return handleSuspect(step, { kind: 'suspect', incarnation, node, from: step.settings.node });
  }
}

type Understands = (versions: Versions) => boolean;

/** Returns a check whether all living members understand a version (memberlist, verifyProtocol). */
function understanding({ state }: GossipStep): Understands {
  const living = [state.me, ...state.order].filter(({ status }) => status.kind === 'alive');
  const range = (min: 0 | 3, max: 1 | 4) => ({
    from: Math.max(...living.map(({ versions }) => versions[min]), 0),
    to: Math.min(...living.map(({ versions }) => versions[max]), 255),
  });
  const [protocols, delegates] = [range(0, 1), range(3, 4)];
  return ([, , protocol, , , delegate]) =>
    isWithin(protocols, protocol) && isWithin(delegates, delegate);
}

function isWithin({ from, to }: { from: number; to: number }, version: number): boolean {
  return from <= version && version <= to;
}

function ownState({ state }: GossipStep, isJoin: boolean): PushPull {
  return { isJoin, nodes: [...state.members.values()].map(toRemote), userState: NOTHING };
}
