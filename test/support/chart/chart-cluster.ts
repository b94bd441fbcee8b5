import type { Plane } from '../real/plane.ts';
import { until } from '../until.ts';
import { CHART, helm, helmSucceeds } from './helm.ts';
import { type KubeObject, RELEASE, VALUES_FILES } from './rendered-chart.ts';

const { name: NAME, namespace: NAMESPACE } = RELEASE;
const ENFORCED = { 'pod-security.kubernetes.io/enforce': 'restricted' };
const NAMESPACES = [NAMESPACE, 'sample-app', 'shop', 'web', 'monitoring', 'grafana'];
/** The Prometheus Operator's kinds, as far as the API server needs them to store objects. */
export const OPERATOR_KINDS = ['ServiceMonitor', 'PrometheusRule'];

export interface Right {
  readonly verb: string;
  readonly resource: string;
  readonly group?: string;
  readonly namespace: string;
  readonly name?: string;
}

/** helm for the tests' release, by default as the administrator. `run` is `helm VERB kv …`. */
export function helmOn({ url, adminToken, caFile }: Plane, token = adminToken) {
  const access = [
    ...['--kube-apiserver', url, '--kube-token', token, '--kube-ca-file', caFile],
    ...['--namespace', NAMESPACE],
  ];
  const run = (verb: string, ...args: readonly string[]) =>
    helmSucceeds(verb, NAME, ...args, ...access);
  return {
    run,
    install: (values: string, ...args: readonly string[]) =>
      run('install', CHART, '--values', VALUES_FILES.get(values) ?? '', ...args),
    uninstall: () => run('uninstall'),
    test: () => helm('test', NAME, '--timeout', '30s', ...access),
  };
}

/** Creates the kinds and the namespaces of the files of values. The namespaces enforce `restricted`. */
export async function prepareForChart(kube: Plane): Promise<void> {
  for (const name of NAMESPACES) {
    await kube.request('POST', '/api/v1/namespaces', { metadata: { name, labels: ENFORCED } });
  }
  for (const kind of OPERATOR_KINDS) await defineKind(kube, kind);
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

async function defineKind(kube: Plane, kind: string): Promise<void> {
  const definition = definitionOf(kind);
  await kube.request('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
  const { group, names } = definition.spec;
  const path = `/apis/${group}/v1/${names.plural}`;
  await until(`${kind} is served`, () => kube.request('GET', path));
}

/** Whether a service account in the release's namespace has that right. */
export async function isAllowed(kube: Plane, account: string, right: Right): Promise<boolean> {
  const spec = {
    user: `system:serviceaccount:${NAMESPACE}:${account}`,
    groups: ['system:serviceaccounts', `system:serviceaccounts:${NAMESPACE}`],
    resourceAttributes: right,
  };
  const path = '/apis/authorization.k8s.io/v1/subjectaccessreviews';
  return (await kube.request<KubeObject>('POST', path, { spec })).status.allowed;
}

/** The objects of the releases, each with its kind, namespace and name. */
export async function objectsOfReleases(kube: Plane): Promise<string[]> {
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

/** Deletes the guards, which Helm keeps. */
export async function removeGuards(kube: Plane): Promise<void> {
  const label =
    '?labelSelector=app.kubernetes.io/component+in+(rollouts-guard,healing-guard,real-secrets-guard)';
  for (const name of ['policybindings', 'policies']) {
    await kube.request(
      'DELETE',
      `/apis/admissionregistration.k8s.io/v1/validatingadmission${name}${label}`,
    );
  }
}

const COLLECTIONS = [
  ...['configmaps', 'services', 'serviceaccounts', 'pods', 'secrets'].map(
    (name) => `/api/v1/${name}`,
  ),
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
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
