/** The limit on a manifest's size. test/integration/long/programs/large-input.test.ts shows that it protects the heap. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { builtProgram } from '../../support/installation/programs.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const folder = new ScratchFolder('size-limit');
const LARGE = `apiVersion: v1\nkind: ConfigMap\ndata:\n  a: ${'x'.repeat(2.45 * 2 ** 20)}\n`;
folder.write('app/large.yaml', LARGE);

function outcomeOf(words: string, heapMiB: number): string {
  const heap = [`--max-old-space-size=${heapMiB}`, '--max-semi-space-size=1'];
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [...heap, builtProgram('kubernetes-vault'), ...words.split(' ')],
    { cwd: folder.path, env: {}, input: LARGE, encoding: 'utf8' },
  );
  return `${status} ${stdout}${stderr}`;
}

for (const [words, refusal] of [
  ['check -n shop app/large.yaml', 'app/large.yaml: its size is 2.5 MiB, and the limit is 2 MiB'],
  ['check -n shop -R .', 'app/large.yaml: its size is 2.5 MiB, and the limit is 2 MiB'],
  ['check -n shop -', 'standard input: it is larger than the limit of 2 MiB'],
  ['inject --policy app -f app', 'app/large.yaml: its size is 2.5 MiB, and the limit is 2 MiB'],
  [
    'convert --output-dir out -f app',
    'app/large.yaml: its size is 2.5 MiB, and the limit is 2 MiB',
  ],
] as const) {
  test(`${words} refuses a file that is too large for the heap`, () => {
    const pattern = `^2 .*cannot read ${refusal}\\. Pass fewer objects.*--max-old-space-size=`;
    assert.match(outcomeOf(words, 256), new RegExp(pattern, 's'));
  });
}

test('the heap that the refusal suggests is large enough', () => {
  const words = 'check -n shop app/large.yaml';
  const suggested = /--max-old-space-size=(\d+)/.exec(outcomeOf(words, 256))?.[1];
  assert.match(outcomeOf(words, Number(suggested)), /^0 /);
});

test('an endless input is refused', () => {
  assert.match(outcomeOf('inject --policy /dev/zero -f app', 256), /^2 .*larger than the limit/s);
});
