/** The kind VaultSecret through the life of a release, which begins as the last release. Each test goes on from the last. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { CLUSTER_WRITER, VAULT_SECRET } from '../../../../src/shared/wire/vault-secret.ts';
import { helmOn, isAllowed, prepareForChart } from '../../../support/chart/chart-cluster.ts';
import { CHART, helmSucceeds } from '../../../support/chart/helm.ts';
import { type KubeObject, RELEASE, VALUES_FILES } from '../../../support/chart/rendered-chart.ts';
import { formerCheckout } from '../../../support/former/former-dist.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { until } from '../../../support/until.ts';
import { kubectl } from '../../manifests/kubectl.ts';

const { apiVersion, kind, plural } = VAULT_SECRET;
const { namespace } = RELEASE;
const OBJECTS = `/apis/${apiVersion}/namespaces/shop/${plural}`;
const CRD = `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${plural}.secret.boostport.com`;

const kube = await shared(startControlPlane());
const former = await formerCheckout(new ScratchFolder('former-chart').path);
await prepareForChart(kube);
const { run, install, uninstall } = helmOn(kube);
const ENABLE = '--set=realSecrets.enabled=true';

await run(
  'install',
  join(former, 'deploy/helm/kubernetes-vault'),
  `--values=${VALUES_FILES.get('token')}`,
  '--set=namespaceRoles.enabled=true',
  // Without a node, the check's pod would never run.
  '--set=upgradeCheck.enabled=false',
);
await run('upgrade', CHART, '--reuse-values');
await run('upgrade', CHART, '--reuse-values', ENABLE);
await until('the kind is served', () => kube.request('GET', OBJECTS));
const metadata = { name: 'settings' };
await kube.request('POST', OBJECTS, { apiVersion, kind, metadata, spec: { from: './settings' } });

const get = (path: string) => kube.request<KubeObject>('GET', path);

async function assertKept(): Promise<void> {
  assert.equal((await get(CRD)).metadata.deletionTimestamp, undefined);
  await get(`${OBJECTS}/settings`);
  const roles = `/apis/rbac.authorization.k8s.io/v1/clusterroles/${namespace}:kv-kubernetes-vault`;
  for (const role of ['view', 'edit']) await get(`${roles}-${plural}-${role}`);
}

test("the kind outlasts a rollback to the last release, the value's removal and an uninstall, and the writer's rights don't", async () => {
  const right = { verb: 'get', resource: 'secrets', namespace: 'shop' };
  for (const [leave, comeBack] of [
    [() => run('rollback', '1'), () => run('upgrade', CHART, '--reuse-values', ENABLE)],
    [
      () => run('upgrade', CHART, '--reuse-values', '--set=realSecrets.enabled=false'),
      () => run('rollback'),
    ],
    [uninstall, () => install('real-secrets')],
  ] as const) {
    await leave();
    await assertKept();
    await until('the right is gone', async () => !(await isAllowed(kube, CLUSTER_WRITER, right)));
    await comeBack();
  }
});

test('another installation leaves the definition to its owner, and says how to take over one that differs', async () => {
  const second = () =>
    helmSucceeds(
      'upgrade',
      '--install',
      'second',
      CHART,
      '--namespace=web',
      `--kubeconfig=${kube.laptop().KUBECONFIG}`,
      `--values=${VALUES_FILES.get('real-secrets')}`,
    );
  assert.doesNotMatch(await second(), /!! The CustomResourceDefinition/);
  await uninstall();
  await assertKept();

  // As if an older chart had installed it.
  const older = await get(CRD);
  older.metadata.annotations['checksum/schema'] = 'older';
  older.metadata.managedFields = undefined;
  const asHelm = `${CRD}?fieldManager=helm&force=true`;
  await kube.request('PATCH', asHelm, older, 'application/apply-patch+yaml');
  const notes = await second();
  assert.match(notes, /differs .* the release kv in namespace kubernetes-vault\./);
  for (const command of notes.match(/(?<=kubectl )\w+ --overwrite crd .*/g) ?? [])
    await kubectl(command.split(' '), kube.laptop());
  await second();
  assert.notEqual((await get(CRD)).metadata.annotations['checksum/schema'], 'older');
});
