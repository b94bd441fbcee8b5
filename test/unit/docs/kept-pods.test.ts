import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REMEDIES } from '../../../src/controller/disruption/holds.ts';
import { RULES } from '../../../src/controller/disruption/rules.ts';

test('the table of rules, and so the manual, names each reason to keep a pod', () => {
  assert.deepEqual(
    new Set(RULES.flatMap(({ reasons }) => reasons)),
    new Set(Object.keys(REMEDIES)),
  );
});
