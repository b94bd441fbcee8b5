import assert from 'node:assert/strict';
import { test } from 'node:test';
import { droppedValues } from '../../../../src/cli/apply/review.ts';
import type { Situation } from '../../../../src/cli/common/configure/situation.ts';
import { parseValues } from '../../../../src/cli/common/configure/values-files.ts';

const PLAN = { cluster: { name: 'prod' }, vault: { addressForPods: 'https://vault' } };

/** The refusal of an upgrade from the first values to the second, in a directory without generated values. */
function refusalOf(before: string, after: string, { own = '', hasWorked = true } = {}): string {
  const situation = { plan: PLAN, files: { own: { text: own, values: parseValues(own) } } };
  const current = { number: 1, hasWorked, chart: '', values: parseValues(before), showValues: '' };
  const next = { values: parseValues(after), defaults: { upgradeCheck: { enabled: true } } };
  return droppedValues(situation as Situation, current, next)[0]?.lines.join('\n') ?? '';
}

test('a value in a document that Helm does not read counts as dropped', () => {
  const own = 'logLevel: debug\n---\nreplicas: 5\n';
  assert.match(
    refusalOf('replicas: 7', 'logLevel: debug', { own }),
    /^ {2}replicas\n.*first document/m,
  );
  assert.equal(refusalOf('replicas: 7', '{ logLevel: debug, replicas: 5 }', { own }), '');
});

test("nothing is lost with a value that is the chart's default", () => {
  assert.equal(refusalOf('upgradeCheck: { enabled: true }', ''), '');
  assert.match(refusalOf('upgradeCheck: { enabled: false }', ''), /upgradeCheck.enabled/);
});

test('database-roles can change in a fresh checkout', () => {
  const before = 'rollouts: { leaseMounts: [database] }';
  assert.equal(refusalOf(before, 'rollouts: { leaseMounts: [database, mysql] }'), '');
  assert.equal(refusalOf(before, ''), '');
});

test('a CA can be taken back after a first installation that has failed, but not after one that has worked', () => {
  const before = 'vault: { ca: { pem: wrong } }';
  assert.equal(refusalOf(before, '', { hasWorked: false }), '');
  assert.match(refusalOf(before, ''), /vault.ca.pem/);
});
