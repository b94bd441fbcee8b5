import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { command } from '../../support/network/own-network.ts';
import { quoting } from '../../support/quoting.ts';
import { until } from '../../support/until.ts';
import { ARRIVALS, underLoad, WARM } from '../rig/load.ts';
import { cluster } from '../rig/shared-cluster.ts';
import { onStage } from '../rig/stage.ts';

/** Pods a second while all controllers are replaced. */
const LOAD = ARRIVALS + 2;

test('S45 three controllers are replaced by others with empty disks, one after another under load', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    await underLoad(stage);
    for (const node of stage.nodes) await node.restart(() => node.loseDisk());
    await stage.crowd.serves(WARM);
    // A leader that is stopped hands over, so no pod waits for it.
    assert.match(stage.figures().ways.join(' '), /^free( (free|superseded))*$/);
  }));

test('S46 all controllers and their disks are lost at once, and the new ones serve all pods', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    await underLoad(stage);
    await Promise.all(stage.nodes.map((node) => node.kill()));
    for (const node of stage.nodes) node.loseDisk();
    await Promise.all(stage.nodes.map((node) => node.start()));
    await Promise.all(stage.nodes.map((node) => node.ready(60_000)));
    await stage.crowd.serves(WARM);
  }));

test('S46 all controllers are stopped at once, and the next ones serve all pods at once', (t) =>
  onStage(cluster, t, { controllers: 3 }, async (stage) => {
    await underLoad(stage);
    await Promise.all(stage.nodes.map((node) => node.stop()));
    for (const node of stage.nodes) node.loseDisk();
    await Promise.all(stage.nodes.map((node) => node.start()));
    await Promise.all(stage.nodes.map((node) => node.ready()));
    await stage.crowd.serves(WARM);
  }));

for (const { from, to } of [
  { from: 'lease', to: 'raft' },
  { from: 'raft', to: 'lease' },
] as const) {
  test(`S45 S46 the election is changed from ${from} to ${to} by a rolling update under load`, (t) =>
    onStage(cluster, t, { controllers: 3, engine: from }, async (stage) => {
      stage.crowd.arrive(LOAD);
      await stage.crowd.serves(WARM);
      for (const node of stage.nodes) {
        await node.restart(() => {
          node.engine = to;
          node.loseDisk();
        });
        await stage.crowd.serves(LOAD);
      }
      const { p99Ms } = await stage.end();
      // Much less than if one pod in a hundred had waited for an expiry.
      assert.ok(p99Ms < 4_000, `${p99Ms} ms`);
    }));
}

test('S43 a controller whose disk is full says so and is not ready, until there is space', (t) =>
  onStage(cluster, t, { controllers: 2 }, async (stage) => {
    await underLoad(stage);
    const victim = await stage.addNode('raft');
    await using disk = await fullDisk(victim.raftDir);
    await victim.start();
    await until('it says so', () =>
      quoting('src/controller/raft/consensus/storage/storage-error.ts', 'no space is left').test(
        victim.printed,
      ),
    );
    assert.equal(await victim.isReady(), false);
    disk.makeRoom();
    await victim.ready();
    await stage.crowd.serves(WARM);
  }));

/** Mounts a small file system at the folder, and fills it. */
async function fullDisk(folder: string) {
  mkdirSync(folder, { recursive: true });
  await command('mount', '-t', 'tmpfs', '-o', 'size=256k', 'tmpfs', folder);
  const filler = join(folder, 'filler');
  writeFileSync(filler, Buffer.alloc(256 * 1_024));
  return {
    makeRoom: () => rmSync(filler),
    // Lazily, because the controller still has files open in it.
    [Symbol.asyncDispose]: async () => void (await command('umount', '--lazy', folder)),
  };
}
