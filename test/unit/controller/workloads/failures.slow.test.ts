/** Rollouts with bad values, with a change of leader, and with workloads that others modify. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeRolloutPod, isCrashing } from '../../../../src/controller/pods/rollout-pod.ts';
import { decodePodWithTokenClaim } from '../../../../src/controller/pods/token-claim.ts';
import { refusalError } from '../../../../src/shared/kube/api/kube-error.ts';
import { DEPLOYMENT } from '../../../../src/shared/kube/workloads/deployment.ts';
import { rbacRuleFor } from '../../../../src/shared/kube/workloads/kinds.ts';
import { ANNOTATION } from '../../../../src/shared/wire/annotations.ts';
import { diagnose } from '../../../../src/shared/wire/diagnosis.ts';
import type { Mistake } from '../../../../src/shared/wire/mistakes.ts';
import {
  encodeFailure,
  type FailureReason,
  InitError,
} from '../../../../src/shared/wire/termination.ts';
import { asPod } from '../../../support/kube/pod-json.ts';
import { aPod } from '../../../support/kube/pods.ts';
import { messageFor } from '../../../support/messages.ts';
import { API, aRunningWorkload } from '../../../support/rollouts/rollout-world.ts';

const NOW = Date.parse('2026-01-01T00:00:00Z');
const three = (value: string) => [value, value, value];

for (const [value, what] of [
  ['bad', 'the app'],
  ['unusable', 'the init container'],
] as const) {
  test(`a value that makes ${what} fail leaves all pods serving, and the next one repairs it`, async () => {
    const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
    kv.put(API, value);
    await advanceSeconds(900);
    assert.deepEqual([web.serving(), world.patches.length], [three('first'), 1]);
    assert.match(
      world.events().slice(1).join('\n'),
      /^Deployment\/web VaultRolloutStuck .* web-4 .*api .*version 2\b.*kv rollback -version=1 [^\n]*$/,
    );
    assert.equal((await world.samples()).at(-1), 'rollout_workloads{state="stuck"} 1');
    kv.put(API, 'good');
    await advanceSeconds(40);
    assert.deepEqual([web.serving(), world.conditions()], [three('good'), ['current']]);
  });
}

test('a takeover at any moment repeats no rollout and forgets none', async () => {
  for (let second = 0; second < 70; second += 1) {
    const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
    world.clock.callAt(world.clock.now() + second * 1_000 + 1, () => world.newLeader());
    kv.put(API, 'bad');
    await advanceSeconds(30);
    kv.put(API, 'good');
    await advanceSeconds(60);
    assert.deepEqual([web.serving(), world.patches.length], [three('good'), 2], `at ${second} s`);
  }
});

test('a change while there is no leader is rolled out by the next leader', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload();
  world.killLeader();
  kv.put(API);
  await advanceSeconds(300);
  assert.deepEqual([world.patches, await world.samples()], [[], []]);
  world.newLeader();
  await advanceSeconds(1);
  assert.equal(world.patches.length, 1);
});

test('a new leader knows at once that a rollout is stuck, and updates the same Event', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload();
  web.isOverQuota = true;
  kv.put(API);
  await advanceSeconds(700);
  world.newLeader();
  await advanceSeconds(2);
  const [, first, second] = world.notices;
  assert.match(first?.message ?? '', messageFor('VaultRolloutStuck', 'no-new-pod'));
  assert.deepEqual(second, first);
});

test('a leader whose term ends during the dry run does not patch', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload();
  world.intercept = ({ method }) => method === 'PATCH' && world.expireTerm();
  kv.put(API);
  await advanceSeconds(100);
  assert.deepEqual(world.patches, []);
});

test('a pod that was deleted while the watch was broken is forgotten', async () => {
  const { world, advanceSeconds } = await aRunningWorkload();
  world.workloads.pop();
  world.relist();
  await advanceSeconds(1);
  assert.deepEqual(world.conditions(), []);
});

test('a workload that is deleted and created again gets its warning again', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload();
  web.isOverQuota = true;
  kv.put(API);
  await advanceSeconds(700);
  world.workloads.pop();
  world.relist();
  await advanceSeconds(120);
  world.events();
  world.workloads.push(web);
  world.relist();
  await advanceSeconds(700);
  assert.match(world.events().join(), /VaultRolloutStuck/);
});

test('an Event says which pod of a StatefulSet to delete', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ kind: 'StatefulSet' }, 5);
  kv.put(API, 'bad');
  await advanceSeconds(30);
  kv.put(API, 'good');
  await advanceSeconds(30);
  assert.match(world.events().at(-1) ?? '', /Stuck .* kubectl delete pod web-4 -n shop$/);
  web.pods = web.pods.filter(({ name }) => name !== 'web-4');
  await advanceSeconds(60);
  assert.deepEqual([web.serving(), world.conditions()], [three('good'), ['current']]);
});

test('the only pod of a workload is stuck although its version is current', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload({ kind: 'DaemonSet', replicas: 1 });
  kv.put(API, 'bad');
  await advanceSeconds(2_000);
  assert.deepEqual(world.conditions(), ['stuck pod-unready']);
});

test('a pod that fails more than an hour after the rollout does not make the rollout stuck', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload();
  kv.put(API);
  await advanceSeconds(3_800);
  web.addPod().state = 'crashing';
  await advanceSeconds(10);
  assert.deepEqual(world.conditions(), ['current']);
});

const ago = (seconds: number) => new Date(NOW - seconds * 1_000).toISOString();

/** An unready pod with these statuses of its app and its init container. */
function decoded(
  app: object,
  init: object = { ready: true, state: { terminated: { exitCode: 0 } } },
  metadata = {},
  env: readonly object[] = [],
) {
  const pod = aPod()
    .annotated('web')
    .withAnnotation(ANNOTATION.onChange, 'rollout')
    .running()
    .build();
  const name = pod.metadata.annotations?.[ANNOTATION.initContainer];
  const status = {
    ...pod.status,
    conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: ago(500) }],
    initContainerStatuses: [{ name, ...init }],
    containerStatuses: [app],
  };
  const json = asPod({
    ...pod,
    metadata: { ...pod.metadata, creationTimestamp: ago(500), ...metadata },
    spec: { ...pod.spec, initContainers: [{ name, env }] },
    status,
  });
  const facts = decodePodWithTokenClaim(json) ?? assert.fail();
  return {
    ...(decodeRolloutPod(facts, json, false) ?? assert.fail()),
    grantedVersions: [],
    grantedLeases: [],
    reportSeenAt: 0,
  };
}

test('a pod is evidence against a value only from when it has tried that value', () => {
  const waiting = { state: { waiting: {} } };
  const running = { state: { running: { startedAt: ago(20) } } };
  const failing = (reason: string) => {
    const terminated = { exitCode: 1, message: `${reason}: why`, finishedAt: ago(1) };
    return decoded(waiting, { ...waiting, restartCount: 2, lastState: { terminated } });
  };
  const withoutImage = decoded(waiting);
  const onDeadNode = decoded({ ...running, ready: true });
  for (const pod of [
    withoutImage,
    onDeadNode,
    decoded(waiting, running),
    failing('vault-unavailable'),
  ])
    assert.deepEqual([pod.tryingSince, isCrashing(pod, NOW)], [undefined, false]);
  assert.equal(decoded(running).tryingSince, NOW - 20_000);
  assert.ok(isCrashing(failing('secret-unusable'), NOW));
});

test('a wait that has timed out is no evidence against a value, but a bad version beside it is', () => {
  const hasTried = (waits: string, reason: FailureReason, ...mistakes: Mistake[]) => {
    const message = encodeFailure(new InitError(reason, diagnose(...mistakes)));
    const init = {
      state: { running: { startedAt: ago(20) } },
      restartCount: 1,
      lastState: { terminated: { exitCode: 1, message, finishedAt: ago(21) } },
    };
    const env = [{ name: 'WAIT_FOR_SECRETS', value: waits }];
    return decoded({ state: { waiting: {} } }, init, {}, env).tryingSince !== undefined;
  };
  const absent = { kind: 'missing-secret', path: 'secret/a' } as const;
  const noField = { kind: 'missing-field', path: 'secret/b', field: 'key' } as const;
  assert.deepEqual(
    {
      absent: hasTried('true', 'secret-missing', absent),
      absentWithoutWaiting: hasTried('false', 'secret-missing', absent),
      deleted: hasTried('true', 'secret-missing', { ...absent, secret: 'secret/a', version: '2' }),
      besideNoField: hasTried('true', 'secret-missing', absent, noField),
      besideBinary: hasTried('true', 'secret-missing', absent, { kind: 'value-binary', name: 'B' }),
      besideUnlisted: hasTried('true', 'secret-missing', ...Array(8).fill(absent), noField),
      outageBesideNoField: hasTried('true', 'vault-unavailable', { kind: 'no-answer' }, noField),
    },
    {
      absent: false,
      absentWithoutWaiting: true,
      deleted: true,
      besideNoField: true,
      besideBinary: true,
      besideUnlisted: true,
      outageBesideNoField: true,
    },
  );
});

test('a pod that restarted twice long ago does not make a rollout stuck when it shuts down', () => {
  const crashes = (container: object, metadata = {}) =>
    isCrashing(decoded({ restartCount: 2, ready: false, ...container }, undefined, metadata), NOW);
  const run = (from: number, to: number, reason = 'Error') => ({
    terminated: { exitCode: 1, reason, startedAt: ago(from), finishedAt: ago(to) },
  });
  const running = (since: number) => ({ running: { startedAt: ago(since) } });
  const inBackOff = { state: { waiting: {} }, lastState: run(21, 20) };
  assert.deepEqual(
    {
      inBackOff: crashes(inBackOff),
      leaving: crashes(inBackOff, { deletionTimestamp: ago(0) }),
      longAgo: crashes({ state: running(86_400), lastState: run(86_402, 86_401) }),
      onceAfterADay: crashes({ state: run(86_400, 1), lastState: run(86_402, 86_401) }),
      afterAReboot: crashes({ state: running(1), lastState: run(60, 2, 'Unknown') }),
    },
    { inBackOff: true, leaving: false, longAgo: false, onceAfterADay: false, afterAReboot: false },
  );
});

test('if the annotation is removed before a pod has failed, it is set again only after ten minutes', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ readyAfterMs: 30_000 }, 5);
  kv.put(API);
  await advanceSeconds(20);
  web.setVersionsAnnotation(undefined);
  await advanceSeconds(570);
  assert.equal(world.patches.length, 1);
  assert.match(world.events().at(-1) ?? '', /VaultRolloutBlocked /);
  assert.deepEqual(world.conditions(), ['outdated undone']);
  await advanceSeconds(30);
  assert.equal(world.patches.length, 2);
});

test('after rollout undo, the next version does not wait', async () => {
  const { web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  kv.put(API, 'bad');
  await advanceSeconds(20);
  web.setVersionsAnnotation(undefined);
  kv.put(API, 'good');
  await advanceSeconds(40);
  assert.deepEqual(web.serving(), three('good'));
});

test('a patch that conflicts with another change is sent again', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({}, 5);
  let conflicts = 2;
  world.intercept = ({ query }) => {
    if (query?.['dryRun'] && conflicts-- > 0) web.resourceVersion += 1;
  };
  kv.put(API);
  await advanceSeconds(8);
  assert.deepEqual([world.patches.length, conflicts], [1, -1]);
  assert.equal(world.events().length, 1);
});

test('without the guard nothing is patched, and with it the rollout starts', async () => {
  const { world, kv, advanceSeconds } = await aRunningWorkload();
  world.hasGuard = false;
  kv.put(API);
  await advanceSeconds(300);
  assert.deepEqual([world.patches, world.conditions()], [[], ['outdated unguarded']]);
  assert.equal(world.events().length, 1);
  world.hasGuard = true;
  await advanceSeconds(60);
  assert.equal(world.patches.length, 1);
});

for (const [code, message] of [
  [403, 'deployments.apps "web" is forbidden: User "x" cannot patch resource "deployments"'],
  [422, 'another policy denies the request'],
  [500, 'failed calling webhook'],
] as const) {
  test(`a dry run that fails with ${code} is no proof of the guard`, async () => {
    const { world, kv, advanceSeconds } = await aRunningWorkload();
    world.intercept = ({ name, query }) => {
      if (query?.['dryRun']) throw refusalError(name, { code, status: { message } });
    };
    kv.put(API);
    await advanceSeconds(300);
    assert.deepEqual(world.patches, []);
    assert.ok(
      world
        .events()
        .join()
        .includes(code === 403 ? rbacRuleFor(DEPLOYMENT) : message),
    );
    world.intercept = () => {};
    await advanceSeconds(60);
    assert.equal(world.patches.length, 1);
  });
}
