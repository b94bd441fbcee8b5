import assert from 'node:assert/strict';
import { test } from 'node:test';
import { droppedValues } from '../../../../src/cli/apply/review.ts';
import type { Situation } from '../../../../src/cli/common/configure/situation.ts';
import { parseValues } from '../../../../src/cli/common/configure/values-files.ts';

test('a value in a document that Helm does not read counts as dropped', () => {
  const text = 'logLevel: debug\n---\nreplicas: 5\n';
  const situation = { plan: {}, files: { own: { text, values: parseValues(text) } } } as Situation;
  const current = {
    number: 1,
    hasWorked: true,
    chart: '',
    values: { replicas: 7 },
    showValues: '',
  };
  const [objection] = droppedValues(situation, current, { logLevel: 'debug' });
  assert.match(objection?.lines.join('\n') ?? '', /^ {2}replicas\n.*first document/m);
  assert.deepEqual(droppedValues(situation, current, { logLevel: 'debug', replicas: 5 }), []);
});

test('a release of 2.0.0 loses nothing with its upgradeCheck, unless the check was disabled by hand', () => {
  const situation = { plan: {}, files: {} } as Situation;
  const objectionsTo = (enabled: boolean) => {
    const values = { upgradeCheck: { enabled } };
    const current = { number: 1, hasWorked: true, chart: '', values, showValues: '' };
    return droppedValues(situation, current, {}).length;
  };
  assert.deepEqual([objectionsTo(true), objectionsTo(false)], [0, 1]);
});
