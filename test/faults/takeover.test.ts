import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectWays } from './rig/election.ts';
import { underLoad, WARM } from './rig/load.ts';
import { cluster } from './rig/shared-cluster.ts';
import { onStage } from './rig/stage.ts';

test('S41 the leader is killed, and a standby serves the pods long before its Lease expires', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    await underLoad(stage);
    await leader.kill();
    await stage.crowd.serves(WARM);
    const figures = await stage.end();
    expectWays(figures, { lease: /^free probe$/, raft: /^free (free|superseded)$/ });
    assert.equal(stage.recorder.logins(), figures.pods);
    assert.ok(figures.silence.ms < 3_000, `${figures.silence.ms} ms`);
  }));

test('S41 the leader is stopped, and a standby takes over at once without losing anything', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    await underLoad(stage);
    await leader.stop();
    await stage.crowd.serves(WARM);
    const figures = await stage.end();
    expectWays(figures, { lease: /^free free$/, raft: /^free (free|superseded)$/ });
    assert.equal(stage.recorder.logins(), figures.pods);
    assert.ok(figures.silence.ms < 2_500, `${figures.silence.ms} ms`);
  }));

test('S41 the leader’s machine vanishes, and a standby notices that its heartbeats and renewals are missing', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    await underLoad(stage);
    await stage.harm.unplug(leader);
    await stage.crowd.serves(WARM);
    assert.notEqual(await stage.leader(), leader);
    await stage.harm.repair(leader);
    const figures = await stage.end();
    expectWays(figures, { lease: /^free probe$/, raft: /^free (free|superseded)$/ });
    assert.equal(stage.recorder.logins(), figures.pods);
    assert.ok(figures.silence.ms < 4_500, `${figures.silence.ms} ms`);
  }));

test('S41 a standby is killed or stopped, and the leader continues', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    const [one, other] = stage.nodes.filter((node) => node !== leader);
    await underLoad(stage);
    await one?.kill();
    await other?.stop();
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), { lease: /^free$/, raft: /^free$/ });
  }));

test('S41 the last controller is stopped, and the next one serves the pods that waited', (t) =>
  onStage(cluster, t, { controllers: 1 }, async (stage) => {
    const [only] = stage.nodes;
    await underLoad(stage);
    await only?.stop();
    assert.equal(await stage.lease.holder(), undefined);
    await only?.start();
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), { lease: /^free free$/, raft: /^free free$/ });
  }));
