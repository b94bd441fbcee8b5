import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { REMEDIES } from '../../../src/controller/workloads/decide/disruption/holds.ts';
import { sectionOf } from '../../support/docs/markdown.ts';

test('the manual has one remedy for each reason to keep a pod', () => {
  const page = readFileSync(new URL('../../../docs/reference/healing.md', import.meta.url), 'utf8');
  const firstCells = sectionOf(page, 'When a pod is kept').match(/^\| `[^|]*/gm) ?? [];
  const reasons = firstCells.join(' ').match(/[a-z-]+/g) ?? [];
  assert.deepEqual(reasons.toSorted(), Object.keys(REMEDIES).toSorted());
});
