/** The quick start's Vault and apps, with controllers from a user's overlay, and then from the chart. */

import assert from 'node:assert/strict';
import { appendFileSync } from 'node:fs';
import { after, afterEach, before, test } from 'node:test';
import { CHART } from '../../../test/support/chart/helm.ts';
import { VALUES_FILES } from '../../../test/support/chart/rendered-chart.ts';
import { blocksIn } from '../../../test/support/docs/markdown.ts';
import { execute } from '../../../test/support/execute.ts';
import { APPS, readyApps, servedEach, tokensWork } from '../../support/apps.ts';
import { CONTROLLERS, leader, readyControllers } from '../../support/controllers.ts';
import { diagnosed, reportIfFailed } from '../../support/diagnostics.ts';
import { eventually } from '../../support/eventually.ts';
import { applyObjects, kubectl } from '../../support/kubectl.ts';
import { nothingLeft, objectsOfCluster } from '../../support/leftovers.ts';
import { threeMembers } from '../../support/members.ts';
import { podSecurityOf } from '../../support/pod-security.ts';
import { quickStart, quickStartWithOverlay } from '../../support/quick-start.ts';
import { passage, Reader } from '../../support/reader.ts';
import { guide, pushImages } from '../../support/shop.ts';
import { deletePodByForce, restart, rolledOut, scale } from '../../support/users.ts';
import { vaultCli } from '../../support/vault-cli.ts';

const COMPONENT = { page: 'deploy/components/raft/kustomization.yaml' };
/** The files and commands in the component's instructions. */
const TOLD = [...passage(COMPONENT).matchAll(/^# {3}(.*)$/gm)]
  .map(([, line]) => `${line}\n`)
  .join('');
const [CONFIGURATION = '', COMMAND = ''] = TOLD.split(/^(?=openssl)/m);

const SELECTOR = 'app.kubernetes.io/name=kubernetes-vault';

const cluster = await objectsOfCluster();
const reader = new Reader();

before(diagnosed(() => quickStartWithOverlay()));
afterEach(reportIfFailed);
after(() => quickStart('down'));

test('the guide’s overlay installs controllers from the user’s registry, which serve pods', async () => {
  await removeControllers();
  await pushImages(reader);
  reader.substitutes(/\bshop\b/g, APPS);
  const config = passage({ page: 'deploy/quick-start/kubernetes-vault.yml' });
  reader.writes('overlay/kubernetes-vault.yml', config);
  const installation = guide('how-to/gitops', 'Install with kustomize');
  reader.saves(installation);
  const [commands = ''] = blocksIn(passage(installation), 'sh');
  assert.match(await reader.typed(commands), /^0 failed, /m);
  for (const { spec } of await readyControllers(3))
    assert.match(spec.containers[0]?.image ?? '', /^registry\.example\/team\/kubernetes-vault:/);
  await restart(APPS, 'deployment/sample-app');
  await tokensWork(await readyApps(5));
});

test('three controllers of the base with the component raft elect a leader, and serve pods', async () => {
  await removeControllers();
  appendFileSync(reader.path('overlay/kubernetes-vault.yml'), CONFIGURATION);
  const component = 'components: [../deploy/components/raft]\n';
  appendFileSync(reader.path('overlay/kustomization.yaml'), component);
  await reader.typed(COMMAND);
  await reader.typed('kubectl apply -k overlay');
  await readyControllers(3);
  assert.equal((await threeMembers(reader)).length, 3);
  await restart(APPS, 'deployment/sample-app');
  await tokensWork(await readyApps(5));
});

test('S41 the Raft leader’s pod is deleted by force, another one serves, and there are three members again', async () => {
  await scale(APPS, 'deployment/sample-app', 0);
  await rolledOut(APPS, 'deployment/sample-app');
  const first = await leader();
  await scale(APPS, 'deployment/sample-app', 5);
  await deletePodByForce(CONTROLLERS, first.metadata.name);
  await servedEach(await readyApps(5));
  assert.notEqual((await leader()).metadata.uid, first.metadata.uid);
  const members = await threeMembers(reader);
  assert.ok(!members.includes(first.metadata.name), members.join(' '));
});

test('the doctor finds nothing wrong before and after an upgrade, as the guide says', async () => {
  const page = 'docs/how-to/gitops.md';
  const said = await reader.types({ page, heading: 'Upgrade the overlay' });
  assert.equal(said.match(/^0 failed, /gm)?.length, 2, said);
});

test('in the overlay’s place, the chart installs working controllers under Pod Security `restricted`', async () => {
  await reader.typed('kubectl delete -k overlay');
  await createNamespaceWithToken();
  assert.deepEqual(await podSecurityOf(CONTROLLERS), ['restricted']);
  const prefix = process.env['E2E_IMAGE_PREFIX'];
  const registry = prefix ? [`--set=global.imageRegistry=${prefix}`] : [];
  await helm(
    'install',
    CHART,
    `--values=${VALUES_FILES.get('quick-start')}`,
    '--wait',
    ...registry,
  );
  await readyControllers(3, SELECTOR);
  await leader(SELECTOR);
  await restart(APPS, 'deployment/sample-app');
  await tokensWork(await readyApps(5));
});

test('the chart’s own test passes', () => helm('test'));

test('the overlay, the chart and the quick start leave nothing behind', async () => {
  await helm('uninstall', '--wait');
  await eventually('the objects of the chart are gone', async () => {
    const kinds = 'all,configmaps,roles,rolebindings,networkpolicies,poddisruptionbudgets';
    const names = await kubectl('get', kinds, `--namespace=${CONTROLLERS}`, '--output=name');
    return names.split('\n').every((name) => name === '' || name.includes('kube-root-ca'));
  });
  await quickStart('down');
  await nothingLeft(cluster);
});

/** Runs helm as a user does: on PATH, for the cluster of KUBECONFIG. */
async function helm(verb: string, ...args: readonly string[]): Promise<void> {
  const options = [`--namespace=${CONTROLLERS}`, '--timeout=3m'];
  await execute('helm', [verb, 'kubernetes-vault', ...args, ...options]);
}

async function createNamespaceWithToken(): Promise<void> {
  const token = await vaultCli('token', 'create', '-role=kubernetes-vault', '-field=token');
  const labels = {
    // The label of the quick start's own objects, which it removes afterwards.
    'kubernetes-vault-quick-start': 'plain',
    'pod-security.kubernetes.io/enforce': 'restricted',
  };
  await applyObjects(
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: CONTROLLERS, labels } },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: 'kubernetes-vault-token', namespace: CONTROLLERS },
      stringData: { token: token.trim() },
    },
  );
}

async function removeControllers(): Promise<void> {
  const all = ['--all', '--cascade=foreground', `--namespace=${CONTROLLERS}`];
  await kubectl('delete', 'deployments', ...all);
  await kubectl('delete', 'leases', ...all);
}
