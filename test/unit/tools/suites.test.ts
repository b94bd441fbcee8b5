import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { type Goal, PARTS, plan, type Step } from '../../../tools/tests/plan.ts';
import { runSteps } from '../../../tools/tests/run.ts';
import { FEATURES, SUITES } from '../../../tools/tests/table.ts';
import { execute } from '../../support/execute.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

/** The commands that would run, one on each line. */
function linesFor(goal: Goal, env: Record<string, string> = {}): string[] {
  return plan(goal, env)
    .flatMap(({ commands }) => commands)
    .map(({ words, env: own = {} }) =>
      [...Object.entries(own).map((one) => one.join('=')), ...words].join(' '),
    );
}

test('each test file runs in make ci or in a part of the long tests', () => {
  const words = (['test', 'ci', 'long'] as const)
    .flatMap((goal) => linesFor(goal))
    .flatMap((line) => line.split(' '));
  // The unit tests' runner finds its files by itself.
  const all = globSync('{test,e2e}/**/*.test.ts', { exclude: ['test/unit/**'] });
  const withoutRow = [...new Set(all).difference(new Set(words))];
  assert.deepEqual(
    withoutRow,
    [],
    `add a row to tools/tests/table.ts for ${withoutRow.join(', ')}`,
  );
});

test('each path in the table has a test', () => {
  const paths = SUITES.flatMap(({ tests = [] }) => tests);
  assert.deepEqual(
    paths.filter((path) =>
      globSync([path, `${path}/**`]).every((one) => !one.endsWith('.test.ts')),
    ),
    [],
  );
});

test('each part belongs to a feature', () => {
  assert.deepEqual(new Set(Object.values(FEATURES).flat()), new Set(PARTS));
});

test('make ci begins with make test, and runs no long test', () => {
  const lines = linesFor('ci');
  assert.match(String(lines[0]), /^make .* test$/);
  assert.doesNotMatch(lines.join('\n'), /\/long\/|smoke/);
});

test('FILES runs a test of any folder once, in the way that the folder needs', () => {
  const runners = {
    'test/unit/docs/links.test.ts': /^tools\/node --test .*untracked-promises/,
    'test/simulation/pins.test.ts': /^tools\/node --test .*untracked-promises/,
    'test/real/healing-guard.test.ts': /^GOGC=400 tools\/node .*--test-concurrency=3 /,
    'test/faults/raft/life.test.ts': /^ELECTION=raft tools\/in-own-network/,
    'e2e/headlines.test.ts': /^GOGC=400 ENGINE=buildah tools\/node e2e\/cluster\/main\.ts test /,
    'e2e/long/platforms/older-kubelet.test.ts': /KUBELET=\S+kubelet-1\.34/,
  };
  const lines = linesFor('test', { FILES: Object.keys(runners).join(' ') });
  for (const [file, runner] of Object.entries(runners)) {
    const runs = lines.filter((line) => line.includes(file));
    assert.equal(runs.length, 1, file);
    assert.match(String(runs[0]), runner);
  }
});

test('a fault test runs under both elections, unless one is chosen', () => {
  const elections = (env: Record<string, string>) =>
    linesFor('test', { FILES: 'test/faults/storms.test.ts', ...env })
      .join('\n')
      .match(/(?<=ELECTION=)\w+/g);
  assert.deepEqual(elections({}), ['lease', 'raft']);
  assert.deepEqual(elections({ ELECTION: 'raft' }), ['raft']);
});

test("a user's own cluster needs no servers", () => {
  const lines = linesFor('test', { FILES: 'e2e/long/neighbours', E2E_KUBECONFIG: 'config' });
  assert.doesNotMatch(lines.join('\n'), /obtain|RUNC|buildah/);
});

test('a feature runs its parts, except for those in WITHOUT', () => {
  const names = plan('long', { FEATURE: 'rollouts', WITHOUT: 'gitops-apps test' }).map(
    ({ name }) => name,
  );
  assert.deepEqual(names, ['rollouts: e2e/long/rollouts', 'rotation: e2e/long/rotation']);
});

test('QEMU is looked for first, and only if a part needs it', () => {
  assert.equal(linesFor('long', { PART: 'raft images' })[0], 'tools/preflight qemu');
  assert.doesNotMatch(linesFor('long', { PART: 'raft' }).join(), /qemu/);
});

test('a mistyped name is refused', () => {
  assert.throws(() => plan('long', { PART: 'gitop' }), /no part gitop, only .*\bgitops\b/);
  assert.throws(
    () => plan('long', { FEATURE: 'rollout' }),
    /no feature rollout, only .*\brollouts\b/,
  );
  assert.throws(() => plan('long', { WITHOUT: 'rotatoin' }), /no part or folder/);
  assert.throws(() => plan('ci', { FILES: 'test/unit' }), /use make test FILES/);
  assert.throws(() => plan('test', { FILES: 'test/unit/nothing' }), /found no test at/);
});

const step = (name: string, script: string, isBackground = false): Step => ({
  name,
  commands: [{ words: ['sh', '-c', script] }],
  isBackground,
});

/** Returns whether the steps have passed, followed by the output. */
async function run(steps: Step[], keepsGoing = false): Promise<string> {
  let output = '';
  const print = (text: string) => {
    output += text;
  };
  return `${await runSteps(steps, { keepsGoing, print })} ${output}`;
}

test('the steps stop at the first failure, unless they keep going, and list their times', async () => {
  const steps = [step('good', 'true'), step('bad', 'false'), step('last', 'true')];
  assert.match(
    await run(steps),
    /^false .*\d:\d\d {2}good\n +\d:\d\d {2}bad FAILED\n +\d:\d\d {2}in all\n$/s,
  );
  assert.match(await run(steps, true), /^false .*bad FAILED\n +\d:\d\d {2}last\n/s);
});

test('a missing program fails only its own step', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  const missing = { name: 'missing', commands: [{ words: ['/nonexistent'] }] };
  assert.match(
    await run([missing, step('last', 'true')], true),
    /^false .*missing FAILED\n.*last\n/s,
  );
});

test('a step in the background runs beside the one before it, and either can fail both', async (t) => {
  const folder = new ScratchFolder('steps');
  t.after(() => folder.remove());
  const pipe = folder.file('pipe');
  await execute('mkfifo', [pipe]);
  const hears = step('hears', `cat '${pipe}'`, true);
  assert.match(await run([step('says', `echo hello > '${pipe}'`), hears]), /^true .*^hello$/ms);
  assert.match(await run([step('good', 'true'), step('bad', 'false', true)]), /^false /);
  assert.match(await run([step('bad', 'false'), hears]), /^false /);
});
