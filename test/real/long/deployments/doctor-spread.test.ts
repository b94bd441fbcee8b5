/** What the doctor says about controllers that share a node. The tests build on each other. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { examineSpread } from '../../../../src/cli/doctor/cluster/spread.ts';
import { systemClock } from '../../../../src/shared/base/clock.ts';
import { findCredentials } from '../../../../src/shared/kube/api/credentials.ts';
import { createKubeClient } from '../../../../src/shared/kube/api/kube-client.ts';
import { inShort } from '../../../support/doctor/findings.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { until } from '../../../support/until.ts';

const SLICES = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
const RBAC = '/apis/rbac.authorization.k8s.io/v1/namespaces/default';
const LINUX = { 'kubernetes.io/os': 'linux' };
const INFRA = { key: 'infra', effect: 'NoSchedule' };
const ALONE = quoting(
  'src/cli/doctor/cluster/spread.ts',
  /^ok kubernetes.spread: all 3 /,
  'controllers run on the node',
  / home, /,
  'the only one',
);

const plane = await shared(startControlPlane());
await plane.request('POST', SLICES, {
  metadata: { name: 'kv', labels: { 'kubernetes.io/service-name': 'kv' } },
  addressType: 'IPv4',
  endpoints: [],
});
await addNode('home', { taints: [INFRA] }, { ...LINUX, pool: 'system' });

test('controllers on several nodes are fine, and a single controller has no finding', async () => {
  await runOn('home');
  assert.equal(await said(), '');
  await runOn('home', 'home', 'other');
  assert.equal(await said(), 'ok kubernetes.spread: 3 controllers run on 2 nodes');
});

test('sharing a node is fine while no other node can take a controller', async () => {
  await runOn('home', 'home', 'home');
  assert.match(await said(), ALONE);
  await addNode('tainted', { taints: [{ key: 'control-plane', effect: 'NoSchedule' }] });
  await addNode('cordoned', { unschedulable: true });
  await addNode('windows', {}, { 'kubernetes.io/os': 'windows' });
  await addNode('dead', {}, LINUX, 'Unknown');
  assert.match(await said(), ALONE);
});

test('it is a warning once other nodes could take one', async () => {
  await addNode('free', { taints: [{ key: 'spot', effect: 'PreferNoSchedule' }] });
  await addNode('same-pool', { taints: [INFRA] });
  assert.match(
    await said(),
    quoting(
      'src/cli/doctor/cluster/spread.ts',
      /^warning kubernetes.spread: .* node home/,
      ', although',
      / 3 nodes .*kubectl -n default rollout restart deployment\/kv\b/,
    ),
  );
});

test("the controllers' nodeSelector and node affinity rule nodes out", async () => {
  const pods = '/api/v1/namespaces/default/pods';
  const requiring = (term: object) => ({
    affinity: {
      nodeAffinity: {
        requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: [term] },
      },
    },
  });
  const among = (key: string, value: string) => [{ key, operator: 'In', values: [value] }];
  for (const [choice, expected] of [
    [{ nodeSelector: { pool: 'system' } }, ALONE],
    [requiring({ matchExpressions: among('pool', 'system') }), ALONE],
    [requiring({ matchFields: among('metadata.name', 'home') }), ALONE],
    [requiring({ matchExpressions: among('kubernetes.io/os', 'linux') }), /^warning/],
  ] as const) {
    const spec = { containers: [{ name: 'kv', image: 'kv' }], ...choice };
    await plane.request('POST', pods, { metadata: { name: 'kv-0' }, spec });
    assert.match(await said(), expected);
    await plane.request('DELETE', `${pods}/kv-0`);
  }
});

test('a missing right is no failure', async () => {
  const metadata = { name: 'kv' };
  await plane.request('POST', '/api/v1/namespaces/default/serviceaccounts', { metadata });
  const token = await plane.serviceAccountToken('default', 'kv');
  assert.equal(await said(token), '');
  const rules = [
    { apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs: ['list'] },
  ];
  await plane.request('POST', `${RBAC}/roles`, { metadata, rules });
  await plane.request('POST', `${RBAC}/rolebindings`, {
    metadata,
    subjects: [{ kind: 'ServiceAccount', name: 'kv', namespace: 'default' }],
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'kv' },
  });
  await until('the right is in effect', async () => (await said(token)) !== '');
  assert.match(await said(token), /^skipped kubernetes.spread: .* node home, .*kubectl get nodes$/);
});

async function said(token = plane.adminToken): Promise<string> {
  const credentials = findCredentials(plane.laptop({ token }), systemClock);
  const client = createKubeClient(credentials, systemClock);
  const findings = await examineSpread(client, { serviceNamespace: 'default', service: 'kv' });
  client.close();
  return findings.map(inShort).join('\n');
}

async function runOn(...nodes: readonly string[]): Promise<void> {
  const endpoints = nodes.map((nodeName, index) => ({
    addresses: [`10.0.0.${index + 1}`],
    nodeName,
    targetRef: { kind: 'Pod', name: `kv-${index}` },
  }));
  await plane.request('PATCH', `${SLICES}/kv`, { endpoints });
}

async function addNode(name: string, spec: object, labels: object = LINUX, ready = 'True') {
  const status = { conditions: [{ type: 'Ready', status: ready }] };
  await plane.request('POST', '/api/v1/nodes', { metadata: { name, labels }, status });
  // This also removes the taint with which the API server marks a new node as not ready.
  await plane.request('PATCH', `/api/v1/nodes/${name}`, { spec: { taints: null, ...spec } });
}
