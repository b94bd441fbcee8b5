import assert from 'node:assert/strict';
import { test } from 'node:test';
import { REPORTS_PER_SECOND, WRITES_PER_SECOND } from '../../../../src/shared/kube/events/rates.ts';

test('all reporters together leave the recorder capacity for other Events', () => {
  const sum = Object.values(REPORTS_PER_SECOND).reduce((total, rate) => total + rate, 0);
  assert.ok(sum < WRITES_PER_SECOND, `the reporters send ${sum} Events a second`);
});
