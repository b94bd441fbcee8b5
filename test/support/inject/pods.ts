import type { KubeObject } from '../chart/rendered-chart.ts';

type Texts = Readonly<Record<string, string>>;

export const APP = { name: 'app', image: 'app' };
export const ENV = 'DB_PASSWORD = secret/shop/db#password';
export const RESTART = { env: ENV, 'on-change': 'restart' };

/** A pod in `shop` with our annotations, given without their prefix. Its AppRole is `web`. */
export function ourPod(annotations: Texts = {}, spec: object = {}): KubeObject {
  return pod('pod.boostport.com/vault-', { approle: 'web', ...annotations }, spec);
}

/** Like `ourPod`, but without an AppRole. */
export function podAskingFor(annotations: Texts, spec: object = {}): KubeObject {
  return pod('pod.boostport.com/vault-', annotations, spec);
}

/** Like `ourPod`, but with the annotations of the Vault Agent Injector, and one secret. */
export function agentPod(annotations: Texts = {}, spec: object = {}): KubeObject {
  const usual = { 'agent-inject': 'true', role: 'web', 'agent-inject-secret-db': 'secret/shop/db' };
  return pod('vault.hashicorp.com/', { ...usual, ...annotations }, spec);
}

function pod(prefix: string, texts: Texts, spec: object): KubeObject {
  const named = Object.entries(texts).map(([name, text]) => [prefix + name, text]);
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'web', namespace: 'shop', annotations: Object.fromEntries(named) },
    spec: { serviceAccountName: 'default', containers: [APP], ...spec },
  };
}

/** A spec whose only container has these fields. */
export function withApp(fields: object): object {
  return { containers: [{ ...APP, ...fields }] };
}

/** A workload with the pod as its template. */
export function workload(kind: string, { metadata, spec }: KubeObject): KubeObject {
  const { annotations, ...names } = metadata;
  const labels = { app: 'web' };
  const isJob = kind.endsWith('Job');
  const restartPolicy = isJob ? 'Never' : 'Always';
  const template = {
    metadata: { labels: { ...names.labels, ...labels }, annotations },
    spec: { restartPolicy, ...spec },
  };
  const own = isJob ? { template } : { selector: { matchLabels: { ...labels } }, template };
  return {
    apiVersion: isJob ? 'batch/v1' : 'apps/v1',
    kind,
    metadata: names,
    spec: kind === 'CronJob' ? { schedule: '@daily', jobTemplate: { spec: own } } : own,
  };
}

export function manyVariables(containers: number, variables: number): KubeObject {
  const lines = Array.from({ length: variables }, (_, at) => `V${at} = secret/shop/db#v${at}`);
  const apps = Array.from({ length: containers }, (_, at) => ({ ...APP, name: `app-${at}` }));
  return ourPod({ env: lines.join('\n') }, { containers: apps });
}

/** Pods that the policy changes. */
export const SERVED = {
  token: ourPod(),
  jenkins: ourPod(
    { env: ENV },
    { containers: [{ ...APP, ports: [{ containerPort: 50_000 }, { containerPort: 61_000 }] }] },
  ),
  variables: ourPod(
    { env: `# a comment\r\n${ENV}\r\n\r\n  LEVEL [optional]=secret/shop/app#level\r\n` },
    {
      initContainers: [{ ...APP, name: 'migrate' }],
      volumes: [{ name: 'data', emptyDir: {} }],
      ...withApp({
        env: [{ name: 'URL', value: 'db://$(DB_PASSWORD)' }],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      }),
    },
  ),
  files: ourPod(
    { secrets: 'tls.key [0400] = pki/issue/web#private_key common_name=$(POD_NAME)' },
    withApp({ securityContext: { runAsUser: 4100 } }),
  ),
  once: ourPod({ env: ENV, renew: 'false', 'keep-alive': 'false' }),
  acceptsExpiry: ourPod({ env: ENV, 'on-expiry': 'ignore' }),
  renewedToken: ourPod({ renew: 'true', 'init-port': '50123' }),
  ownRoleId: ourPod({ approle: 'Other', 'role-id': 'id-$(HOME)' }),
  chosen: ourPod(
    { env: ENV, containers: 'b, c' },
    { containers: ['a', 'b', 'c'].map((name) => ({ ...APP, name })) },
  ),
  meshed: ourPod(RESTART, {
    initContainers: [{ ...APP, name: 'linkerd-proxy', restartPolicy: 'Always' }],
    containers: [APP, { name: 'istio-proxy', image: 'auto' }],
  }),
  root: ourPod({}, { securityContext: { runAsUser: 0 } }),
  restart: ourPod(RESTART, {
    terminationGracePeriodSeconds: 60,
    initContainers: [
      { ...APP, name: 'migrate' },
      { ...APP, name: 'proxy', restartPolicy: 'Always' },
    ],
    containers: [
      {
        ...APP,
        ports: [{ name: 'web', containerPort: 8443 }],
        livenessProbe: {
          httpGet: {
            path: '/health?deep',
            port: 'web',
            scheme: 'HTTPS',
            httpHeaders: [{ name: 'Host', value: 'shop.test' }],
          },
          failureThreshold: 1,
          timeoutSeconds: 4,
          terminationGracePeriodSeconds: 7,
        },
      },
      {
        ...APP,
        name: 'cache',
        startupProbe: { tcpSocket: { port: 6379 }, failureThreshold: 6 },
        livenessProbe: { tcpSocket: { port: 6379 }, periodSeconds: 2 },
      },
    ],
  }),
  largest: manyVariables(20, 100),
  several: ourPod({
    env: 'HOST,USER , PASSWORD = secret/shop/db\nA, B [optional] = secret/shop/app',
  }),
  elsewhere: ourPod({ templates: 'shop-templates', folder: '/etc/shop/', refresh: '1m30s' }),
  oneFile: ourPod(
    { secrets: 'a = secret/shop/db' },
    {
      volumes: [{ name: 'kubernetes-vault', emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } }],
      ...withApp({
        volumeMounts: [{ name: 'kubernetes-vault', subPath: 'a', mountPath: '/etc/a' }],
      }),
    },
  ),
  docker: ourPod({ env: ENV, folder: '/run/secrets' }),
  job: ourPod({ env: ENV }, { restartPolicy: 'Never', securityContext: { runAsUser: 0 } }),
  sized: ourPod({ 'requests-memory': '1Gi', 'limits-cpu': '5m', 'limits-ephemeral-storage': '1G' }),
  sizedOtherwise: ourPod({
    'requests-cpu': '50m',
    'limits-memory': '0',
    'requests-ephemeral-storage': '1Mi',
  }),
  onItsOwnPort: ourPod({ env: ENV, 'init-port': '50001' }, { hostNetwork: true }),
  agent: agentPod(
    {
      'agent-inject-template-db':
        '{{/* not run */}}run {{ with secret "a/b" }}{{ $x := .Data.run | toJSON }}{{ end }}',
      'agent-inject-perms-db': '0400',
      'agent-inject-token': 'true',
      'agent-image': 'vault',
      'secret-volume-path': '/etc/shop',
      'template-static-secret-render-interval': '30s',
    },
    { initContainers: [{ ...APP, name: 'migrate' }], securityContext: { runAsUser: 100 } },
  ),
  agentOptedOut: pod(
    '',
    { ...agentPod().metadata.annotations, 'pod.boostport.com/vault-keep-alive': 'false' },
    {},
  ),
  refreshed: ourPod({ env: ENV, 'refresh-at': '2026-12-30 12:00' }),
  agentRefreshed: pod(
    '',
    { ...agentPod().metadata.annotations, 'pod.boostport.com/vault-refresh-at': 'now' },
    {},
  ),
  agentOnce: agentPod(
    {
      'agent-pre-populate-only': 'true',
      'agent-run-as-same-user': 'true',
      'agent-run-as-group': '7',
    },
    withApp({ securityContext: { runAsUser: 1234 } }),
  ),
};

/** The settings with which the other logins are on. */
export const LOGINS = {
  login: { mount: 'kubernetes', audience: '' },
  namespaceRoles: {
    mount: 'pods',
    loginMount: 'accounts',
    audience: 'kubernetes-vault',
    folder: 'secret/apps',
  },
};

/** Pods that the policy changes with those settings. */
export const SERVED_WITH_LOGINS = {
  namespace: podAskingFor({ env: ENV }),
  namespaceToken: ourPod({ approle: 'shop' }),
  oneApp: ourPod({ approle: 'Shop.ledger', env: ENV }),
  role: podAskingFor({ role: 'Web', env: ENV }),
  roleOnce: podAskingFor({ role: 'web' }),
  agentRole: agentPod({ role: 'other' }),
};

/** Pods that the policy leaves unchanged, without a warning. */
export const UNTOUCHED = {
  plain: pod('', {}, {}),
  foreign: pod('', { 'example.com/vault-env': 'prod', 'boostport.com/team': 'a' }, {}),
  ownInitContainer: ourPod({ 'init-container': 'app' }),
  agentOff: agentPod({ 'agent-inject': 'false' }),
  agentDisabled: pod(
    '',
    { ...agentPod().metadata.annotations, 'pod.boostport.com/vault-agent-annotations': 'disabled' },
    {},
  ),
  agentInjected: agentPod({ 'agent-inject-status': 'injected' }),
};

const FOLDER = { name: 'own', mountPath: '/var/run/secrets/boostport.com' };

const TEMPLATE = 'URL = {{ with secret "secret/shop/db" }}pg://{{ .Data.data.user }}@db{{ end }}';

/** Two lines of vault-env in one, as YAML makes them of a block with `>`. */
export const FOLDED = [
  `${ENV} USER = secret/shop/db#user`,
  `${TEMPLATE} KEY = secret/shop/api#key`,
  `${TEMPLATE}/shop TLS [optional]=old/tls#pem`,
  `${TEMPLATE} B = {{secret "a/b"}}`,
];

/** Such a pod has these annotations, given with their prefix, beside its AppRole. */
function misspelt(key: string, nearest: string): readonly [KubeObject, string] {
  const approle = nearest === 'approle' ? {} : ourPod().metadata.annotations;
  const warning = `${key} is unknown: the nearest name is pod.boostport.com/vault-${nearest}`;
  return [pod('', { ...approle, [key]: ENV }, {}), warning];
}

const setting = (entry: object) =>
  ourPod({ env: ENV }, withApp({ env: [{ name: 'DB_PASSWORD', ...entry }] }));
const labels = { 'pod.boostport.com/vault-approle': 'web' };

/** Pods that start although their author meant something else, and a part of the warning. */
export const IGNORED_ANNOTATIONS: readonly (readonly [KubeObject, string])[] = [
  misspelt('pod.boostport.com/vault-secret', 'secrets'),
  misspelt('pod.boostport.com/vault_env', 'env'),
  misspelt('pod.boostport.com/vault-envs', 'env'),
  misspelt('pod.boostport.com/Vault-Env', 'env'),
  misspelt('pod.boostport.com/vault-onchange', 'on-change'),
  misspelt('pod.boostport.com/vault-on-expire', 'on-expiry'),
  misspelt('pod.boostport.com/vault-app-role', 'approle'),
  misspelt('pod.boostport.com/vault-cpu-limit', 'limits-cpu'),
  misspelt('pod.boostport.com/vault-template', 'templates'),
  [podAskingFor({ role: 'web' }), 'vault-role is not enabled in this cluster'],
  [ourPod({ role: 'web' }), 'vault-role has no effect when vault-approle is set'],
  [ourPod({ env: ENV, refresh: '1s' }), 'vault-refresh is raised to 30s'],
  [ourPod({ refresh: '1h' }), 'vault-refresh has no effect, because the pod has no sidecar'],
  misspelt('pod.bootsport.com/vault-approle', 'approle'),
  misspelt('pods.boostport.io/vault-env', 'env'),
  misspelt('boostport.com/vault-approle', 'approle'),
  misspelt('vault-approle', 'approle'),
  misspelt('vault.hashicorp.com/vault-env', 'env'),
  [ourPod({ ttl: '1h' }), 'vault-ttl is unknown: use vault-approle'],
  [ourPod({ env: ENV, 'init-container': 'app' }), 'no effect with an init container of your own'],
  [podAskingFor({ env: ENV }), 'the pod specifies no AppRole'],
  [
    { ...UNTOUCHED.plain, metadata: { name: 'web', namespace: 'shop', labels } },
    'no effect as a label',
  ],
  [setting({ value: 'changeme' }), 'in its own env, which overrides the secret: remove'],
  [setting({ value: '' }), 'in its own env'],
  [setting({ valueFrom: { secretKeyRef: { name: 'db', key: 'a' } } }), 'in its own env'],
  [setting({ value: '$(DB_PASSWORD)!' }), '$(DB_PASSWORD) is not expanded there'],
];

/** Pods with a mistake, and a part of its warning. */
export const MISTAKES: readonly (readonly [KubeObject, string])[] = [
  [
    ourPod({ env: 'DB: secret/db#password' }),
    'has the line "DB: secret/db#password": write NAME = PATH#FIELD',
  ],
  [ourPod({ env: `${ENV}\nDB = secret/db` }), 'vault-env has the line "DB = secret/db"'],
  [ourPod({ env: '- 1 =\ta/b#c' }), 'vault-env has the line "- 1 =\\ta/b#c"'],
  [ourPod({ secrets: 'database/creds/shop' }), '"database/creds/shop": write FILE = PATH'],
  [ourPod({ approle: 'wbe' }), 'the AppRole "wbe" has no role_id in the namespace shop'],
  [ourPod({ approle: 'billing' }), 'the AppRole "billing" has no role_id in the namespace shop'],
  ...FOLDED.map(
    (env) => [ourPod({ env }), `${JSON.stringify(env)}: this looks like several`] as const,
  ),
  [ourPod({ containers: 'ap' }), 'the pod has no container "ap"'],
  [ourPod({ renew: 'no' }), 'vault-renew must be "true" or "false"'],
  ...[
    '*',
    '* = secret/shop/db',
    'secret/shop/db',
    'DB = secret/shop/db',
    'DB = secret/shop/db#*',
  ].map(
    (env) =>
      [
        ourPod({ env }),
        `${JSON.stringify(env)}: each environment variable must be listed by name`,
      ] as const,
  ),
  [ourPod({ env: 'A, B = secret/shop/db#a' }), 'write A, B = PATH, without #FIELD'],
  [ourPod({ env: ENV }, { os: { name: 'windows' } }), 'this is a Windows pod'],
  [ourPod({}, { nodeSelector: { 'kubernetes.io/os': 'windows' } }), 'this is a Windows pod'],
  [ourPod({ folder: 'etc/shop' }), 'vault-folder must be the absolute path'],
  [ourPod({ folder: '/etc/../shop' }), 'vault-folder must be the absolute path'],
  [ourPod({ templates: 'a, b' }), 'vault-templates must be the name of one ConfigMap'],
  [ourPod({ env: ENV, refresh: '30' }), 'vault-refresh must be a time with a unit'],
  [ourPod({ 'limits-memory': '128m' }), 'vault-limits-memory must be a size'],
  [ourPod({ 'requests-cpu': 'one' }), 'vault-requests-cpu must be an amount of CPU'],
  [ourPod({ env: ENV }, { hostNetwork: true }), 'pod.boostport.com/vault-init-port: "61000"'],
  [
    ourPod({ env: ENV }, { volumes: [{ name: 'kubernetes-vault' }] }),
    'already has a volume kubernetes-vault, and',
  ],
  [
    ourPod({}, withApp({ name: 'kubernetes-vault' })),
    'already has a container kubernetes-vault, and',
  ],
  [
    ourPod(RESTART, withApp({ restartPolicy: 'Never' })),
    'would stop the container app permanently',
  ],
  [ourPod({ env: ENV, 'on-change': 'rollout', renew: 'true' }), 'rollout has no sidecar'],
  ...IGNORED_ANNOTATIONS,
  [
    ourPod({}, { ...withApp({ volumeMounts: [FOLDER] }), volumes: [{ name: 'own' }] }),
    'already has a volume at',
  ],
  [
    ourPod({ env: ENV, 'init-port': '50000' }, withApp({ ports: [{ containerPort: 50_000 }] })),
    'uses the port of the sidecar',
  ],
  [manyVariables(21, 100), 'more than 2000 variables'],
  [manyVariables(1, 101), 'vault-env has more than 100 variables'],
  [ourPod({ env: `${numbered(101, 'V%').join()} = a/b` }), 'vault-env has more than 100 variables'],
  [ourPod({ secrets: numbered(101, 'f% = a/b').join('\n') }), 'vault-secrets has more than 100'],
  [ourPod({ ...RESTART, 'on-change': 'reload' }), 'vault-on-change must be "restart"'],
  [ourPod({ 'on-change': 'restart' }), 'has no secrets to watch'],
  [ourPod({ ...RESTART, renew: 'false' }), 'vault-on-change requires the sidecar'],
  [ourPod(RESTART, { restartPolicy: 'OnFailure' }), 'requires a pod with restartPolicy Always'],
  [
    ourPod(RESTART, withApp({ livenessProbe: { exec: { command: ['ok'] } } })),
    'liveness probe of the container app',
  ],
  [ourPod(RESTART, withApp({ livenessProbe: { grpc: { port: 9 } } })), 'instead of exec, grpc'],
];

/** Pods that are left to the injector, and a part of the reason. */
export const LEFT_TO_THE_INJECTOR: readonly (readonly [KubeObject, string])[] = [
  [
    agentPod({ 'agent-inject-command-db': 'reload' }),
    'vault.hashicorp.com/agent-inject-command-db is not supported',
  ],
  [
    agentPod({ 'agent-configmap': 'agent' }),
    'vault.hashicorp.com/agent-configmap is not supported',
  ],
  [
    agentPod({ 'agent-inject-template-file-db': '/db.tpl' }),
    'agent-inject-template-file-db is not',
  ],
  [agentPod({ service: 'https://other:8200' }), 'vault.hashicorp.com/service is not supported'],
  [agentPod({ 'agent-run-as-user': 'app' }), 'agent-run-as-user is not supported'],
  [
    agentPod({ 'agent-inject-template-db': '{{ "a" | plugin "b" }}' }),
    'plugin in a template is not supported',
  ],
  [
    agentPod({ 'agent-inject-template-db': `{{${' x'.repeat(8_000)}}}` }),
    'x in a template is not supported',
  ],
  [
    agentPod({ 'agent-inject-template-db': '{{ x }}'.repeat(30_000) }),
    'more than 16 KiB of templates',
  ],
  [agentPod({ role: 'other' }), 'the AppRole "other" has no role_id'],
];

/** Copies of a text, each with its number in place of the `%`. */
export function numbered(length: number, text: string): string[] {
  return Array.from({ length }, (_, at) => text.replace('%', String(at)));
}

/** The mount with which a sidecar holds an app back. */
export const GATE_MOUNT = {
  name: 'kubernetes-vault-state',
  mountPath: '/.kubernetes-vault',
  subPath: 'gate/token',
  readOnly: true,
};
