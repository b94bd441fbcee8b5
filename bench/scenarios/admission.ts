import assert from 'node:assert/strict';
import { type KubeObject, renderedObjects } from '../../test/support/chart/rendered-chart.ts';
import { type ControlPlane, startControlPlane } from '../../test/support/real/control-plane.ts';
import type { Plane } from '../../test/support/real/plane.ts';
import { until } from '../../test/support/until.ts';
import type { Values } from '../report/figure.ts';
import { median } from '../report/statistics.ts';
import { monotonicMs } from '../rig/monotonic.ts';
import { usageOf } from '../rig/process-usage.ts';
import { type Scenario, trialOn } from './scenario.ts';

const TURNS = 300;
const WITHOUT = 'without-policies';
const WITH = 'with-policies';

function container(name: string): object {
  const plain = Array.from({ length: 12 }, (_, at) => ({ name: `PLAIN_${at}`, value: 'text' }));
  const secret = Array.from({ length: 3 }, (_, at) => ({
    name: `SECRET_${at}`,
    valueFrom: { secretKeyRef: { name: 'db', key: `key-${at}` } },
  }));
  const volumeMounts = VOLUMES.map((volume) => ({
    name: volume.name,
    mountPath: `/${volume.name}`,
  }));
  return { name, image: 'app', env: [...plain, ...secret], volumeMounts };
}

const VOLUMES = [
  { name: 'tls', secret: { secretName: 'tls' } },
  { name: 'config', configMap: { name: 'config' } },
  { name: 'cache', emptyDir: {} },
  { name: 'data', persistentVolumeClaim: { claimName: 'data' } },
  {
    name: 'token',
    projected: {
      sources: [{ serviceAccountToken: { path: 'token' } }, { configMap: { name: 'ca' } }],
    },
  },
];
const SPEC = {
  serviceAccountName: 'app',
  containers: [container('app'), container('proxy')],
  volumes: VOLUMES,
};
const METADATA = { name: 'app', annotations: { 'prometheus.io/scrape': 'true' } };
const OWNER = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'app', uid: 'uid' };
const ASKING = { 'pod.boostport.com/vault-env': 'KEY = secret/app#key' };
/** The policy that makes kubectl print warnings skips a pod that has an owner. */
const PODS = {
  owned: { metadata: { ...METADATA, ownerReferences: [OWNER] }, spec: SPEC },
  bare: { metadata: METADATA, spec: SPEC },
  asking: {
    metadata: {
      ...METADATA,
      annotations: { ...METADATA.annotations, ...ASKING },
      ownerReferences: [OWNER],
    },
    spec: SPEC,
  },
};

function deploymentOf({
  metadata: { annotations },
}: {
  metadata: { annotations: object };
}): object {
  const labels = { app: 'app' };
  const template = { metadata: { labels, annotations }, spec: SPEC };
  return { metadata: { name: 'app' }, spec: { selector: { matchLabels: labels }, template } };
}

const REQUESTS = {
  ...PODS,
  deployment: deploymentOf(PODS.owned),
  'asking-deployment': deploymentOf(PODS.asking),
};

/** What the admission policies cost a pod and its Deployment, with and without secrets. */
export const admission: Scenario = {
  name: 'admission',
  title: 'Admission of a pod',
  method:
    'The pod has two containers, five volumes, one annotation and 30 environment variables, 6 of which use ' +
    '`secretKeyRef`. It is created in a dry run, alternately in two namespaces of one API server. All of the ' +
    'chart’s admission policies select the first namespace, and none selects the second. Each run takes the ' +
    `median of the differences in ${TURNS} such pairs. CPU time is that of the API server, and depends less on ` +
    'the machine’s load than elapsed time does. For a pod without an owner, the policies evaluate one more ' +
    'condition. Only the pod with a secret gets the sidecar: it has an owner, and requests one environment variable.',
  figures: [
    { id: 'without-time', label: 'without the policies: request → answer', unit: 'ms' },
    { id: 'without-cpu', label: 'without the policies: CPU', unit: 'ms' },
    { id: 'owned-time', label: "a workload's pod: added time", unit: 'ms' },
    { id: 'owned-cpu', label: "a workload's pod: added CPU", unit: 'ms' },
    { id: 'bare-time', label: 'a pod without an owner: added time', unit: 'ms' },
    { id: 'bare-cpu', label: 'a pod without an owner: added CPU', unit: 'ms' },
    { id: 'asking-time', label: 'a pod with a secret: added time', unit: 'ms' },
    { id: 'asking-cpu', label: 'a pod with a secret: added CPU', unit: 'ms' },
    {
      id: 'deployment-cpu',
      label: 'the Deployment of a pod without secrets: added CPU',
      unit: 'ms',
    },
    {
      id: 'asking-deployment-cpu',
      label: 'the Deployment of a pod with a secret: added CPU',
      unit: 'ms',
    },
  ],
  withoutFloor: true,
  runSeconds: 25,
  async prepare() {
    const plane = await startControlPlane();
    const setUp = async () => {
      await plane.request('POST', '/api/v1/namespaces', { metadata: { name: WITHOUT } });
      await installPolicies(plane, WITH, await renderedObjects('logins', ...CHART_ARGUMENTS));
    };
    return trialOn(plane, setUp, () => measure(plane));
  },
};

const CHART_ARGUMENTS = ['--show-only=templates/injection.yaml', '--set=watchNamespace=*'];

/** Creates a namespace, and policies that select only it. Resolves when the API server has loaded them. */
async function installPolicies(
  plane: Plane,
  namespace: string,
  objects: readonly KubeObject[],
): Promise<void> {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  const namespaceSelector = { matchLabels: { 'kubernetes.io/metadata.name': namespace } };
  for (const { kind, metadata, spec } of objects.flatMap((object) => object.items ?? object)) {
    const scope = spec.policyName
      ? { policyName: `${namespace}.${spec.policyName}` }
      : { matchConstraints: { ...spec.matchConstraints, namespaceSelector } };
    const resource = `${kind.toLowerCase().replace(/y$/, 'ie')}s`;
    await plane.request('POST', `/apis/admissionregistration.k8s.io/v1/${resource}`, {
      metadata: { name: `${namespace}.${metadata.name}` },
      spec: { ...spec, ...scope },
    });
  }
  await until(
    'the policies are in effect',
    async () => (await admit(plane, namespace, PODS.asking)).spec.initContainers,
  );
}

function admit(plane: Plane, namespace: string, object: KubeObject): Promise<KubeObject> {
  const [api, resource] = object.spec.template
    ? ['apis/apps/v1', 'deployments']
    : ['api/v1', 'pods'];
  return plane.request('POST', `/${api}/namespaces/${namespace}/${resource}?dryRun=All`, object);
}

async function measure(plane: ControlPlane): Promise<Values> {
  const costOf = async (namespace: string, pod: object) => {
    const { cpuMs } = usageOf(plane.apiServerPid);
    const startedAt = monotonicMs();
    const { spec } = await admit(plane, namespace, pod);
    const time = monotonicMs() - startedAt;
    assert.equal('initContainers' in spec, namespace === WITH && pod === PODS.asking);
    return { time, cpu: usageOf(plane.apiServerPid).cpuMs - cpuMs };
  };
  const values: Record<string, number> = {};
  for (const [kind, pod] of Object.entries(REQUESTS)) {
    const pairs = [];
    for (let turn = 0; turn < TURNS; turn += 1) {
      pairs.push([await costOf(WITHOUT, pod), await costOf(WITH, pod)] as const);
    }
    for (const unit of ['time', 'cpu'] as const) {
      values[`${kind}-${unit}`] = median(
        pairs.map(([first, second]) => second[unit] - first[unit]),
      );
      values[`without-${unit}`] ??= median(pairs.map(([first]) => first[unit]));
    }
  }
  return values;
}
