/** Logins are rotated under load, on the installation by `setup` and a real PostgreSQL. The tests run side by side. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { killLeader } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyWithFormerInit } from '../../support/former-pods.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import type { Load } from '../../support/rotation/load.ts';
import {
  type App,
  appWithRealSecret,
  appWithVariables,
  kvPath,
  leasePath,
  RotationRig,
  writerValues,
} from '../../support/rotation/rig.ts';
import { LEASE_SECONDS, REPLICAS } from '../../support/rotation/settings.ts';
import { existingVault, IDLE_APP, SHOP, uninstall } from '../../support/shop.ts';

const ROTATIONS = 5;
const LEASED = appWithVariables('leased', leasePath('leased'), 'rollout');
const COPIED = appWithRealSecret('copied');

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
let rig: RotationRig;

describe('apps with vault-on-change: rollout', {
  concurrency: true,
  skip: !isOwnCluster() && 'runs programs on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      rig = await RotationRig.start(reader, vault, [LEASED.name, 'former']);
    }),
  );
  after(async () => {
    await reader.typed(`helm uninstall secrets ${SHOP} --ignore-not-found`);
    await uninstall(reader);
    await Promise.all([vault[Symbol.asyncDispose](), rig[Symbol.asyncDispose]()]);
  });

  test('two slow replicas fail no request in five rotations of their users, with a killed leader, and leave no user', async (t) => {
    await using load = await rig.serve(LEASED);
    for (let rotation = 1; rotation <= ROTATIONS; rotation++) {
      await rollsOut(LEASED, rotation, rotation === 4 ? killLeader : undefined);
      await hasOnlyAnswersOf(load, REPLICAS * (rotation + 1));
      const current = load.users().slice(-REPLICAS).toSorted();
      await eventually('only the running pods have users', async () => {
        assert.deepEqual(await rig.usersOf(LEASED), current);
        return true;
      });
    }
    await load.stop();
    assert.deepEqual(load.failures, []);
    t.diagnostic(`${load.answers.length} requests`);

    const created = await revisionTimes(LEASED);
    assert.equal(created.length, ROTATIONS + 1);
    // A rollout that was repeated would follow the former one at once. A busy machine only widens the gaps.
    for (const [former, at] of created.slice(1).entries()) {
      assert.ok(at - Number(created[former]) > LEASE_SECONDS * 500, created.join());
    }
    const restartPolicies = '-o=jsonpath={.items[*].spec.initContainers[*].restartPolicy}';
    assert.equal(await kubectl('get', 'pods', SHOP, '-l=app=leased', restartPolicies), '');

    // These leases have minutes left, so only a revocation drops their users in time.
    await rig.remove(LEASED);
    await eventually('no user is left', async () => (await rig.usersOf(LEASED)).length === 0);
  });

  test('two slow replicas fail no request in five changes of a real Secret, with a killed leader', async (t) => {
    const users = [await rig.changeLogin(COPIED.name)];
    await rig.installWriter(COPIED.name);
    await using load = await rig.serve(COPIED);
    for (let change = 1; change <= ROTATIONS; change++) {
      users.push(await rig.changeLogin(COPIED.name));
      await rollsOut(COPIED, change, change === 2 ? killLeader : undefined);
      // From here on, a pod with the old value would fail its requests.
      await rig.dropUser(String(users.at(-2)));
      await hasOnlyAnswersOf(load, REPLICAS * (change + 1));
    }
    await load.stop();
    assert.deepEqual(load.failures, []);
    t.diagnostic(`${load.answers.length} requests`);
    assert.deepEqual(load.users(), users);
    assert.equal((await revisionTimes(COPIED)).length, ROTATIONS + 1);
    const containers = '-o=jsonpath={.items[*].spec.initContainers}';
    assert.equal(await kubectl('get', 'pods', SHOP, '-l=app=copied', containers), '');
  });

  test('with rc.2’s init container, a lease gets a warning, and a KV secret is still followed', async () => {
    const write = (key: string) => vault.request('POST', kvPath('former-api'), { data: { key } });
    await write('first');
    const env = `USER = ${leasePath('former')}#username\nKEY = secret/apps/shop/former-api#key`;
    const pod = podAskingFor({ env, 'on-change': 'rollout' }, { containers: [IDLE_APP] });
    reader.writes('former.json', JSON.stringify(deploymentOf('former', pod)));
    await applyWithFormerInit(reader, 'cat former.json');
    await hasEvent('former', messageFor('VaultSecretNotFollowed', 'lease', leasePath('former')));
    assert.equal(await generationOf('former'), 1);
    await write('second');
    await hasEvent('former', /VaultRolloutComplete/);
    assert.equal(await generationOf('former'), 2);
  });

  test('rc.2’s writer keeps its Secret up to date, and the app gets a warning instead of rollouts', async () => {
    const name = 'unreported';
    const isCopied = async () => {
      const username = btoa(await rig.changeLogin(name));
      const read = () => kubectl('get', SHOP, `secret/${name}`, '-o=jsonpath={.data.username}');
      await eventually(
        'the Secret has it',
        async () => (await read()) === username,
        180_000,
        2_000,
      );
    };
    const chart = `helm template former ${writerValues(name)}`;
    await Promise.all([applyWithFormerInit(reader, chart), isCopied()]);
    const { annotations, envFrom } = appWithRealSecret(name);
    const spec = { containers: [{ ...IDLE_APP, envFrom }] };
    await applyObjects(deploymentOf(name, { metadata: { namespace: 'shop', annotations }, spec }));
    await readyPods('shop', `app=${name}`, 1);
    await isCopied();
    await hasEvent(name, messageFor('VaultSecretNotFollowed', 'no-writer'));
    assert.equal(await generationOf(name), 1);
  });
});

/** Waits for the app's rollout with this number, until the old pods are gone. Fails if there has been another one. */
async function rollsOut({ name }: App, number: number, midway?: () => Promise<void>) {
  const until = (what: string, probe: () => Promise<boolean>) =>
    eventually(`${name}: rollout ${number} ${what}`, probe, LEASE_SECONDS * 1_000, 2_000);
  const deployment = () => kubectlJson<KubeObject>('get', SHOP, `deployment/${name}`);
  await until('has started', async () => (await deployment()).status.observedGeneration > number);
  await midway?.();
  await until('has ended', async () => {
    const { items } = await kubectlJson<KubeObject>('get', 'pods', SHOP, `-l=app=${name}`);
    const { status } = await deployment();
    const counts = [items.length, status.replicas, status.updatedReplicas, status.readyReplicas];
    return counts.every((count) => count === REPLICAS);
  });
  assert.equal(await generationOf(name), number + 1);
}

/** Each rollout raises it by one. */
async function generationOf(name: string): Promise<number> {
  return (await kubectlJson<KubeObject>('get', SHOP, `deployment/${name}`)).metadata.generation;
}

function hasEvent(name: string, text: RegExp) {
  const events = () => kubectl('events', SHOP, `--for=deployment/${name}`);
  const what = `an Event of ${name} says ${text.source}`;
  // A leader waits three minutes for a writer's report, and the other tests kill the leader twice.
  return eventually(what, async () => text.test(await events()), 720_000, 5_000);
}

function deploymentOf(name: string, pod: KubeObject): KubeObject {
  const deployment = workload('Deployment', { ...pod, metadata: { ...pod.metadata, name } });
  deployment.spec.selector.matchLabels.app = name;
  deployment.spec.template.metadata.labels.app = name;
  return deployment;
}

/** Fails if a request has failed so far, or if not exactly so many pods have answered. */
async function hasOnlyAnswersOf({ answers, failures }: Load, pods: number): Promise<void> {
  const count = () => new Set(answers.map(({ pod }) => pod)).size;
  await eventually(
    'the new pods have answered',
    async () => count() >= pods || failures.length > 0,
  );
  assert.deepEqual(failures, []);
  assert.equal(count(), pods);
}

/** When each of the app's revisions was created, in milliseconds and in order. */
async function revisionTimes({ name }: App): Promise<number[]> {
  const times = '-o=jsonpath={.items[*].metadata.creationTimestamp}';
  const text = await kubectl('get', 'replicasets', SHOP, `-l=app=${name}`, times);
  return text.split(' ').toSorted().map(Date.parse);
}
