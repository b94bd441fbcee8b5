/**
 * Runs the unit tests: `node OPTION ... tools/unit-tests/main.ts [FILE ...]`. Given files, it runs only the tests that a
 * change of them can affect, and with BRIEF=1 only the nearest of those. Node's options are passed on to the tests.
 */
import { spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { affectedTests, modulesOf } from './affected-tests.ts';
import { groupsOf } from './groups.ts';

/** A file takes about a second of CPU time, and hundreds of them load a shared module. */
const MAX_FILES_IF_BRIEF = 30;

const IS_BRIEF = process.env['BRIEF'] === '1';

const all = globSync('test/unit/**/*.test.ts').sort();
const changed = process.argv.slice(2);
const tests = changed.length === 0 ? all.filter(isDue) : await testsForChange();
console.log(`== unit tests: ${tests.length} of ${all.length} files`);
if (tests.length > 0) process.exitCode = run(tests);

function isDue(file: string): boolean {
  return !(IS_BRIEF && file.endsWith('.slow.test.ts'));
}

async function testsForChange(): Promise<string[]> {
  const modules = await modulesOf(process.cwd(), all);
  const affected = affectedTests(all, modules, changed);
  if (!IS_BRIEF) return affected;
  const nearest = affectedTests(all, modules, changed, MAX_FILES_IF_BRIEF);
  const leftOut = affected.length - nearest.length;
  if (leftOut > 0)
    console.log(`== left to make ci, or ALL=1: ${leftOut} files that are further from the change`);
  return nearest;
}

function run(files: readonly string[]): number {
  mkdirSync('.cache', { recursive: true });
  using folder = mkdtempDisposableSync('.cache/unit-');
  const entries = groupsOf(files).map((group) => {
    // A report names this file if the group fails to load.
    const entry = join(folder.path, `${group[0]?.replaceAll('/', '-')}-and-others.mjs`);
    writeFileSync(entry, entryFor(group));
    return entry;
  });
  const options = [...process.execArgv, '--test', `--test-concurrency=${availableParallelism()}`];
  return spawnSync(process.execPath, [...options, ...entries], { stdio: 'inherit' }).status ?? 1;
}

/**
 * Returns a module that loads all files before their first test starts. Node runs the top-level `after` hooks of every
 * file as soon as no test is left, which could otherwise be while one file still awaits something at its top level.
 */
function entryFor(group: readonly string[]): string {
  return `import { before } from 'node:test';
const loaded = Promise.withResolvers();
before(() => loaded.promise);
try {
${group.map((file) => `  await import('../../${file}');`).join('\n')}
} finally {
  loaded.resolve();
}
`;
}
