import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectWays } from './rig/election.ts';
import { ARRIVALS, underLoad, WARM } from './rig/load.ts';
import { cluster } from './rig/shared-cluster.ts';
import { onStage } from './rig/stage.ts';

const LOAD = Math.ceil(2.5 * ARRIVALS);

test('S45 three controllers are restarted one after another under load, and no pod waits for long', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    stage.crowd.arrive(LOAD);
    await stage.crowd.serves(LOAD);
    for (const node of stage.nodes) await node.restart();
    const { ways, p99Ms } = await stage.end();
    expectWays({ ways }, { lease: /^free( free)+$/, raft: /^free( (free|superseded))+$/ });
    // Much less than if one pod in a hundred had waited for an expiry.
    assert.ok(p99Ms < 4_000, `${p99Ms} ms`);
  }));

test('S46 with one, three, five and then fewer controllers, there is always one leader', (t) =>
  onStage(cluster, t, { controllers: 1 }, async (stage) => {
    await underLoad(stage);
    for (const more of [2, 2]) {
      await stage.start(more);
      await stage.crowd.serves(WARM);
    }
    expectWays(stage.figures(), { lease: /^free$/, raft: /^free$/ });
    for (const _ of [1, 2, 3, 4]) {
      await (await stage.leader()).stop();
      await stage.crowd.serves(WARM / 2);
    }
    expectWays(await stage.end(), {
      lease: /^free( free){4}$/,
      raft: /^free( (free|superseded)){4}$/,
    });
  }));

test('S46 five controllers start at the same moment, and one leads', (t) =>
  onStage(cluster, t, { controllers: 5 }, async (stage) => {
    await underLoad(stage);
    expectWays(await stage.end(), { lease: /^free$/, raft: /^free$/ });
  }));

test('S46 S41 among twenty controllers there is one leader, and another one when it is killed', (t) =>
  onStage(cluster, t, { controllers: 2 }, async (stage) => {
    // All at once would keep the API server from answering the leader in time.
    while (stage.nodes.length < 20) await stage.start(2);
    await underLoad(stage);
    const leader = await stage.leader();
    await leader.kill();
    await stage.crowd.serves(WARM);
    // With so many controllers on one machine, a Raft leader can lose its quorum for a second, before or after the kill.
    expectWays(await stage.end(), {
      lease: /^free probe$/,
      raft: /^free( (free|superseded))* superseded( free)*$/,
    });
  }));
