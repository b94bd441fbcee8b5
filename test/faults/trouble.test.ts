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
    stage.harm.note('the API server is killed');
    await cluster.plane.killApiServer();
    await cluster.plane.startApiServer();
    stage.harm.note('the API server is back');
    await stage.crowd.serves(WARM);
  }));

test('S40 S43 the API server is paused: the leader stops leading, is killed, and another leads when the API server continues', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    await underLoad(stage);
    stage.harm.pauseApiServer();
    try {
      await until('it stops leading', () => leader.printed.includes('stopped leading'));
      stage.harm.note('SIGKILL');
      await leader.kill();
    } finally {
      stage.harm.resumeApiServer();
    }
    await stage.leadsAfter(leader);
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), {
      lease: /^free (expiry|probe)$/,
      raft: /^free( (free|superseded))+$/,
    });
  }));

for (const [what, change] of [
  ['deletes the Lease', 'delete'],
  ['empties the Lease', { spec: { holderIdentity: '' } }],
  ['writes an unknown holder into the Lease', { spec: { holderIdentity: 'nobody_1' } }],
  ['takes the annotations off the Lease', { metadata: { annotations: null } }],
  [
    'writes nonsense into the Lease',
    {
      metadata: { annotations: { 'lease.boostport.com/peer': 'nowhere:0' } },
      spec: { leaseDurationSeconds: 86_400, renewTime: '2099-01-01T00:00:00.000000Z' },
    },
  ],
] as const) {
  test(`S40 S43 someone ${what}, and there is one leader in the end`, (t) =>
    onStage(cluster, t, { controllers: 3 }, async (stage) => {
      await underLoad(stage);
      stage.harm.note(`someone ${what}`);
      await (change === 'delete' ? stage.lease.delete() : stage.lease.edit(change));
      await stage.crowd.serves(WARM);
    }));
}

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
    stage.harm.pauseVault();
    await until('pods wait', () => stage.crowd.waiting > 2 * ARRIVALS);
    stage.harm.resumeVault();
    await stage.crowd.serves(WARM);
    stage.harm.note('Vault is sealed');
    await cluster.vault.seal();
    await until('pods wait', () => stage.crowd.waiting > ARRIVALS);
    await cluster.vault.unseal();
    stage.harm.note('Vault is unsealed');
    await stage.crowd.serves(WARM);
    expectWays(await stage.end(), { lease: /^free$/, raft: /^free$/ });
  }));

test(`S41 S46 the leader is killed while ${CROWD} pods start, and all of them are served`, (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    const leader = await stage.leader();
    const burst = stage.crowd.burst(CROWD);
    await stage.crowd.serves(CROWD / 3, 120_000);
    stage.harm.note('SIGKILL');
    await leader.kill();
    await burst;
    await stage.crowd.serves(undefined, 180_000);
    expectWays(await stage.end(), { lease: /^free probe$/, raft: /^free( (free|superseded))+$/ });
  }));
