import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forAnyHistory } from '../../support/delivery/history.ts';

test('S2 S6 S7 S9 S12 S15 no history breaks a rule, and every eligible pod is served once nothing fails', () =>
  forAnyHistory(1_000, async (history) => {
    assert.deepEqual(await history.recover(), []);
  }));

test('S3 S11 when all pods are gone, no state, no timer and no unused secret_id is left', () =>
  forAnyHistory(1_000, async (history) => {
    for (const pod of history.pods.values()) history.remove(pod);
    await history.endAllCalls();
    const { rig } = history;
    assert.deepEqual([rig.remembered(), history.leftOver()], [[], []]);
    assert.equal(rig.clock.nextWake(), undefined);
  }));

test('S41 a controller stops at any point, without a timer or an unsent token left', () =>
  forAnyHistory(400, async (history) => {
    const { rig } = history;
    await rig.stops();
    await history.endAllCalls();
    const unsent = history.leftOver().filter((token) => !rig.sent.has(token));
    assert.deepEqual([rig.isStopped, rig.clock.nextWake(), unsent], [true, undefined, []]);
  }));
