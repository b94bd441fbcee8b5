import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { examineRaftDir } from '../../../../../src/cli/doctor/cluster/election.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { ScratchFolder } from '../../../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('raft-dir').path;

async function found(raftDir: string, inPod = true): Promise<string> {
  return inShort(await examineRaftDir(raftDir, inPod));
}

test('a directory for Raft is valid if it can be written or created', async () => {
  for (const path of [folder, join(folder, 'not', 'there yet')]) {
    assert.equal(await found(path), `ok raft.dir: ${path} is writable`);
  }
});

test('if it cannot be created, the finding is a failure that says why, and what to do', async () => {
  const file = join(folder, 'file');
  await writeFile(file, '');
  const finding = await found(join(file, 'raft'));
  const where = join(file, 'raft');
  assert.equal(
    finding,
    `failed raft.dir: Raft cannot store its data in ${where}: a part of the path is a file → mount a volume at ${where} that the controller's user can write to`,
  );
});

test('it is checked only in a pod', async () => {
  assert.equal(await found(folder, false), 'skipped raft.dir: it can only be checked in the pod');
});
