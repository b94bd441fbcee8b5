import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { AdminSession } from '../../../../src/cli/common/caller/admin-session.ts';
import type { Caller } from '../../../../src/cli/common/caller/login.ts';
import { POOL_SIZE } from '../../../../src/cli/common/caller/pool.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

test("a session with cleanup's settings uses the whole pool, and no more", async () => {
  const caller: Pick<Caller, 'clock'> = { clock: virtualClock() };
  const session = new AdminSession(caller as Caller, assert.fail);
  let [running, most] = [0, 0];
  await session.forEach('reading', Array.from({ length: 3 * POOL_SIZE }), async () => {
    running += 1;
    most = Math.max(most, running);
    await nextTurn();
    running -= 1;
  });
  assert.equal(most, POOL_SIZE);
});
