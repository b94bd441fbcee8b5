import type { MemberChange } from '../core/gossip-io.ts';
import type { RemoteNode } from '../messages.ts';
import { applyIntent } from './intents.ts';
import {
  isThere,
  type KnownMember,
  type SerfCoreState,
  type SerfStep,
  tellSerfChange,
} from './known-members.ts';
import type { SerfRules } from './serf-io.ts';

/** Takes a change that the layer below reports. */
export function handleChange(step: SerfStep, change: MemberChange, remote: RemoteNode): void {
  const known = step.state.members.get(remote.node);
  switch (change) {
    case 'joined':
      return comeAlive(step, known, remote);
    case 'updated':
      return update(step, known, remote);
    default:
      return go(step, known, change);
  }
}

function comeAlive(step: SerfStep, known: KnownMember | undefined, remote: RemoteNode): void {
  const { state, now } = step;
  const { node, endpoint, meta } = remote;
  const back = { endpoint, meta, status: 'alive', since: now } as const;
  if (known !== undefined) {
    Object.assign(known, back);
    return tellSerfChange(step, 'joined', known);
  }
  const fresh: KnownMember = { ...back, node, status: 'alive', statusTime: 0 };
  applyIntent(step, fresh);
  state.members.set(node, fresh);
  tellSerfChange(step, 'joined', fresh);
}

function update(
  step: SerfStep,
  known: KnownMember | undefined,
  { endpoint, meta }: RemoteNode,
): void {
  if (known === undefined) return;
  Object.assign(known, { endpoint, meta });
  tellSerfChange(step, 'updated', known);
}

/**
 * A member that has announced its leaving has left, however it ended. If the announcement was lost, serf counts the
 * member as failed, even if the layer below knows that it left. Here it has left in that case, too.
 */
function go(step: SerfStep, known: KnownMember | undefined, change: 'left' | 'failed'): void {
  if (known === undefined || !isThere(known)) return;
  known.status = known.status === 'leaving' ? 'left' : change;
  known.since = step.now;
  tellSerfChange(step, known.status === 'left' ? 'left' : 'failed', known);
}

/** Forgets members that are long gone (serf, handleReap). */
export function reap(step: SerfStep): void {
  const { state, settings, now } = step;
  for (const known of state.members.values()) {
    const at = forgottenAt(known, settings);
    if (known === state.me || at === undefined || at > now) continue;
    state.members.delete(known.node);
    tellSerfChange(step, 'reaped', known);
  }
}

/** When a member is forgotten unless it comes back (ms, monotonic). */
export function forgottenAt({ status, since }: KnownMember, rules: SerfRules): number | undefined {
  if (status === 'failed') return since + rules.reconnectTimeoutMs;
  return status === 'left' ? since + rules.tombstoneTimeoutMs : undefined;
}

/**
 * Tries to join a failed member again from time to time. Otherwise the two sides of a healed partition would not find
 * each other. All members together try each failed one about once in a round (serf, reconnect).
 */
export function reconnect(step: SerfStep): void {
  const { state, settings, now, random, below } = step;
  if (state.reconnectAt > now) return;
  state.reconnectAt = now + settings.reconnectEveryMs;
  if (state.leaving.kind !== 'no') return;
  const failed = failedOf(state);
  const gone = [...state.members.values()].filter(({ status }) => status === 'left').length;
  const living = Math.max(1, state.members.size - failed.length - gone);
  if (random() > failed.length / living) return;
  const one = failed[Math.floor(random() * failed.length)];
  if (one !== undefined) below.push({ kind: 'join', to: one.endpoint });
}

function failedOf({ members }: SerfCoreState): KnownMember[] {
  return [...members.values()].filter(({ status }) => status === 'failed');
}
