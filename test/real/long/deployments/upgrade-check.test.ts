/** The hooks that pull new images before an upgrade. There is no kubelet, so the tests set the phase of each hook's pod. */
import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { afterEach, test } from 'node:test';
import { stringify } from 'yaml';
import {
  helmOn,
  objectsOfReleases,
  prepareForChart,
  removeGuards,
} from '../../../support/chart/chart-cluster.ts';
import { CHART } from '../../../support/chart/helm.ts';
import { type KubeObject, RELEASE, renderedText } from '../../../support/chart/rendered-chart.ts';
import { shared } from '../../../support/installation/shared.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { objectsIn } from '../../../support/real/kube-objects.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';
import { until } from '../../../support/until.ts';

const IN_NAMESPACE = `/api/v1/namespaces/${RELEASE.namespace}`;
const DEPLOYMENT = `/apis/apps/v1/namespaces/${RELEASE.namespace}/deployments/kv-kubernetes-vault`;
const POLICIES = '/apis/admissionregistration.k8s.io/v1/mutatingadmissionpolicies';
const CONTROLLER = 'registry.example/team/kubernetes-vault';
const INIT = `${CONTROLLER}-init`;

const INSTALLED = {
  global: { imageRegistry: 'registry.example/team' },
  image: { tag: '1.0.0' },
  initImage: { tag: '1.0.0' },
  vault: { addr: 'https://vault.vault:8200', auth: { kubernetes: { role: 'controller' } } },
  watchNamespace: 'shop',
  injection: { enabled: true, agentAnnotations: false },
};
const NEW_IMAGES = { image: { tag: '2.0.0' }, initImage: { tag: '2.0.0' } };

const kube = await shared(startControlPlane());
await prepareForChart(kube);
const helm = helmOn(kube);
const folder = new ScratchFolder('upgrade-check');

afterEach(async () => {
  await helm.run('uninstall', '--ignore-not-found');
  await removeGuards(kube);
});

const get = (path: string) => kube.request<KubeObject>('GET', path);

/** Helm's flags for the installed values, and for these on top of them. */
function flagsFor(...changes: readonly object[]): string[] {
  return [INSTALLED, ...changes].map(
    (values, index) => `--values=${folder.write(`${index}.yaml`, stringify(values))}`,
  );
}

const install = (...changes: object[]) => helm.run('install', CHART, ...flagsFor(...changes));
const upgrade = (...changes: object[]) =>
  helm.run('upgrade', CHART, '--timeout=30s', ...flagsFor(...changes));

/** The check's pods, their images, and the notes of an upgrade with these arguments. */
async function dryRun(...args: readonly string[]) {
  const printed = await helm.run('upgrade', ...args, '--dry-run=server', '--output=json');
  const { hooks, info } = JSON.parse(printed);
  const pods: KubeObject[] = hooks
    .filter(({ kind, events }: KubeObject) => kind === 'Pod' && String(events) !== 'test')
    .flatMap(({ manifest }: KubeObject) => objectsIn(manifest));
  return { pods, images: pods.map(({ spec }) => spec.containers[0].image), notes: info.notes };
}

const planned = (...changes: object[]) => dryRun(CHART, ...flagsFor(...changes));

/** Waits for the pod with this image, and ends it as the kubelet would. */
async function endPull(image: string, phase: 'Succeeded' | 'Failed'): Promise<void> {
  const { metadata } = await until(`a pod pulls ${image}`, async () => {
    const { items } = await get(`${IN_NAMESPACE}/pods`);
    // After a failed hook, Helm 3.15 leaves the pod that had succeeded before it, until the next attempt.
    return items.find(
      ({ spec, status }: KubeObject) =>
        spec.containers[0].image === image && status.phase === 'Pending',
    );
  });
  const path = `${IN_NAMESPACE}/pods/${metadata.name}/status`;
  await kube.request('PATCH', path, { status: { phase } });
}

/** The images that the Deployment runs, and that the policy injects. */
async function imagesInUse(): Promise<string[]> {
  const { spec } = await get(DEPLOYMENT);
  const policy = await get(`${POLICIES}/kv-kubernetes-vault.${RELEASE.namespace}`);
  const { expression } = policy.spec.variables.find(({ name }: KubeObject) => name === 'image');
  return [spec.template.spec.containers[0].image, JSON.parse(expression)];
}

test('a failed pull names its image and leaves nothing, the retry pulls again, and a rollback pulls nothing', async () => {
  await install();
  const objects = await objectsOfReleases(kube);
  // Healing's guard has hooks of its own, which must not have run.
  const changes = [NEW_IMAGES, { healing: { enabled: true } }];

  await Promise.all([
    assert.rejects(upgrade(...changes), /-pull-controller-image-2-0-0\b/),
    endPull(`${CONTROLLER}:2.0.0`, 'Failed'),
  ]);
  assert.deepEqual(await objectsOfReleases(kube), objects);
  await Promise.all([
    assert.rejects(upgrade(...changes), /-pull-init-image-2-0-0\b/),
    endPull(`${CONTROLLER}:2.0.0`, 'Succeeded'),
    endPull(`${INIT}:2.0.0`, 'Failed'),
  ]);
  assert.deepEqual(await imagesInUse(), [`${CONTROLLER}:1.0.0`, `${INIT}:1.0.0`]);

  await Promise.all([
    upgrade(...changes),
    endPull(`${CONTROLLER}:2.0.0`, 'Succeeded'),
    endPull(`${INIT}:2.0.0`, 'Succeeded'),
  ]);
  assert.deepEqual(await imagesInUse(), [`${CONTROLLER}:2.0.0`, `${INIT}:2.0.0`]);
  assert.deepEqual((await get(`${IN_NAMESPACE}/pods`)).items, []);

  // upgrading.md warns of this: the previous revision is a failed attempt, with the new images.
  await helm.run('rollback', '--timeout=10s');
  assert.deepEqual(await imagesInUse(), [`${CONTROLLER}:2.0.0`, `${INIT}:2.0.0`]);
  await helm.run('rollback', '1', '--timeout=10s');
  assert.deepEqual(await imagesInUse(), [`${CONTROLLER}:1.0.0`, `${INIT}:1.0.0`]);
});

test('an upgrade pulls only the images that it changes, and none if the check is disabled', async () => {
  await install();
  const imagesOf = async (...changes: object[]) => (await planned(...changes)).images;
  assert.deepEqual(await imagesOf({ logLevel: 'debug' }), []);
  assert.deepEqual(await imagesOf({ image: { tag: '2' } }), [`${CONTROLLER}:2`]);
  assert.deepEqual(await imagesOf({ initImage: { tag: '2' } }), [`${INIT}:2`]);
  assert.deepEqual(await imagesOf(NEW_IMAGES, { injection: { enabled: false } }), [
    `${CONTROLLER}:2.0.0`,
  ]);
  assert.deepEqual(await imagesOf(NEW_IMAGES, { upgradeCheck: { enabled: false } }), []);
});

test('the check stays enabled with --reuse-values, and if its value is null', async () => {
  await install();
  for (const flags of [[], ['--set=upgradeCheck=null'], ['--set=upgradeCheck.enabled=null']]) {
    const { images } = await dryRun(CHART, '--reuse-values', '--set=image.tag=v2', ...flags);
    assert.deepEqual(images, [`${CONTROLLER}:v2`], String(flags));
  }
});

test('without a cluster, as under Argo CD, there is no check', async () => {
  assert.doesNotMatch(await renderedText('injection', '--is-upgrade'), /upgrade-check/);
});

test('with injection.manual, the init image is compared with the stored policy', async () => {
  const manual = { injection: { enabled: false, manual: true } };
  await install(manual);
  assert.deepEqual((await planned(manual)).images, []);
  assert.deepEqual((await planned()).images, [], 'the switch to injection.enabled keeps the image');
  assert.deepEqual((await planned(manual, { initImage: { tag: '2' } })).images, [`${INIT}:2`]);
});

test('an init image from another registry or project is not pulled, and the notes say so', async () => {
  await install();
  assert.doesNotMatch((await planned(NEW_IMAGES)).notes, /upgrade check/);
  for (const registry of ['apps.example/team', 'registry.example/apps']) {
    const { images, notes } = await planned(NEW_IMAGES, { initImage: { registry } });
    assert.deepEqual(images, [`${CONTROLLER}:2.0.0`]);
    assert.ok(notes.includes(`not pulled ${registry}/kubernetes-vault-init:2.0.0, because`), notes);
  }
});

test("the pods pull and are placed like the controllers, but nothing that selects the controllers or a mesh's pods selects them", async () => {
  await install();
  const requirement = { key: 'pool', operator: 'Exists' };
  const nodeSelectorTerms = [{ matchExpressions: [requirement] }];
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  const apart = { topologyKey: 'kubernetes.io/hostname', labelSelector: {} };
  const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [apart] };
  const same = {
    imagePullSecrets: [{ name: 'registry' }],
    tolerations: [requirement],
    priorityClassName: 'system-cluster-critical',
  };
  const { pods } = await planned(NEW_IMAGES, same, {
    image: { pullPolicy: 'Never' },
    initImage: { digest: `sha256:${'a'.repeat(64)}` },
    affinity: { nodeAffinity, podAntiAffinity },
    podLabels: { team: 'platform', 'sidecar.istio.io/inject': 'true' },
  });
  assert.deepEqual(
    pods.map(({ spec }) => spec.containers[0].imagePullPolicy),
    ['Never', undefined],
  );
  for (const pod of pods) {
    const { metadata, spec } = pod;
    assert.partialDeepStrictEqual(spec, { ...same, serviceAccountName: 'kv-kubernetes-vault' });
    assert.deepEqual([spec.affinity, spec.volumes], [{ nodeAffinity }, undefined]);
    assert.ok(spec.containers[0].readinessProbe, "for Kyverno's require-probes");
    assert.partialDeepStrictEqual(metadata, {
      labels: {
        app: 'kubernetes-vault-upgrade-check',
        'app.kubernetes.io/name': 'kubernetes-vault-upgrade-check',
        'sidecar.istio.io/inject': 'false',
        team: 'platform',
      },
      annotations: { 'linkerd.io/inject': 'disabled' },
    });
    assert.match(metadata.name, /^[a-z0-9-]{1,63}$/);
    // The namespace enforces Pod Security `restricted`.
    await kube.request('POST', `${IN_NAMESPACE}/pods?dryRun=All&fieldValidation=Strict`, pod);
  }
});

test('the pods do not use a service account that the upgrade has yet to create', async () => {
  await install();
  const { pods } = await planned(NEW_IMAGES, { serviceAccount: { name: 'renamed' } });
  assert.deepEqual(
    pods.map(({ spec }) => spec.serviceAccountName),
    [undefined, undefined],
  );
});

test('a subchart pulls nothing while a new pull secret is missing, because its parent may create it', async () => {
  cpSync(CHART, folder.file('parent/charts/kubernetes-vault'), { recursive: true });
  folder.write('parent/Chart.yaml', stringify({ apiVersion: 'v2', name: 'a', version: '1.0.0' }));
  const parentWith = (changes: object) => {
    const values = { 'kubernetes-vault': { ...INSTALLED, ...changes } };
    return [folder.file('parent'), `--values=${folder.write('parent.yaml', stringify(values))}`];
  };
  await helm.run('install', ...parentWith({}));
  const upgraded = parentWith({ ...NEW_IMAGES, imagePullSecrets: ['new'] });
  assert.equal((await dryRun(...upgraded)).images.length, 0);
  await kube.request('POST', `${IN_NAMESPACE}/secrets`, { metadata: { name: 'new' } });
  assert.equal((await dryRun(...upgraded)).images.length, 2);
});
