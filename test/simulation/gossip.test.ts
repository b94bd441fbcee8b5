import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  assertChangesAlternate,
  assertConverges,
  assertDetected,
  assertLeavesAreLeaves,
  assertNoFalseDeath,
  assertNoneSuspected,
  detectionBound,
} from './gossip/gossip-judgement.ts';
import { deafen, describe, stormOfGossip } from './gossip/gossip-storm.ts';
import { GossipWorld } from './gossip/gossip-world.ts';
import { forEachSeed } from './seeds.ts';

const SECOND = 1_000;
const SEEDS = Number(process.env['SEEDS'] ?? 500);
/** For the shorter tests, with one event each. */
const STORIES = Number(process.env['STORIES'] ?? Math.ceil(SEEDS / 10));

/** Members that know each other, on a network without faults. */
function settled(seed: number, members: number): GossipWorld {
  const world = new GossipWorld(seed);
  world.startAll(members);
  assertConverges(world, 10 * SECOND);
  return world;
}

test('an idle member sends about one ping and one ack in a second', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 3 + (seed % 8));
    world.clock.advance(30 * SECOND);
    const before = world.all.map(({ packets }) => packets);
    world.clock.advance(60 * SECOND);
    const sent = world.all.map(({ packets }, index) => packets - (before[index] ?? 0));
    const mean = sent.reduce((sum, each) => sum + each, 0) / sent.length;
    assert.ok(mean >= 115 && mean <= 125, `${mean} packets each in a minute`);
  }));

test('after any series of faults, all members soon agree on who is there', () =>
  forEachSeed(SEEDS, (seed) => {
    const world = new GossipWorld(seed);
    world.startAll(1 + (seed % 6));
    stormOfGossip(world, 60);
    world.becomeGood();
    if (world.members().length === 0) world.start();
    assertConverges(world, 120 * SECOND);
    assertChangesAlternate(world);
  }));

test('without packet loss, no living member is suspected, although others join, leave and die', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 2 + (seed % 6));
    world.network.slowestMs = 100;
    for (let round = 0; round < 4; round += 1) {
      world.start();
      world.clock.advance(world.random() * 3 * SECOND);
      if (seed % 2 === 0) world.pick(world.members())?.kill();
      world.pick(world.members())?.leave();
      world.clock.advance(world.random() * 10 * SECOND);
    }
    assertNoneSuspected(world);
    assertLeavesAreLeaves(world);
    assertChangesAlternate(world);
  }));

test('all members learn in time that a member has died', () =>
  forEachSeed(STORIES, (seed) => {
    const members = 2 + (seed % 8);
    const world = settled(seed, members);
    world.clock.advance(world.random() * 5 * SECOND);
    const dead = world.pick(world.members()) ?? assert.fail();
    dead.kill();
    world.clock.advance(detectionBound(members));
    assertDetected(world, dead, detectionBound(members));
  }));

test('a member that leaves never counts as failed, although packets are lost', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 3 + (seed % 5));
    world.network.loss = 0.15;
    world.pick(world.members())?.leave();
    world.clock.advance(world.random() * 2 * SECOND);
    world.pick(world.members())?.leave();
    world.clock.advance(45 * SECOND);
    assertLeavesAreLeaves(world);
    for (const { leavingAt, leftAt } of world.all) {
      if (leavingAt === undefined) continue;
      assert.ok(leftAt !== undefined && leftAt - leavingAt < 13 * SECOND, 'leaving ends');
    }
  }));

test('a process that was paused declares no living member dead', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 4 + (seed % 3));
    for (let round = 0; round < 6; round += 1) {
      const [one, other] = [world.pick(world.members()), world.pick(world.members())];
      one?.stop();
      world.clock.advance(world.random() * 6 * SECOND);
      other?.stop();
      world.clock.advance(world.random() * 6 * SECOND);
      one?.resume();
      world.clock.advance(world.random() * 30 * SECOND);
      other?.resume();
      world.clock.advance(world.random() * 2 * SECOND);
    }
    assertNoFalseDeath(world, 6 * SECOND);
  }));

test('after a partition the two parts find each other again without the Service', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 2 + (seed % 5));
    world.discovers = false;
    const members = world.members();
    const cut = 1 + Math.floor(world.random() * (members.length - 1));
    world.part(members.slice(0, cut), members.slice(cut));
    world.clock.advance((10 + world.random() * 80) * SECOND);
    world.becomeGood();
    assertConverges(world, 100 * SECOND);
  }));

test('a member that answers only over TCP is not declared dead', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 2 + (seed % 4));
    deafen(world, world.members()[0] ?? assert.fail());
    world.clock.advance(60 * SECOND);
    assertNoneSuspected(world);
  }));

test('a member that only one other cannot reach is not declared dead', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 3 + (seed % 4));
    const [one, other] = world.members();
    assert.ok(one !== undefined && other !== undefined);
    world.part([one], [other]);
    world.clock.advance(60 * SECOND);
    assertNoneSuspected(world);
  }));

test('the description of each member reaches all others', () =>
  forEachSeed(STORIES, (seed) => {
    const world = settled(seed, 2 + (seed % 6));
    world.network.loss = seed % 2 === 0 ? 0 : 0.1;
    for (const one of world.members()) describe(one);
    // A member that missed it gets it with the next push/pull.
    world.clock.advance(95 * SECOND);
    for (const one of world.all) {
      assert.deepEqual([...new Set(one.descriptions())], [1], `${one.node} has not heard of all`);
    }
  }));
