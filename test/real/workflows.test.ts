import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { execute } from '../support/execute.ts';
import { findBinary } from '../support/real/process/binaries.ts';

const ROOT = join(import.meta.dirname, '../..');
const workflows = globSync('.github/workflows/*.yml', { cwd: ROOT });

test('actionlint finds nothing wrong with the workflows', async () => {
  assert.ok(workflows.length > 1);
  await execute(findBinary('actionlint'), workflows, { cwd: ROOT });
});

test('the workflows pin each action by its commit, and name its version', () => {
  const used = workflows.flatMap((file) =>
    readFileSync(join(ROOT, file), 'utf8').match(/\buses: (?!\.\/).*/g),
  );
  assert.ok(used.length > 0);
  assert.deepEqual(
    used.filter((one) => !/^uses: [\w-]+\/[\w/-]+@[0-9a-f]{40} # v\d+\.\d+\.\d+$/.test(one ?? '')),
    [],
  );
});

test('the release is built in the container that the release tests run in, as a privileged one', () => {
  const jobsOf = (name: string) =>
    parse(readFileSync(join(ROOT, '.github/workflows', name), 'utf8')).jobs;
  const { container } = jobsOf('release.yml').build;
  assert.equal(container?.image, jobsOf('in-debian.yml').tests.container.image);
  assert.match(container.options, /--privileged/);
});
