/** Workloads for the policy that denies errors, in an installation with namespace roles, rollouts and virtual Secrets. */
import { ANNOTATION } from '../../../src/shared/wire/annotations.ts';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { APP, podAskingFor, withApp, workload } from './pods.ts';
import { DB, keyRef, mounting } from './references.ts';

export const KV = 'DB_PASSWORD = ./db#password';
export const LEASE = 'DB_PASSWORD = database/creds/web#password';
const AS_SECRET = { 'as-secret': 'db/ = database/creds/web' };
const fromLease = { env: [keyRef('DB_PASSWORD', 'password', { name: 'db' })] };

export function web(
  annotations: Record<string, string>,
  spec = {},
  kind = 'Deployment',
): KubeObject {
  return workload(kind, podAskingFor(annotations, spec));
}

function annotated(object: KubeObject, annotations: object): KubeObject {
  return { ...object, metadata: { ...object.metadata, annotations } };
}

const recreated = (object: KubeObject) => ({
  ...object,
  spec: { ...object.spec, strategy: { type: 'Recreate' } },
});

const STATIC = 'database/static-creds/web';
const FILE = { secrets: 'db.json = database/creds/web' };

/** Mounts one part of our own volume. */
const withSubPath = (subPath: string) => ({
  ...withApp({ volumeMounts: [{ name: 'kubernetes-vault', mountPath: '/etc/part', subPath }] }),
  volumes: [{ name: 'kubernetes-vault', emptyDir: { medium: 'Memory' } }],
});

/** Mounts one part of the virtual Secret `db`. */
const withKeyAt = (subPath: string, items?: object[]) => ({
  ...withApp({ volumeMounts: [{ name: 'db', mountPath: '/etc/part', subPath }] }),
  volumes: [{ name: 'db', secret: { secretName: 'db', items } }],
});
const RENAMED = [{ key: 'password', path: 'pw' }];

const OWN_PASSWORD = { env: [{ name: 'DB_PASSWORD', value: 'changeme' }] };
const withSecond = (first: object, second: object) => ({
  containers: [
    { ...APP, ...first },
    { ...APP, name: 'second', ...second },
  ],
});

interface Denial {
  readonly object: KubeObject;
  /** A part of the message, with its advice. */
  readonly message: string;
  /** The workload after following that advice. */
  readonly corrected: KubeObject;
}

const ROLLOUT = 'add pod.boostport.com/vault-on-change: rollout';
const RESTART = 'add pod.boostport.com/vault-on-change: restart';

function expiring(env: string, message: string, onChange: string): Denial {
  return { object: web({ env }), message, corrected: web({ env, 'on-change': onChange }) };
}

export const DENIED: Readonly<Record<string, Denial>> = {
  'a variable from a lease': expiring(LEASE, ROLLOUT, 'rollout'),
  'several variables from a lease': expiring(
    'username, password = teams/db/creds/web',
    ROLLOUT,
    'rollout',
  ),
  'a lease in a template': expiring(
    'URL = {{ with secret "database/creds/web" }}{{ .Data.password }}{{ end }}',
    ROLLOUT,
    'rollout',
  ),
  'a certificate in a variable': expiring(
    'CERT = pki/issue/web#certificate common_name=web',
    ROLLOUT,
    'rollout',
  ),
  'a path with a final slash': expiring('P = database/creds/web/#password', ROLLOUT, 'rollout'),
  'a path in single quotes': expiring("P = 'database/creds/web#password'", ROLLOUT, 'rollout'),
  'a path from printf': expiring(
    'P = {{ (secret (printf "database/creds/%s" "web")).Data.password }}',
    ROLLOUT,
    'rollout',
  ),
  'a variable from a static role': expiring(
    'PASSWORD=database/static-creds/web#password',
    RESTART,
    'restart',
  ),
  'a lease under the strategy Recreate': {
    object: recreated(web({ env: LEASE })),
    message: RESTART,
    corrected: recreated(web({ env: LEASE, 'on-change': 'restart' })),
  },
  'a lease in a virtual Secret': {
    object: web(AS_SECRET, withApp(fromLease), 'StatefulSet'),
    message: ROLLOUT,
    corrected: web({ ...AS_SECRET, 'on-change': 'rollout' }, withApp(fromLease), 'StatefulSet'),
  },
  'a lease with a wrong value of vault-on-expiry': {
    object: web({ env: LEASE, 'on-expiry': 'true' }, {}, 'DaemonSet'),
    message: 'add pod.boostport.com/vault-on-expiry: ignore',
    corrected: web({ env: LEASE, 'on-expiry': 'ignore' }, {}, 'DaemonSet'),
  },
  "a static role's password with rollouts": {
    object: web({ env: `PASSWORD = ${STATIC}#password`, 'on-change': 'rollout' }),
    message: 'in time, so change vault-on-change to restart',
    corrected: web({ env: `PASSWORD = ${STATIC}#password`, 'on-change': 'restart' }),
  },
  "a static role's file with rollouts, which have no sidecar": {
    object: web({ secrets: `db.json = ${STATIC}`, 'on-change': 'rollout', renew: 'false' }),
    message: 'so remove vault-renew, and change vault-on-change to restart',
    corrected: web({ secrets: `db.json = ${STATIC}`, 'on-change': 'restart' }),
  },
  'a lease in a file without a sidecar': {
    object: web({ ...FILE, renew: 'false' }),
    message: `never updated without a sidecar, and will stop working while the app is running: ${ROLLOUT}`,
    corrected: web({ ...FILE, renew: 'false', 'on-change': 'rollout' }),
  },
  'a lease in a file with subPath': {
    object: web(FILE, withSubPath('./db.json')),
    message: `never updated through subPath, and will stop working while the app is running: ${ROLLOUT}`,
    corrected: web({ ...FILE, 'on-change': 'rollout' }, withSubPath('db.json')),
  },
  "a static role's field with subPath": {
    object: web({ secrets: `db/ = ${STATIC}` }, withSubPath('db/password')),
    message: RESTART,
    corrected: web(
      { secrets: `db/ = ${STATIC}`, 'on-change': 'restart' },
      withSubPath('db/password'),
    ),
  },
  "a virtual Secret's lease with subPath": {
    object: web(
      { 'as-secret': 'db/password = database/creds/web#password' },
      withKeyAt('pw', RENAMED),
    ),
    message: 'never updated through subPath',
    corrected: web(
      { 'as-secret': 'db/password = database/creds/web#password', 'on-change': 'rollout' },
      withKeyAt('pw', RENAMED),
    ),
  },
  'a lease in a container that is not restarted': {
    object: web(
      { ...AS_SECRET, 'on-change': 'restart', containers: 'app' },
      withSecond({}, fromLease),
    ),
    message: 'add second to vault-containers',
    corrected: web(
      { ...AS_SECRET, 'on-change': 'restart', containers: 'app, second' },
      withSecond({}, fromLease),
    ),
  },
  'a variable that every container overrides': {
    object: web({ env: KV }, withSecond(OWN_PASSWORD, OWN_PASSWORD)),
    message: 'every container that would get DB_PASSWORD sets it in its own env',
    corrected: web({ env: KV }, withSecond({}, {})),
  },
  'a wrong value of vault-on-change': {
    object: web({ env: KV, 'on-change': 'Rollout' }, {}, 'StatefulSet'),
    message: 'vault-on-change must be "restart" or "rollout"',
    corrected: web({ env: KV, 'on-change': 'rollout' }, {}, 'StatefulSet'),
  },
  'a request on the Deployment itself': {
    object: annotated(web({}), { [ANNOTATION.env]: KV }),
    message: 'move them to its pod template',
    corrected: web({ env: KV }),
  },
  'a request on the Deployment itself, beside another in its template': {
    object: annotated(web({ secrets: 'db = ./db' }), { [ANNOTATION.env]: KV }),
    message: 'move them to its pod template',
    corrected: web({ secrets: 'db = ./db', env: KV }),
  },
  'a misspelt request': {
    object: web({ evn: KV }),
    message: 'the nearest name is pod.boostport.com/vault-env',
    corrected: web({ env: KV }),
  },
  'a misspelt request beside a correct one': {
    object: web({ secrets: 'db = ./db', evn: KV }, {}, 'CronJob'),
    message: 'the nearest name is pod.boostport.com/vault-env',
    corrected: web({ secrets: 'db = ./db', env: KV }, {}, 'CronJob'),
  },
  'a misspelt request without lines': {
    object: web({ template: 'files' }),
    message: 'the nearest name is pod.boostport.com/vault-templates',
    corrected: web({ templates: 'files' }),
  },
  'a line without a field': {
    object: web({ env: 'DB_PASSWORD = ./db' }, {}, 'Job'),
    message: 'write NAME = PATH#FIELD',
    corrected: web({ env: KV }, {}, 'Job'),
  },
  'a memory limit with which no pod starts': {
    object: web({ env: KV, 'limits-memory': '1Mi' }),
    message: 'set at least 64Mi',
    corrected: web({ env: KV, 'limits-memory': '64Mi' }),
  },
  'a probe that the sidecar cannot forward': {
    object: web(
      { env: KV, 'on-change': 'restart' },
      withApp({ livenessProbe: { exec: { command: ['ok'] } } }),
    ),
    message: 'use httpGet or tcpSocket',
    corrected: web(
      { env: KV, 'on-change': 'restart' },
      withApp({ livenessProbe: { tcpSocket: { port: 80 } } }),
    ),
  },
  'envFrom with a virtual Secret': {
    object: web({}, withApp({ envFrom: [{ secretRef: { name: DB } }] })),
    message: 'must be listed individually',
    corrected: web({}, withApp({ env: [keyRef('PASSWORD', 'password')] })),
  },
};

export const ADMITTED: Readonly<Record<string, KubeObject>> = {
  'a Job with a lease': web({ env: LEASE }, {}, 'Job'),
  'a CronJob with a lease': web({ env: LEASE }, {}, 'CronJob'),
  'a lease in a file': web({ secrets: 'db.json = database/creds/web' }),
  'a lease in a volume': web(AS_SECRET, mounting({ secret: { secretName: 'db' } })),
  'a lease beside a file with subPath': web(
    { secrets: `${FILE.secrets}\ndb = ./db#password` },
    withSubPath('db'),
  ),
  "a lease beside a virtual Secret's key with subPath": web(
    { 'as-secret': 'db/password = database/creds/web#password\ndb/host = ./db#host' },
    withKeyAt('host'),
  ),
  'a lease in a directory with subPath': web(
    { secrets: 'db/ = database/creds/web' },
    withSubPath('db/'),
  ),
  "a template's own text that resembles a lease": web({
    env: 'A = {{ (secret "./db").Data.data.a }} keyfile=/etc/gcp/creds/key.json',
  }),
  'a longer path that resembles a lease': web({ env: 'A = teams/creds/shop/db#a' }),
  "a certificate's CA with subPath": web(
    { secrets: 'ca.crt = pki/issue/web#issuing_ca common_name=web' },
    withSubPath('ca.crt'),
  ),
  'a lease in a Job without a sidecar': web({ ...FILE, renew: 'false' }, {}, 'Job'),
  "a static role's password that is needed only at the start, with rollouts": web({
    env: `PASSWORD = ${STATIC}#password`,
    'on-change': 'rollout',
    'on-expiry': 'ignore',
  }),
  'a variable that only some containers override': web({ env: KV }, withSecond(OWN_PASSWORD, {})),
  'a lease in a comment': web({ env: `# ${LEASE}\n${KV}` }),
  'a lease for an init container': web(
    { env: LEASE, containers: 'migrate' },
    { initContainers: [{ ...APP, name: 'migrate' }] },
  ),
  "a static role's user name": web({ env: 'USER = database/static-creds/web#username' }),
  "a path in the namespace's folder that resembles a lease": web({
    env: 'A = ./creds/db#a\nB = secret/apps/shop/creds/db#b\nC = ./db/creds/web#c',
  }),
  'a path with data that resembles a lease': web({ env: 'A = teams/data/creds/db#a' }),
  'a line with invisible spaces': web({ env: 'A\u00a0=\u200b ./db#a' }),
  'a harmless typo': web({ env: KV, onchange: 'restart' }),
  'a copy of the request on the Deployment itself': annotated(web({ env: KV }), {
    [ANNOTATION.env]: KV,
  }),
  "the leader's dry run": annotated(web({ env: KV }), { 'pod.boostport.com/guard-check': 'a-b' }),
  'no memory limit': web({ env: KV, 'limits-memory': '0' }),
  'an init container of its own': web({ approle: 'web', 'init-container': 'app', renew: 'no' }),
  'nothing from Vault': web({}),
};
