import assert from 'node:assert/strict';
import { test } from 'node:test';
import { every } from '../../../../src/shared/base/clock.ts';
import { OpenRequests } from '../../../../src/shared/kube/api/open-requests.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

function start() {
  const clock = virtualClock();
  const requests = new OpenRequests(clock);
  const fail = () => requests.suspectSilentSince(clock.now() - 1_000);
  /** Sends a request whose answer takes `ms`. Returns the seconds after which it was ended, if it was. */
  const attempt = (ms: number, name = 'list pods'): number | undefined => {
    const sentAt = clock.now();
    let endedAfter: number | undefined;
    using _ = requests.add(name, () => {
      endedAfter = (clock.now() - sentAt) / 1_000;
    });
    while (endedAfter === undefined && clock.now() < sentAt + ms) clock.advance(1_000);
    return endedAfter;
  };
  /** A request fails each second. */
  const overload = () => every(clock, 1_000, fail);
  return { clock, requests, fail, attempt, overload };
}

for (const [seconds, attempts] of [
  [12, [7, undefined, undefined, undefined]],
  [59, [7, 20, undefined, undefined]],
] as const) {
  test(`S7 while other requests keep failing, lists of ${seconds} s soon get the time that they need`, () => {
    const { attempt, overload } = start();
    using _ = overload();
    assert.deepEqual(
      attempts.map(() => attempt(seconds * 1_000)),
      attempts,
    );
  });
}

test('S7 a dead connection is given up quickly for other requests, and again after two calm minutes', () => {
  const { clock, attempt, overload } = start();
  using _ = overload();
  assert.deepEqual([attempt(60_000), attempt(60_000, 'list nodes')], [7, 7]);
  clock.advance(120_000);
  assert.equal(attempt(60_000), 7);
});

test('S7 a repeat on a dead connection ends after its grace, even if no further request fails', () => {
  const { clock, attempt, fail } = start();
  for (const at of [7_000, 14_000]) clock.callAt(at, fail);
  assert.deepEqual([attempt(60_000), attempt(60_000)], [7, 20]);
});

test('S7 during an overload, a quiet watch is resumed once a minute, unless it has events', () => {
  const { clock, requests, overload } = start();
  const failing = overload();
  const endedAt: number[] = [];
  const watch = () => {
    const open = requests.add('watch pods', () => {
      endedAt.push(clock.now() / 1_000);
      current = watch();
    });
    open.heard(0);
    return open;
  };
  let current = watch();
  clock.advance(200_000);
  const events = every(clock, 50_000, () => current.heard(0));
  clock.advance(100_000);
  assert.deepEqual(endedAt, [2, 17, 77, 137, 197]);
  for (const running of [failing, events, current]) running[Symbol.dispose]();
  assert.equal(clock.nextWake(), undefined);
});
