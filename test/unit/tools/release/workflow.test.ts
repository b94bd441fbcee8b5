import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';

const { jobs } = parse(readFileSync('.github/workflows/release.yml', 'utf8'));

test('a release is published only after the nightly tests have passed', () => {
  assert.equal(jobs.tests.uses, './.github/workflows/nightly.yml');
  assert.ok(jobs.publish.needs.includes('tests'));
  // With a condition such as always(), the job would run after a failure too.
  assert.equal(jobs.publish.if, undefined);
});

test('a private repository, where GitHub may refuse to sign, does so only on request', () => {
  const steps: { uses?: string; if?: string }[] = jobs.publish.steps;
  const [step, ...others] = steps.filter((one) => one.if !== undefined);
  assert.match(step?.uses ?? '', /^actions\/attest@/);
  assert.match(step?.if ?? '', /!github\.event\.repository\.private \|\| vars\.SIGN_RELEASES/);
  assert.deepEqual(others, []);
});
