import assert from 'node:assert/strict';
import { globSync } from 'node:fs';
import { test } from 'node:test';
import { PARTS, plan } from '../../../tools/tests/plan.ts';
import { FEATURES } from '../../../tools/tests/table.ts';

test('each test file runs in make ci or in a part of the long tests', () => {
  const words = (['test', 'ci', 'long'] as const)
    .flatMap((goal) => plan(goal, {}))
    .flatMap(({ commands }) => commands)
    .flatMap(({ words }) => words);
  // The unit tests' runner finds its files by itself.
  const all = globSync('{test,e2e}/**/*.test.ts', { exclude: ['test/unit/**'] });
  const withoutRow = [...new Set(all).difference(new Set(words))];
  assert.deepEqual(
    withoutRow,
    [],
    `add a row to tools/tests/table.ts for ${withoutRow.join(', ')}`,
  );
});

test('each part belongs to a feature', () => {
  assert.deepEqual(new Set(Object.values(FEATURES).flat()), new Set(PARTS));
});
