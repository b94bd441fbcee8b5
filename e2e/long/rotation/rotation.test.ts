/** Logins are rotated under load, on the installation by `setup` and a real PostgreSQL. The tests run side by side. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, test } from 'node:test';
import type { KubeObject } from '../../../test/support/chart/rendered-chart.ts';
import { podAskingFor, workload } from '../../../test/support/inject/pods.ts';
import { messageFor } from '../../../test/support/messages.ts';
import type { OpenBao } from '../../../test/support/real/openbao.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyWithFormerInit } from '../../support/former-pods.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { isOwnCluster } from '../../support/own-cluster.ts';
import { readyPods } from '../../support/pods.ts';
import { Reader } from '../../support/reader.ts';
import {
  appWithRealSecret,
  kvPath,
  leasePath,
  RotationRig,
  writerValues,
} from '../../support/rotation/rig.ts';
import {
  generationOf,
  LEASED,
  rotatesRealSecret,
  rotatesUsers,
} from '../../support/rotation/under-load.ts';
import { existingVault, IDLE_APP, SHOP, uninstall } from '../../support/shop.ts';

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

  test('two slow replicas fail no request in five rotations of their users, with a killed leader, and leave no user', (t) =>
    rotatesUsers(t, rig, { rounds: 5, leaderKilledIn: 4 }));

  test('two slow replicas fail no request in five changes of a real Secret, with a killed leader', (t) =>
    rotatesRealSecret(t, rig, { rounds: 5, leaderKilledIn: 2 }));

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
