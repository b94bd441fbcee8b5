import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { IS_BRIEF } from '../brief.ts';

/** A rule that is left out on purpose, by replacing a part of a source file. */
export interface PlantedFault {
  /** The path from the project's folder, such as `src/controller/raft/gossip/core/membership.ts`. */
  readonly file: string;
  readonly from: string;
  readonly to: string;
}

/** A fault may cause an endless loop. */
const MAX_MS = 300_000;
const MAX_MEGABYTES = 512;

/** Variables of the outer tests that must not reach the inner ones. */
const ALONE = {
  UPDATE_SNAPSHOTS: undefined,
  SEED: undefined,
  FIRST_SEED: undefined,
  NODE_TEST_CONTEXT: undefined,
};

const PLANT = new URL('plant.ts', import.meta.url).href;
const UNTRACKED = new URL('../untracked-promises.ts', import.meta.url).href;

/**
 * Runs the tests of a file with the fault planted, in a separate process. One of their assertions must fail:
 * otherwise the tests do not prove the rule. A brief run checks only that the fault still fits the code.
 */
export function assertShown(
  fault: PlantedFault,
  tests: URL,
  environment: Readonly<Record<string, string>> = {},
): void {
  const source = readFileSync(new URL(`../../../${fault.file}`, import.meta.url), 'utf8');
  assert.equal(source.split(fault.from).length, 2, `${fault.from} is not in ${fault.file} once`);
  if (IS_BRIEF) return;
  const planted = { ...environment, PLANTED_FAULT: JSON.stringify(fault) };
  const { stdout, status } = run(['--import', PLANT, fileURLToPath(tests)], planted);
  assert.equal(status, 1, stdout);
  assert.match(stdout, /ERR_ASSERTION/);
}

/** Tests that a file below `test` notices each fault. Their titles continue "… notices code that". */
export function noticedBy(
  name: string,
  environment: Readonly<Record<string, string>>,
  faults: readonly (PlantedFault & { readonly title: string })[],
): void {
  const tests = new URL(`../../${name}.test.ts`, import.meta.url);
  // Otherwise it would seem to notice every fault.
  test(`${name} passes without a fault`, { skip: IS_BRIEF }, () => {
    const { stdout, status } = run([fileURLToPath(tests)], environment);
    assert.equal(status, 0, stdout);
  });
  for (const fault of faults) {
    test(`${name} notices code that ${fault.title}`, () => assertShown(fault, tests, environment));
  }
}

function run(args: readonly string[], environment: Readonly<Record<string, string>>) {
  const limit = `--max-old-space-size=${MAX_MEGABYTES}`;
  const env = { ...process.env, ...ALONE, ...environment };
  const options = { env, encoding: 'utf8', timeout: MAX_MS } as const;
  return spawnSync(process.execPath, [limit, '--import', UNTRACKED, ...args], options);
}
