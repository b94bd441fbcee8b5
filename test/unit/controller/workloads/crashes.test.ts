/** A kubelet counts a restart only when it starts the container again, so `restartCount` is 1 after the second crash. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { API, aRunningWorkload } from '../../../support/rollouts/rollout-world.ts';

const run = { startedAt: '2020-01-01T00:00:00Z', finishedAt: '2020-01-01T00:01:00Z' };
const CRASHED = { terminated: { ...run, exitCode: 1, reason: 'Error' } };
const LOST = { terminated: { ...run, exitCode: 255, reason: 'Unknown' } };
const BACK_OFF = { waiting: { reason: 'CrashLoopBackOff' } };

for (const [when, restartCount, state, lastState, isHeldBack] of [
  ['the first crash', 0, CRASHED, {}, false],
  ['the first crash after a reboot', 1, CRASHED, LOST, false],
  ['the second crash', 1, CRASHED, CRASHED, true],
  ['the first CrashLoopBackOff', 1, BACK_OFF, CRASHED, true],
] as const) {
  test(`an undo at ${when} ${isHeldBack ? 'holds the version back' : 'keeps the version'}`, async () => {
    const { world, web, kv } = await aRunningWorkload({ replicas: 1 }, 5);
    kv.put(API, 'second');
    await world.advanceSeconds(130);
    const [crashed = assert.fail()] = web.pods;
    const podJson = web.podJson.bind(web);
    web.podJson = (pod) => {
      const json = podJson(pod);
      const status = { name: 'app', ready: false, restartCount, state, lastState };
      if (pod === crashed) json.status.containerStatuses = [status];
      return json;
    };
    Object.assign(crashed, { state: 'crashing', stateSince: world.clock.wallClock() });
    await world.advanceSeconds(3);
    web.undo();
    await world.advanceSeconds(30);
    assert.deepEqual(
      [...web.serving(), ...world.conditions()],
      isHeldBack ? ['first', 'outdated held-back'] : ['second', 'current'],
    );
  });
}
