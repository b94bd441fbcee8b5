import assert from 'node:assert/strict';
import { hold } from '../raft/hold.ts';
import type { GossipWorld } from './gossip-world.ts';
import type { Gossiper } from './gossiper.ts';

/** A clock that is half a percent slow. */
const SLOW = 1.005;
const PROBE_MS = 1_000;
const MIN_SUSPICION_MS = 4_000;
/** The time for news to reach all members, at 200 ms a hop, and for a missing ack to be noticed. */
const SPREAD_MS = 1_500;
/** How long they must agree, and how often that is checked. */
const STEADY_MS = 10_000;
const STEP_MS = 500;

/**
 * The latest time at which all know of a death. Each survivor probes the dead member in its present round or the
 * next one, and then accuses it. Three accusers, or all that there are, reduce the suspicion to its shortest time.
 */
export function detectionBound(members: number): number {
  const probes = 2 * (members - 1) * PROBE_MS;
  return (probes + MIN_SUSPICION_MS + SPREAD_MS) * SLOW;
}

/** No member that was running at `end` has been suspected, or counted as failed. */
export function assertNoneSuspected({ all }: GossipWorld): void {
  for (const one of all) {
    for (const { at, change, node } of one.told) {
      if (change !== 'suspected' && change !== 'failed') continue;
      const other = find(all, node);
      const goneAt = Math.min(other.killedAt ?? Infinity, other.leftAt ?? Infinity);
      assert.ok(goneAt < at, `${one.node} at ${at}: ${node} ${change}, but it was there`);
    }
  }
}

/** No member is declared dead before the time is up, or while it could answer. */
export function assertNoFalseDeath({ all }: GossipWorld, graceMs: number): void {
  for (const { node: judge, declared } of all) {
    for (const { at, node } of declared) {
      const other = find(all, node);
      const isExcused =
        isGoneAt(other, at) ||
        other.stops.some(({ from, to }) => {
          return from + MIN_SUSPICION_MS / SLOW <= at && at <= to + graceMs;
        });
      assert.ok(isExcused, `${judge} at ${at}: ${node} is dead, but it was there`);
    }
  }
}

/** A member that left does not count as failed anywhere. */
export function assertLeavesAreLeaves({ all }: GossipWorld): void {
  for (const leaver of all.filter(({ leavingAt }) => leavingAt !== undefined)) {
    for (const { told, node } of all) {
      const failed = told.find((one) => one.node === leaver.node && one.change === 'failed');
      assert.equal(failed, undefined, `${node} takes ${leaver.node}, which left, for failed`);
    }
  }
}

/** All members that knew a dead one learn of its death in time. */
export function assertDetected(world: GossipWorld, dead: Gossiper, boundMs: number): void {
  for (const one of world.members()) {
    const failed = one.told.find(({ node, change }) => node === dead.node && change === 'failed');
    assert.ok(failed !== undefined, `${one.node} does not know that ${dead.node} is dead`);
    const took = failed.at - (dead.killedAt ?? assert.fail());
    assert.ok(took <= boundMs, `${one.node} knew after ${took} ms of ${boundMs}`);
  }
}

/** Soon all know exactly the running members, and nothing changes. Earlier suspicions may still end. */
export function assertConverges(world: GossipWorld, withinMs: number): void {
  const end = world.clock.now() + withinMs;
  let goodSince = world.clock.now();
  while (world.clock.now() - goodSince < STEADY_MS) {
    world.clock.advance(STEP_MS);
    if (!world.isConverged()) goodSince = world.clock.now();
    hold(goodSince < end, () => `after ${withinMs} ms they do not agree: ${describe(world)}`);
  }
}

/** Only real changes are reported: a present member does not join, and an absent one does not leave. */
export function assertChangesAlternate({ all }: GossipWorld): void {
  for (const { node: teller, told } of all) {
    const there = new Set<string>();
    for (const { change, node, at } of told) {
      if (change === 'joined') {
        assert.ok(!there.has(node), `${teller} at ${at}: ${node} joined twice`);
        there.add(node);
      }
      if (change === 'left') there.delete(node);
      if (change !== 'failed') continue;
      assert.ok(there.delete(node), `${teller} at ${at}: ${node} failed and was not there`);
    }
  }
}

function isGoneAt({ killedAt, leftAt }: Gossiper, at: number): boolean {
  return (killedAt ?? Infinity) <= at || (leftAt ?? Infinity) <= at;
}

function find(all: readonly Gossiper[], node: string): Gossiper {
  return all.find((one) => one.node === node) ?? assert.fail(`no member has the name ${node}`);
}

function describe(world: GossipWorld): string {
  const views = world.members().map((one) => `${one.node} [${one.living().join(' ')}]`);
  return views.join('; ');
}
