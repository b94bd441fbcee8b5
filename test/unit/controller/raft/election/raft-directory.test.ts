import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { StorageError } from '../../../../../src/controller/raft/consensus/storage/storage-error.ts';
import { raftDirectory } from '../../../../../src/controller/raft/election/raft-directory.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';

const ID = randomUUID();

test('S46 an empty directory has no cluster', async () => {
  const folder = new ScratchFolder('raft-directory');
  assert.equal(await raftDirectory(folder.path, randomUUID).newest(), undefined);
});

test('S46 each cluster and epoch has its own server id, which is kept', async () => {
  const folder = new ScratchFolder('raft-directory');
  const directory = raftDirectory(folder.path, randomUUID);
  const first = await directory.open({ id: ID, epoch: 1 });
  await first.close();
  const again = await directory.open({ id: ID, epoch: 1 });
  await again.close();
  const second = await directory.open({ id: ID, epoch: 2 });
  await second.close();
  assert.equal(again.serverId, first.serverId);
  assert.notEqual(second.serverId, first.serverId);
});

test('S46 the data of other clusters is deleted, and nothing else', async () => {
  const folder = new ScratchFolder('raft-directory');
  const directory = raftDirectory(folder.path, randomUUID);
  mkdirSync(folder.file('lost+found'));
  writeFileSync(folder.file('members.sock'), '');
  for (const cluster of [
    { id: randomUUID(), epoch: 9 },
    { id: ID, epoch: 10 },
  ]) {
    await (await directory.open(cluster)).close();
  }
  assert.deepEqual(await directory.newest(), { id: ID, epoch: 10 });
  assert.deepEqual(
    readdirSync(folder.path).sort(),
    [`${ID}-10`, 'lost+found', 'members.sock'].sort(),
  );
});

test('S46 if a crash has left several epochs, the newest one counts', async () => {
  const folder = new ScratchFolder('raft-directory');
  for (const epoch of [2, 11, 9]) mkdirSync(folder.file(`${ID}-${epoch}`));
  assert.deepEqual(await raftDirectory(folder.path, randomUUID).newest(), { id: ID, epoch: 11 });
});

test('S43 a directory that cannot be read is a clear error', async () => {
  const folder = new ScratchFolder('raft-directory');
  const directory = raftDirectory(folder.file('missing'), randomUUID);
  await assert.rejects(directory.newest(), StorageError);
});
