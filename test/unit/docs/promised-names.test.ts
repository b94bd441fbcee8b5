import assert from 'node:assert/strict';
import { test } from 'node:test';
import { promisedNames, publicNames } from '../../../tools/docs/public-names.ts';

test('every key, flag, variable, metric, Event reason, log field, chart value and manifest that a version has offered still exists', () => {
  const promised = promisedNames();
  assert.ok(promised.length > 400);
  const today = publicNames();
  assert.deepEqual(
    promised.filter((name) => !today.has(name)),
    [],
  );
});
