import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { execute } from '../../support/execute.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const ROOT = join(import.meta.dirname, '../../..');
/** Without the flags and variables of a `make` that runs this test. */
const env = { PATH: process.env['PATH'] };

test('a release is published only after the nightly tests have passed', () => {
  const { jobs } = parse(readFileSync(join(ROOT, '.github/workflows/release.yml'), 'utf8'));
  assert.equal(jobs.tests.uses, './.github/workflows/nightly.yml');
  assert.ok(jobs.publish.needs.includes('tests'));
  // With a condition such as always(), the job would run after a failure too.
  assert.equal(jobs.publish.if, undefined);
});

test('a private repository, where GitHub may refuse to sign, does so only on request', () => {
  const { jobs } = parse(readFileSync(join(ROOT, '.github/workflows/release.yml'), 'utf8'));
  const steps: { uses?: string; if?: string }[] = jobs.publish.steps;
  const [step, ...others] = steps.filter((one) => one.if !== undefined);
  assert.match(step?.uses ?? '', /^actions\/attest@/);
  assert.match(step?.if ?? '', /!github\.event\.repository\.private \|\| vars\.SIGN_RELEASES/);
  assert.deepEqual(others, []);
});

test('timed steps stop at the first failure, fail with it, and list their times', async () => {
  const folder = new ScratchFolder('timed-make');
  folder.write('Makefile', 'good last:\n\t@true\nbad:\n\t@false\n');
  const steps = execute(join(ROOT, 'tools/timed-make'), ['good', 'bad', 'last'], {
    cwd: folder.path,
    env,
  });
  await assert.rejects(steps, {
    stdout: /\d:\d\d {2}make good\n +\d:\d\d {2}make bad FAILED\n +\d:\d\d {2}in all\n$/,
  });
});

test('with --keep-going, the steps after a failure run, and the whole still fails', async () => {
  const folder = new ScratchFolder('timed-make');
  folder.write('Makefile', 'last:\n\t@true\nbad:\n\t@false\n');
  const args = ['--keep-going', 'bad', 'last'];
  await assert.rejects(execute(join(ROOT, 'tools/timed-make'), args, { cwd: folder.path, env }), {
    stdout: /make bad FAILED\n +\d:\d\d {2}make last\n/,
  });
});

/** The commands that make would run. */
async function plan(...args: string[]): Promise<string> {
  return (await execute('make', ['--dry-run', ...args], { cwd: ROOT, env })).stdout;
}

test('each test file belongs to make ci or to a part of the long tests', async () => {
  const [, steps = ''] = /--keep-going (.*)/.exec(await plan('test-long')) ?? [];
  const words = (await plan('ci', ...steps.split(' '))).split(/[\s']+/);
  const planned = globSync(
    words.filter((word) => word.endsWith('.test.ts')),
    { cwd: ROOT },
  );
  // The unit tests' runner finds its files by itself.
  const all = globSync('{test,e2e}/**/*.test.ts', { cwd: ROOT, exclude: ['test/unit/**'] });
  assert.deepEqual(new Set(planned), new Set(all));
});

test('make test runs a test of any folder, in the way that the folder needs', async () => {
  const runners = {
    'test/unit/docs/links.test.ts': /--test-timeout=\d+ /,
    'test/simulation/pins.test.ts': /untracked-promises/,
    'test/real/healing-guard.test.ts': /--test-concurrency=3 /,
    'test/faults/raft/life.test.ts': /^ELECTION=raft tools\/in-own-network/,
    'e2e/headlines.test.ts': /e2e\/cluster\/main\.ts test /,
  };
  const planned = await plan('test', `FILES=${Object.keys(runners).join(' ')}`);
  for (const [file, runner] of Object.entries(runners)) {
    const lines = planned.replaceAll('\\\n', '').split('\n');
    const runs = lines.filter((line) => line.includes(file) && !line.includes('FILES='));
    assert.equal(runs.length, 1, file);
    assert.match(String(runs[0]), runner);
  }
});

test('a mistyped part is refused with the names of the parts', async () => {
  await assert.rejects(plan('test-long', 'PART=gitop'), /no part gitop, only .*\bgitops\b/);
});

test('the tests begin by naming all that the machine lacks', async () => {
  const folder = new ScratchFolder('preflight');
  const link = 'for name in uname grep id; do ln -s "$(command -v $name)" .; done';
  await execute('sh', ['-c', link], { cwd: folder.path });
  const OS_RELEASE = folder.write('os-release', 'VERSION_CODENAME=noble\n');
  const check = (level: string) =>
    execute(join(ROOT, 'tools/preflight'), level.split(' '), {
      env: { PATH: folder.path, OS_RELEASE },
    });
  await assert.rejects(check('test'), { stderr: /missing: openssl.*\nmissing: Python.*\n$/ });
  await assert.rejects(check('ci'), { stderr: /openssl.*Debian 12.*iproute2.*chromium/s });
  assert.match(await plan('test'), /^tools\/preflight test\n/);
  assert.match(await plan('ci'), /^tools\/preflight ci\n/);
  const asksForQemu = async (choice: string) => {
    const [, level = ''] = /^tools\/preflight (.*)/.exec(await plan('test-long', choice)) ?? [];
    return /qemu/.test(await check(level).then(() => '', String));
  };
  assert.equal(await asksForQemu('PART=raft images'), process.arch === 'x64');
  assert.equal(await asksForQemu('PART=raft'), false);
});

test('the report ends with the time of each file, or with the failures if there are any', async () => {
  const folder = new ScratchFolder('file-times');
  const file = (body: string) =>
    `import { test } from 'node:test'; test('one', () => { ${body} });`;
  folder.write('good1.test.mjs', file(''));
  folder.write('good2.test.mjs', file(''));
  folder.write('bad.test.mjs', file("throw new Error('as planned')"));
  const args = ['--test', `--test-reporter=${join(ROOT, 'tools/file-times.ts')}`];
  const run = (files: string) =>
    execute(process.execPath, [...args, files], { cwd: folder.path, env });
  assert.match(
    (await run('good*')).stdout,
    /\nseconds {2}file\n( +\d+ {2}good\d\.test\.mjs\n){2}$/,
  );
  await assert.rejects(run('*.mjs'), { stdout: /as planned(?!.*seconds {2}file)/s });
});

test('the targets of one step run at the same time, and each can fail the step', async (t) => {
  const folder = new ScratchFolder('timed-make');
  t.after(() => folder.remove());
  await execute('mkfifo', [folder.file('pipe')]);
  const rules = [
    'says:\n\t@echo hello > pipe',
    'hears:\n\t@cat pipe',
    'good:\n\t@true',
    'bad:\n\t@false',
  ];
  folder.write('Makefile', `${rules.join('\n')}\n`);
  const run = (step: string) =>
    execute(join(ROOT, 'tools/timed-make'), [step], { cwd: folder.path, env });
  assert.match((await run('says+good+hears')).stdout, /^hello$/m);
  await assert.rejects(run('good+good+bad'), { stdout: /FAILED/ });
  await assert.rejects(run('bad+good'), { stdout: /FAILED/ });
});
