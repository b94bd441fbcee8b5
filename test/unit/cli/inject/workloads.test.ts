import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { listApps } from '../../../../src/cli/common/model/workloads.ts';
import type { KubeClient } from '../../../../src/shared/kube/api/kube-client.ts';
import { vaultSecretWith } from '../../../support/check.ts';
import { inject, injected, policyWith } from '../../../support/inject/inject.ts';
import { APP, SERVED, workload } from '../../../support/inject/pods.ts';

const policy = policyWith({ roleIds: [{ approle: 'web', namespaces: '^shop$', roleId: 'id' }] });
const deployment = workload('Deployment', SERVED.variables);
const { template } = deployment.spec;
const expected = (await injected(policy, deployment)).spec.template;
const custom = (kind: string, spec: object) => ({
  apiVersion: 'example.io/v1',
  kind,
  metadata: { name: 'web', namespace: 'shop' },
  spec,
});

test('a pod template is injected wherever an object has it', async () => {
  const plain = { spec: { containers: [APP] } };
  for (const around of [
    (pod: object) => custom('Rollout', { template: pod }),
    (pod: object) => custom('Job', { tasks: [{ template: plain }, { template: pod }] }),
    (pod: object) => ({ ...custom('PodTemplate', {}), apiVersion: 'v1', template: pod }),
    (pod: object) => ({ ...custom('Set', { a: pod, b: pod }), status: { last: template } }),
  ]) {
    assert.deepEqual(await injected(policy, around(template)), around(expected));
  }
});

test('Lists can be nested, and the items of a typed one need no kind', async () => {
  const { kind, apiVersion, ...bare } = SERVED.token;
  const inner = [
    { kind: 'List', items: [deployment] },
    { apiVersion, kind: `${kind}List`, items: [bare] },
  ];
  const [list, pods] = (await injected(policy, { kind: 'List', items: inner })).items;
  assert.deepEqual(list.items[0].spec.template, expected);
  assert.deepEqual(pods.items[0].spec, (await injected(policy, SERVED.token)).spec);
});

test('objects without a pod pass without a warning, whatever their kind', async () => {
  const { annotations } = template.metadata;
  for (const object of [
    custom('Job', { tasks: [] }),
    custom('Pod', { containers: 'many' }),
    custom('Rule', { pattern: { spec: { containers: [{ ports: '*' }] } } }),
    vaultSecretWith({ from: './db', keys: { a: '{{ secret "./a" }}' }, annotations: { a: 'b' } }),
    { apiVersion: 'apps/v1', kind: 'Deployment', spec: { replicas: 2 } },
    { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', metadata: { annotations } },
  ]) {
    assert.deepEqual(await injected(policy, object), object);
  }
});

test('annotations that are in no pod template are named, by the report too', async () => {
  const { metadata } = template;
  const object = custom('Prometheus', { podMetadata: metadata, containers: [APP] });
  const { code, stdout, stderr } = await inject(policy, object);
  assert.deepEqual([code, parse(stdout)], [0, object]);
  assert.match(
    stderr,
    /^warning: Prometheus shop\/web: .*approle is in spec.podMetadata.annotations/,
  );

  const agent = workload('Deployment', SERVED.agent).spec;
  const items = [custom('Rollout', agent), custom('App', { pod: agent.template.metadata })];
  const report = await inject(policy, { items }, { report: true });
  assert.match(report.stdout, /✓ Rollout shop\/web.*\? App shop\/web: .* spec.pod.annotations/s);
});

test('a mistake names the template that has it', async () => {
  const wrong = {
    ...template,
    metadata: { annotations: { 'pod.boostport.com/vault-approle': 'x' } },
  };
  const { stderr } = await inject(policy, custom('Job', { tasks: [template, wrong] }));
  assert.match(stderr, /^error: Job shop\/web \(spec.tasks\[1\]\): the AppRole "x"/);
});

test('the pods of a custom resource are listed, even if Kubernetes has a kind of its name', async () => {
  const owned = (apiVersion: string) => ({
    metadata: { name: apiVersion, ownerReferences: [{ apiVersion, kind: 'Job' }] },
  });
  const pods = [owned('batch/v1'), owned('batch.volcano.sh/v1alpha1')];
  async function* stream({ path }: { path: string }) {
    const items = path.includes('/pods') ? pods : [];
    yield Buffer.from(JSON.stringify({ metadata: { resourceVersion: '1' }, items }));
  }
  const apps = await listApps({ stream } as unknown as KubeClient, 'shop');
  assert.deepEqual(apps, [{ ...pods[1], kind: 'Pod' }]);
});
