import assert from 'node:assert/strict';
import { IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { createLog } from '../../../src/base/logger.ts';
import { Restarts } from '../../../src/secrets/restarts.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { virtualClock } from '../../support/virtual-clock.ts';

const NEVER = Number.POSITIVE_INFINITY;

function rig(chance = 0.5) {
  const folder = new ScratchFolder('restarts');
  const clock = virtualClock();
  const parts = { clock, random: () => chance, log: createLog('error', clock, () => {}) };
  const app = { name: 'app', threshold: 3, probe: undefined };
  return {
    sidecar: () => new Restarts(parts, [app], folder.path),
    /** Probes every 10 s up to that second, and returns the seconds of the failures. */
    async failuresUntil(restarts: Restarts, second: number) {
      const failures = [];
      for (; clock.now() < second * 1_000; clock.advance(10_000)) {
        if (await restarts.probe('app', new IncomingMessage(new Socket())))
          failures.push(Math.round(clock.now() / 1_000));
      }
      return failures;
    },
  };
}

test('a change fails as many probes as a restart takes, at a random time within a minute', async () => {
  for (const [chance, failures] of [
    [0, [0, 10, 20]],
    [0.99, [60, 70, 80]],
  ] as const) {
    const { sidecar, failuresUntil } = rig(chance);
    const restarts = sidecar();
    restarts.schedule(NEVER);
    restarts.schedule(NEVER);
    assert.deepEqual(await failuresUntil(restarts, 2_000), failures);
  }
});

test('the next restart waits for 10 minutes, unless the old secret ends before', async () => {
  for (const [oldEndAt, first] of [
    [NEVER, 680],
    [400_000, 310],
    [90_000, 100],
  ] as const) {
    const { sidecar, failuresUntil } = rig();
    const restarts = sidecar();
    restarts.schedule(NEVER);
    assert.deepEqual(await failuresUntil(restarts, 100), [30, 40, 50]);
    restarts.schedule(oldEndAt);
    restarts.schedule(NEVER);
    assert.deepEqual(await failuresUntil(restarts, 2_000), [first, first + 10, first + 20]);
  }
});

test('a restarted sidecar restarts the app only if that was due, or if the secrets differ now', async () => {
  const { sidecar, failuresUntil } = rig();
  sidecar().schedule(NEVER);
  for (const [changed, second, failures] of [
    [false, 100, 3],
    [false, 200, 0],
    [true, 300, 3],
  ] as const) {
    const restarts = sidecar();
    restarts.resume(changed);
    assert.equal((await failuresUntil(restarts, second)).length, failures);
  }
});
