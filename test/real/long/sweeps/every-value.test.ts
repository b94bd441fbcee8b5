import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { Document } from 'yaml';
import { isWithinAType } from '../../../../tools/chart/value-rules.ts';
import { describedValues } from '../../../../tools/chart/values-file.ts';
import { prepareForChart } from '../../../support/chart/chart-cluster.ts';
import { CHART } from '../../../support/chart/helm.ts';
import { type KubeObject, renderedText, theOnly } from '../../../support/chart/rendered-chart.ts';
import { type Outcome, tryValues } from '../../../support/chart/tried-values.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { named } from '../../../support/real/kube-objects.ts';

const WRITER = join(CHART, '../vault-secrets');
/** Values that switch on the parts of each chart. */
const BASE: Readonly<Record<string, string>> = {
  [CHART]: `
    vault: { addr: 'https://vault:8200', auth: { kubernetes: { role: a } }, ca: { existingConfigMap: a } }
    watchNamespace: shop
    election: raft
    cluster: { existingSecret: a }
    namespaceRoles: { enabled: true }
    rollouts: { enabled: true }
    healing: { enabled: true }
    injection: { enabled: true, agentAnnotations: false }
    metrics: { serviceMonitor: { enabled: true }, prometheusRule: { enabled: true }, dashboard: { enabled: true } }`,
  [WRITER]: `
    global: { imageRegistry: registry.example }
    secrets: { db: { from: secret/db, namespaces: [shop] } }`,
};

const kube = await shared(startControlPlane());
await prepareForChart(kube);

function tried(chart: string, values: string, release = 'kv'): Promise<Outcome> {
  return tryValues(kube, { chart, release, files: [BASE[chart] ?? '', values] });
}

type Path = readonly string[];

/** Gives all these keys the value at once, and tries again without those that Helm names, until it accepts the rest. */
async function sweep(chart: string, paths: readonly Path[], value: unknown): Promise<void> {
  if (paths.length === 0) return;
  const values = new Document({});
  for (const path of paths) values.setIn(path, value);
  const { refused } = await tried(chart, JSON.stringify(values));
  if (refused.length === 0) return;
  const isNamed = (path: Path) =>
    refused.some((one) => one.split('.').every((step, at) => step === (path[at] ?? step)));
  assert.ok(paths.some(isNamed), `the refusal names only ${refused.join(', ')}`);
  await sweep(
    chart,
    paths.filter((path) => !isNamed(path)),
    value,
  );
}

for (const chart of [CHART, WRITER]) {
  const pathsIn = (text: string): Path[] => describedValues(text).map(({ path }) => path);
  const all = pathsIn(readFileSync(`${chart}/values.yaml`, 'utf8'));
  const own = all.filter((path) => !isWithinAType(path));
  const isGroup = (path: Path) => own.some((other) => other.join().startsWith(`${path.join()},`));
  const inBase = pathsIn(BASE[chart] ?? '').map(String);
  // No key of a batch is inside another, and the base's switches have their own, so that they hide nothing.
  const batchOf = (path: Path) =>
    `${isGroup(path) ? path.length : 0} ${inBase.includes(path.join())}`;

  for (const value of [null, '', {}, [], 0, 'https://Typed by/hand']) {
    test(`${basename(chart)}: every key works with ${JSON.stringify(value)}, or is refused by name`, async () => {
      const paths = own.filter((path) => value === null || !isGroup(path));
      const batches = Map.groupBy(paths, process.env['ONE_BY_ONE'] ? String : batchOf);
      for (const batch of batches.values())
        await sweep(chart, batch, value).catch((cause: unknown) => {
          throw new Error(`with ${batch.map((path) => path.join('.')).join(', ')}`, { cause });
        });
    });
  }

  test(`${basename(chart)}: null removes a default, and global values apply`, async () => {
    const values = `
      global: { imageRegistry: 'https://registry.example/team/', imagePullSecrets: [a, { name: b }] }
      imagePullSecrets: [b, c]
      resources:
      nodeSelector:
      podAnnotations:
      podLabels: { gone: null }`;
    const { metadata, spec } = podIn(await tried(chart, values, 'vault.prod'));
    assert.deepEqual(spec.imagePullSecrets, [{ name: 'a' }, { name: 'b' }, { name: 'c' }]);
    assert.match(spec.containers[0].image, /^registry\.example\/team\/kubernetes-vault/);
    assert.deepEqual(
      [spec.containers[0].resources, spec.nodeSelector, metadata.labels.gone],
      [{}, undefined, undefined],
    );
  });
}

function podIn({ refused, objects }: Outcome): KubeObject {
  assert.deepEqual(refused, []);
  return theOnly('Deployment', objects).spec.template;
}

test('values that are common in other charts arrive as they are typed', async () => {
  const outcome = await tried(
    CHART,
    `
    global: { imagePullSecrets: [shared] }
    nameOverride: kubernetesVault
    commonLabels: { app: platform, app.kubernetes.io/instance: kv }
    podAnnotations: { kubectl.kubernetes.io/default-container: proxy }
    podDisruptionBudget: { minAvailable: 2, maxUnavailable: null }
    updateStrategy: { type: Recreate }
    resources: { requests: { memory: 0.5Gi }, limits: { cpu: null } }
    startupProbe: null
    livenessProbe: { tcpSocket: { port: health } }
    readinessProbe: { httpGet: { path: /healthz } }
    watchNamespace: [shop, 20240601]
    injection: { resources: { limits: { cpu: null } }, env: { NONE: 0, MANY: 10000000 } }`,
  );
  const { metadata, spec } = podIn(outcome);
  const { objects } = outcome;
  const { startupProbe, livenessProbe, readinessProbe } = spec.containers[0];
  assert.partialDeepStrictEqual(metadata, {
    labels: { app: 'platform', 'boostport.com/app': 'kubernetes-vault' },
    annotations: { 'kubectl.kubernetes.io/default-container': 'proxy' },
  });
  assert.deepEqual(
    [startupProbe, livenessProbe.tcpSocket, readinessProbe.httpGet],
    [undefined, { port: 'health' }, { path: '/healthz', port: 'health' }],
  );
  assert.equal(theOnly('PodDisruptionBudget', objects).spec.minAvailable, 2);
  assert.partialDeepStrictEqual(named(objects, 'Pod', 'app').spec, {
    imagePullSecrets: [{ name: 'shared' }],
    initContainers: [
      {
        env: [
          { name: 'MANY', value: '10000000' },
          { name: 'NONE', value: '0' },
        ],
      },
    ],
  });
});

/** Each row is one run of Helm, which must name all of its keys. */
const REFUSED: readonly (readonly [
  what: string,
  chart: string,
  values: Record<string, unknown>,
])[] = [
  [
    'null for a protection',
    CHART,
    {
      securityContext: null,
      podSecurityContext: null,
      'injection.securityContext': null,
      'namespaceRoles.namespaces': null,
      'networkPolicy.controllers.enabled': null,
      'networkPolicy.controllers.metricsFrom': null,
      'podDisruptionBudget.enabled': null,
    },
  ],
  ["null for the writer's guard", WRITER, { guard: null }],
  ["a label of the writer's selector", WRITER, { podLabels: { 'app.kubernetes.io/name': 'a' } }],
  [
    'a value in the wrong form',
    CHART,
    {
      'image.tag': 1.1,
      'initImage.repository': 'init:1.0',
      'injection.resources.limits.memory': '128MB',
      'podLabels.team': 'Site Reliability',
    },
  ],
  [
    'a value that the objects cannot have',
    CHART,
    {
      fullnameOverride: 'vault.prod',
      commonLabels: { 'app.kubernetes.io/name': 'a' },
      image: { registry: 'a.example', repository: 'b.example:5000/c' },
      'livenessProbe.enabled': false,
      'injection.securityContext.enabled': false,
      'resources.requests.memory': '0.75Gi',
      'injection.resources.requests.memory': '135M',
      'injection.env.CREDENTIALS_MODE': 0o644,
    },
  ],
];

for (const [what, chart, byPath] of REFUSED) {
  test(`${what} is refused by name`, async () => {
    const values = new Document({});
    for (const [path, value] of Object.entries(byPath)) values.setIn(path.split('.'), value);
    const { refused } = await tried(chart, JSON.stringify(values));
    assert.deepEqual(refused.toSorted(), Object.keys(byPath).toSorted());
  });
}

test('only a Service restricts the name of a release', async () => {
  assert.match(await renderedText('policies-alone', '--set=nameOverride=a.b'), /name: kv-a\.b\./);
  const older = ['--kube-version=1.35.0', '--api-versions=apps/v1/Deployment'];
  await assert.rejects(
    renderedText('token', '--set=fullnameOverride=1st', ...older),
    quoting('deploy/helm/kubernetes-vault/templates/_typed.tpl', 'cannot be named', / 1st/),
  );
});
