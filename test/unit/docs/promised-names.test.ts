import assert from 'node:assert/strict';
import { test } from 'node:test';
import { promisedNames, publicNames } from '../../../tools/docs/public-names.ts';

test('every key, flag, variable, metric, Event reason, log field, chart value and manifest that a version has offered still exists', () => {
  const promised = promisedNames();
  assert.ok(promised.length > 400);
  const today = publicNames();
  // A metric's line ends with its labels, and queries keep working if it gains another one.
  const hasGainedLabel = (name: string) =>
    name.startsWith('metric ') && today.values().some((one) => one.startsWith(`${name} `));
  assert.deepEqual(
    promised.filter((name) => !today.has(name) && !hasGainedLabel(name)),
    [],
  );
});

test("the public names include each command's flags, their short forms, and the flags of setup's scripts", () => {
  const today = publicNames();
  const samples = [
    'flag run --workload',
    'flag convert --add',
    'flag doctor pod -o',
    'script-flag setup --as-given',
    'script-flag remove --cluster-is-gone',
  ];
  assert.deepEqual(
    samples.filter((name) => !today.has(name)),
    [],
  );
});
