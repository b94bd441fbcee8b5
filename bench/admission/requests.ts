/** The objects that the scenario `admission` creates, for our policies and for the Vault Agent Injector. */
import type { KubeObject } from '../../test/support/chart/rendered-chart.ts';

const times = <T>(length: number, make: (at: number) => T) =>
  Array.from({ length }, (_, at) => make(at));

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

function container(name: string): object {
  const plain = times(12, (at) => ({ name: `PLAIN_${at}`, value: 'text' }));
  const secret = times(3, (at) => ({
    name: `SECRET_${at}`,
    valueFrom: { secretKeyRef: { name: 'db', key: `key-${at}` } },
  }));
  const volumeMounts = VOLUMES.map((volume) => ({
    name: volume.name,
    mountPath: `/${volume.name}`,
  }));
  return { name, image: 'app', env: [...plain, ...secret], volumeMounts };
}

const SPEC = {
  serviceAccountName: 'app',
  containers: [container('app'), container('proxy')],
  volumes: VOLUMES,
};

const LARGE_SPEC = {
  ...SPEC,
  securityContext: { runAsUser: 1000, runAsGroup: 1000 },
  initContainers: [container('migrate')],
  containers: ['app', 'worker', 'proxy', 'exporter'].map((name, at) => ({
    ...container(name),
    ports: [{ containerPort: 8080 + at }],
    resources: { requests: { cpu: '100m', memory: '128Mi' }, limits: { memory: '256Mi' } },
    securityContext: { capabilities: { drop: ['ALL'] }, readOnlyRootFilesystem: true },
    readinessProbe: { httpGet: { path: '/ready', port: 8080 + at } },
  })),
};

const OWNER = { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'app', uid: 'uid' };

/** The policy that makes kubectl print warnings skips a pod that has an owner. */
function pod(request: object, spec: object = SPEC, owners = [OWNER]): KubeObject {
  const annotations = { 'prometheus.io/scrape': 'true', ...request };
  return { metadata: { name: 'app', annotations, ownerReferences: owners }, spec };
}

function deploymentOf({ metadata: { annotations }, spec }: KubeObject): KubeObject {
  const labels = { app: 'app' };
  const template = { metadata: { labels, annotations }, spec };
  return { metadata: { name: 'app' }, spec: { selector: { matchLabels: labels }, template } };
}

const ONE_VARIABLE = { 'pod.boostport.com/vault-env': 'KEY = secret/app#key' };
const TEN_SECRETS = {
  'pod.boostport.com/vault-env': times(5, (at) => `KEY_${at} = secret/app-${at}#key`).join('\n'),
  'pod.boostport.com/vault-secrets': times(
    5,
    (at) => `key-${at} [0440] = secret/file-${at}#key`,
  ).join('\n'),
  'pod.boostport.com/vault-templates': 'app-templates',
};

/** The Injector sets no variables, so each secret is a file. Only a template can choose one field of a secret. */
function injectorFiles(count: number): object {
  const files = times(count, (at) => ({
    [`vault.hashicorp.com/agent-inject-secret-key-${at}`]: `secret/data/app-${at}`,
    [`vault.hashicorp.com/agent-inject-template-key-${at}`]: `{{ with secret "secret/data/app-${at}" }}{{ .Data.data.key }}{{ end }}`,
  }));
  const login = {
    'vault.hashicorp.com/agent-inject': 'true',
    'vault.hashicorp.com/role': 'app',
    'vault.hashicorp.com/agent-service-account-token-volume-name': 'token',
  };
  return Object.assign(login, ...files);
}

export interface Request {
  readonly label: string;
  readonly ours: KubeObject;
  /** The same request in the Injector's annotations. Its webhook sees only pods. */
  readonly theirs?: KubeObject;
  readonly getsContainer?: boolean;
}

export const REQUESTS = {
  owned: { label: "a workload's pod", ours: pod({}), theirs: pod({}) },
  bare: { label: 'a pod without an owner', ours: pod({}, SPEC, []) },
  asking: {
    label: 'a pod with a secret',
    ours: pod(ONE_VARIABLE),
    theirs: pod(injectorFiles(1)),
    getsContainer: true,
  },
  large: {
    label: 'a large pod with ten secrets and a template',
    ours: pod(TEN_SECRETS, LARGE_SPEC),
    theirs: pod(injectorFiles(11), LARGE_SPEC),
    getsContainer: true,
  },
  deployment: { label: 'the Deployment of a pod without secrets', ours: deploymentOf(pod({})) },
  'asking-deployment': {
    label: 'the Deployment of a pod with a secret',
    ours: deploymentOf(pod(ONE_VARIABLE)),
  },
} as const satisfies Record<string, Request>;
