/** Database users end while no rollout can replace them, on a real PostgreSQL and with the default interval. The tests run side by side. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { list } from '../../cluster/api.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventsIn } from '../../support/events.ts';
import { eventually } from '../../support/eventually.ts';
import { kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { isReady, type PodSeen, podsOf } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import { HELD_BACK, stuckOn } from '../../support/rollout-advice.ts';
import {
  allLogIn,
  CRASHING,
  eventOf,
  hasCrashed,
  outlivesCrashingRelease,
  outlivesUsers,
  REVOKED,
  recovers,
  servesFor,
  untilPods,
  whyKept,
} from '../../support/rotation/ending-leases.ts';
import {
  type App,
  appWithLease,
  BRISK,
  leasePath,
  RotationRig,
} from '../../support/rotation/rig.ts';
import { REPLICAS } from '../../support/rotation/settings.ts';
import { generationOf } from '../../support/rotation/under-load.ts';
import { environmentOf, existingVault, guide, SHOP, uninstall } from '../../support/shop.ts';

const BUDGETED: App = { ...appWithLease('budgeted'), minAvailable: REPLICAS };
const FROZEN = appWithLease('frozen');
/** Stands for an app that holds a lock until it has stopped. */
const LOCKING: App = {
  ...appWithLease('locking'),
  replicas: 1,
  stopSeconds: 20,
  spec: { strategy: { type: 'Recreate' } },
};
const PAUSED = appWithLease('paused');
const RECREATED: App = { ...appWithLease('recreated'), spec: { strategy: { type: 'Recreate' } } };
const STATEFUL: App = { ...appWithLease('stateful'), kind: 'StatefulSet', readinessPath: '/' };
const UNDONE = appWithLease('undone');
const WEB = appWithLease('web');

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let rig: RotationRig;

describe('replicas with a database user each', {
  concurrency: true,
  skip: !isOwnCluster() && 'runs programs on the node',
}, () => {
  before(
    diagnosed(async () => {
      const apps = [
        BUDGETED,
        CRASHING,
        FROZEN,
        LOCKING,
        PAUSED,
        RECREATED,
        REVOKED,
        STATEFUL,
        UNDONE,
        WEB,
      ];
      vault = await existingVault(reader);
      rig = await RotationRig.start(
        reader,
        vault,
        apps.map(({ name }) => name),
        BRISK,
      );
    }),
  );
  after(async () => {
    await uninstall(reader);
    await Promise.all([vault[Symbol.asyncDispose](), rig[Symbol.asyncDispose]()]);
  });

  test('recover from a restore of the database by the guide’s command', () =>
    recovers(rig, WEB, async () => {
      await dropUsers(WEB);
      await reader.types(guide('how-to/database', 'If you restore the database'));
    }));

  test('recover from a revoked lease while their Deployment is paused', () =>
    recovers(rig, REVOKED, async () => {
      await pause(REVOKED);
      await rig.revokeOneLease(REVOKED);
    }));

  test('recover from revoked leases in a StatefulSet whose readiness needs the database', () =>
    recovers(rig, STATEFUL, async () => {
      // The users go first, so that the leader can't act while a pod is still ready.
      await dropUsers(STATEFUL);
      await untilPods(STATEFUL, 'no pod is ready', (pods) => !pods.some(isReady));
      await reader.typed(`vault lease revoke -sync -prefix ${leasePath(STATEFUL.name)}`);
    }));

  test('fail no request while their Deployment is paused', (t) =>
    outlivesUsers(t, rig, PAUSED, 1, () => pause(PAUSED)));

  test('fail no request with the strategy Recreate', (t) => outlivesUsers(t, rig, RECREATED, 1));

  test('never run side by side if the strategy is Recreate and there is only one', async () => {
    await rig.deploy(LOCKING);
    const [first] = await podNames(LOCKING);
    let mostAtOnce = 0;
    const isReplaced = async () => {
      // Unlike `podsOf`, this includes a pod that is being deleted.
      const pods = await list<PodSeen>('/api/v1/namespaces/shop/pods', {
        labelSelector: `app=${LOCKING.name}`,
      });
      const running = pods.filter(({ status }) => !['Succeeded', 'Failed'].includes(status.phase));
      mostAtOnce = Math.max(mostAtOnce, running.length);
      return running.some((pod) => pod.metadata.name !== first && isReady(pod));
    };
    await eventually('a new pod is ready', isReplaced, 2 * rig.pace.leaseSeconds * 1_000, 1_000);
    assert.equal(mostAtOnce, 1);
    assert.equal(await generationOf(LOCKING.name), 2);
    await untilPods(LOCKING, 'the new pod logs in', allLogIn(LOCKING));
    await rig.remove(LOCKING);
  });

  test('outlast their users if their paused Deployment is exempt, and the gauge says so beforehand', async () => {
    const withinMs = 2 * rig.pace.leaseSeconds * 1_000;
    const gaugeSays = (text: string) =>
      eventually(
        `the gauge says ${text}`,
        async () => (await whyKept(FROZEN)).includes(text),
        withinMs,
        2_000,
      );
    await rig.deploy(FROZEN);
    await kubectl('annotate', SHOP, 'deployment/frozen', 'pod.boostport.com/vault-keep-pods=true');
    await pause(FROZEN);
    const pods = await podNames(FROZEN);
    await gaugeSays('expiring exempt');
    assert.equal((await rig.usersOf(FROZEN)).length, REPLICAS);

    await eventually(
      'Vault has dropped the users',
      async () => (await rig.usersOf(FROZEN)).length === 0,
      withinMs,
      2_000,
    );
    await gaugeSays('expired exempt');
    assert.deepEqual(await podNames(FROZEN), pods);
    await rig.remove(FROZEN);
  });

  test("are left alone behind a disruption budget, and the warning's command replaces one", async () => {
    const lifetime = 2 * rig.pace.leaseSeconds;
    await rig.setLifetime(BUDGETED, lifetime);
    await using load = await rig.serve(BUDGETED);
    await pause(BUDGETED);
    const advised = async () =>
      /PodDisruptionBudget .*: (kubectl .*)/.exec(
        (await eventsIn('shop', 'reason=VaultSecretStale')).join('\n'),
      )?.[1];
    const command = await eventually(
      'a warning names the budget',
      advised,
      lifetime * 1_000,
      1_000,
    );
    assert.equal(load.users().length, REPLICAS);
    await reader.typed(command);
    await eventually('a new user answers', async () => load.users().length > REPLICAS);
    await rig.remove(BUDGETED);
  });

  test('keep a wrong value undone when their users are rotated', async (t) => {
    const [secret, key] = ['secret/apps/shop/api', 'pod.boostport.com/vault-env'];
    const env = `${UNDONE.annotations[key]}\nAPI_KEY = ${secret}#key`;
    // The undo must come before the rotation is due.
    const lifetime = 2 * rig.pace.leaseSeconds;
    await rig.setLifetime(UNDONE, lifetime);
    await reader.typed(`vault kv put ${secret} key=good`);
    await using load = await rig.serve({
      ...UNDONE,
      annotations: { ...UNDONE.annotations, [key]: env },
    });
    await reader.typed(`vault kv put ${secret} key=typo`);
    await eventOf(UNDONE, stuckOn(2));
    await kubectl('rollout', 'undo', SHOP, 'deployment/undone');
    await eventOf(UNDONE, HELD_BACK);
    await untilPods(UNDONE, 'the crashing pod is gone', (pods) => !pods.some(hasCrashed));
    assert.equal(load.users().length, REPLICAS);

    await servesFor(t, load, lifetime);
    for (const pod of await podsOf('shop', 'app=undone')) {
      assert.equal((await environmentOf(pod)).API_KEY, 'good');
    }
    // The first pods, the one with the wrong value, and the replacements. So none has come and gone in between.
    const created = (await eventsIn('shop', 'reason=SuccessfulCreate')).filter((event) =>
      event.includes(' undone-'),
    );
    assert.equal(created.length, REPLICAS + 1 + REPLICAS, created.join('\n'));
    await rig.remove(UNDONE);
  });

  test('fail no request in three lifetimes behind a crashing release', (t) =>
    outlivesCrashingRelease(t, rig, 3));
});

function pause({ name }: App): Promise<string> {
  return kubectl('rollout', 'pause', SHOP, `deployment/${name}`);
}

async function podNames({ name }: App): Promise<string[]> {
  return (await podsOf('shop', `app=${name}`)).map(({ metadata }) => metadata.name);
}

async function dropUsers(app: App): Promise<void> {
  for (const user of await rig.usersOf(app)) await rig.dropUser(user);
}
