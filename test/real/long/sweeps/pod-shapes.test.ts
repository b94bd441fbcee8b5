import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { AGENT_LABEL } from '../../../../src/cli/common/admission/policy.ts';
import { helmOn } from '../../../support/chart/chart-cluster.ts';
import { type KubeObject, renderedObjects } from '../../../support/chart/rendered-chart.ts';
import { injected } from '../../../support/inject/inject.ts';
import {
  APP,
  agentPod,
  ENV,
  GATE_MOUNT,
  ourPod,
  podAskingFor,
  SERVED_WITH_LOGINS,
  workload,
} from '../../../support/inject/pods.ts';
import { ROLLED_OUT } from '../../../support/inject/references.ts';
import { shared } from '../../../support/installation/shared.ts';
import { quoting } from '../../../support/quoting.ts';
import { startControlPlane } from '../../../support/real/control-plane.ts';
import { pick as pickBy, seededRandom } from '../../../support/seeded-random.ts';
import { until } from '../../../support/until.ts';
import { admissionOn, inNamespace } from '../../injection/admission.ts';
import { kubectl } from '../../manifests/kubectl.ts';

const plane = await shared(startControlPlane());
const { admin, admitted, warningsOf, inEffect } = admissionOn(plane);

const ROOM = { cpu: '1k', memory: '1Pi' };
const quota = (...kinds: string[]) =>
  Object.fromEntries(
    kinds.flatMap((kind) => Object.entries(ROOM).map(([name, size]) => [`${kind}.${name}`, size])),
  );

/** What a namespace demands of its pods, by a ResourceQuota and a LimitRange. */
interface Demands {
  hard?: object;
  scopes?: string[];
  range?: object;
}

const DEMANDS: Record<string, Demands> = {
  shop: {},
  'shape-limits': { hard: quota('requests', 'limits') },
  'shape-requests': { hard: quota('requests') },
  'shape-defaults': { hard: quota('limits'), range: { default: { cpu: '500m', memory: '256Mi' } } },
  'shape-bounds': {
    range: { max: { cpu: '4', memory: '4Gi' }, defaultRequest: { cpu: '50m', memory: '32Mi' } },
  },
};

async function createNamespace(name: string, { hard, scopes, range }: Demands = {}): Promise<void> {
  const labels = { [AGENT_LABEL]: 'enabled' };
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name, labels } });
  const [path, metadata] = [`/api/v1/namespaces/${name}`, { name }];
  const limits = [{ type: 'Container', ...range }];
  if (range) await plane.request('POST', `${path}/limitranges`, { metadata, spec: { limits } });
  if (hard === undefined) return;
  // There is no controller manager, which would fill in the status.
  const created: KubeObject = await plane.request('POST', `${path}/resourcequotas`, {
    metadata,
    spec: { hard, scopes },
  });
  const used = Object.fromEntries(Object.keys(hard).map((key) => [key, '0']));
  await plane.request('PUT', `${path}/resourcequotas/${name}/status`, {
    ...created,
    status: { hard, used },
  });
}

for (const [name, demands] of Object.entries(DEMANDS)) await createNamespace(name, demands);
for (const name of ['unwatched', 'kubernetes-vault']) await createNamespace(name);
await helmOn(plane).install('logins');
await inEffect('shop');
const kinds = 'mutatingadmissionpolicies,validatingadmissionpolicies';
const policies = (await kubectl(['get', kinds, '--output=json'], admin)).stdout;

test('with the other logins, too, the API server and `inject` make the same pod', async () => {
  const asTheServer = parse(policies.replace('"has(request.operation)', '"true'));
  const pods = Object.values(SERVED_WITH_LOGINS);
  for (const pod of pods) {
    const byServer = await admitted(pod);
    assert.equal(byServer.spec.initContainers[0].name, 'kubernetes-vault');
    assert.deepEqual(byServer, await admitted(await injected(asTheServer, pod), 'unwatched'));
  }
  assert.equal((await warningsOf(...pods)).replace(/.*hides previous definition.*\n/g, ''), '');
});

test('a pod that rolls out gets the record of versions as from `inject`, and meets the standard `restricted`', async () => {
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'shape-strict', labels } });
  const asTheServer = parse(policies.replace('"has(request.operation)', '"true'));
  for (const pod of Object.values(ROLLED_OUT)) {
    const { spec } = await admitted(pod);
    assert.equal(spec.volumes.at(-1).configMap.name, 'kubernetes-vault-versions');
    const { template } = (await injected(asTheServer, workload('Deployment', pod))).spec;
    assert.deepEqual(spec, (await admitted({ ...pod, spec: template.spec }, 'unwatched')).spec);
  }
  const { securityContext } = (await admitted(ROLLED_OUT.role)).spec.initContainers[0];
  const locked = podAskingFor(
    { env: ENV, 'on-change': 'rollout' },
    { containers: [{ ...APP, securityContext }] },
  );
  const { volumes } = (await admitted(locked, 'shape-strict')).spec;
  assert.equal(volumes.at(-1).name, 'kubernetes-vault-versions');
});

test('a workload that cannot be rolled out is warned of', async () => {
  const pod = podAskingFor({ env: ENV, 'on-change': 'rollout' });
  const set = workload('StatefulSet', pod);
  assert.equal(await warningsOf(set), '');
  set.spec.updateStrategy = { type: 'OnDelete' };
  assert.match(
    await warningsOf(set, pod),
    quoting('deploy/policies/warnings.yaml', 'the strategy', / OnDelete.*/s, 'from this', / Pod/),
  );
});

const SEEDS = Number(process.env['SEEDS'] ?? 400);

const SIZES = {
  cpu: ['5m', '0.1', '100m', '1', '2000m'],
  memory: ['16Mi', '128Mi', '134217728', '1Gi'],
  'ephemeral-storage': ['1Gi'],
};

/** A pod's spec with any mix of requests and limits, many of them equal. */
function randomSpec(random: () => number): object {
  const pick = <T>(list: readonly T[]) => pickBy(list, random());
  const resources = (style: string, names: string[]) => {
    const [requests, limits]: Record<string, string>[] = [{}, {}];
    for (const [name, sizes] of Object.entries(SIZES).filter(([one]) => names.includes(one))) {
      const own = style === 'mixed' ? pick(['none', 'request', 'limit', 'equal', 'both']) : style;
      const size = pick(sizes);
      if (['request', 'equal', 'both'].includes(own))
        Object.assign(requests ?? {}, { [name]: size });
      if (['limit', 'equal', 'both'].includes(own))
        Object.assign(limits ?? {}, { [name]: own === 'both' ? sizes.at(-1) : size });
    }
    return { requests, limits };
  };
  const styles = ['none', 'request', 'limit', 'equal', 'both', 'mixed'];
  const style = pick(styles);
  const containers = (kind: string, counts: number[]) =>
    Array.from({ length: pick(counts) }, (_, at) => ({
      ...APP,
      name: `${kind}-${at}`,
      resources: resources(style, Object.keys(SIZES)),
      ...(kind === 'init' && pick([{}, { restartPolicy: 'Always' }])),
    }));
  return {
    restartPolicy: pick(['Always', 'Never']),
    containers: containers('app', [1, 1, 2]),
    initContainers: containers('init', [0, 0, 1]),
    ...(random() < 0.5 && { resources: resources(pick(styles), ['cpu', 'memory']) }),
  };
}

const ANNOTATED = [
  (spec: object) => podAskingFor({ env: ENV }, spec),
  (spec: object) => ourPod({}, spec),
  (spec: object) => agentPod({}, spec),
];

async function classOf(pod: KubeObject, namespace: string, on = plane): Promise<string> {
  const path = `/api/v1/namespaces/${namespace}/pods?dryRun=All`;
  const { status }: KubeObject = await on.request('POST', path, inNamespace(namespace, pod));
  return status.qosClass;
}

test('a pod that is admitted without annotations is admitted with them, in the same QoS class', async (t) => {
  await until('the quota is in effect', () =>
    classOf(podAskingFor({}), 'shape-limits').then(
      () => false,
      () => true,
    ),
  );
  const asInstalled = parse(policies);
  const seen = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const spec = randomSpec(seededRandom(seed));
    const namespace = Object.keys(DEMANDS)[seed % 5] ?? '';
    const plain = await classOf(podAskingFor({}, spec), namespace).catch(() => undefined);
    if (plain === undefined) continue;
    const pod = inNamespace(namespace, ANNOTATED[seed % 3]?.(spec));
    const about = `seed ${seed}: ${JSON.stringify(pod)}`;
    // `inject` cannot know the defaults of a LimitRange.
    const byInject = DEMANDS[namespace]?.range ? [] : [await injected(asInstalled, pod)];
    for (const one of [pod, ...byInject]) {
      const annotated = await classOf(one, namespace).catch((error) =>
        assert.fail(`${error}\n${about}`),
      );
      if (plain !== 'BestEffort') assert.equal(annotated, plain, about);
    }
    const kind = `${plain}${'resources' in spec ? ' with pod-level resources' : ''}`;
    seen.set(kind, (seen.get(kind) ?? 0) + 1);
  }
  t.diagnostic(JSON.stringify([...seen]));
  for (const kind of ['Guaranteed', 'Burstable']) {
    assert.ok(seen.has(kind) && seen.has(`${kind} with pod-level resources`));
  }
});

test('a pod also keeps its class on Kubernetes 1.36, which derives no pod-level limits', async () => {
  await using older = await startControlPlane({
    apiServer: { program: 'kube-apiserver', flags: ['--emulated-version=1.36'] },
  });
  const metadata = { name: 'shop', labels: { [AGENT_LABEL]: 'enabled' } };
  await older.request('POST', '/api/v1/namespaces', { metadata });
  // An emulating server tells Helm the version of its program, so Helm is told what a real 1.36 would say.
  const apis = 'apps/v1/Deployment,admissionregistration.k8s.io/v1/MutatingAdmissionPolicy';
  const objects = await renderedObjects(
    'logins',
    '--kube-version=1.36.0',
    `--api-versions=${apis}`,
  );
  for (const object of objects.filter(({ kind }) => kind.includes('AdmissionPolicy'))) {
    const plural = `${object.kind.toLowerCase().replace(/y$/, 'ie')}s`;
    await older.request('POST', `/apis/${object.apiVersion}/${plural}`, object);
  }
  await admissionOn(older).inEffect('shop');
  const changed: string[] = [];
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const spec = randomSpec(seededRandom(seed));
    const plain = await classOf(podAskingFor({}, spec), 'shop', older).catch(() => undefined);
    if (plain === undefined || plain === 'BestEffort') continue;
    const annotated = await classOf(ANNOTATED[seed % 3]?.(spec), 'shop', older).catch(String);
    if (annotated !== plain) changed.push(`seed ${seed}: from ${plain} to ${annotated}`);
  }
  assert.deepEqual(changed, []);
});

test("a pod's own limits may be below those of our container", async () => {
  const resources = { limits: { cpu: '100m', memory: '100Mi' } };
  for (const annotated of ANNOTATED) {
    const pod = annotated({ resources, containers: [{ ...APP, resources }] });
    assert.equal(await classOf(pod, 'shop'), 'Guaranteed');
  }
});

test('a pod with 500 containers is admitted, and each of them can be held back', async () => {
  const containers = Array.from({ length: 500 }, (_, at) => ({ ...APP, name: `app-${at}` }));
  for (const pod of [podAskingFor({ env: ENV }, { containers }), agentPod({}, { containers })]) {
    const { spec } = await admitted(pod);
    assert.deepEqual(spec.containers.at(-1).volumeMounts.at(-1), GATE_MOUNT);
  }
});

test("a LimitRange's minimum is met with an annotation", async () => {
  const name = 'shape-minimum';
  await createNamespace(name, { range: { min: { cpu: '50m' } } });
  await until('the minimum refuses the pod', () =>
    admitted(ourPod(), name).then(
      () => false,
      (error) => /minimum cpu/.test(`${error}`),
    ),
  );
  await admitted(ourPod({ 'requests-cpu': '50m' }), name);
  await admitted(agentPod({ 'agent-requests-cpu': '50m' }), name);
});

test('with sizes of 0, a pod stays BestEffort, and outside of a quota for all others', async () => {
  const name = 'shape-scoped';
  await createNamespace(name, { hard: quota('limits'), scopes: ['NotBestEffort'] });
  await until('the quota refuses the pod', () =>
    classOf(ourPod(), name).then(
      () => false,
      (error) => /must specify limits/.test(`${error}`),
    ),
  );
  const none = { 'requests-cpu': '0', 'requests-memory': '0', 'limits-memory': '0' };
  assert.equal(await classOf(ourPod(none), name), 'BestEffort');
});

test("a Job's two containers can share a port of the host", async () => {
  const spec = { restartPolicy: 'Never', hostNetwork: true };
  const { initContainers } = (await admitted(ourPod({ env: ENV, 'init-port': '50001' }, spec)))
    .spec;
  assert.deepEqual(
    initContainers.map(({ ports }: KubeObject) => ports[0].hostPort),
    [50_001, 50_001],
  );
});
