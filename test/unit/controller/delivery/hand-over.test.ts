import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventForReport } from '../../../../src/controller/delivery/reporters/event-reporter.ts';
import { manyPods } from '../../../support/delivery/pods.ts';
import { answered, leading, minted, Rig, WEB } from '../../../support/delivery/rig.ts';

const LOST = WEB.named('lost-1').at('10.0.0.9').withoutContainer();
const STARTING = WEB.named('new-1').at();

test('S42 a standby mints and pushes nothing, and serves pods at once when it becomes the leader', async () => {
  const rig = new Rig();
  await rig.sees(WEB);
  await rig.advance(3_600_000);
  assert.deepEqual([rig.underway(), rig.reported], [[], []]);
  await rig.leads();
  assert.deepEqual(rig.underway(WEB), ['mint']);
});

test('S42 a standby forgets pods that the leader has served, without a report', async () => {
  const rig = new Rig();
  await rig.sees(WEB, WEB.ended(0));
  assert.deepEqual(rig.remembered(), []);
  assert.deepEqual(rig.reports('delivered'), []);
});

test('S42 with 1,000 waiting pods, the first mints start as soon as the controller becomes the leader', async () => {
  const pods = manyPods(1_000, (n) =>
    WEB.named(`p-${n}`)
      .inNamespace(`ns-${n % 20}`)
      .asking(`role-${n % 40}`),
  );
  const rig = new Rig();
  await rig.lists(...pods);
  await rig.leads();
  assert.deepEqual([rig.open('mint').length, rig.reported], [32, []]);
});

test('S42 a standby reports nothing about pods that cannot be served, or that fail', async () => {
  const standby = new Rig();
  await standby.sees(LOST, WEB, WEB.ended(1), LOST.asking('../bad'));
  assert.deepEqual([standby.underway(), standby.reported], [[], []]);
});

test('S42 a new leader starts the first mints, then reports once why pods cannot be served', async () => {
  const standby: Rig = new Rig({ onReport: () => assert.ok(standby.asked('mint').length > 0) });
  await standby.sees(LOST, STARTING, WEB);
  await standby.leads();
  assert.deepEqual(
    standby.reports('ineligible').map(({ pod, reason }) => [pod.name, reason]),
    [['lost-1', 'init-container-absent']],
  );
  await standby.sees(LOST);
  assert.equal(standby.reports('ineligible').length, 1);
  await standby.losesLeadership();
  await standby.sees(LOST);
  await standby.leads();
  assert.equal(standby.reports('ineligible').length, 2, 'and again in a new term');
});

test('S42 in a new term each waiting pod is tried at once, and its reason is reported again', async () => {
  const rig = await leading([WEB]);
  for (let attempt = 0; attempt < 3; attempt += 1) {
    if (attempt > 0) await rig.advance(60_000);
    await rig.mints(WEB);
    await rig.answers(WEB, 'login-refused');
  }
  assert.deepEqual([rig.underway(WEB), rig.reports('waiting').length], [[], 1]);
  await rig.losesLeadership();
  await rig.leads();
  await rig.mints(WEB);
  await rig.answers(WEB, 'login-refused');
  assert.equal(rig.reports('waiting').length, 2);
});

test('S42 in a new term it is reported again that only a restart of the init container helps', async () => {
  const rig = await answered('write-failed');
  await rig.losesLeadership();
  await rig.leads();
  assert.equal(rig.reports('waiting').length, 2);
  assert.deepEqual(rig.underway(WEB), []);
});

test('S42 in a new term pods whose role Vault refuses get that reason again', async () => {
  const second = WEB.named('web-2').at('10.0.0.3');
  const rig = await leading([WEB]);
  await rig.mintFails(WEB, 'missing');
  await rig.losesLeadership();
  await rig.sees(second);
  await rig.leads();
  const told = rig.reports('waiting').map(({ pod, symptom }) => [pod.name, symptom.reason]);
  assert.deepEqual(told.slice(1), [
    ['web-1', 'role-missing'],
    ['web-2', 'role-missing'],
  ]);
});

test('S40 when a term ends unexpectedly, pushes that were sent are still waited for', async () => {
  const rig = await minted();
  await rig.connects(WEB);
  await rig.losesLeadership();
  await rig.answers(WEB, 'exchanged');
  await rig.sees(WEB.ended(0));
  assert.deepEqual([rig.reports('delivered').length, rig.destroyed()], [1, []]);
});

test('S23 S42 a suspected interception is reported even after the end of the term', async () => {
  const rig = await answered('exchanged');
  await rig.losesLeadership();
  await rig.sees(WEB.ended(1));
  assert.equal(rig.reports('not-finished').length, 1);
  assert.equal(rig.reports('interception').length, 1);
});

test('S41 a probe is aborted when the term ends, and repeated in the next', async () => {
  const rig = await leading([WEB.afterKubeletRestart(false)]);
  await rig.losesLeadership();
  assert.deepEqual([rig.asked('probe').length, rig.underway()], [1, []]);
  await rig.leads();
  assert.deepEqual(rig.underway(), ['probe']);
});

test('S41 tokens that were not sent are destroyed, and their pods are served in the next term', async () => {
  const rig = await minted();
  await rig.refuses(WEB);
  await rig.losesLeadership();
  assert.deepEqual(rig.destroyed(), ['accessor-1']);
  await rig.advance(60_000);
  assert.deepEqual(rig.underway(), []);
  await rig.leads();
  await rig.exchanges(WEB);
});

test('S41 an init container that the last leader served answers done, and its status confirms it', async () => {
  const successor = await leading();
  await successor.lists(WEB);
  await successor.mints(WEB);
  await successor.answers(WEB, 'done');
  await successor.sees(WEB.ended(0));
  assert.equal(successor.reports('delivered').length, 1);
  assert.deepEqual(successor.destroyed(), ['accessor-1']);
});

test('S41 mints that failed on a standby are retried in the next term', async () => {
  const rig = await leading([WEB]);
  await rig.losesLeadership();
  await rig.mintFails(WEB, 'unavailable');
  await rig.advance(60_000);
  assert.deepEqual(rig.asked('mint').length, 1);
  await rig.leads();
  await rig.exchanges(WEB);
});

function events({ reported }: Rig): string[] {
  const notices = reported.flatMap((report) => eventForReport(report) ?? []);
  return notices.map(({ pod, reason }) => `${pod.name} ${reason}`);
}

test('S41 a pod that the last leader served is reported as delivered, after a warning that it no longer listens', async () => {
  const rig = new Rig();
  await rig.sees(WEB);
  await rig.leads();
  await rig.mints(WEB);
  while (events(rig).length === 0) {
    await rig.refuses(WEB);
    await rig.advance(2_000);
  }
  await rig.sees(WEB.ended(0));
  assert.deepEqual(events(rig), ['web-1 VaultSecretFailed', 'web-1 VaultSecretDelivered']);
});

test('S41 a new leader reports the last deliveries, whose Events the last leader may not have written', async () => {
  const old = WEB.named('old');
  const rig = new Rig();
  await rig.sees(old, old.ended(0));
  await rig.advance(60_000);
  const waitsAgain = WEB.named('again');
  await rig.sees(WEB, WEB.ended(0), waitsAgain, waitsAgain.restarted(0));
  await rig.advance(5_000);
  assert.deepEqual(events(rig), []);
  await rig.leads();
  await rig.leads();
  assert.deepEqual(events(rig), ['web-1 VaultSecretDelivered']);
});

test('S41 a former leader takes back its warning when its successor has served the pod', async () => {
  const rig = await leading([WEB]);
  await rig.mintFails(WEB, 'unreachable');
  await rig.losesLeadership();
  await rig.sees(WEB.ended(0));
  assert.deepEqual(events(rig), ['web-1 VaultSecretFailed', 'web-1 VaultSecretDelivered']);
});

test('S41 a container that succeeds although no controller can have pushed is not reported as delivered', async () => {
  const rig = await leading();
  await rig.advance(60_000);
  await rig.sees(WEB, WEB.ended(0));
  assert.deepEqual(events(rig), []);
});
