import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { affectedTests, modulesOf } from '../../../tools/unit-tests/affected-tests.ts';
import { groupsOf } from '../../../tools/unit-tests/groups.ts';
import { execute } from '../../support/execute.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

function project(files: Record<string, string>) {
  const folder = new ScratchFolder('unit-tests');
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(folder.file(name)), { recursive: true });
    folder.write(name, text);
  }
  return { path: folder.path, [Symbol.dispose]: () => folder.remove() };
}

test('a change affects the tests that load or read the file, however indirectly', async () => {
  using folder = project({
    'src/low.ts': 'export const low = 1; export type Low = number;',
    'src/high.ts': "export { low } from './low.ts';",
    'src/lazy.ts': "export const load = () => import('./high.ts');",
    'src/shell/join.ts': "import 'node:fs';",
    'test/chart.ts': "import 'node:fs'; export const CHART = '../deploy/chart';",
    'test/high.test.ts': "import '../src/high.ts';",
    'test/lazy.test.ts': "import '../src/lazy.ts';",
    'test/type.test.ts': "import type { Low } from '../src/low.ts';",
    'test/chart.test.ts': "import './chart.ts';",
    'test/shell.test.ts': "import '../src/shell/join.ts';",
  });
  const tests = ['high', 'lazy', 'type', 'chart', 'shell'].map((name) => `test/${name}.test.ts`);
  const modules = await modulesOf(folder.path, tests);
  const affectedBy = (file: string) => affectedTests(tests, modules, [file]);
  assert.deepEqual(affectedBy('src/low.ts'), ['test/high.test.ts', 'test/lazy.test.ts']);
  assert.deepEqual(affectedBy('test/type.test.ts'), ['test/type.test.ts']);
  assert.deepEqual(affectedBy('deploy/chart/values.yaml'), ['test/chart.test.ts']);
  assert.deepEqual(affectedBy('src/shell/login.sh'), ['test/shell.test.ts']);
  assert.deepEqual(affectedBy('notes (old).txt'), []);
});

test('with a limit, the tests nearest to a change are chosen, and always those that import it', () => {
  const importing = (...imports: string[]) => ({ imports, text: '' });
  const modules = new Map([
    ['far.test.ts', importing('top.ts')],
    ['near.test.ts', importing('top.ts', 'middle.ts')],
    ['own.test.ts', importing('low.ts')],
    ['second.test.ts', importing('low.ts')],
    ['top.ts', importing('middle.ts')],
    ['middle.ts', importing('low.ts')],
  ]);
  const tests = [...modules.keys()].filter((name) => name.endsWith('.test.ts'));
  const chosen = (limit: number) => affectedTests(tests, modules, ['low.ts'], limit);
  assert.deepEqual(chosen(4), tests);
  assert.deepEqual(chosen(3), ['near.test.ts', 'own.test.ts', 'second.test.ts']);
  assert.deepEqual(chosen(1), ['own.test.ts', 'second.test.ts']);
});

test('each file is in exactly one group', () => {
  const files = Array.from({ length: 50 }, (_, at) => `test/unit/part-${at % 3}/${at}.test.ts`);
  const groups = groupsOf(files);
  assert.ok(groups.length > 3 && groups.length < 10);
  assert.deepEqual(groups.flat().sort(), files.toSorted());
});

const MAIN = join(import.meta.dirname, '../../../tools/unit-tests/main.ts');
const testing = (body: string) => `import { test } from 'node:test'; test('it', () => ${body});`;

/** Runs a test that passes and this file, which share a process. */
async function run(second: string) {
  using folder = project({
    'package.json': '{ "type": "module" }',
    'test/unit/one.test.ts': testing('{}'),
    'test/unit/two.test.ts': second,
  });
  return await execute(process.execPath, [MAIN], { cwd: folder.path, env: {} });
}

test("a file that awaits something as it loads is not cleaned up when another file's tests end", async () => {
  const { stdout } = await run(`
    import assert from 'node:assert/strict';
    import { readFile } from 'node:fs/promises';
    import { after } from 'node:test';
    let isCleanedUp = false;
    after(() => { isCleanedUp = true; });
    for (let turn = 0; turn < 100; turn += 1) await readFile('package.json');
    ${testing('assert.equal(isCleanedUp, false)')}`);
  assert.match(stdout, /\bpass 2\b/);
});

test('a test that fails, or a file that cannot be loaded, fails the run', async () => {
  assert.match((await run(testing('{}'))).stdout, /\bpass 2\b/);
  await assert.rejects(run(testing('{ throw 1; }')), { stdout: /\bfail 1\b/ });
  await assert.rejects(run('throw new Error("broken");'), { stdout: /Error: broken/ });
});
