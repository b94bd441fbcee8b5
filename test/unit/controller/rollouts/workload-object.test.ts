import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  isExempt,
  maxUnavailableOf,
  type Workload,
} from '../../../../src/controller/rollouts/workload-object.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';

const rolling = (rollingUpdate: object) => ({ strategy: { rollingUpdate } });
const updating = (rollingUpdate: object) => ({ updateStrategy: { rollingUpdate } });
const DEFAULTS = { maxUnavailable: '25%', maxSurge: '25%' };

for (const [kind, replicas, spec, expected] of [
  ['Deployment', 3, rolling(DEFAULTS), 0],
  ['Deployment', 4, rolling(DEFAULTS), 1],
  ['Deployment', 1, rolling({ maxUnavailable: 1, maxSurge: 1 }), 1],
  ['Deployment', 1, rolling({ maxUnavailable: '25%', maxSurge: 0 }), 1],
  ['Deployment', 3, { strategy: { type: 'Recreate' } }, 3],
  ['StatefulSet', 3, {}, 1],
  ['StatefulSet', 3, updating({ maxUnavailable: '10%' }), 1],
  ['StatefulSet', 5, updating({ maxUnavailable: '50%' }), 2],
  ['DaemonSet', 5, updating({ maxUnavailable: '50%' }), 3],
  ['DaemonSet', 5, updating({ maxUnavailable: 0, maxSurge: 1 }), 0],
  ['Rollout', 4, { strategy: { canary: {} } }, 1],
  ['Rollout', 4, { strategy: { canary: { trafficRouting: {} } } }, 0],
  ['Rollout', 4, { strategy: { blueGreen: {} } }, 0],
] as const) {
  test(`a ${kind} of ${replicas} with ${JSON.stringify(spec)} stops ${expected} pods first`, () => {
    assert.equal(maxUnavailableOf(kind, { spec: { replicas, ...spec } } as Workload), expected);
  });
}

test('any value of vault-keep-pods but "false" exempts a workload, also in its template', () => {
  for (const [value, expected] of Object.entries({
    true: true,
    ture: true,
    '': true,
    false: false,
  })) {
    const metadata = { annotations: { [ANNOTATION.keepPods]: value } };
    assert.deepEqual(
      [{ metadata }, { spec: { template: { metadata } } }].map(isExempt),
      [expected, expected],
      value,
    );
  }
  assert.equal(isExempt({}), false);
});
