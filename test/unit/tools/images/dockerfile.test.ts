import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { IMAGES } from '../../../../tools/images/programs.ts';

const ROOT = join(import.meta.dirname, '../../../..');
const dockerfile = readFileSync(join(ROOT, 'Dockerfile'), 'utf8');

/** The instructions of each stage by its name. A continued line counts as one. */
const stages = new Map(
  dockerfile
    .replaceAll('\\\n', ' ')
    .split(/^(?=FROM )/m)
    .slice(1)
    .map((text) => [/ AS (\S+)/.exec(text)?.[1] ?? '', text] as const),
);

for (const { name, target } of IMAGES) {
  const stage = stages.get(target) ?? '';
  const entrypoint = JSON.parse(/^ENTRYPOINT (.*)$/m.exec(stage)?.[1] ?? '[]') as string[];

  test(`the image ${name} starts its program with the flags of the program's first line`, () => {
    const [firstLine = ''] = readFileSync(join(ROOT, `src/bin/${name}.ts`), 'utf8').split('\n', 1);
    const flags = /\bnode\b(.*)$/.exec(firstLine)?.[1]?.trim().split(/\s+/).filter(Boolean) ?? [];
    const closed = '--disable-sigusr1'; // Otherwise Node opens its debugger on that signal.
    const wanted = ['/usr/bin/node', closed, ...flags];
    assert.deepEqual(entrypoint.slice(0, wanted.length), wanted);
    assert.equal(entrypoint.at(-1), `/app/${name}.mjs`);
  });

  test(`the image ${name} starts with any choice of CAs in NODE_OPTIONS`, () => {
    for (const option of ['--use-system-ca', '--use-bundled-ca', '--use-openssl-ca']) {
      const env = { NODE_OPTIONS: option };
      const args = [...entrypoint.slice(1, -1), '--eval', ''];
      const { status, stderr } = spawnSync(process.execPath, args, { env, encoding: 'utf8' });
      assert.deepEqual([status, stderr], [0, '']);
    }
  });
}

test('each program has an image, and each image a program', () => {
  for (const { name } of IMAGES) assert.ok(existsSync(join(ROOT, `src/bin/${name}.ts`)), name);
  const manifest = readFileSync(join(ROOT, 'package.json'), 'utf8');
  const { bin } = JSON.parse(manifest) as { bin: Record<string, string> };
  assert.deepEqual(IMAGES.map(({ name }) => name).sort(), Object.keys(bin).sort());
});
