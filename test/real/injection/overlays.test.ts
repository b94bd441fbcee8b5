import assert from 'node:assert/strict';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { envOf, inject, injected } from '../../support/inject/inject.ts';
import { SERVED, SERVED_WITH_LOGINS } from '../../support/inject/pods.ts';
import { REFERENCING } from '../../support/inject/references.ts';
import { named, objectsIn } from '../../support/real/kube-objects.ts';
import { DEPLOY, kubectl } from '../manifests/kubectl.ts';
import { inNamespace, overlay } from './admission.ts';

const KIND = 'MutatingAdmissionPolicy';
const TARGET = { kind: KIND, name: 'kubernetes-vault' };
const AGENT = 'kubernetes-vault-agent-annotations';

async function rendered(folder: string): Promise<KubeObject[]> {
  return objectsIn((await kubectl(['kustomize', folder], {})).stdout);
}

/** The init containers of a pod with our annotations, and of one with the injector's. */
function initContainers(items: KubeObject[]): Promise<KubeObject[]> {
  return Promise.all(
    [SERVED.token, SERVED.agent].map(async (pod) => {
      const { spec } = await injected({ kind: 'List', items }, inNamespace('default', pod));
      return spec.initContainers[0];
    }),
  );
}

test('the settings of the component reach both kinds of pods', async () => {
  for (const init of await initContainers(await rendered(overlay()))) {
    assert.match(envOf(init).VAULT_ROLE_ID ?? '', /^313b0821/);
    assert.equal(envOf(init).VAULT_CACERT, '/var/run/kubernetes-vault/ca/ca.crt');
  }
});

test('the component logins lets pods use the other two logins', async () => {
  const resources = ['settings.yaml', 'logins.yaml', 'controller.yaml'];
  const folder = overlay({ resources }, ['logins']);
  copyFileSync(join(DEPLOY, 'base/controller.yaml'), join(folder, 'controller.yaml'));
  copyFileSync(join(DEPLOY, 'components/logins/settings.yaml'), join(folder, 'logins.yaml'));
  const policies = { kind: 'List', items: await rendered(folder) };
  const { namespace, role, agentRole } = SERVED_WITH_LOGINS;
  const mounts = [namespace, role, agentRole].map(async (pod) => {
    const { spec } = await injected(policies, inNamespace('default', pod));
    return envOf(spec.initContainers[0]).VAULT_LOGIN_MOUNT;
  });
  assert.deepEqual(await Promise.all(mounts), ['accounts', 'kubernetes', 'kubernetes']);
  const { ports } = named(policies.items, 'Service', 'kubernetes-vault').spec;
  assert.deepEqual(ports.at(-1), { name: 'tcp-reverse', port: 28_200 });
});

test('the component from-vault serves references, and only its absence is warned of', async () => {
  const pod = inNamespace('default', REFERENCING.appRole);
  const folder = overlay({ resources: ['settings.yaml', 'from-vault.yaml'] }, ['from-vault']);
  copyFileSync(
    join(DEPLOY, 'components/from-vault/settings.yaml'),
    join(folder, 'from-vault.yaml'),
  );
  const policies = { kind: 'List', items: await rendered(folder) };
  const { spec } = await injected(policies, pod);
  const references = JSON.parse(envOf(spec.initContainers[0])['SECRET_REFERENCES'] ?? '{}');
  assert.equal(references.folder, 'secret/apps/{namespace}');
  assert.equal((await inject(policies, pod)).stderr, '');

  const without = await inject({ kind: 'List', items: await rendered(overlay()) }, pod);
  assert.match(without.stderr, /from-vault\.db is not served from Vault/);
});

test('the component mesh reaches both kinds of pods', async () => {
  const folder = overlay({ resources: ['settings.yaml', 'mesh.yaml'] }, ['mesh']);
  copyFileSync(join(DEPLOY, 'components/mesh/settings.yaml'), join(folder, 'mesh.yaml'));
  for (const init of await initContainers(await rendered(folder))) {
    assert.match(envOf(init)['MESH_ADDITIONS'] ?? '', /excludeInboundPorts 50000/);
  }
});

test('a patch of a setting by its position reaches both kinds of pods', async () => {
  const names =
    'image env roleIds renew caConfigMap caKey clientCertificateSecret resources securityContext';
  const operations = [
    ...names.split(' ').map((value, at) => ({
      op: 'test',
      path: `/spec/variables/${at}/name`,
      value,
    })),
    { op: 'test', path: '/spec/matchConditions/0/name', value: 'watched' },
    { op: 'replace', path: '/spec/variables/7/expression', value: "{'limits': {'cpu': '2'}}" },
  ];
  const patches = [{ target: TARGET, patch: JSON.stringify(operations) }];
  for (const init of await initContainers(await rendered(overlay({ patches })))) {
    assert.deepEqual(init.resources, { limits: { cpu: '2' } });
  }
});

test('a replacement of a setting by its name reaches both kinds of pods', async () => {
  const configMapGenerator = [{ name: 'more', literals: [`caKey="'root.pem'"`] }];
  const replacements = [
    {
      source: { name: 'more', fieldPath: 'data.caKey' },
      targets: [{ select: TARGET, fieldPaths: ['spec.variables.[name=caKey].expression'] }],
    },
  ];
  const objects = await rendered(overlay({ configMapGenerator, replacements }));
  for (const init of await initContainers(objects)) {
    assert.equal(envOf(init).VAULT_CACERT, '/var/run/kubernetes-vault/ca/root.pem');
  }
});

test('a patch without a target changes the policy that it names', async () => {
  const patch = {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: KIND,
    metadata: { name: TARGET.name },
    spec: { failurePolicy: 'Ignore' },
  };
  const objects = await rendered(overlay({ patches: [{ patch: JSON.stringify(patch) }] }));
  assert.equal(named(objects, KIND, TARGET.name).spec.failurePolicy, 'Ignore');
  assert.equal(named(objects, KIND, AGENT).spec.failurePolicy, 'Fail');
});

test("the component without-agent-annotations leaves out the injector's policy, and only that", async () => {
  const titles = (objects: KubeObject[]) =>
    objects.map(({ kind, metadata }) => `${kind} ${metadata.name}`);
  const items = await rendered(overlay({}, ['without-agent-annotations']));
  const all = titles(await rendered(overlay()));
  assert.deepEqual(
    titles(items),
    all.filter((title) => !title.endsWith(AGENT)),
  );
  assert.equal(all.length - items.length, 2);
  const { variables } = named(items, 'ValidatingAdmissionPolicy', TARGET.name).spec;
  assert.partialDeepStrictEqual(variables, [{ name: 'agentAnnotations', expression: 'false' }]);
  const ours = await inject({ kind: 'List', items }, inNamespace('default', SERVED.token));
  assert.match(ours.stdout, /313b0821/);
});

test('each binding keeps its own policy', async () => {
  const bindings = (await rendered(overlay())).filter(({ kind }) =>
    kind.endsWith('AdmissionPolicyBinding'),
  );
  assert.equal(bindings.length, 6);
  for (const { metadata, spec } of bindings) assert.equal(spec.policyName, metadata.name);
});

test('the components give the policy that denies the same settings as the one that warns', async () => {
  const components = ['logins', 'from-vault'];
  const resources = ['settings.yaml', 'controller.yaml', ...components.map((one) => `${one}.yaml`)];
  const folder = overlay({ resources }, [...components, 'without-agent-annotations']);
  copyFileSync(join(DEPLOY, 'base/controller.yaml'), join(folder, 'controller.yaml'));
  for (const one of components)
    copyFileSync(join(DEPLOY, 'components', one, 'settings.yaml'), join(folder, `${one}.yaml`));
  const items = await rendered(folder);
  const warns = named(items, 'ValidatingAdmissionPolicy', TARGET.name).spec;
  const denies = named(items, 'ValidatingAdmissionPolicy', `${TARGET.name}-errors`).spec;
  assert.equal(denies.matchConditions[0].expression, warns.matchConditions[0].expression);
  const expressions = new Map(warns.variables.map((one: KubeObject) => [one.name, one.expression]));
  for (const { name, expression } of denies.variables)
    assert.equal(expression, expressions.get(name) ?? expression, name);
});
