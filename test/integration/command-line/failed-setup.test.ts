import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { execute } from '../../support/execute.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const COMMAND = join(import.meta.dirname, '../../../dist/command.mjs');

test('a failed setup leaves a file that fails too, however early it stops', async (t) => {
  const folder = new ScratchFolder('failed-setup');
  t.after(() => folder.remove());
  for (const flag of ['--unknown', '--kubeconfig=missing', '--filename=missing']) {
    const args = [
      '-c',
      '"$@" > printed; . ./printed',
      'sh',
      process.execPath,
      COMMAND,
      'setup',
      flag,
    ];
    await assert.rejects(
      execute('/bin/sh', args, { cwd: folder.path, env: {} }),
      /setup failed\. Print this file again/,
    );
  }
});
