import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  measureWaiting,
  metricsReporter,
} from '../../../../../src/controller/delivery/reporters/metrics-reporter.ts';
import { createMetrics } from '../../../../../src/shared/telemetry/metrics/metrics.ts';
import { FinalVaultError } from '../../../../../src/shared/vault/client/vault-error.ts';
import { reasonOfAnswer } from '../../../../../src/shared/vault/client/vault-reason.ts';
import { aPod, manyPods } from '../../../../support/delivery/pods.ts';
import { leading, type Rig } from '../../../../support/delivery/rig.ts';
import { readSamples, sampleOf } from '../../../../support/telemetry/read-metrics.ts';
import { VIRTUAL_EPOCH as EPOCH } from '../../../../support/virtual-clock.ts';

type Labels = Readonly<Record<string, string>>;

const USAGE = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };

/** A leader with its metrics. Its wall clock starts at EPOCH. */
async function measured(canUseVault = true) {
  const metrics = createMetrics({ version: '1', runtime: 'v24' }, USAGE);
  const rig: Rig = await leading([], { onReport: (report) => count(report) });
  const count = metricsReporter(metrics.delivery, rig.clock);
  measureWaiting(metrics, rig.controller, rig.clock, () => canUseVault);
  const value = async (name: string, labels: Labels = {}) =>
    sampleOf(await metrics.expose(), name, labels);
  const series = async (name: string) =>
    readSamples(await metrics.expose())
      .filter((sample) => sample.name === `kubernetesvault_${name}` && sample.value !== 0)
      .map(({ labels, value: count }) => `${Object.values(labels).join()} ${count}`);
  return { rig, value, series, metrics };
}

const web = aPod();
const MINTS = 'vault_secret_id_requests_total';
const MINT_FAILURES = 'vault_secret_id_requests_failures_total';
const PUSHES = 'server_secret_pushes_total';
const PUSH_FAILURES = 'server_secret_push_failures_total';

test('mints, pushes and their failures are counted for each role', async () => {
  const { rig, value } = await measured();
  await rig.sees(web);
  await rig.exchanges(web);
  const approle = 'web';
  assert.equal(await value(MINTS, { approle }), 1);
  assert.equal(await value(MINT_FAILURES, { approle }), 0);
  assert.equal(await value(PUSHES, { approle }), 1);
  assert.equal(await value(PUSH_FAILURES, { approle }), 0);
  await rig.sees(web.restarted());
  await rig.mints(web);
  await rig.answers(web, 'vault-unreachable');
  assert.equal(await value(PUSHES, { approle }), 2);
  assert.equal(await value(PUSH_FAILURES, { approle }), 1);
});

test('a push to a restarted sidecar that goes on with its token is no failure', async () => {
  const { rig, value } = await measured();
  await rig.sees(web.asSidecar(false));
  await rig.mints(web);
  await rig.answers(web, 'done');
  assert.equal(await value(PUSHES, { approle: 'web' }), 1);
  assert.equal(await value(PUSH_FAILURES, { approle: 'web' }), 0);
});

test('S16 all roles that Vault has never accepted share one label value', async () => {
  const { rig, value, series } = await measured();
  for (let n = 0; n < 20; n++) {
    const pod = aPod().named(`p-${n}`).at(`10.0.1.${n}`).asking(`made-up-${n}`);
    await rig.sees(pod);
    await rig.mintFails(pod, 'missing');
  }
  const approle = '';
  assert.equal(await value(MINTS, { approle }), 20);
  assert.equal(await value(MINT_FAILURES, { approle }), 20);
  assert.deepEqual(await series(MINTS), [' 20']);
  const odd = aPod().named('odd').asking('"}\n# HELP x y');
  await rig.sees(odd);
  assert.deepEqual(await series(MINTS), [' 20']);
});

test('S16 a role that Vault minted for before keeps its name when Vault denies it', async () => {
  const { rig, value } = await measured();
  await rig.sees(web);
  await rig.exchanges(web);
  const next = web.named('web-2').at('10.0.0.2');
  await rig.sees(next);
  await rig.mintFails(next, 'missing');
  assert.equal(await value(MINT_FAILURES, { approle: 'web' }), 1);
  assert.equal(await value(MINT_FAILURES, { approle: '' }), 0);
});

test('a push that could not connect does not count, unless its token expires: then it has failed', async () => {
  const { rig, value } = await measured();
  await rig.sees(web);
  await rig.mints(web);
  const approle = 'web';
  for (let passed = 0; passed < 50_000; passed += 1_000) {
    if (rig.underway(web).includes('push')) await rig.refuses(web);
    await rig.advance(1_000);
  }
  assert.equal(await value(PUSHES, { approle }), 0);
  while (!rig.underway(web).includes('probe')) {
    if (rig.underway(web).includes('push')) await rig.refuses(web);
    await rig.advance(1_000);
  }
  assert.equal(await value(PUSHES, { approle }), 1);
  assert.equal(await value(PUSH_FAILURES, { approle }), 1);
});

function webStartedAt(startedAt: number) {
  const { initState, ...facts } = web.facts();
  return { kind: 'pod', facts: { ...facts, initState: { ...initState, startedAt } } } as const;
}

test('the time of a delivery and its parts are measured from the start of the container', async () => {
  const { rig, value, metrics } = await measured();
  await rig.watchSays(webStartedAt(EPOCH - 400));
  await rig.advance(20);
  await rig.mints(web);
  await rig.advance(30);
  await rig.connects(web);
  await rig.advance(200);
  await rig.answers(web, 'exchanged');
  await rig.advance(1_000);
  await rig.sees(web.ended(0));
  const of = async (step: string) => await value('delivery_step_duration_seconds_sum', { step });
  assert.deepEqual(
    [await of('seen'), await of('minted'), await of('pushed'), await of('exchanged')],
    [0.4, 0.02, 0.03, 0.2],
  );
  assert.equal(await of('confirmed'), 1);
  assert.equal(await value('delivery_duration_seconds_sum'), 1.65);
  assert.equal(await value('delivery_duration_seconds_count'), 1);
  const bounds = readSamples(await metrics.expose())
    .filter(({ name }) => name === 'kubernetesvault_delivery_duration_seconds_bucket')
    .map(({ labels }) => labels['le']);
  assert.deepEqual([bounds[0], bounds.at(-2)], ['0.01', '300']);
});

test('a node whose clock is ahead causes no negative durations', async () => {
  const { rig, value } = await measured();
  await rig.watchSays(webStartedAt(EPOCH + 3_600_000));
  await rig.exchanges(web);
  await rig.sees(web.ended(0));
  assert.equal(await value('delivery_step_duration_seconds_sum', { step: 'seen' }), 0);
  assert.equal(await value('delivery_duration_seconds_sum'), 0);
});

test('waiting pods and the longest wait are measured for each reason', async () => {
  const { rig, series, value } = await measured();
  const missing = aPod().named('m').at('10.0.0.7').asking('missing');
  const also = aPod().named('n').at('10.0.0.8').asking('missing');
  const absent = aPod().named('a').withoutContainer();
  await rig.sees(web, missing, absent);
  await rig.mints(web);
  await rig.refuses(web);
  await rig.mintFails(missing, 'missing');
  await rig.advance(10);
  await rig.sees(also);
  assert.deepEqual(await series('pods_waiting'), ['not-listening 1', 'role-missing 2']);
  assert.equal(await value('oldest_wait_seconds', { reason: 'role-missing' }), 0.01);
  assert.deepEqual(await series('pods_hindered'), ['init-container-absent 1']);
});

test('a reason without waiting pods stays as a series with 0', async () => {
  const { rig, value } = await measured();
  await rig.sees(web);
  await rig.mints(web);
  await rig.answers(web, 'pin-mismatch');
  await rig.advance(100);
  assert.equal(await value('pods_waiting', { reason: 'pin-mismatch' }), 1);
  assert.equal(await value('oldest_wait_seconds', { reason: 'pin-mismatch' }), 0.1);
  await rig.loses(web);
  assert.equal(await value('pods_waiting', { reason: 'pin-mismatch' }), 0);
  assert.equal(await value('oldest_wait_seconds', { reason: 'pin-mismatch' }), 0);
});

test('scrapes that overlap each show the gauges of one moment', async () => {
  const { rig } = await measured();
  await rig.lists(...manyPods(20, (at) => aPod().named(`p-${at}`).asking('bad role')));
  const all = [...rig.controller.waitingPods()];
  const metrics = createMetrics({ version: '1', runtime: 'v24' }, USAGE);
  let passes = 0;
  const waitingPods = () => all.slice(0, ++passes);
  measureWaiting(metrics, { waitingPods, confirmLead: () => true }, rig.clock, () => true);
  // Each scrape starts one microtask after the previous one, so one starts at every `await` of another.
  const scrapes: Promise<string>[] = [];
  while (scrapes.length < all.length) {
    scrapes.push(metrics.expose());
    await Promise.resolve();
  }
  const reason = 'bad-role-name';
  const counts = (await Promise.all(scrapes)).map((page) => ({
    hindered: sampleOf(page, 'pods_hindered', { reason }),
    stuck: sampleOf(page, 'pods_stuck', { reason, fixed_by: 'app', app_namespace: 'shop' }),
  }));
  for (const { hindered = 0, stuck } of counts) {
    assert.ok(hindered > 0);
    assert.equal(stuck, hindered);
  }
  assert.deepEqual(counts.at(-1), { hindered: 20, stuck: 20 });
});

test('a pod is counted in each stage of its delivery', async () => {
  const { rig, series } = await measured();
  await rig.sees(web);
  assert.deepEqual(await series('pods_waiting'), ['in-progress 1']);
  await rig.mints(web);
  assert.deepEqual(await series('pods_waiting'), ['in-progress 1']);
  await rig.answers(web, 'exchanged');
  assert.deepEqual(await series('pods_waiting'), ['confirmation 1']);
  await rig.sees(web.ended(0));
  assert.deepEqual(await series('pods_waiting'), []);
});

test('S15 pods that wait for Vault are counted as such', async () => {
  const { rig, series } = await measured();
  const other = aPod().inNamespace('office').at('10.0.0.9');
  await rig.sees(web, other);
  await rig.mintFails(web, 'unavailable');
  await rig.mintFails(other, 'unavailable');
  assert.deepEqual(await series('pods_waiting'), ['vault-unavailable 2']);
});

test('S42 a standby counts no pods, because it does not know what they wait for', async () => {
  const { rig, series } = await measured();
  const lost = aPod().named('lost').withoutContainer();
  await rig.sees(web, lost);
  assert.deepEqual(await series('pods_waiting'), ['in-progress 1']);
  assert.deepEqual(await series('pods_hindered'), ['init-container-absent 1']);
  await rig.losesLeadership();
  assert.deepEqual(await series('pods_waiting'), []);
  assert.deepEqual(await series('oldest_wait_seconds'), []);
  assert.deepEqual(await series('pods_hindered'), []);
});

test('S23 a suspected interception is counted in a series that was 0 before', async () => {
  const { rig, value } = await measured();
  const certainty = 'suspected';
  assert.equal(await value('interceptions_total', { certainty }), 0);
  await rig.sees(web);
  await rig.mints(web);
  await rig.answers(web, 'token-gone');
  await rig.ends('isGone', true);
  assert.equal(await value('interceptions_total', { certainty }), 1);
});

test('failures that the init container explains are counted by their reason, from 0 on', async () => {
  const { rig, value } = await measured();
  const labels = { reason: 'secret-denied' };
  assert.equal(await value('init_container_failures_total', labels), 0);
  await rig.sees(aPod().ended(1).saying('secret-denied', 'the policy needs …'));
  assert.equal(await value('init_container_failures_total', labels), 1);
});

test('a pod that crashes over a secret keeps its wait across restarts, and fails no push', async () => {
  const { rig, series } = await measured();
  await rig.sees(web);
  await rig.mints(web);
  await rig.answers(web, 'write-failed', { tokenUsed: true });
  const crashed = web.ended(1).saying('secret-denied', 'no access');
  await rig.sees(crashed);
  await rig.advance(70_000);
  const { failure } = crashed.facts();
  assert.ok(failure);
  for (const pod of [crashed, web.restarted()]) {
    await rig.watchSays({ kind: 'pod', facts: { ...pod.facts(), failure } });
    assert.deepEqual(await series('pods_waiting'), ['write-failed 1']);
    assert.deepEqual(await series('oldest_wait_seconds'), ['write-failed 70']);
    assert.deepEqual(await series('pods_stuck'), ['secret-denied,app,shop 1']);
  }
  assert.deepEqual(await series(PUSH_FAILURES), []);
  await rig.loses(web);
  assert.deepEqual(await series('pods_stuck'), []);
});

test('a stuck pod counts as waiting only if its init container has run', async () => {
  const { rig, series } = await measured();
  const initState = { kind: 'waiting', hasRun: true, declaredPorts: [] } as const;
  await rig.sees(web.waiting());
  await rig.watchSays({ kind: 'pod', facts: { ...web.named('killed').facts(), initState } });
  assert.deepEqual(await series('pods_stuck'), []);
  await rig.advance(121_000);
  assert.deepEqual(await series('pods_stuck'), ['init-container-not-running,app,shop 2']);
  assert.deepEqual(await series('pods_waiting'), ['init-container-not-running 1']);
});

test('50 namespaces of stuck pods are named, and the others share a series', async () => {
  const { rig, series } = await measured();
  await rig.lists(...manyPods(80, (at) => aPod().inNamespace(`team-${at}`).asking('bad role')));
  const stuck = await series('pods_stuck');
  assert.equal(stuck.length, 51);
  assert.equal(stuck.at(-1), 'bad-role-name,app, 30');
});

for (const [what, kind, detail, hasWorked, stuck] of [
  ['a mistyped AppRole', 'missing', 'role "web" does not exist', false, 'role-missing,app,shop'],
  [
    'a mistyped AppRole outside of the policy',
    'denied',
    'permission denied',
    false,
    'role-denied,app,shop',
  ],
  ['a deleted AppRole', 'missing', 'role "web" does not exist', true, 'role-missing,platform,'],
  [
    'an AppRole that the policy has lost',
    'denied',
    'permission denied',
    true,
    'role-denied,platform,',
  ],
  ['a missing AppRole mount', 'missing', 'no handler for route', false, 'role-missing,platform,'],
] as const) {
  test(`${what} is either a failed mint or an app's mistake: ${stuck}`, async () => {
    const { rig, series } = await measured();
    if (hasWorked) {
      const earlier = web.named('earlier').at('10.0.0.2');
      await rig.sees(earlier);
      await rig.exchanges(earlier);
    }
    await rig.sees(web);
    await rig.ends(
      'mint',
      new FinalVaultError(kind, 'POST secret-id', detail, { reason: reasonOfAnswer(404, detail) }),
      web,
    );
    if (kind === 'denied') await rig.ends('lookUpSelf', undefined);
    assert.deepEqual(await series('pods_stuck'), [`${stuck} 1`]);
    assert.equal((await series(MINT_FAILURES)).length, stuck.includes('platform') ? 1 : 0);
  });
}

test('a new leader knows that a role has worked if it has seen one of its pods start as a standby', async () => {
  const { rig, series } = await measured();
  await rig.losesLeadership();
  const earlier = web.named('earlier').at('10.0.0.2');
  await rig.sees(earlier, earlier.ended(0), web);
  await rig.leads();
  await rig.ends('mint', new FinalVaultError('denied', 'POST secret-id', 'permission denied'), web);
  await rig.ends('lookUpSelf', undefined);
  assert.deepEqual(await series('pods_stuck'), ['role-denied,platform, 1']);
  // An init container can pretend to have succeeded, so the role doesn't become a label.
  assert.deepEqual(await series(MINT_FAILURES), [' 1']);
});

for (const answer of ['login-refused', 'pin-mismatch'] as const) {
  test(`the answer ${answer} is an app's mistake, and no failed push`, async () => {
    const { rig, series } = await measured();
    await rig.sees(web);
    await rig.mints(web);
    await rig.answers(web, answer);
    assert.deepEqual(await series('pods_stuck'), [`${answer},app,shop 1`]);
    assert.deepEqual([await series(PUSHES), await series(PUSH_FAILURES)], [['web 1'], []]);
  });
}

for (const [cause, stuck] of [
  ['sealed', 'platform,'],
  ['throttled', 'platform,'],
  [undefined, 'app,shop'],
] as const) {
  test(`a pod that has logged in, and answers with the cause ${cause}, is stuck for ${stuck}`, async () => {
    const { rig, series } = await measured();
    await rig.sees(web);
    await rig.mints(web);
    await rig.answers(web, 'write-failed', {
      diagnosis: { text: 'Vault is sealed', cause },
      tokenUsed: true,
    });
    assert.deepEqual(await series('pods_stuck'), [`write-failed,${stuck} 1`]);
  });
}

for (const [when, waitsForSecrets, canUseVault, stuck] of [
  ['it would exit on an error of its own', false, true, 'platform,'],
  ['Vault is down', true, false, 'platform,'],
  ['it may be waiting for a secret', true, true, 'app,shop'],
] as const) {
  test(`a silent pod with vault-role is stuck for ${stuck} if ${when}`, async () => {
    const { rig, series } = await measured(canUseVault);
    const ownLogin = { ...web.facts(), approle: undefined, vaultRole: 'web', waitsForSecrets };
    await rig.watchSays({ kind: 'pod', facts: ownLogin });
    await rig.advance(121_000);
    assert.deepEqual(await series('pods_stuck'), [`own-login,${stuck} 1`]);
  });
}
