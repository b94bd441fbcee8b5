import assert from 'node:assert/strict';
import { test } from 'node:test';
import { afterHelm } from '../../../../src/cli/apply/outcome.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import type { Finding } from '../../../../src/cli/common/findings/report.ts';
import { failed, findings } from '../../../support/chart/doctors-kubelet.ts';

const PLAN = { cluster: { name: 'prod', policyApi: 'v1' } } as SetupPlan;
const warning = (check: string) => ({ ...failed(check), result: 'warning' });

/** The exit code, and whether the output says "ready". */
function outcomeOf(others: object[], plan = PLAN) {
  const { code, lines } = afterHelm({ findings: findings(...others) as Finding[] }, plan);
  return [code, /\bready\b/.test(lines.join('\n'))];
}

test("an app's own error leaves the installation ready", () => {
  assert.deepEqual(outcomeOf([warning('pods.waiting')]), [0, true]);
});

test('a failure that a team could have caused is not "ready", but only one of the installation fails the run', () => {
  for (const check of ['pods.waiting', 'pods.tokens', 'writers', 'rollouts.workloads'])
    assert.deepEqual(outcomeOf([failed(check)]), [0, false], check);
  for (const check of ['pods', 'status', 'injection', 'vault.token'])
    assert.deepEqual(outcomeOf([failed(check)]), [1, false], check);
});

test('an overlap with another installation is not "ready", unless the controllers are moving', () => {
  const overlap = [warning('injection.overlap')];
  assert.deepEqual(outcomeOf(overlap), [0, false]);
  assert.deepEqual(outcomeOf(overlap, { ...PLAN, formerNamespaces: ['old'] }), [0, true]);
});

test('a problem of the cluster\'s writer is not "ready", unlike that of a team\'s VaultSecret', () => {
  assert.deepEqual(outcomeOf([warning('writers')]), [0, true]);
  assert.deepEqual(outcomeOf([{ ...warning('writers'), isOfClusterWriter: true }]), [0, false]);
});

test('without controllers, the output names what was not tried', () => {
  const { code, lines } = afterHelm(undefined, PLAN);
  assert.equal(code, 0);
  assert.match(lines.join('\n'), /without controllers.\nNot tried yet: that the controllers/);
});
