/** An outage of Vault or of the API server is neither a wrong value, nor a rejection, nor the app's problem. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusalError } from '../../../../src/shared/kube/api/kube-error.ts';
import {
  API,
  aRunningWorkload,
  type RolloutWorld,
} from '../../../support/rollouts/rollout-world.ts';

const LEASED = { leaseSeconds: 3_600, probesDatabase: true };

/** Returns each condition that the workload has had meanwhile. */
async function withoutAppAlerts(world: RolloutWorld, minutes: number): Promise<string[]> {
  const conditions = new Set<string>();
  for (let minute = 1; minute <= minutes; minute += 1) {
    await world.advanceSeconds(60);
    assert.deepEqual(await world.appAlerts(), [], `after ${minute} min`);
    for (const one of world.conditions()) conditions.add(one);
  }
  return [...conditions];
}

test('a rollout whose leases expire in an outage goes on afterwards', async () => {
  const { world, web, kv } = await aRunningWorkload(LEASED, 5);
  kv.put(API, 'second');
  while (!web.serving().includes('second')) await world.advanceSeconds(1);
  kv.isDown = true;
  await withoutAppAlerts(world, 75);
  kv.isDown = false;
  await withoutAppAlerts(world, 3);
  assert.deepEqual(
    [...web.serving(), ...world.conditions()],
    ['second', 'second', 'second', 'current'],
  );
});

test("after an outage that the controllers' token has not survived, no workload is told to change the policy", async () => {
  const { world, web, kv } = await aRunningWorkload(LEASED, 5);
  kv.isDown = true;
  await world.advanceSeconds(300);
  [kv.isDown, kv.isTokenExpired] = [false, true];
  kv.put(API, 'second');
  assert.deepEqual(await withoutAppAlerts(world, 5), ['unchecked check-overdue']);
  assert.deepEqual(world.events(), []);
  kv.isTokenExpired = false;
  await world.advanceSeconds(60);
  assert.deepEqual(web.serving(), ['second', 'second', 'second']);
});

test('no rotation stops a pod while the controllers have no token to serve its replacement', async () => {
  const { world, kv } = await aRunningWorkload({ ...LEASED, maxUnavailable: 1 }, 5);
  kv.isTokenExpired = true;
  await world.advanceSeconds(3_000);
  assert.deepEqual([world.patches, world.conditions()], [[], ['waiting vault-away']]);
  kv.isTokenExpired = false;
  await world.advanceSeconds(10);
  assert.deepEqual(world.patches, ['shop/web']);
});

test("a release that an outage interrupts doesn't alert its team", async () => {
  const { world, web, kv } = await aRunningWorkload(LEASED, 5);
  web.deploy('next');
  await world.advanceSeconds(8);
  kv.isDown = true;
  assert.ok((await withoutAppAlerts(world, 58)).includes('outdated failing-release'));
  assert.partialDeepStrictEqual(world.problemOf(web), {
    reason: 'secret-not-renewed',
    owner: 'platform',
  });
});

test("a member that waits for Vault doesn't alert its team", async () => {
  const spec = { podManagementPolicy: 'Parallel' };
  const members = { kind: 'StatefulSet', maxUnavailable: 1, spec };
  const { world, web, kv } = await aRunningWorkload({ ...LEASED, ...members }, 5);
  kv.isDown = true;
  web.evict();
  assert.ok((await withoutAppAlerts(world, 58)).includes('outdated member-down'));
});

test('after a power loss, the time that a pod has waited for Vault does not count against its value', async () => {
  const lone = { kind: 'StatefulSet', replicas: 1, maxUnavailable: 1 };
  const { world, web, kv } = await aRunningWorkload({ ...LEASED, ...lone }, 5);
  kv.put(API, 'second');
  await world.advanceSeconds(60);
  const podJson = web.podJson.bind(web);
  const lastState = { terminated: { exitCode: 255, reason: 'Unknown' } };
  web.podJson = (pod) => {
    const json = podJson(pod);
    for (const status of json.status.containerStatuses) Object.assign(status, { lastState });
    return json;
  };
  kv.isDown = true;
  web.spec = { ...web.spec, readyAfterMs: 920_000 };
  web.reboot();
  await world.advanceSeconds(900);
  kv.isDown = false;
  await world.advanceSeconds(10);
  assert.doesNotMatch((await world.samples()).join(), /wrong-value/);
  assert.deepEqual(await world.appAlerts(), []);
});

for (const [code, message, isRejection] of [
  [503, 'apiserver is shutting down', false],
  [500, 'etcdserver: request timed out', false],
  [500, 'failed calling webhook "policy.test"', true],
] as const) {
  test(`the answer "${message}" to a patch is ${isRejection ? 'a' : 'no'} rejection`, async () => {
    const { world, web, kv } = await aRunningWorkload({}, 5);
    world.intercept = ({ name, method, path }) => {
      if (method === 'PATCH' && path.includes('/deployments/'))
        throw refusalError(name, { code, status: { message } });
    };
    kv.put(API, 'second');
    await world.advanceSeconds(30);
    assert.equal(world.events().join().includes(String(code)), isRejection);
    world.intercept = () => {};
    await world.advanceSeconds(60);
    assert.deepEqual(web.serving(), ['second', 'second', 'second']);
  });
}
