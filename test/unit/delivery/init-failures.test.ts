import assert from 'node:assert/strict';
import { test } from 'node:test';
import { answered, leading, Rig, WEB } from '../../support/delivery/rig.ts';

const FAILED = WEB.ended(1).saying('secret-denied', 'the policy needs …');

test('a failure that the init container explains is reported once for each start, with its words', async () => {
  const rig = await leading([WEB, FAILED, FAILED, FAILED.waiting(), FAILED]);
  const [report, ...others] = rig.reports('init-failed');
  assert.equal(others.length, 0);
  assert.deepEqual(
    [report?.reason, report?.detail, report?.isReported],
    ['secret-denied', 'the policy needs …', false],
  );
  assert.deepEqual(rig.reports('not-finished'), []);
  await rig.sees(WEB.restarted().ended(1).saying('secret-denied', 'the policy needs …'));
  assert.equal(rig.reports('init-failed').length, 2);
});

test('a failure that ended before the pod showed as running is reported, too', async () => {
  const rig = await leading([WEB.ended(2).saying('bad-settings', 'line 3')]);
  assert.equal(rig.reports('init-failed').length, 1);
});

test('what an answer to the push has said already is marked as told', async () => {
  const rig = await answered('write-failed', { tokenUsed: true });
  await rig.sees(FAILED);
  assert.deepEqual(
    rig.reports('init-failed').map(({ isReported }) => isReported),
    [true],
  );
});

test('only the leader reports failures, and a new leader those that still keep pods waiting', async () => {
  const rig = new Rig();
  await rig.sees(FAILED);
  assert.deepEqual(rig.reports('init-failed'), []);
  await rig.leads();
  assert.equal(rig.reports('init-failed').length, 1);
});
