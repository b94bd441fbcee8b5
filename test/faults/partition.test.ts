import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { initWithin, startingWhen } from '../support/installation/image.ts';
import { SERVERS } from '../support/network/network.ts';
import { ENGINE, expectWays } from './rig/election.ts';
import { underLoad, WARM } from './rig/load.ts';
import { cluster } from './rig/shared-cluster.ts';
import { onStage } from './rig/stage.ts';

for (const way of ['both', 'in', 'out'] as const) {
  const lost = { both: 'nothing passes', in: 'answers get lost', out: 'requests get lost' }[way];
  test(`S43 S40 between the leader and the API server ${lost}: it stops before a standby can take over`, (t) =>
    onStage(cluster, t, { controllers: 3 }, async (stage) => {
      const leader = await stage.leader();
      await underLoad(stage);
      // The leader keeps trying these pods: it knows them, and they do not listen yet.
      const { promise: listening, resolve: listen } = Promise.withResolvers<void>();
      for (let i = 0; i < WARM; i += 1) stage.crowd.add(startingWhen(listening, initWithin));
      await stage.crowd.serves(WARM);
      await stage.harm.cut(leader, { way, peer: SERVERS.kube });
      await stage.leadsAfter(leader);
      listen();
      await stage.crowd.serves(WARM);
      await stage.harm.repair(leader);
      const figures = await stage.end();
      expectWays(figures, { lease: /^free expiry$/, raft: /^free (free|superseded)$/ });
      assert.ok(figures.silence.ms < 9_000, `${figures.silence.ms} ms`);
    }));
}

test('S43 forged resets change the leader once at most, and after that only a missing renewal does', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const first = await stage.leader();
    await underLoad(stage);
    await Promise.all(stage.nodes.map((node) => stage.harm.forgeResets(node)));
    // Raft's servers elect no other leader as long as they hear the current one.
    if (ENGINE === 'lease') await stage.leadsAfter(first);
    for (let i = 0; i < 8; i += 1) {
      await Promise.all(stage.nodes.map((node) => node.machine.breakConnections(node.peerPort)));
      await sleep(1_000);
    }
    expectWays(stage.figures(), { lease: /^free probe$/, raft: /^free( (free|superseded))?$/ });
    const second = await stage.leader();
    await second.kill();
    await stage.leadsAfter(second);
    await Promise.all(stage.nodes.map((node) => stage.harm.repair(node)));
    expectWays(await stage.end(), {
      lease: /^free probe expiry$/,
      raft: /^free( (free|superseded)){1,2}$/,
    });
  }));

test('S44 a leader that was paused for long does not act on outdated facts', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    await underLoad(stage);
    leader.signal('SIGSTOP');
    await stage.leadsAfter(leader);
    await stage.crowd.serves(WARM);
    leader.signal('SIGCONT');
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), { lease: /^free probe$/, raft: /^free (free|superseded)$/ });
  }));

test('S44 S41 after the leader was paused for a moment, there is one leader', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    await underLoad(stage);
    leader.signal('SIGSTOP');
    await sleep(1_500);
    leader.signal('SIGCONT');
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), {
      lease: /^free( probe)?$/,
      raft: /^free( (free|superseded))?$/,
    });
  }));
