import assert from 'node:assert/strict';
import { forEachSeed } from '../seeds.ts';
import { type Act, Fleet } from './fleet.ts';
import type { Member } from './sim-member.ts';

const EVERY_MS = 50;

/** A fleet with a leader that has led for a while. */
async function fleetOf(controllers: number, seed: number): Promise<Fleet> {
  const fleet = new Fleet(seed);
  for (let n = 0; n < controllers; n += 1) fleet.start();
  await underLoad(fleet, 500 + fleet.random() * 2_000);
  return fleet;
}

export function leaderOf(fleet: Fleet): Member {
  return fleet.leaders()[0] ?? assert.fail('there is no leader');
}

/** What happens to a fleet and its leader from the time `at` on. */
type Story = (fleet: Fleet, leader: Member, at: number) => Promise<void>;

/** Runs a story with each seed, on a fleet of this size. */
export function onFleets(controllers: number, seeds: number, story: Story): Promise<void> {
  return forEachSeed(seeds, async (seed) => {
    const fleet = await fleetOf(controllers, seed);
    await story(fleet, leaderOf(fleet), fleet.clock.now());
  });
}

export function termsBegun({ leaseReports }: Fleet, from: number) {
  return leaseReports.flatMap(({ at, member, report }) =>
    report.kind === 'term-began' && at > from ? [{ at, member, cause: report.cause }] : [],
  );
}

/** Advances the time while 20 pods arrive in each second. */
export async function underLoad(fleet: Fleet, ms: number): Promise<void> {
  const end = fleet.clock.now() + ms;
  while (fleet.clock.now() < end) {
    fleet.createPod();
    await fleet.clock.advanceAsync(Math.min(EVERY_MS, end - fleet.clock.now()));
  }
}

/** Advances until the controller connects to a pod that listens. Returns the pod's name. */
export async function untilConnecting(fleet: Fleet, { identity }: Member): Promise<string> {
  const { acts } = fleet;
  const end = fleet.clock.now() + 10_000;
  while (fleet.clock.now() < end) {
    if (fleet.unserved().length === 0) fleet.createPod();
    const before = acts.length;
    // No connection to a pod is faster than half a millisecond.
    await fleet.clock.advanceAsync(0.2);
    const listening = fleet.pods.filter(({ container }) => container?.isListening);
    const names = new Set(listening.map(({ name }) => name));
    const found = acts
      .slice(before)
      .find((act) => act.identity === identity && act.kind === 'connect' && names.has(act.pod));
    if (found !== undefined) return found.pod;
  }
  throw new Error(`${identity} connects to no pod`);
}

/** The time (ms) until the next push, without those that `but` still finishes. */
export function silenceAfter({ acts }: Fleet, at: number, but?: Member): number {
  const next = acts.find(
    (act) => act.kind === 'push' && act.at > at && act.identity !== but?.identity,
  );
  assert.ok(next !== undefined, 'there is no further push');
  return next.at - at;
}

/** What one controller, or any, has done since then. */
export function actsSince({ acts }: Fleet, from: number, by?: Member): Act[] {
  return acts.filter(({ at, identity }) => at > from && (!by || identity === by.identity));
}
