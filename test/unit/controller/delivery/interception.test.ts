import assert from 'node:assert/strict';
import { test } from 'node:test';
import { oldKubeletProblem } from '../../../../src/shared/wire/old-kubelet.ts';
import { answered, leading, minted, type Rig, WEB } from '../../../support/delivery/rig.ts';

function alarms(rig: Rig): string[] {
  return rig.reports('interception').map(({ certainty }) => certainty);
}

/** Answers of an init container that cannot have used the token. */
const UNUSED = ['bad-push', 'pin-mismatch', 'busy', 'done', 'token-gone'] as const;

for (const result of [...UNUSED, 'vault-unreachable'] as const) {
  test(`S23 after ${result} a token that is gone before it expires is a suspected interception`, async () => {
    const rig = await answered(result);
    await rig.ends('isGone', true);
    assert.deepEqual(alarms(rig), ['suspected']);
    assert.equal(rig.reports('interception')[0]?.accessor, 'accessor-1');
  });

  test(`S23 after ${result} a token that still exists was not intercepted, whatever the peer said`, async () => {
    const rig = await answered(result);
    await rig.ends('isGone', false);
    assert.deepEqual(alarms(rig), []);
  });
}

test('S23 an answer that cannot have used the token is not believed if it says so', async () => {
  for (const result of UNUSED) {
    const rig = await answered(result, { tokenUsed: true });
    await rig.ends('isGone', true);
    assert.deepEqual(alarms(rig), ['suspected'], result);
  }
});

test('S23 after a foreign answer a token that is gone is a suspected interception', async () => {
  const rig = await answered({ kind: 'foreign', status: 502, text: '' });
  await rig.ends('isGone', true);
  assert.deepEqual(alarms(rig), ['suspected']);
});

test('S23 after an unknown outcome a token that is gone is a possible interception', async () => {
  const rig = await minted();
  await rig.resets(WEB);
  await rig.ends('isGone', true);
  await rig.advance(10_000);
  assert.deepEqual(alarms(rig), ['possible']);
});

test('a pod that is deleted during its push is no possible interception', async () => {
  const terminating = (rig: Rig) => rig.sees(WEB.deleting());
  const gone = (rig: Rig) => rig.watchSays({ kind: 'gone', uid: WEB.uid });
  for (const deletes of [terminating, gone]) {
    const rig = await minted();
    await rig.resets(WEB);
    await deletes(rig);
    await rig.ends('isGone', true);
    await rig.advance(10_000);
    assert.deepEqual(alarms(rig), []);
  }
});

test('a container that runs out of memory before or after its answer is reported only for that', async () => {
  const silent = await minted();
  await silent.resets(WEB);
  await silent.ends('isGone', true);
  for (const rig of [silent, await answered('exchanged')]) {
    await rig.sees(WEB.ended(137).saying('out-of-memory', ''));
    await rig.advance(10_000);
    assert.deepEqual([alarms(rig), rig.reports('not-finished')], [[], []]);
    assert.equal(rig.reports('init-failed')[0]?.failure.reason, 'out-of-memory');
  }
});

test("a kill for memory explains only that start's token", async () => {
  const rig = await minted();
  const restarted = WEB.restarted(137).saying('out-of-memory', '');
  await rig.sees(restarted);
  await rig.exchanges(restarted);
  await rig.sees(restarted.ended(1));
  assert.deepEqual(alarms(rig), ['delivered-but-not-seen-to-finish']);
});

test('S23 a token that may have expired proves nothing', async () => {
  const late = await minted();
  await late.connects(WEB);
  await late.advance(55_000);
  await late.answers(WEB, 'token-gone');
  assert.deepEqual(late.asked('isGone'), []);
  const later = await minted();
  await later.connects(WEB);
  await later.advance(54_999);
  await later.answers(WEB, 'token-gone');
  await later.advance(1);
  await later.ends('isGone', true);
  assert.deepEqual(alarms(later), []);
});

test('S23 a short-lived token is judged with a margin of a quarter of its life', async () => {
  const rig = await minted({ ttlMs: 8_000 });
  await rig.advance(5_999);
  await rig.answers(WEB, 'token-gone');
  await rig.ends('isGone', true);
  assert.deepEqual(alarms(rig), ['suspected']);
});

test('S23 a token that was never sent is never suspected', async () => {
  const rig = await minted();
  await rig.refuses(WEB);
  assert.deepEqual(rig.asked('isGone'), []);
});

test('S23 an init container that answered exchanged and then fails is reported', async () => {
  const failed = await answered('exchanged');
  await failed.sees(WEB.ended(1));
  assert.deepEqual(alarms(failed), ['delivered-but-not-seen-to-finish']);
});

for (const [evidence, show] of Object.entries<(rig: Rig) => Promise<unknown>>({
  fails: (rig) => rig.sees(WEB.ended(1)),
  'takes a second credential': (rig) => rig.exchanges(WEB),
  'uses a second token, and fails': async (rig) => {
    await rig.mints(WEB);
    await rig.answers(WEB, 'write-failed', { tokenUsed: true });
    assert.equal(alarms(rig).length, 1);
    await rig.sees(WEB.ended(1));
  },
})) {
  test(`S23 an answer that stays unconfirmed is reported only when the init container ${evidence}`, async () => {
    const rig = await answered('exchanged');
    await rig.advance(30_000);
    await rig.ends('probe', { kind: 'listening' });
    await rig.advance(1_000);
    assert.deepEqual(alarms(rig), []);
    await show(rig);
    assert.deepEqual(
      rig.reports('interception').map(({ certainty, accessor }) => [certainty, accessor]),
      [['delivered-but-not-seen-to-finish', 'accessor-1']],
    );
  });
}

test('S23 a sidecar that answered exchanged and then refuses its old kubelet is not reported', async () => {
  const rig = await answered('exchanged');
  const problem = oldKubeletProblem('kube-probe/1.34', 'vault-env') ?? assert.fail();
  await rig.sees(WEB.withVariables().ended(1).saying('bad-settings', problem));
  assert.deepEqual(alarms(rig), []);
  assert.equal(rig.reports('init-failed')[0]?.failure.text, problem);
  const other = await answered('exchanged');
  await other.sees(WEB.ended(1).saying('bad-settings', 'TIMEOUT is no duration'));
  assert.deepEqual(alarms(other), ['delivered-but-not-seen-to-finish']);
});

test("S23 an init container that answered done, or is the original's, and then fails is not reported", async () => {
  for (const reply of ['done', { kind: 'taken' }] as const) {
    const rig = await answered(reply);
    await rig.sees(WEB.ended(1));
    assert.deepEqual(alarms(rig), []);
  }
});

test('S23 every suspected interception is reported, however many there are', async () => {
  const rig = await leading([WEB]);
  let pod = WEB;
  for (let n = 0; n < 25; n += 1) {
    await rig.mints(pod);
    await rig.answers(pod, 'token-gone');
    await rig.ends('isGone', true);
    pod = pod.restarted(1);
    await rig.sees(pod);
    await rig.advance(240_000);
  }
  assert.equal(alarms(rig).length, 25);
});
