/** Each case causes a warning, does what its remedy says, and expects all pods to end up with the latest value. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsOf } from '../../src/controller/workloads/report/problems.ts';
import { adviceFor } from '../support/messages.ts';
import type { WorkloadSpec } from '../support/rollouts/model-workload.ts';
import { API, aRunningWorkload } from '../support/rollouts/rollout-world.ts';

type Running = Awaited<ReturnType<typeof aRunningWorkload>>;

interface Case {
  readonly spec?: Partial<WorkloadSpec>;
  /** Runs before the secret gets the value `second`. */
  readonly cause?: (running: Running) => unknown;
  readonly remedy: RegExp;
  readonly follow: (running: Running) => unknown;
}

const respecify = (changes: Partial<WorkloadSpec>) => (running: Running) =>
  Object.assign(running.web.spec, changes);
const release = (changes: Partial<WorkloadSpec>) => (running: Running) => {
  respecify(changes)(running);
  running.web.deploy('corrected');
};
const OTHER = 'apps/shop/other';

const CASES: Record<string, Case> = {
  'no-new-pod': {
    cause: ({ web }) => Object.assign(web, { isOverQuota: true }),
    remedy: /quota/,
    follow: ({ web }) => Object.assign(web, { isOverQuota: false }),
  },
  recreate: {
    spec: { spec: { strategy: { type: 'Recreate' } } },
    remedy: /RollingUpdate/,
    follow: respecify({ spec: { strategy: { type: 'RollingUpdate' } } }),
  },
  partition: {
    spec: { kind: 'StatefulSet', spec: { updateStrategy: { rollingUpdate: { partition: 1 } } } },
    remedy: /partition\b.* 0\b/,
    follow: respecify({ spec: { updateStrategy: { rollingUpdate: { partition: 0 } } } }),
  },
  'too-often': {
    async cause({ world, kv, advanceSeconds }) {
      while (!world.conditions().includes('outdated too-often')) {
        kv.put(API);
        await advanceSeconds(25);
      }
    },
    remedy: /kubectl rollout restart deployment\/web -n shop$/,
    follow: ({ web }) => web.restart(),
  },
  'read-again': {
    spec: {
      report: {
        versions: [{ mount: 'secret/', name: API, version: 7, createdAt: 1, isOptional: false }],
      },
    },
    remedy: /kubectl rollout restart/,
    follow(running) {
      respecify({ report: {} })(running);
      running.web.restart();
    },
  },
  'needs-deleted': {
    spec: { secrets: [API, OTHER] },
    cause: ({ kv }) => kv.delete(OTHER),
    remedy: adviceFor('VaultRolloutBlocked', 'needs-deleted'),
    follow: ({ kv }) => kv.put(OTHER),
  },
  unreadable: {
    cause: ({ kv }) => kv.denied.add(`secret/metadata/${API}`),
    remedy: /allow read access to the path in the controllers' Vault policy/,
    follow: ({ kv }) => kv.denied.clear(),
  },
  unversioned: {
    spec: { report: { unfollowed: [{ reason: 'unversioned', paths: ['old/api'] }], versions: [] } },
    remedy: /KV version 2/,
    follow: release({ report: {} }),
  },
  lease: {
    spec: { report: { unfollowed: [{ reason: 'lease', paths: ['database/creds/web'] }] } },
    remedy: /update its image/,
    follow: release({ report: {} }),
  },
  'short-lived': {
    spec: { report: { unfollowed: [{ reason: 'short-lived', paths: ['pki/issue/web'] }] } },
    remedy: /\bttl\b/,
    follow: release({ report: { replaceAfterSeconds: 86_400 } }),
  },
  'report-cut': {
    spec: { secrets: [API, ...Array.from({ length: 99 }, (_, at) => `${API}/${at}`)] },
    remedy: adviceFor('VaultSecretNotFollowed', 'report-cut'),
    follow: release({ secrets: [API] }),
  },
};

for (const [reason, { spec, cause, remedy, follow }] of Object.entries(CASES)) {
  test(`the remedy for ${reason} brings the latest value to all pods`, async () => {
    const running = await aRunningWorkload({ replicas: 2, ...spec }, 5);
    const { world, web, kv, advanceSeconds } = running;
    await cause?.(running);
    kv.put(API, 'second');
    await advanceSeconds(reason === 'no-new-pod' ? 700 : 60);
    const condition = world
      .followed()
      .flatMap((workload) => problemsOf(workload))
      .find((one) => one.reason === reason);
    assert.match(String(condition?.remedy ?? world.conditions().join()), remedy);
    await follow(running);
    await advanceSeconds(60);
    const values = web.serving().map((value) => value.split(',')[0]);
    assert.deepEqual([values, world.conditions()], [['second', 'second'], ['current']]);
  });
}

test('the remedy for halted lets one workload take the version anyway', async () => {
  const { world, web, kv, advanceSeconds } = await aRunningWorkload({ secrets: ['shared/db'] }, 5);
  web.spec = { ...web.spec, spec: { paused: true } };
  for (const namespace of ['a', 'b', 'c']) world.add({ namespace, secrets: ['shared/db'] });
  await advanceSeconds(10);
  kv.revoked.add('second');
  kv.put('shared/db', 'second');
  await advanceSeconds(60);
  web.spec = { ...web.spec, spec: {} };
  kv.revoked.clear();
  await advanceSeconds(10);
  assert.match(world.events().at(-1) ?? '', /kubectl rollout restart deployment\/web -n shop$/);
  web.restart();
  await advanceSeconds(60);
  assert.deepEqual(web.serving(), ['second', 'second', 'second']);
});

/** A wrong value has stopped its rollout, and then a tool has returned to an earlier release, which keeps our annotation. */
async function afterRollbackOfRelease() {
  const running = await aRunningWorkload({ replicas: 2 }, 5);
  const { world, web, kv, advanceSeconds } = running;
  web.isSyncedByFlux = true;
  for (const step of [
    () => web.deploy('earlier'),
    () => web.deploy('latest'),
    () => kv.put(API, 'bad'),
    () => web.deploy('earlier'),
  ]) {
    step();
    await advanceSeconds(60);
  }
  assert.deepEqual(world.conditions(), ['stuck pod-unready']);
  return { ...running, event: world.events().at(-1) ?? '' };
}

test('after the rollback of a release, the Event leads back to the last good revision', async () => {
  const { world, web, advanceSeconds, event } = await afterRollbackOfRelease();
  web.deploy('latest');
  await advanceSeconds(60);
  assert.deepEqual(world.conditions(), ['stuck pod-unready'], 'Git alone does not lead back');
  web.undo(/\bGit\b.*kubectl rollout undo .*/.exec(event)?.[0] ?? assert.fail(event));
  await advanceSeconds(60);
  assert.deepEqual(world.conditions(), ['outdated held-back']);
});

test('after the rollback of a release, the Event says how to correct the value', async () => {
  const { world, web, kv, advanceSeconds, event } = await afterRollbackOfRelease();
  assert.match(event, /vault kv rollback -version=1 .*kubectl rollout restart/);
  kv.put(API, 'second');
  web.restart();
  await advanceSeconds(60);
  assert.deepEqual([web.serving(), world.conditions()], [['second', 'second'], ['current']]);
});
