/** Settings and annotations take linear time, or are refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGoDuration } from '../../../src/shared/base/duration.ts';
import { compileGlob } from '../../../src/shared/base/pattern.ts';
import { labelSelector } from '../../../src/shared/config/schema/value-types.ts';
import { parseMountPath, readVaultAddress } from '../../../src/shared/wire/vault-address.ts';
import { atTheEnd } from '../../support/config/config-text.ts';
import { problemsOf } from '../../support/config/load.ts';
import { assertLinear, stretch } from '../../support/growth.ts';

test('a duration with many parts', () =>
  assertLinear('it', 17, (count) => parseGoDuration(`${'111s'.repeat(count)}x`)));

test('a label selector with many empty values', () =>
  assertLinear('it', 26, (count) => labelSelector.safeParse(`a in (${' ,'.repeat(count)}!)`)));

test('a glob with many stars', async () => {
  const { matches } = compileGlob('*a*a*a?*a*b');
  await assertLinear('it', 160, (length) => matches.test('a'.repeat(length)));
  assert.deepEqual(
    ['aaaxab', 'xaxaxaxxaxb', 'aaaab', 'aaaxabx'].map((name) => matches.test(name)),
    [true, true, false, false],
  );
});

test('paths and addresses with many slashes or letters', () =>
  assertLinear('it', 60_000, (length) => [
    parseMountPath(stretch(['a', '/', 'b'], length)),
    readVaultAddress(stretch(['https://a', '/', 'b'], length)),
    readVaultAddress(stretch(['https://a:', 'a', '/ '], length)),
  ]));

test('aliases expand a configuration to at most 16 MiB', () => {
  const problems = problemsOf(atTheEnd(`a: &a ${'x'.repeat(500_000)}\nb: [${'*a, '.repeat(40)}]`));
  assert.equal(problems.length, 1);
  assert.match(problems.join(), /aliases expand the configuration to more than 16 MiB/);
});
