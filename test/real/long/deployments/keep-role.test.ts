import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AGENT_LABEL } from '../../../../src/cli/common/admission/policy.ts';
import { helmOn } from '../../../support/chart/chart-cluster.ts';
import { execute } from '../../../support/execute.ts';
import { injected } from '../../../support/inject/inject.ts';
import { APP, workload } from '../../../support/inject/pods.ts';
import {
  awkwardPods,
  CANNOT_KEEP_THEIR_ROLE,
  FROM_FILE,
  KEEP_THEIR_ROLE,
  OWN_TLS,
  rolePod,
} from '../../../support/inject/role-pods.ts';
import { builtProgram } from '../../../support/installation/programs.ts';
import { shared } from '../../../support/installation/shared.ts';
import { literally, quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { until } from '../../../support/until.ts';
import { admissionOn } from '../../injection/admission.ts';
import { kubectl } from '../../manifests/kubectl.ts';

const plane = await shared(startControlPlane());
const { admin, admitted, warningsOf, inEffect } = admissionOn(plane);
const NAMESPACES = { shop: { [AGENT_LABEL]: 'enabled' }, unwatched: {}, 'kubernetes-vault': {} };
for (const [name, labels] of Object.entries(NAMESPACES)) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name, labels } });
}
await helmOn(plane).install(
  'injection',
  '--set=injection.login.mount=kubernetes,injection.login.type=kubernetes',
);
await inEffect('shop');
await until('apps keep their role', async () => (await admitted(rolePod())).spec.initContainers);

test('the API server and `inject` make the same pod of an app that keeps its role', async () => {
  const kinds = 'mutatingadmissionpolicies,validatingadmissionpolicies';
  const policies = parse((await kubectl(['get', kinds, '--output=json'], admin)).stdout);
  const pods = [KEEP_THEIR_ROLE, awkwardPods('legacy'), awkwardPods('web')].flatMap(Object.values);
  for (const pod of pods) {
    const byServer = await admitted(pod);
    assert.equal(byServer.spec.initContainers[0].name, 'kubernetes-vault');
    assert.deepEqual(byServer, await admitted(await injected(policies, pod), 'unwatched'));
  }
  assert.equal(await warningsOf(...pods), '');
});

test('`kubectl apply` says why an app cannot keep its role', async () => {
  for (const [pod, reason] of CANNOT_KEEP_THEIR_ROLE) {
    const { spec, annotations } = await admitted(pod);
    assert.equal(spec.initContainers, undefined);
    assert.ok(annotations['pod.boostport.com/warnings'].includes(reason), reason);
  }
  const printed = await warningsOf(...CANNOT_KEEP_THEIR_ROLE.map(([pod]) => pod));
  for (const [, reason] of CANNOT_KEEP_THEIR_ROLE) assert.ok(printed.includes(reason), reason);
});

test('neither a long annotation nor a large pod makes an expression fail', async () => {
  const keys = `role service namespace auth-path auth-config-path secret-volume-path-db ca-cert tls-server-name
    agent-inject-template-file-db agent-copy-volume-mounts agent-service-account-token-volume-name`;
  for (const key of keys.split(/\s+/)) {
    for (const text of ['', ' ', '/', '$(A)', 'x'.repeat(200_000), '/x'.repeat(100_000)]) {
      await admitted(rolePod({ ...OWN_TLS, [key]: text }));
    }
  }
  const many = <T>(count: number, make: (at: number) => T) =>
    Array.from({ length: count }, (_, at) => make(at));
  const secrets = many(100, (at) => [
    [`agent-inject-template-file-s${at}`, `/v${at % 20}/tpl`],
    [`secret-volume-path-s${at}`, `/out/${at % 10}`],
  ]);
  const volumeMounts = many(20, (at) => ({ name: `v${at}`, mountPath: `/v${at}` }));
  const large = rolePod(
    { ...Object.fromEntries(secrets.flat()), 'agent-copy-volume-mounts': 'app-0' },
    {
      containers: many(20, (at) => ({ ...APP, name: `app-${at}`, volumeMounts })),
      volumes: volumeMounts.map(({ name }) => ({ name, configMap: { name } })),
    },
  );
  assert.equal((await admitted(large)).spec.containers[19].volumeMounts.length, 32);
});

test("the report reads the templates in the cluster's ConfigMaps, and misses the one with the CA", async () => {
  const create = (object: object) =>
    kubectl(['create', '--filename=-'], admin, JSON.stringify(object));
  const configMap = (name: string, data: object) =>
    create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace: 'shop' }, data });
  const args = [builtProgram('kubernetes-vault'), 'inject', '--report', '--namespace=shop'];
  const report = async () => (await execute(process.execPath, args, { env: admin })).stdout;
  await create(workload('Deployment', KEEP_THEIR_ROLE.fromFile));
  const notChecked = quoting('src/cli/inject/report.ts', 'not checked: the template');
  const path = literally(FROM_FILE['agent-inject-template-file-db']);
  assert.match(await report(), new RegExp(`${notChecked.source} ${path.source}`));
  await configMap('templates', { 'db.tpl': '{{ with secret "a/b" }}{{ .Data.c }}{{ end }}' });
  assert.match(
    await report(),
    quoting(
      'src/cli/inject/predict-failures.ts',
      /would fail: /,
      'the namespace has no ConfigMap',
      / ca-of-apps/,
    ),
  );
  await configMap('ca-of-apps', {});
  assert.match(
    await report(),
    quoting('src/cli/inject/report.ts', /✓ Deployment shop\/web/, ', role', / legacy/),
  );
});
