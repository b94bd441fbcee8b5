import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { InputError } from '../../../../src/cli/common/manifests/input-error.ts';
import { parseManifest } from '../../../../src/cli/common/manifests/manifests.ts';
import { fewerIfBrief } from '../../../support/brief.ts';
import { reportOn } from '../../../support/check-report.ts';
import { inject, injected, policyWith } from '../../../support/inject/inject.ts';
import { APP, ENV, ourPod, RESTART, withApp, workload } from '../../../support/inject/pods.ts';

const policy = policyWith({
  roleIds: [{ approle: 'web', namespaces: '^shop$', roleId: 'id' }],
  fromVault: 'secret/apps/{namespace}',
});
const name = 'from-vault.db';
const POD = ourPod(RESTART, {
  imagePullSecrets: [{ name: 'registry' }],
  volumes: [{ name: 'files', projected: { sources: [{ secret: { name } }] } }],
  ...withApp({
    env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'a' } } }],
    envFrom: [{ secretRef: { name: 'real' } }],
    ports: [{ name: 'web', containerPort: 80 }],
    volumeMounts: [{ name: 'files', mountPath: '/files' }],
    livenessProbe: { httpGet: { port: 'web' } },
  }),
});
const selector = { matchExpressions: [{ key: 'app', operator: 'In', values: ['web'] }] };
const NETWORK_POLICY = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'web' },
  spec: {
    podSelector: selector,
    ingress: [{ from: [{ namespaceSelector: selector }], ports: [{ port: 80 }] }],
    egress: [{ to: [{ ipBlock: { cidr: '0.0.0.0/0', except: ['10.0.0.0/8'] } }] }],
  },
};
const deployment = workload('Deployment', POD);

/** What `kubernetes-vault check -` prints for this input, or its error. */
function check(manifest: object): string {
  const { objects } = parseManifest(JSON.stringify(manifest), 'standard input');
  const rendering = { values: {}, objects, lookups: [], deadValues: [], failure: undefined };
  try {
    return reportOn(rendering, { namespace: 'shop' }).text;
  } catch (error) {
    if (error instanceof InputError) return error.message;
    throw error;
  }
}

test('a part of an odd shape is refused by name if inject must add to it', async () => {
  for (const [spec, problem] of [
    [withApp({ env: '$ENV' }), 'containers[0].env must be a list, because inject adds to it'],
    [{ containers: [APP, '$MORE'] }, 'containers[1] must be a mapping, because inject adds to it'],
    [{ containers: '$ALL' }, 'containers must be a list'],
  ] as const) {
    assert.deepEqual(await inject(policy, workload('CronJob', ourPod({ env: ENV }, spec))), {
      code: 2,
      stdout: '',
      stderr: `error: CronJob shop/web: spec.jobTemplate.spec.template.spec.${problem}\n`,
    });
  }
});

test('an object that asks for nothing passes as it is, whatever its shape', async () => {
  const annotations = { 'vault.hashicorp.com/agent-inject': 'false' };
  for (const odd of [
    { ports: '$PORTS' },
    { env: { A: 'b' } },
    { env: [null] },
    { livenessProbe: '?*' },
    { name: 1, env: [{ valueFrom: { secretKeyRef: { name: 1 } } }] },
  ]) {
    const template = { metadata: { annotations }, spec: { containers: [{ name: 'a', ...odd }] } };
    for (const object of [
      { kind: 'Pod', ...template },
      { apiVersion: 'kyverno.io/v1', kind: 'Policy', spec: { rules: [{ pattern: template }] } },
    ]) {
      assert.deepEqual(await injected(policy, object), object);
      assert.match(check({ items: [object, deployment] }), /^from-vault.db: served/);
    }
  }
});

test('a pod that asks for secrets is served, and keeps its placeholders', async () => {
  const env = ['$FIRST', { name: 'A', value: 'b' }, '$MORE'];
  const pod = ourPod(
    { env: ENV },
    withApp({ env, ports: '$PORTS', livenessProbe: { httpGet: '$GET' } }),
  );
  pod.metadata.labels = '$LABELS';
  const once = await injected(policy, pod);
  const [app] = once.spec.containers;
  assert.deepEqual(
    [once.metadata.labels, app.ports, app.livenessProbe, app.env.slice(1)],
    ['$LABELS', '$PORTS', { httpGet: '$GET' }, env],
  );
  assert.equal(app.env[0].name, 'DB_PASSWORD');
  assert.deepEqual(await injected(policy, once), once);
});

test('check finds a name in a part of an odd shape', () => {
  const odd = ourPod({}, withApp({ env: { A: name } }));
  assert.match(check(odd), /^from-vault.db: needs a real Secret/);
});

test('check leaves open what a NetworkPolicy with a placeholder allows', () => {
  const withEgress = (egress: unknown) =>
    check({ items: [deployment, { ...NETWORK_POLICY, spec: { podSelector: {}, egress } }] });
  assert.match(withEgress([{ ports: [{ port: 1 }] }]), /^from-vault.db: blocked/);
  for (const egress of ['$RULES', [{ ports: [{ port: '$PORT' }] }]])
    assert.match(withEgress(egress), /^from-vault.db: served.*note: .* needs egress to Vault/s);
});

test('empty fields, and numbers in place of texts, are accepted and kept', async () => {
  const sloppy = { name: 'a', image: 2, env: null, ports: [{ containerPort: '$PORT' }] };
  const plain = { kind: 'Pod', metadata: { annotations: null }, spec: { containers: [sloppy] } };
  assert.deepEqual(await injected(policy, plain), plain);
  const containers = [
    ...POD.spec.containers,
    { ...APP, name: 'b', env: [{ name: 'N', value: 1 }] },
  ];
  const ours = ourPod(
    {},
    { ...POD.spec, containers, initContainers: null, imagePullSecrets: [null] },
  );
  assert.equal((await injected(policy, ours)).spec.initContainers.length, 1);
  assert.match(check({ items: [plain, ours] }), /^from-vault.db: served/);
});

function pathsIn(value: unknown): string[][] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, inner]) => [
    [key],
    ...pathsIn(inner).map((path) => [key, ...path]),
  ]);
}

function withValue(sample: object, path: readonly string[], value: unknown): object {
  const copy = structuredClone(sample);
  const parent = path.slice(0, -1).reduce((outer, key) => Reflect.get(outer, key), copy);
  Reflect.set(parent, path.at(-1) ?? '', value);
  return copy;
}

const ODD = [undefined, null, 'foo', 1, JSON.rawJSON('1'.repeat(19)), true, [], [null], {}];

test('no value at any place of a manifest makes inject or check throw', async () => {
  const rollout = { ...deployment, apiVersion: 'example.io/v1', kind: 'Rollout' };
  const samples = [deployment, rollout, await injected(policy, deployment)].map((app) => ({
    items: [app, NETWORK_POLICY],
  }));
  const mutations = fc.oneof(
    ...samples.map((sample) =>
      fc
        .tuple(fc.constantFrom(...pathsIn(sample)), fc.constantFrom(...ODD))
        .map(([path, value]) => withValue(sample, path, value)),
    ),
  );
  await fc.assert(
    fc.asyncProperty(mutations, async (manifest) => {
      check(manifest);
      await inject(policy, manifest);
    }),
    { seed: Number(process.env['SEED'] ?? 1), numRuns: fewerIfBrief(200) },
  );
});
