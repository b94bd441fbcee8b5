import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  aSidecarPod,
  FreshnessRig,
  ipOf,
  saying,
  sidecarPods,
} from '../../../support/freshness.ts';

const DENIED = saying('denied', 'db.json');

async function leadFor(rig: FreshnessRig, seconds: number, thenWaitSeconds: number) {
  const term = rig.leads();
  await rig.advanceSeconds(seconds);
  term.abort();
  await rig.advanceSeconds(thenWaitSeconds);
}

test('one stale sidecar of 1,000 is polled within 100 s, while 10 others start each second', async () => {
  const rig = new FreshnessRig(sidecarPods(1_000));
  rig.leads();
  await rig.advanceSeconds(100);
  rig.answer = (ip) => (ip === ipOf(999) ? DENIED : '{}');
  for (let number = 1_000; number < 2_000; number += 1) {
    rig.sees(aSidecarPod(number));
    if (number % 10 === 9) await rig.advanceSeconds(1);
  }
  await rig.advanceSeconds(1);
  assert.match(rig.events().join(), /^web-999 Warning VaultSecretStale/);
  assert.equal(new Set(rig.questions).size, 2_000);
});

for (const [when, awaySeconds] of [
  ['the term lapses every five minutes', 2],
  ['another controller leads in between', 300],
] as const) {
  test(`4,000 sidecars are polled in turn when ${when}`, async () => {
    const rig = new FreshnessRig(sidecarPods(4_000));
    await leadFor(rig, 300, awaySeconds);
    await leadFor(rig, 100, awaySeconds);
    assert.deepEqual([rig.questions.length, new Set(rig.questions).size], [4_000, 4_000]);
  });
}

test('a new leader starts at a random sidecar', async () => {
  const rig = new FreshnessRig(sidecarPods(100));
  rig.random = 0.7;
  await leadFor(rig, 10, 0);
  assert.deepEqual([rig.questions[0], new Set(rig.questions).size], [ipOf(70), 100]);
});

test('answers outlast a short lapse, but not a long one', async () => {
  const rig = new FreshnessRig(sidecarPods(2));
  rig.answer = (ip) => (ip === ipOf(0) ? DENIED : undefined);
  await leadFor(rig, 10, 2);
  const term = rig.leads();
  assert.deepEqual(await rig.samples(), [
    'with_stale_secrets{reason="denied",impact="at-risk"} 1',
    'unchecked 1',
  ]);
  term.abort();
  await rig.advanceSeconds(3_600);
  rig.leads();
  assert.deepEqual(await rig.samples(), ['unchecked 0']);
  assert.deepEqual(rig.oldestCheck(), { ageMs: 0, isOverdue: false });
});

test('a poll that the end of a term cuts off does not count', async () => {
  const rig = new FreshnessRig(sidecarPods(1));
  rig.answer = () => undefined;
  await leadFor(rig, 2, 10);
  rig.leads();
  assert.partialDeepStrictEqual(rig.findings(), { unchecked: 0, notYetPolled: 1 });
});

test('the schedule follows the pods that come and go between two terms', async () => {
  const rig = new FreshnessRig(sidecarPods(1));
  await leadFor(rig, 5, 2);
  rig.lists([aSidecarPod(1)]);
  rig.leads();
  await rig.advanceSeconds(10);
  assert.deepEqual(rig.questions, [ipOf(0), ipOf(1)]);
  assert.equal(rig.oldestCheck()?.ageMs, 9_000);
});

test('a long round is not overdue, unless the leader keeps less than half of its pace', async () => {
  const rig = new FreshnessRig(sidecarPods(3_000));
  assert.equal(rig.oldestCheck(), undefined);
  rig.leads();
  await rig.advanceSeconds(400);
  assert.deepEqual(rig.oldestCheck(), { ageMs: 299_000, isOverdue: false });
  for (let lapse = 0; lapse < 15; lapse += 1) await leadFor(rig, 10, 30);
  rig.leads();
  assert.deepEqual(rig.oldestCheck(), { ageMs: 749_000, isOverdue: true });
  await rig.advanceSeconds(300);
  assert.equal(rig.oldestCheck()?.isOverdue, false);
});
