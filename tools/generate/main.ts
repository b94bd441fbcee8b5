/**
 * `make generate`: rewrites the generated files, and then the snapshots of the tests. With --check, it writes
 * nothing, and fails if a generated file is out of date, or if the version is that of the last release. The
 * snapshots are checked by their own tests.
 */

import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { version } from '../../src/shared/base/version.ts';
import lastRelease from '../../test/support/former/former-version.json' with { type: 'json' };
import { pathOfObtained } from '../servers/cache.ts';
import { servers } from '../servers/table.ts';
import { GENERATORS } from './generators.ts';
import { regenerate } from './regenerate.ts';
import { reusedVersionProblem } from './version.ts';

const outdated = outdatedFiles();

if (process.argv.includes('--check')) {
  for (const path of outdated.keys()) console.error(`${path} is out of date: run 'make generate'`);
  const reused = reusedVersionProblem(version(), lastRelease.version);
  if (reused) console.error(reused);
  if (outdated.size > 0 || reused) process.exitCode = 1;
} else {
  for (const [path, text] of outdated) {
    writeFileSync(path, text);
    console.log(`rewrote ${path}`);
  }
  updateSnapshots('the rules of the election, Raft and gossip', 'test/unit/**/rules.test.ts');
  // Helm takes minutes to build, which a change of anything else should not have to wait for.
  if ([servers.helm, servers.kubectl].every((one) => pathOfObtained(one, process.env))) {
    const goldenTests = [
      '--test-name-pattern=golden file',
      'test/real/chart/{rendering,golden}.test.ts',
    ];
    updateSnapshots("the chart's golden files", ...goldenTests);
  } else {
    console.log(
      "skipped the chart's golden files: they need Helm and kubectl (run 'make servers', or set HELM and KUBECTL)",
    );
  }
}

/** A generator reports a mistake in its input with a plain Error, whose stack would only hide the message. */
function outdatedFiles(): Map<string, string> {
  try {
    return regenerate('.', GENERATORS);
  } catch (error) {
    if (!(error instanceof Error && error.constructor === Error)) throw error;
    console.error(error.message);
    process.exit(1);
  }
}

function updateSnapshots(what: string, ...tests: readonly string[]): void {
  const { status, stdout, stderr } = spawnSync(process.execPath, ['--test', ...tests], {
    env: { ...process.env, UPDATE_SNAPSHOTS: '1' },
    encoding: 'utf8',
  });
  if (status === 0) return console.log(`took new snapshots of ${what}`);
  console.error(`${stdout}${stderr}could not take new snapshots of ${what}`);
  process.exitCode = 1;
}
