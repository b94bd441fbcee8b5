import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { podAskingFor } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { signalProgram } from '../../cluster/control.ts';
import { CONTROLLERS, leader } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl, kubectlJson } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { logOf, type PodSeen, readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  existingVault,
  IDLE_APP,
  installBySetup,
  SHOP,
  UPGRADE,
  uninstall,
  warningOf,
} from '../../support/shop.ts';
import { TeamApp } from '../../support/team-app.ts';
import { deleteNamespaces } from '../../support/users.ts';
import { statusPage } from './status-page.ts';

const reader = new Reader();
afterEach(reportIfFailed);
let vault: OpenBao;
const ROLLING = 'rolling';

const put = (name: string, data: object) =>
  vault.request('POST', `secret/data/apps/shop/${name}`, { data });

/** Prints what it has got at its start. */
const APP = `const file = '/var/run/secrets/boostport.com/key';
  console.log(fs.existsSync(file) ? fs.readFileSync(file, 'utf8') : process.env.KEY); ${IDLE_APP.command[2]}`;

async function create(name: string, ours: Record<string, string>): Promise<PodSeen> {
  const pod = podAskingFor(ours, {
    containers: [{ ...IDLE_APP, command: IDLE_APP.command.with(2, APP) }],
  });
  const metadata = { ...pod.metadata, name, namespace: 'shop', labels: { app: name } };
  await applyObjects({ ...pod, metadata });
  return await kubectlJson('get', 'pod', SHOP, name);
}

/** Leaves out the probes that came before our container was listening. */
async function warningsOf({ metadata }: PodSeen): Promise<KubeObject[]> {
  const selector = `--field-selector=involvedObject.uid=${metadata.uid},type=Warning`;
  const { items } = await kubectlJson<{ items: KubeObject[] }>('get', 'events', SHOP, selector);
  return items.filter(({ message }) => !message.includes('connection refused'));
}

async function assertStarts(waiting: PodSeen): Promise<void> {
  const [pod = assert.fail()] = await readyPods('shop', `app=${waiting.metadata.name}`, 1);
  const printed = await eventually(
    'the app prints',
    async () => (await logOf(pod, { container: 'web' })) || undefined,
  );
  assert.deepEqual(
    [printed, pod.status.initContainerStatuses?.[0]?.restartCount],
    ['here\n', 0],
    pod.metadata.name,
  );
}

describe('a pod that cannot start yet', {
  skip: !isOwnCluster() && 'runs programs on the node',
}, () => {
  before(
    diagnosed(async () => {
      vault = await existingVault(reader);
      await reader.typed('vault secrets enable pki');
      const grants = [{ namespaces: ['shop'], write: ['pki/issue/shop.web'] }];
      reader.writes('access.yaml', JSON.stringify({ grants }));
      await installBySetup(reader, '-f access.yaml');
      await kubectl('create', 'namespace', 'shop');
      await kubectl('wait', SHOP, '--for=create', 'serviceaccount/default');
    }),
  );
  after(async () => {
    await Promise.all([uninstall(reader), deleteNamespaces(ROLLING)]);
    await vault[Symbol.asyncDispose]();
  });

  test('waits with one warning, which a new leader keeps true', async () => {
    const env = 'KEY = secret/apps/shop/late#key';
    const pods = [await create('sidecar', { env }), await create('plain', { env, renew: 'false' })];
    for (const pod of pods)
      await warningOf(
        pod,
        'VaultSecretFailed',
        messageFor('VaultSecretFailed', 'missing-secret', 'KEY', 'secret/apps/shop/late'),
      );
    const { metadata } = await leader(`app.kubernetes.io/name=${CONTROLLERS}`);
    await kubectl('delete', 'pod', `--namespace=${CONTROLLERS}`, metadata.name);
    await put('late', { other: 'value' });
    for (const pod of pods)
      await warningOf(
        pod,
        'VaultSecretFailed',
        messageFor('VaultSecretFailed', 'missing-field', 'shop/late', '"key"'),
      );
    await put('late', { key: 'here' });
    for (const pod of pods) {
      await assertStarts(pod);
      assert.deepEqual(
        (await warningsOf(pod)).map(({ reason }) => reason),
        ['VaultSecretFailed'],
      );
    }
    await eventually('no pod is stuck', async () =>
      /No pod is stuck/.test(await reader.typed('kubernetes-vault status || true')),
    );
  });

  test('starts as soon after its secret with rollouts as without', async (t) => {
    const env = 'KEY = secret/apps/shop/later#key';
    const pods = [];
    for (const at of [1, 2, 3]) {
      pods.push(await create(`default-${at}`, { env }));
      pods.push(await create(`rollout-${at}`, { env, 'on-change': 'rollout' }));
    }
    for (const pod of pods)
      await warningOf(
        pod,
        'VaultSecretFailed',
        messageFor('VaultSecretFailed', 'missing-secret', 'shop/later'),
      );
    await put('later', { key: 'here' });
    const writtenAt = Date.now();
    for (const pod of pods) await assertStarts(pod);
    for (const { metadata } of pods) {
      const { status } = await kubectlJson<KubeObject>('get', 'pod', SHOP, metadata.name);
      // The status has whole seconds.
      const seconds =
        Date.parse(status.containerStatuses[0].state.running.startedAt) / 1_000 -
        Math.floor(writtenAt / 1_000);
      t.diagnostic(`${metadata.name} started ${seconds} s after its secret`);
    }
  });

  test('with rollouts, exits for a version that lacks its field, which stalls the rollout at once', async (t) => {
    await reader.typed(`${UPGRADE} --set rollouts.interval=5s`);
    const app = new TeamApp(reader, ROLLING);
    await kubectl('create', 'namespace', ROLLING);
    await app.deploy();
    await app.event(messageFor('VaultSecretFailed', 'missing-secret', app.secret));
    await app.put('first');
    await app.serves('first');
    await app.isRecorded();

    await reader.typed(`vault kv put ${app.secret} other=value`);
    await app.event(/^VaultRolloutStarted/);
    const startedAt = Date.now();
    // A pod that waited would make the rollout stuck only after ten minutes, and for another reason.
    await app.event(messageFor('VaultRolloutStuck', 'pod-unready'));
    t.diagnostic(`stuck ${Math.round((Date.now() - startedAt) / 1_000)} s after the rollout began`);
    await app.serves('first', 1, 1);
    await app.put('second');
    await app.serves('second');
  });

  test('has no warning if it is just slow', async () => {
    await put('present', { key: 'here' });
    const env = 'KEY = secret/apps/shop/present#key';
    const pods = await Promise.all(
      [1, 2, 3, 4, 5, 6].map((at) => create(`healthy-${at}`, { env })),
    );
    for (const pod of pods) await assertStarts(pod);
    assert.deepEqual((await Promise.all(pods.map(warningsOf))).flat(), []);
  });

  test('keeps its app back while the kubelet restarts', async () => {
    const source = 'secret/apps/shop/restart#key';
    const pods = [
      await create('variable', { env: `KEY = ${source}` }),
      await create('file', { secrets: `key = ${source}` }),
    ];
    for (const pod of pods) await warningOf(pod, 'VaultSecretFailed', /shop\/restart/);
    // The kubelet's mistake concerns only containers that are more than ten seconds older than itself.
    const runningSince = Date.now();
    await eventually(
      'our containers are old enough',
      async () => Date.now() > runningSince + 11_000,
    );
    signalProgram('kubelet', 'SIGKILL');
    for (const pod of pods) await warningOf(pod, 'Failed', /env file|subPath/);
    await put('restart', { key: 'here' });
    for (const pod of pods) await assertStarts(pod);
  });

  describe('on the status page', () => statusPage(reader, () => vault, ROLLING));
});
