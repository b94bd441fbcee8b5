import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RunningContainer } from '../../../../src/shared/kube/init-facts.ts';
import { PUSH_DEADLINE_MS } from '../../../../src/shared/wire/push-answer.ts';
import { answered, leading, minted, Rig, WEB } from '../../../support/delivery/rig.ts';

test('S4 two pods with the same name in two namespaces are served separately', async () => {
  const other = WEB.inNamespace('bank').at('10.0.0.2');
  const rig = await leading([WEB, other]);
  await rig.exchanges(WEB);
  await rig.exchanges(other);
  await rig.sees(WEB.ended(0), other.ended(0));
  const delivered = rig.reports('delivered').map(({ pod }) => pod.uid);
  assert.deepEqual(delivered, [WEB.uid, other.uid]);
});

test('S4 a pod that was deleted and created again is another pod, even with the same address', async () => {
  const rig = await answered('exchanged');
  const again = WEB.recreated();
  await rig.sees(again);
  assert.equal(rig.first('mint', again).pod.uid, again.uid);
  await rig.loses(WEB);
  await rig.exchanges(again);
  await rig.sees(again.ended(0));
  assert.deepEqual(
    rig.reports('delivered').map(({ pod }) => pod.uid),
    [again.uid],
  );
});

test('S5 pods that need no credential are ignored, and mistakes are reported', async () => {
  const rig = await leading();
  await rig.sees(
    WEB.named('no-ip').at(),
    WEB.named('deleting').deleting(),
    WEB.named('no-annotation').asking(undefined).naming(undefined).withoutContainer(),
    WEB.named('typo').withoutContainer(),
    WEB.named('half').asking(undefined),
    WEB.named('early').waiting(),
  );
  assert.deepEqual(rig.asked('mint'), []);
  const ineligible = rig.reports('ineligible').map(({ pod, reason }) => `${pod.name}: ${reason}`);
  assert.deepEqual(ineligible, [
    'no-ip: no-ip',
    'typo: init-container-absent',
    'half: no-approle-annotation',
    'early: init-container-not-running',
  ]);
});

test('S5 the reason why a pod is not eligible is reported once, and again when it changes', async () => {
  const rig = await leading();
  await rig.sees(WEB.asking('../x'), WEB.asking('../x').inPhase('Running'), WEB.asking('../y'));
  assert.deepEqual(
    rig.reports('ineligible').map(({ detail }) => detail),
    ['../x', '../y'],
  );
});

test('S6 a pod that loses its address, or is deleted, while it waits to be pushed to gets no push', async () => {
  for (const change of [WEB.deleting(), WEB.at()]) {
    const rig = await minted();
    await rig.refuses(WEB);
    await rig.sees(change);
    await rig.advance(60_000);
    assert.deepEqual(rig.underway(), []);
    assert.deepEqual(rig.destroyed(), ['accessor-1']);
  }
});

test('S6 a pod whose address changes gets a new token at the new address', async () => {
  const moved = WEB.at('10.0.0.99');
  const rig = await minted();
  await rig.refuses(WEB);
  await rig.sees(moved);
  await rig.mints(moved);
  assert.equal(rig.first('push', moved).ip, '10.0.0.99');
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
});

test('S6 a push in flight to a former address of a pod is aborted', async () => {
  const rig = await minted();
  await rig.sees(WEB.deleting());
  assert.deepEqual(rig.open('push'), []);
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
});

test('S8 an init container that runs again beside its running app is served like a first start', async () => {
  const rig = await answered('exchanged');
  await rig.sees(WEB.ended(0), WEB.ended(0).inPhase('Running'));
  assert.deepEqual(rig.remembered(), []);
  const again = WEB.inPhase('Running').restarted(0);
  await rig.sees(again);
  await rig.exchanges(again);
  await rig.sees(again.ended(0));
  assert.equal(rig.reports('delivered').length, 2);
});

test('S8 a native sidecar is served until it is started, and asks again by a new start', async () => {
  const sidecar = WEB.asSidecar(false);
  const rig = await leading([sidecar]);
  await rig.exchanges(sidecar);
  await rig.sees(sidecar.asSidecar(true));
  assert.equal(rig.reports('delivered').length, 1);
  assert.deepEqual(rig.remembered(), []);
  const again = sidecar.inPhase('Running').restarted(1).asSidecar(false);
  await rig.sees(again);
  assert.deepEqual(rig.underway(again), ['mint']);
});

test('S3 pods that have their credential need no memory, however many there are', async () => {
  const rig = await leading();
  const names = Array.from({ length: 1_000 }, (_, index) => `web-${index}`);
  await rig.sees(...names.map((name) => WEB.named(name).ended(0).inPhase('Running')));
  assert.deepEqual(rig.remembered(), []);
});

test('S12 a sidecar whose kubelet was restarted is asked, and gets no second credential', async () => {
  const forgotten = WEB.inPhase('Running').afterKubeletRestart(false);
  const rig = await leading([forgotten]);
  await rig.ends('probe', { kind: 'ready' });
  await rig.sees(forgotten.asSidecar(true));
  await rig.advance(60_000);
  assert.deepEqual([rig.asked('mint'), rig.reported], [[], []]);
  assert.deepEqual(rig.remembered(), []);
});

test('S8 a sidecar that was restarted beside its app is asked, and gets another credential', async () => {
  const again = WEB.inPhase('Running').restarted(3).afterKubeletRestart(false);
  const rig = await leading([again]);
  await rig.ends('probe', { kind: 'listening' });
  await rig.exchanges(again);
  await rig.sees(again.asSidecar(true));
  assert.equal(rig.reports('delivered').length, 1);
});

for (const started of [WEB.asSidecar(true), WEB.afterKubeletRestart(true)]) {
  const { isStartDoubtful } = started.facts().initState as RunningContainer;
  const status = `started${isStartDoubtful ? ', but not ready' : ''}`;
  test(`S12 a sidecar that waits is served, though a kubelet that was restarted calls it ${status}`, async () => {
    const rig = await leading([WEB.asSidecar(false)]);
    await rig.mints(WEB);
    await rig.sees(started);
    assert.deepEqual([rig.abortedPushes(), rig.reports('delivered')], [[], []]);
    await rig.answers(started, 'exchanged');
    assert.equal(rig.reports('delivered').length, 1);
    assert.deepEqual(rig.remembered(), []);
  });
}

test('S12 a new leader asks a sidecar that is started and not ready, and serves it if it waits', async () => {
  const early = WEB.afterKubeletRestart(true);
  const rig = new Rig();
  await rig.sees(early);
  await rig.leads();
  await rig.ends('probe', { kind: 'listening' });
  await rig.exchanges(early);
  assert.equal(rig.reports('delivered').length, 1);
});

test('S12 a pod is served once for each start: not again while that one runs, and again after it restarts', async () => {
  const rig = await answered('exchanged');
  await rig.sees(WEB, WEB, WEB);
  await rig.lists(WEB);
  await rig.advance(29_000);
  assert.equal(rig.asked('mint').length, 1);
  await rig.sees(WEB.restarted(1));
  assert.equal(rig.asked('mint').length, 2);
});

test("S12 a status that gains the container's id later is about the same start", async () => {
  const rig = await leading([WEB.runningWithoutId()]);
  await rig.exchanges(WEB);
  await rig.sees(WEB, WEB.ended(0));
  assert.equal(rig.asked('mint').length, 1);
  assert.equal(rig.reports('delivered').length, 1);
});

test('S12 the next start shows the end of one whose end was missed', async () => {
  const rig = await leading([WEB.runningWithoutId(), WEB]);
  await rig.exchanges(WEB);
  await rig.sees(WEB.restarted(0).inPhase('Running'));
  assert.equal(rig.reports('delivered').length, 1);
  assert.deepEqual(rig.underway(WEB), ['mint']);
});

test('S12 a start that fails is reported with its exit code, once, and its secret_id destroyed in time', async () => {
  const rig = await answered('exchanged');
  await rig.sees(WEB.ended(3), WEB.ended(3), WEB.restarted(3));
  assert.deepEqual(
    rig.reports('not-finished').map(({ exitCode }) => exitCode),
    [3],
  );
  assert.deepEqual(rig.destroyed(), []);
  await rig.advance(60_000 + PUSH_DEADLINE_MS);
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
});

test('S2 a pod that is missing from a complete list is gone; the others are served once', async () => {
  const [gone, stays] = [WEB.named('gone').at('10.0.0.7'), WEB];
  const rig = await leading([gone, stays]);
  await rig.mints(gone);
  await rig.exchanges(stays);
  await rig.lists(stays);
  assert.equal([...rig.controller.waitingPods()].length, 1);
  await rig.sees(stays.ended(0));
  assert.equal(rig.asked('mint').length, 2);
  assert.equal(rig.reports('delivered').length, 1);
});

test('S2 an incomplete list drops no pods', async () => {
  const rig = await leading([WEB]);
  await rig.watchSays({ kind: 'sync-started' });
  await rig.lists(WEB);
  assert.equal([...rig.controller.waitingPods()].length, 1);
});

test('S3 a served pod leaves no state behind', async () => {
  const rig = await answered('exchanged');
  await rig.sees(WEB.ended(0));
  assert.deepEqual(rig.remembered(), []);
  await rig.advance(60_000);
  assert.equal(rig.clock.nextWake(), undefined);
});

const FAILED = WEB.ended(1).saying('secret-denied', 'the policy needs …');

test('a failure that the init container explains is reported once for each start, with its message', async () => {
  const rig = await leading([WEB, FAILED, FAILED, FAILED.waiting(), FAILED]);
  const [report, ...others] = rig.reports('init-failed');
  assert.equal(others.length, 0);
  assert.deepEqual(
    [report?.failure.reason, report?.failure.text, report?.isReported],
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

test('a failure that the answer to the push has already explained is marked as reported', async () => {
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
