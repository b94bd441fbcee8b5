import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { version } from '../../../../src/shared/base/version.ts';
import { mountedFiles } from '../../../support/chart/mounted-files.ts';
import { configText, type KubeObject } from '../../../support/chart/rendered-chart.ts';
import { settingsOf } from '../../../support/config/load.ts';
import { shellBlocksOf } from '../../../support/docs/manual.ts';
import { blocksIn } from '../../../support/docs/markdown.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { named, objectsIn } from '../../../support/real/kube-objects.ts';
import { until } from '../../../support/until.ts';
import { DEPLOY, kubectl, kustomized, OVERLAYS, typeKubectl } from '../../manifests/kubectl.ts';

const plane = await shared(startControlPlane());
await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
const admin = plane.laptop();

const rendered = await Promise.all(OVERLAYS.map(kustomized));

for (const [index, overlay] of OVERLAYS.entries()) {
  const objects = rendered[index] ?? [];

  test(`the API server accepts deploy/${overlay} without a warning, and applying it again changes nothing`, async () => {
    const apply = ['apply', '-k', `${DEPLOY}/${overlay}`];
    const first = await kubectl(apply, admin);
    assert.equal(first.stderr, '');
    const again = await kubectl(apply, admin);
    assert.equal(again.stderr, '');
    const lines = again.stdout.trim().split('\n');
    assert.equal(lines.length, objects.length);
    // kubectl always replaces a budget's whole selector, and reports that even if nothing changes.
    const changed = lines.filter((line) => !/ unchanged$|^poddisruptionbudget/.test(line));
    assert.deepEqual(changed, []);
  });

  test(`the pods of deploy/${overlay} can be created where restricted is enforced`, async () => {
    const deployments = objects.filter(({ kind }) => kind === 'Deployment');
    for (const { metadata, spec } of deployments) {
      const { name, namespace } = metadata;
      const pod = { apiVersion: 'v1', kind: 'Pod', ...spec.template };
      const accepted = { ...pod, metadata: { ...pod.metadata, namespace, name } };
      const create = ['create', '--dry-run=server', '-f', '-'];
      assert.equal((await kubectl(create, admin, JSON.stringify(accepted))).stderr, '');
      const { securityContext: _, ...rest } = pod.spec;
      const refused = { ...accepted, spec: rest };
      await assert.rejects(
        kubectl(create, admin, JSON.stringify(refused)),
        /violates PodSecurity "restricted/,
      );
    }
  });

  test(`the controllers of deploy/${overlay} match their configuration, and find its files`, async () => {
    const { spec } = named(objects, 'Deployment', 'kubernetes-vault').spec.template;
    const [container] = spec.containers;
    const environment = Object.fromEntries(
      container.env.map(({ name }: KubeObject) => [name, 'kubernetes-vault']),
    );
    const mounted = mountedFiles(spec);
    const files = new Proxy({}, { get: (_, path) => mounted(String(path)) });
    const settings = settingsOf(configText(objects), environment, files);
    assert.deepEqual(
      container.ports.map(({ name, containerPort }: KubeObject) => [name, containerPort]),
      [
        ['metrics', settings.prometheus.port],
        ['health', settings.health.port],
        ['peer', settings.peerPort],
      ],
    );
    assert.ok(settings.prometheus.port > 1_023, 'a lower port takes a capability');
    const probed = (path: string) => ({ path, port: 'health' });
    assert.deepEqual(container.startupProbe.httpGet, probed('/healthz'));
    assert.deepEqual(container.livenessProbe.httpGet, probed('/healthz'));
    assert.deepEqual(container.readinessProbe.httpGet, probed('/readyz'));
    const mount = container.volumeMounts.find(({ name }: KubeObject) => name === 'config');
    assert.equal(container.args[1], `${mount.mountPath}/kubernetes-vault.yml`);
  });

  test(`all of our images in deploy/${overlay} have this version`, async () => {
    const images = objects
      .filter(({ kind }) => kind === 'Deployment')
      .map(({ spec }) => spec.template.spec)
      .flatMap(({ containers, initContainers = [] }) => [...initContainers, ...containers])
      .map(({ image }: KubeObject): string => image)
      .filter((image) => image.startsWith('kubernetes-vault'));
    assert.ok(images.length > 0);
    for (const image of images) assert.equal(image.split(':')[1], version());
  });
}

test('the API server accepts deploy/examples beside the quick start without a warning', async () => {
  await kubectl(['apply', '-k', `${DEPLOY}/quick-start/sample-app`], admin);
  const create = ['create', '--dry-run=server', '-f', join(DEPLOY, 'examples')];
  assert.equal((await kubectl(create, admin)).stderr, '');
});

test('the API server accepts the complete objects in the documents, and knows all of their fields', async () => {
  const definition = `--filename=${DEPLOY}/helm/kubernetes-vault/files/real-secrets/crd.yaml`;
  await kubectl(['apply', definition], admin);
  await kubectl(['wait', '--for=condition=Established', definition], admin);
  const items = ['README.md', ...globSync('{docs,deploy}/**/*.md')]
    .flatMap((page) => blocksIn(readFileSync(page, 'utf8'), 'yaml'))
    .filter((block) => /^apiVersion:/m.test(block))
    // Helm's charts and plugins have an apiVersion too, but are no objects of Kubernetes, and its templates aren't yet.
    .filter((block) => /^kind:/m.test(block) && !block.includes('{{ .Values.'))
    .flatMap(objectsIn)
    // A kustomization is no object either, and the API server doesn't have the CRDs of Flux and Argo CD.
    .filter(({ apiVersion }) => !/kustomize|fluxcd|argoproj/.test(apiVersion))
    // The other objects need these namespaces, so they exist for real.
    .filter(
      ({ kind, metadata }) =>
        kind !== 'Namespace' || !['shop', 'kubernetes-vault'].includes(metadata.name),
    );
  const create = ['create', '--dry-run=server', '--validate=strict', '-f', '-'];
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  assert.equal((await kubectl(create, admin, list)).stderr, '');
});

test('the policy of keep-secrets upholds what its patch does, and leaves other Secrets alone', async () => {
  const secrets = '/api/v1/namespaces/shop/secrets';
  const options = 'argocd.argoproj.io/sync-options';
  const keep = { 'secret.boostport.com/keep': 'true' };
  const data = { key: btoa('value') };
  const ofOperator = (name: string, more: object = {}) => ({
    metadata: {
      name,
      ownerReferences: [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'owner', uid: 'a' }],
      labels: { 'reconcile.external-secrets.io/created-by': 'a', team: 'shop', ...more },
      annotations: { [options]: 'A=b', team: 'shop' },
    },
    data,
  });
  const partsOf = ({ metadata: { ownerReferences, labels, annotations }, data }: KubeObject) => [
    ownerReferences,
    labels,
    annotations,
    data,
  ];
  const write = async (method: 'POST' | 'PUT', path: string, secret: object) =>
    partsOf(await plane.request<KubeObject>(method, secrets + path, secret));
  const unprunable = {
    [options]: 'Prune=false,Delete=false',
    'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
  };
  const kept = [undefined, { ...keep, team: 'shop' }, { ...unprunable, team: 'shop' }, data];

  const [commands] = shellBlocksOf('how-to/real-secrets', 'Take over an existing Secret');
  const [applyPolicy = '', ...patch] = commands.split('\n');
  // The patch comes first here, or the policy would hide what it leaves undone.
  await write('POST', '', ofOperator('settings'));
  await typeKubectl(patch.join('\n'), admin);
  assert.deepEqual(partsOf(await plane.request('GET', `${secrets}/settings`)), kept);

  assert.equal((await typeKubectl(applyPolicy, admin)).stderr, '');
  await until('the policy is in effect', async () => {
    const [owners] = await write('PUT', '/settings?dryRun=All', ofOperator('settings', keep));
    return owners === undefined;
  });
  assert.deepEqual(await write('PUT', '/settings', ofOperator('settings', keep)), kept);
  assert.deepEqual(await write('POST', '', ofOperator('other')), partsOf(ofOperator('other')));
  // The policy also sees the write that takes the label away.
  await write('PUT', '/settings', { metadata: { name: 'settings' }, data });
});
