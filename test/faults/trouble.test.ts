import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../support/until.ts';
import { expectWays } from './rig/election.ts';
import { ARRIVALS, IS_SMALL_MACHINE, underLoad, WARM } from './rig/load.ts';
import { cluster } from './rig/shared-cluster.ts';
import { onStage } from './rig/stage.ts';

const CROWD = IS_SMALL_MACHINE ? 600 : 5_000;

test('S40 S7 the API server is killed and restarted, and there is one leader as before', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    await underLoad(stage);
    const restart = await stage.harm.killApiServer();
    await restart();
    await stage.crowd.serves(WARM);
  }));

test('S40 S43 the API server is paused: the leader stops leading, is killed, and another leads when the API server continues', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    await underLoad(stage);
    const resume = stage.harm.pauseApiServer();
    try {
      await until('it stops leading', () => leader.printed.includes('stopped leading'));
      await leader.kill();
    } finally {
      resume();
    }
    await stage.leadsAfter(leader);
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), {
      lease: /^free (expiry|probe)$/,
      raft: /^free( (free|superseded))+$/,
    });
  }));

/** The unknown holder comes last, so that no edit removes the mark of the takeover by probe that follows it. */
const EDITS = {
  'deletes the Lease': undefined,
  'empties it': { spec: { holderIdentity: '' } },
  'takes its annotations off': { metadata: { annotations: null } },
  'writes nonsense into it': {
    metadata: { annotations: { 'lease.boostport.com/peer': 'nowhere:0' } },
    spec: { leaseDurationSeconds: 86_400, renewTime: '2099-01-01T00:00:00.000000Z' },
  },
  'names an unknown holder': { spec: { holderIdentity: 'unknown_1' } },
};

test('S40 S43 someone deletes, empties and falsifies the Lease, and each time there is one leader again', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    await underLoad(stage);
    for (const [what, patch] of Object.entries(EDITS)) {
      stage.harm.note(`someone ${what}`);
      await (patch ? stage.lease.edit(patch) : stage.lease.delete());
      await stage.crowd.serves(WARM);
      await stage.leader();
      await Promise.all(stage.nodes.map((node) => node.ready()));
    }
  }));

test('S43 the right to write the Lease is removed: no controller leads until it is given back', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    await underLoad(stage);
    const giveBack = await stage.harm.takeRights();
    try {
      await until('none is ready', async () => {
        const ready = await Promise.all(stage.nodes.map((node) => node.isReady()));
        return !ready.includes(true);
      });
      await until('pods wait', () => stage.crowd.waiting > 2 * ARRIVALS);
      const { mints } = stage.figures();
      await until('more pods wait', () => stage.crowd.waiting > 4 * ARRIVALS);
      assert.equal(stage.figures().mints, mints);
    } finally {
      await giveBack();
    }
    await stage.crowd.serves(WARM);
  }));

test('S15 S40 Vault is sealed, and then paused, and the leader stays the same', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    await underLoad(stage);
    const resume = stage.harm.pauseVault();
    await until('pods wait', () => stage.crowd.waiting > 2 * ARRIVALS);
    resume();
    await stage.crowd.serves(WARM);
    const unseal = await stage.harm.sealVault();
    await until('pods wait', () => stage.crowd.waiting > ARRIVALS);
    await unseal();
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), { lease: /^free$/, raft: /^free$/ });
  }));

test(`S41 S46 the leader is killed while ${CROWD} pods start, and all of them are served`, (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    const burst = stage.crowd.burst(CROWD);
    await stage.crowd.serves(CROWD / 3, 120_000);
    await leader.kill();
    await burst;
    await stage.crowd.serves(undefined, 180_000);
    expectWays(await stage.end(), { lease: /^free probe$/, raft: /^free( (free|superseded))+$/ });
  }));
