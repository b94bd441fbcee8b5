/** `vault-on-change: rollout` in a Deployment, which must keep its three pods ready, and in a StatefulSet of one. */

import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../test/support/inject/pods.ts';
import { messageFor } from '../../test/support/messages.ts';
import { list } from '../cluster/api.ts';
import { budgetFor } from '../support/budget.ts';
import { DOCTOR, killLeader, leaderLease } from '../support/controllers.ts';
import { diagnosed } from '../support/diagnostics.ts';
import { eventually } from '../support/eventually.ts';
import { imageOf } from '../support/images.ts';
import { isReady, type PodSeen, podsOf, readyPods } from '../support/pods.ts';
import { environmentOf, guide } from '../support/shop.ts';
import { rolledOut } from '../support/users.ts';
import type { Team } from './team.ts';

const SERVE = `if (process.env.API_KEY === 'typo') process.exit(1);
  process.on('SIGTERM', process.exit);
  require('net').createServer((socket) => socket.end()).listen(8080)`;
const APP = {
  name: 'web',
  image: imageOf('kubernetes-vault-sample-app'),
  command: ['/usr/bin/node', '--eval', SERVE],
  readinessProbe: { tcpSocket: { port: 8080 }, periodSeconds: 1 },
};

export function wrongValue(team: Team): void {
  const { reader, developer, namespace } = team;
  before(
    diagnosed(async () => {
      // The guide returns to version 2.
      await team.put('api', { key: 'older' });
      await deploy(team);
    }),
  );

  test('stops at one pod, and does not reach a replaced old pod', async () => {
    await team.put('api', { key: 'typo' });
    const stuck = messageFor(
      'VaultRolloutStuck',
      'pod-unready, new secret',
      'VaultRolloutStuck',
      `${team.folder}/api`,
      'version 3',
    );
    await whileThreeServe(team, 'it is stuck', () => team.hasEvent('web', stuck));
    await team.kubectl('delete', `pod/${(await serving(team))[0]?.metadata.name}`);
    await eventually('three pods serve again', async () => (await serving(team)).length === 3);
    const status = await reader.typed('kubernetes-vault status --filter namespace:shop');
    assert.match(status, new RegExp(`1 workload: .*\\bstuck\\b.*${namespace}/deployment/web`, 's'));
  });

  test('the guide’s command repairs it', async () => {
    assert.match(
      await developer.types(guide('how-to/rollouts', 'Find the wrong version')),
      /VaultRolloutStuck/,
    );
    await developer.types(guide('how-to/rollouts', 'Correct the value'));
    await allServe(team, 'first', 3);
    await team.event('web', /VaultRolloutStarted.*version 4/);
  });
}

export function onlyPod(team: Team): void {
  const { developer, namespace } = team;

  test('a StatefulSet of one goes down with a typo, and serves again once Vault is corrected', async () => {
    // The guide returns to version 2.
    for (const key of ['older', 'first']) await team.put('api', { key });
    await team.apply(budgetFor(namespace, 'web'), webOf(team, 'StatefulSet'));
    await readyPods(namespace, 'app=web', 1);

    await team.put('api', { key: 'typo' });
    await team.event('web', /VaultRolloutStuck.*version 3/);
    assert.deepEqual(await serving(team), []);

    await developer.types(guide('how-to/rollouts', 'Correct the value'));
    const pod = await eventually('it serves again', async () => (await serving(team))[0], 180_000);
    assert.equal((await environmentOf(pod)).API_KEY, 'first');
    await team.event('web', /VaultPodReplaced/);
  });
}

export function leaderLoss(team: Team): void {
  before(diagnosed(() => deploy(team)));

  test('the app has no sidecar, and the doctor proves the guards', async () => {
    const restarts = '--output=jsonpath={.items[*].spec.initContainers[*].restartPolicy}';
    assert.equal(await team.kubectl('get', 'pods', restarts), '');
    const report = await team.reader.typed(DOCTOR);
    assert.match(report, /\D0 failed/);
    assert.match(report, /✓ rollouts.guard .*\/web.*accepts vault-versions/);
    assert.match(report, /✓ healing\.guard/);
  });

  test('a new value reaches all pods in one rollout, although the leader is killed', async () => {
    const { holderIdentity } = (await leaderLease()).spec;
    await team.put('api', { key: 'second' });
    await whileThreeServe(team, 'the rollout has started', () =>
      team.hasEvent('web', /Started .*api .*version 2/),
    );
    await killLeader();
    await allServe(team, 'second', 2);
    assert.notEqual((await leaderLease()).spec.holderIdentity, holderIdentity);
  });
}

function webOf(team: Team, kind: string): KubeObject {
  const annotations = { env: `API_KEY = ${team.folder}/api#key`, 'on-change': 'rollout' };
  return workload(kind, podAskingFor(annotations, { containers: [APP] }));
}

async function deploy(team: Team): Promise<void> {
  await team.put('api', { key: 'first' });
  const web = webOf(team, 'Deployment');
  // If a pod's very first probe succeeds, the kubelet can report it as ready, and then as not ready for a moment.
  await team.apply({ ...web, spec: { ...web.spec, replicas: 3, minReadySeconds: 2 } });
  await rolledOut(team.namespace, 'deployment/web');
}

async function serving({ namespace }: Team): Promise<PodSeen[]> {
  return (await podsOf(namespace, 'app=web')).filter(isReady);
}

/** Waits for a condition, and fails if fewer than three pods are ready at any look in the meantime. */
async function whileThreeServe(
  team: Team,
  what: string,
  isDone: () => Promise<boolean>,
): Promise<void> {
  const shortages: string[] = [];
  const look = async () => {
    const names = (await serving(team)).map(({ metadata }) => metadata.name);
    if (names.length < 3) shortages.push(`${new Date().toISOString()}: only ${names.join()}`);
    return await isDone();
  };
  await eventually(what, look, 180_000);
  assert.deepEqual(shortages, []);
}

/** @param generation that of the Deployment, which each patch raises by one */
async function allServe(team: Team, value: string, generation: number): Promise<void> {
  type Deployment = { metadata: { generation: number }; status: Record<string, number> };
  await whileThreeServe(team, 'all pods are replaced', async () => {
    const [{ metadata, status } = assert.fail()] = await list<Deployment>(
      `/apis/apps/v1/namespaces/${team.namespace}/deployments`,
    );
    const counts = [status['replicas'], status['updatedReplicas'], status['readyReplicas']];
    const isSeen =
      metadata.generation === generation && status['observedGeneration'] === generation;
    return isSeen && counts.every((count) => count === 3);
  });
  for (const pod of await podsOf(team.namespace, 'app=web')) {
    assert.equal((await environmentOf(pod)).API_KEY, value);
  }
}
