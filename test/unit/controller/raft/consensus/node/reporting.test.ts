import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_SETTINGS } from '../../../../../../src/controller/raft/consensus/core/raft-io.ts';
import { agreeTo } from '../transport/rig.ts';
import { aLeader, World } from './rig.ts';

test('the owner is told when the node leads, and again when that is confirmed', async () => {
  const world = new World();
  const seen: string[] = [];
  const { node, disk } = await world.node('a', {
    bootstrap: true,
    changed: () => {
      const { role, leadsUntil } = node.status();
      seen.push(leadsUntil === undefined ? role : `confirmed ${role}`);
    },
  });
  disk.hold();
  await world.clock.advanceAsync(0);
  disk.release();
  await world.clock.advanceAsync(0);
  assert.deepEqual(seen, ['leader', 'confirmed leader']);
});

test('there is no callback during a call of the owner', async () => {
  const { world, node, changes } = await aLeader();
  const before = changes.callCount();
  node.change({ kind: 'add', id: 'b', address: 'b:1' });
  assert.equal(changes.callCount(), before);
  await world.clock.advanceAsync(0);
  assert.ok(changes.callCount() > before);
});

test('an unchanged status is reported once in an election timeout, not at each heartbeat', async () => {
  const { world, node, changes } = await aLeader();
  const asked = await world.peer('b', agreeTo);
  node.change({ kind: 'add', id: 'b', address: 'b:1' });
  await world.clock.advanceAsync(2_000);
  changes.resetCalls();
  asked.length = 0;
  await world.clock.advanceAsync(20 * DEFAULT_SETTINGS.electionMinMs);
  const times = changes.callCount();
  assert.ok(times >= 15 && times <= 20, `${times} times`);
  assert.ok(asked.length > 100, `${asked.length} requests`);
});

test('a server that answers again after a silence is reported at once', async () => {
  const { world, node, changes } = await aLeader();
  let isSilent = true;
  await world.peer('b', (request) => (isSilent ? undefined : agreeTo(request)));
  node.change({ kind: 'add', id: 'b', address: 'b:1' });
  await world.clock.advanceAsync(5_000);
  const contactAt = () => node.status().peers[0]?.contactAt ?? 0;
  const silentSince = contactAt();
  changes.resetCalls();
  isSilent = false;
  while (contactAt() === silentSince) await world.clock.advanceAsync(50);
  assert.ok(changes.callCount() > 0);
});

test('after a stop there are no more reports', async () => {
  const { world, node, changes } = await aLeader();
  node.change({ kind: 'add', id: 'b', address: 'b:1' });
  const before = changes.callCount();
  await node.stop();
  await world.clock.advanceAsync(1_000);
  assert.equal(changes.callCount(), before);
});
