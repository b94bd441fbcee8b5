import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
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
  await assert.rejects(check('long'), { stderr: /chromium.*micromamba/s });
  assert.equal(/qemu/.test(await check('qemu').then(() => '', String)), process.arch === 'x64');
  for (const [target, level] of Object.entries({ test: 'test', ci: 'ci', 'test-long': 'long' })) {
    const { stdout } = await execute('make', ['--dry-run', target], { cwd: ROOT, env });
    assert.ok(stdout.startsWith(`tools/preflight ${level}\n`), stdout);
  }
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
