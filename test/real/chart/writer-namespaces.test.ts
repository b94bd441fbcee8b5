/** The value checkNamespaces of the chart vault-secrets. There is no controller, so a deleted namespace stays terminating. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { afterEach, test } from 'node:test';
import { stringify } from 'yaml';
import { helmOn, isAllowed } from '../../support/chart/chart-cluster.ts';
import { helmSucceeds } from '../../support/chart/helm.ts';
import { type KubeObject, RELEASE } from '../../support/chart/rendered-chart.ts';
import { formerWriterChart, WRITER_CHART } from '../../support/chart/writer-chart.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { until } from '../../support/until.ts';

const NAMESPACES = '/api/v1/namespaces';
const OWN = `${NAMESPACES}/${RELEASE.namespace}`;
const CHECK = '--set=checkNamespaces=true';

const [kube, FORMER_CHART] = await Promise.all([shared(startControlPlane()), formerWriterChart()]);
const { run } = helmOn(kube);
const folder = new ScratchFolder('writer-namespaces');

afterEach(() => run('uninstall', '--ignore-not-found'));

function entryFor(...namespaces: readonly string[]): object {
  return { from: 'secret/db', namespaces };
}

function valuesWith(secrets: object): string {
  return `--values=${folder.write('values.yaml', stringify({ image: 'init', secrets }))}`;
}

async function create(...names: readonly string[]): Promise<void> {
  for (const name of names) await kube.request('POST', NAMESPACES, { metadata: { name } });
}

async function deleteCompletely(name: string): Promise<void> {
  await kube.request('DELETE', `${NAMESPACES}/${name}`);
  for (const kind of ['roles', 'rolebindings'])
    await kube.request('DELETE', `/apis/rbac.authorization.k8s.io/v1/namespaces/${name}/${kind}`);
  await kube.request('PUT', `${NAMESPACES}/${name}/finalize`, { metadata: { name }, spec: {} });
}

/** The writer's list, and Helm's records of the release. */
async function stored(): Promise<KubeObject[]> {
  const paths = [`${OWN}/configmaps`, `${OWN}/secrets`];
  const lists = await Promise.all(paths.map((path) => kube.request<KubeObject>('GET', path)));
  return lists.flatMap(({ items }) => items);
}

await create('shop', 'web');

// The other tests use the namespace that this one creates.
test("Helm can create the release's own namespace", async () => {
  const values = valuesWith({ a: { from: 'secret/db' }, b: entryFor(RELEASE.namespace, 'shop') });
  await run('install', WRITER_CHART, values, '--create-namespace');
});

test('an upgrade names each deleted or terminating namespace, changes nothing, and succeeds after its advice', async () => {
  await create('gone', 'leaving');
  const secrets = {
    both: entryFor('gone', 'leaving'),
    'gone.db': entryFor('gone'),
    registry: entryFor('gone', 'shop', 'leaving'),
    removed: null,
    'web.db': entryFor('web'),
  };
  await run('install', WRITER_CHART, valuesWith(secrets));
  await deleteCompletely('gone');
  await kube.request('DELETE', `${NAMESPACES}/leaving`);
  const before = await stored();

  const changed = { 'web.db': { ...entryFor('web'), from: 'secret/changed' } };
  const upgrade = run('upgrade', WRITER_CHART, valuesWith({ ...secrets, ...changed }));
  await assert.rejects(upgrade, ({ message }: Error) => {
    assert.match(message, /namespaces: gone \(not found\), leaving \(terminating\)\.\n/);
    assert.deepEqual(message.match(/(?<=^ {2}- ).*/gm), [
      'remove the entry both',
      'remove the entry gone.db',
      'remove gone, leaving from the namespaces of the entry registry',
    ]);
    return true;
  });
  assert.deepEqual(await stored(), before);

  await run('upgrade', WRITER_CHART, valuesWith({ ...changed, registry: entryFor('shop') }));
  assert.match(JSON.stringify(await stored()), /secret\/changed/);
});

test('without a cluster, no namespace counts as missing', async () => {
  const args = [WRITER_CHART, valuesWith({ db: entryFor('missing') })];
  await helmSucceeds('template', ...args, '--kube-version=1.37.0');
  await run('install', ...args, '--dry-run=client');
  await assert.rejects(run('install', ...args, '--dry-run=server'), /missing \(not found\)/);
});

test('the check is off without the guard, and in a subchart, unless the value enables it', async () => {
  const secrets = { db: entryFor('missing') };
  const plan = (...args: string[]) => run('install', ...args, '--dry-run=server');
  const direct = [WRITER_CHART, valuesWith(secrets)];
  await plan(...direct, '--set=checkNamespaces=false');
  await plan(...direct, '--set=guard=false');
  await assert.rejects(plan(...direct, '--set=guard=false', CHECK), /missing \(not found\)/);

  // A parent chart may create the namespace in the same release.
  cpSync(WRITER_CHART, folder.file('parent/charts/vault-secrets'), { recursive: true });
  folder.write('parent/Chart.yaml', stringify({ apiVersion: 'v2', name: 'a', version: '1.0.0' }));
  folder.write('parent/values.yaml', stringify({ 'vault-secrets': { image: 'init', secrets } }));
  await plan(folder.file('parent'));
  await assert.rejects(
    plan(folder.file('parent'), '--set=vault-secrets.checkNamespaces=true'),
    /missing \(not found\)/,
  );
});

test("a team's own writer upgrades without permission to list namespaces", async () => {
  const { namespace } = RELEASE;
  const rbac = 'rbac.authorization.k8s.io';
  const metadata = { name: 'installer' };
  await kube.request('POST', `${OWN}/serviceaccounts`, { metadata });
  await kube.request('POST', `/apis/${rbac}/v1/namespaces/${namespace}/rolebindings`, {
    metadata,
    roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ kind: 'ServiceAccount', namespace, ...metadata }],
  });
  const right = { verb: 'list', resource: 'secrets', namespace };
  await until('the binding is in effect', () => isAllowed(kube, metadata.name, right));
  const installer = helmOn(kube, await kube.serviceAccountToken(namespace, metadata.name));

  await installer.run('install', FORMER_CHART, valuesWith({ db: { from: 'secret/db' } }));
  await installer.run('upgrade', WRITER_CHART, '--reuse-values');
  await installer.run('upgrade', WRITER_CHART, '--reset-then-reuse-values');
  await assert.rejects(
    installer.run('upgrade', WRITER_CHART, '--reuse-values', CHECK),
    /vault-secrets\.checkNamespaces.*cannot list resource "namespaces"/s,
  );
});
