/** Apps of the Vault Agent Injector that keep their role: no rule gives it a role_id. */
import type { KubeObject } from '../chart/rendered-chart.ts';
import { APP, agentPod, withApp } from './pods.ts';

type Texts = Readonly<Record<string, string>>;

export function rolePod(annotations: Texts = {}, spec: object = {}): KubeObject {
  return agentPod({ role: 'legacy', ...annotations }, spec);
}

/** The pod with one more annotation of ours. */
export function withOurs(pod: KubeObject, name: string, value: string): KubeObject {
  const annotations = { ...pod.metadata.annotations, [`pod.boostport.com/vault-${name}`]: value };
  return { ...pod, metadata: { ...pod.metadata, annotations } };
}

/** A spec whose app mounts one volume, with the name `own`. */
export function mounting(mountPath: string, source: object, mount: object = {}): object {
  const volumeMounts = [{ name: 'own', mountPath, ...mount }];
  return { volumes: [{ name: 'own', ...source }], ...withApp({ volumeMounts }) };
}

const TOKEN = {
  projected: { sources: [{ serviceAccountToken: { path: 'jwt', audience: 'bao' } }] },
};
export const TEMPLATES = { configMap: { name: 'templates' } };
export const FROM_FILE = {
  'agent-copy-volume-mounts': 'app',
  'agent-inject-template-file-db': '/vault/templates/db.tpl',
};
export const OWN_TLS = {
  'tls-secret': 'vault-tls',
  'ca-cert': '/vault/tls/ca.pem',
  'client-cert': '/vault/tls/tls.crt',
  'client-key': '/vault/tls/tls.key',
  'tls-server-name': 'vault.internal',
};

export const KEEP_THEIR_ROLE = {
  plain: rolePod(),
  elsewhere: rolePod({
    service: 'https://other:8200/',
    namespace: 'team/a',
    'auth-path': 'auth/k8s/prod/',
    'agent-revoke-on-shutdown': 'true',
  }),
  ownTls: rolePod(OWN_TLS, { restartPolicy: 'Never' }),
  clusterCa: rolePod({ 'ca-cert': '/run/secrets/kubernetes.io/serviceaccount/ca.crt' }),
  unverified: rolePod({ ...OWN_TLS, 'tls-skip-verify': 'true' }),
  folders: rolePod(
    {
      'secret-volume-path-db': '/etc/db/',
      'agent-inject-secret-user': 'secret/shop/db',
      'secret-volume-path-user': '/etc/db',
      'agent-inject-secret-api': 'secret/shop/api',
      'secret-volume-path-api': '/vault/secrets/',
      'secret-volume-path-unused': '/etc/unused',
    },
    { initContainers: [{ ...APP, name: 'migrate' }] },
  ),
  fromFile: rolePod(FROM_FILE, mounting('/vault/templates', TEMPLATES)),
  fromSubPath: rolePod(
    FROM_FILE,
    mounting('/vault/templates/db.tpl', TEMPLATES, { subPath: 'db.tpl' }),
  ),
  jwt: agentPod(
    {
      role: '',
      'auth-type': 'jwt',
      'auth-config-role': 'legacy',
      'auth-config-path': '/var/run/tokens/jwt',
      'auth-config-remove_jwt_after_reading': 'false',
    },
    mounting('/var/run/tokens/', TOKEN),
  ),
  namedToken: rolePod(
    { 'auth-type': 'jwt', 'agent-service-account-token-volume-name': 'own' },
    { volumes: [{ name: 'own', ...TOKEN }] },
  ),
  foundToken: rolePod({}, mounting('/var/run/secrets/kubernetes.io/serviceaccount', TOKEN)),
  noToken: rolePod({}, mounting('/opt/serviceaccount/data', TEMPLATES)),
  undefinedKeys: rolePod({
    'agent-inject-secrets': 'a',
    'secret-path': 'b',
    'client-timeout': '5s',
    'agent-configmap': '',
    'agent-cache-enable': 'false',
    'agent-inject-perms-db': '',
  }),
};

/** These pods work with an AppRole as well as with the Kubernetes auth role. */
export function awkwardPods(role: string) {
  const jenkins = agentPod({ role }, withApp({ ports: [{ containerPort: 50_000 }] }));
  const volumeMounts = [{ name: 'vault-secrets', mountPath: '/etc/app.conf', subPath: 'db' }];
  return {
    port: withOurs(jenkins, 'init-port', '50001'),
    user: agentPod(
      { role, 'agent-set-security-context': 'false' },
      { securityContext: { runAsUser: 1_000_680_000 } },
    ),
    subPath: agentPod({ role }, withApp({ volumeMounts })),
  };
}

const refused = (key: string, value: string, more: Texts = {}) =>
  [rolePod({ ...more, [key]: value }), `vault.hashicorp.com/${key} is not supported`] as const;
const NO_TOKEN = 'anything but a projected service account token';
const NO_FILE = 'with a file outside of';

/** Apps that would lose something, and a part of the reason. */
export const CANNOT_KEEP_THEIR_ROLE: readonly (readonly [KubeObject, string])[] = [
  refused('agent-inject-command-db', 'reload'),
  refused('agent-cache-enable', 'true'),
  refused('agent-template-left-delim-db', '[['),
  refused('proxy-address', 'http://proxy:3128'),
  refused('auth-type', 'aws'),
  refused('auth-path', 'auth/../kv'),
  refused('auth-path', 'team/auth/kubernetes'),
  refused('service', 'vault:8200'),
  refused('tls-skip-verify', 'true', { service: 'https://other:8200' }),
  refused('ca-key', '/vault/tls'),
  refused('client-cert', '/vault/tls/tls.crt', { 'tls-secret': 'vault-tls' }),
  refused('secret-volume-path-db', '/etc/../..'),
  refused('secret-volume-path', ''),
  refused('template-static-secret-render-interval', '0s'),
  [rolePod({ role: '', 'auth-type': 'jwt' }), 'without a valid vault.hashicorp.com/role'],
  [rolePod({ 'auth-type': 'jwt', 'auth-config-path': '/spiffe/jwt' }), NO_TOKEN],
  [rolePod({ 'agent-service-account-token-volume-name': 'none' }), NO_TOKEN],
  [
    rolePod(
      {},
      mounting('/var/run/secrets/kubernetes.io/serviceaccount', { secret: { secretName: 'a' } }),
    ),
    NO_TOKEN,
  ],
  [rolePod({ 'ca-cert': '/vault/tls/ca.crt' }), `ca-cert ${NO_FILE}`],
  [rolePod(FROM_FILE, mounting('/vault/templates', { emptyDir: {} })), NO_FILE],
  [
    rolePod(
      { ...FROM_FILE, 'agent-copy-volume-mounts': 'own' },
      mounting('/vault/templates', TEMPLATES),
    ),
    NO_FILE,
  ],
  [
    rolePod({ 'secret-volume-path-db': '/data' }, mounting('/data/', { emptyDir: {} })),
    'at which the pod has a volume, /data',
  ],
];
