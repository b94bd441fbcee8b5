import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PODS, SERVERS } from '../support/network/network.ts';
import { quoting } from '../support/quoting.ts';
import { until } from '../support/until.ts';
import { ENGINE, expectWays } from './rig/election.ts';
import { underLoad } from './rig/load.ts';
import type { Node } from './rig/node.ts';
import { cluster } from './rig/shared-cluster.ts';
import { onStage, type Stage } from './rig/stage.ts';

const STEPS_ASIDE_WITHIN_MS = 60_000;

type Cut = (stage: Stage, node: Node) => Promise<void>;

const CUTS: ReadonlyArray<[what: string, lost: string, cut: Cut]> = [
  [
    'has lost Vault',
    'vault',
    ({ harm }, node) => harm.cut(node, { way: 'both', peer: SERVERS.vault }),
  ],
  [
    'has lost the other nodes',
    'nodes',
    async ({ harm }, node) => {
      await harm.cutPeers(node, 'both');
      await harm.cut(node, { way: 'both', peer: PODS });
    },
  ],
  [
    'can send no large packets to other nodes',
    'nodes',
    async ({ harm, nodes }, node) => {
      for (const peer of [PODS, ...nodes.map(({ machine }) => machine.address)]) {
        await harm.cut(node, { way: 'out', peer, longerThan: 1_400 });
      }
    },
  ],
];

for (const [what, lost, cut] of CUTS) {
  // Raft cannot transfer its leadership through such a network (docs/explanation/elections.md).
  if (ENGINE === 'raft' && what.includes('large packets')) continue;
  test(`S48 a leader that ${what} steps aside, and does not come back`, (t) =>
    onStage(cluster, t, { controllers: 3 }, async (stage) => {
      const leader = await stage.leader();
      await underLoad(stage);
      await cut(stage, leader);
      const says = new RegExp(`"reason":"${lost}".*"successor":"m\\d+"`);
      await until('it steps aside', () => says.test(leader.printed), STEPS_ASIDE_WITHIN_MS);
      stage.crowd.stopArriving();
      await stage.crowd.serves();
      // The pods that have waited can take all of a small machine's CPU, which causes another Raft election.
      const handedOver = stage.figures();
      expectWays(handedOver, { lease: /^free unfit$/, raft: /^free( (free|superseded))+$/ });
      const leaders = handedOver.takeovers.map(({ write }) => write.by);
      assert.equal(leaders.lastIndexOf(leader.name), 0, leaders.join(', '));
      await underLoad(stage);
      await stage.harm.repair(leader);
      await until('it is fit', () =>
        quoting('src/controller/election/fitness/reporter.ts', 'is fit to lead again').test(
          leader.printed,
        ),
      );
      assert.deepEqual((await stage.end()).ways, handedOver.ways);
    }));
}
