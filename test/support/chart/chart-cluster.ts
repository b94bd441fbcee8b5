import { type ControlPlane, startControlPlane } from '../real/control-plane.ts';
import { until } from '../until.ts';
import { CHART, type HelmOutcome, helm, helmSucceeds } from './helm.ts';
import { type KubeObject, RELEASE, VALUES_FILES } from './rendered-chart.ts';

const { name: NAME, namespace: NAMESPACE } = RELEASE;
const ENFORCED = { 'pod-security.kubernetes.io/enforce': 'restricted' };
const NAMESPACES = [NAMESPACE, 'sample-app', 'shop', 'web', 'monitoring', 'grafana'];
/** The Prometheus Operator's kinds, as far as the API server needs them to store objects. */
export const OPERATOR_KINDS = ['ServiceMonitor', 'PrometheusRule'];

/** helm for the tests' release on one API server. */
export interface ReleaseHelm {
  /** Runs `helm VERB kv …`, and returns its output if it succeeds. */
  run(verb: string, ...args: readonly string[]): Promise<string>;
  install(values: string, ...args: readonly string[]): Promise<string>;
  uninstall(): Promise<string>;
  /** `helm test`. */
  test(): Promise<HelmOutcome>;
}

/** A real API server on which the chart can be installed. Its pods never run. */
export interface ChartCluster extends AsyncDisposable, ReleaseHelm {
  readonly kube: ControlPlane;
  /** Whether a service account has that right. */
  allows(account: string, right: Right): Promise<boolean>;
}

export interface Right {
  readonly verb: string;
  readonly resource: string;
  readonly group?: string;
  readonly namespace: string;
  readonly name?: string;
}

/** helm with the rights of the administrator of `kube`. */
export function helmOn({ url, adminToken, caFile }: ControlPlane): ReleaseHelm {
  const access = [
    ...['--kube-apiserver', url, '--kube-token', adminToken, '--kube-ca-file', caFile],
    ...['--namespace', NAMESPACE],
  ];
  const run = (verb: string, ...args: readonly string[]) =>
    helmSucceeds(verb, NAME, ...args, ...access);
  return {
    run,
    install: (values, ...args) =>
      run('install', CHART, '--values', VALUES_FILES.get(values) ?? '', ...args),
    uninstall: () => run('uninstall'),
    test: () => helm('test', NAME, '--timeout', '30s', ...access),
  };
}

/** Creates the namespaces in the files of values. */
export async function makeNamespaces(kube: ControlPlane, labels: object): Promise<void> {
  for (const name of NAMESPACES) {
    await kube.request('POST', '/api/v1/namespaces', { metadata: { name, labels } });
  }
}

/** Starts one with the kinds and the namespaces of the files of values. The namespaces enforce `restricted`. */
export async function startChartCluster(): Promise<ChartCluster> {
  const kube = await startControlPlane();
  await makeNamespaces(kube, ENFORCED);
  for (const kind of OPERATOR_KINDS) await defineKind(kube, kind);
  return {
    ...helmOn(kube),
    kube,
    allows: (account, right) => isAllowed(kube, account, right),
    [Symbol.asyncDispose]: () => kube[Symbol.asyncDispose](),
  };
}

/** The CustomResourceDefinition of one of the operator's kinds. */
export function definitionOf(kind: string): KubeObject {
  const [group, singular] = ['monitoring.coreos.com', kind.toLowerCase()];
  const names = { kind, singular, plural: `${singular}s`, listKind: `${kind}List` };
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${names.plural}.${group}` },
    spec: {
      group,
      names,
      scope: 'Namespaced',
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
}

async function defineKind(kube: ControlPlane, kind: string): Promise<void> {
  const definition = definitionOf(kind);
  await kube.request('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
  const { group, names } = definition.spec;
  const path = `/apis/${group}/v1/${names.plural}`;
  await until(`${kind} is served`, () => kube.request('GET', path));
}

async function isAllowed(kube: ControlPlane, account: string, right: Right): Promise<boolean> {
  const review: KubeObject = await kube.request(
    'POST',
    '/apis/authorization.k8s.io/v1/subjectaccessreviews',
    {
      spec: {
        user: `system:serviceaccount:${NAMESPACE}:${account}`,
        groups: ['system:serviceaccounts', `system:serviceaccounts:${NAMESPACE}`],
        resourceAttributes: right,
      },
    },
  );
  return review.status.allowed;
}

/** The objects of the releases, each with its kind, namespace and name. */
export async function objectsOfReleases(kube: ControlPlane): Promise<string[]> {
  const label = '?labelSelector=app.kubernetes.io/managed-by=Helm';
  const lists = await Promise.all(
    COLLECTIONS.map((path) => kube.request<KubeObject>('GET', path + label)),
  );
  const found: string[] = lists.flatMap(({ kind, items }) =>
    items.map(({ metadata: { namespace = '', name } }: KubeObject): string =>
      [kind.replace(/List$/, ''), namespace, name].join(' '),
    ),
  );
  return found.toSorted();
}

const COLLECTIONS = [
  ...['configmaps', 'services', 'serviceaccounts', 'pods', 'secrets'].map(
    (name) => `/api/v1/${name}`,
  ),
  '/apis/apps/v1/deployments',
  '/apis/policy/v1/poddisruptionbudgets',
  '/apis/networking.k8s.io/v1/networkpolicies',
  ...['roles', 'rolebindings', 'clusterroles', 'clusterrolebindings'].map(
    (name) => `/apis/rbac.authorization.k8s.io/v1/${name}`,
  ),
  ...['mutating', 'validating'].flatMap((kind) =>
    ['policies', 'policybindings'].map(
      (name) => `/apis/admissionregistration.k8s.io/v1/${kind}admission${name}`,
    ),
  ),
  ...OPERATOR_KINDS.map((kind) => `/apis/monitoring.coreos.com/v1/${kind.toLowerCase()}s`),
];
