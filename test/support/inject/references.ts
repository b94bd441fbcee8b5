/** Pods that name virtual Secrets. */
import type { KubeObject } from '../chart/rendered-chart.ts';
import { APP, agentPod, ENV, podAskingFor, withApp } from './pods.ts';

export const DB = 'from-vault.db';

/** A variable with a secretKeyRef. */
export function keyRef(name: string, key: string, more: object = {}): KubeObject {
  return { name, valueFrom: { secretKeyRef: { name: DB, key, ...more } } };
}

/** A pod without annotations, or with ours, given without their prefix. */
export function podWith(spec: object, annotations: Record<string, string> = {}): KubeObject {
  const pod = podAskingFor(annotations, spec);
  if (Object.keys(annotations).length === 0) Reflect.deleteProperty(pod.metadata, 'annotations');
  return pod;
}

/** A spec whose only container mounts the volume `files` at /files. */
export function mounting(source: object, app: object = {}): object {
  const volumeMounts = [{ name: 'files', mountPath: '/files' }];
  return { volumes: [{ name: 'files', ...source }], ...withApp({ volumeMounts, ...app }) };
}

const PASSWORD = withApp({ env: [keyRef('PASSWORD', 'password')] });

const ownedBy = (...users: object[]) => {
  const items = users.map((user, at) => ({ key: 'key', path: `key-${at}`, ...user }));
  return podWith(mounting({ secret: { secretName: DB, defaultUser: 999, items } }));
};

/** Pods whose volume names the owners of its files, as Kubernetes 1.38 allows. */
export const OWNED = { byOne: ownedBy({}), byTwo: ownedBy({}, { user: 70 }) };

export const REFERENCING = {
  variables: podWith({
    initContainers: [{ ...APP, name: 'migrate', env: [keyRef('PASSWORD', 'password')] }],
    ...withApp({
      env: [
        keyRef('USER', 'user'),
        keyRef('REAL', 'user', { name: 'real' }),
        keyRef('LEVEL', 'level', { optional: true }),
        keyRef('PASSWORD', 'password'),
        { name: 'URL', value: 'db://$(USER):$(PASSWORD)' },
      ],
    }),
  }),
  volume: podWith(mounting({ secret: { secretName: DB } })),
  parts: podWith(
    mounting(
      { secret: { secretName: DB } },
      {
        volumeMounts: [
          { name: 'files', mountPath: '/files' },
          { name: 'files', mountPath: '/user', subPath: 'user' },
          { name: 'files', mountPath: '/chosen', subPathExpr: '$(KEY)' },
        ],
      },
    ),
    { secrets: 'db = secret/shop/db' },
  ),
  privateKey: podWith(
    mounting(
      {
        secret: {
          secretName: DB,
          defaultMode: 0o400,
          items: [{ key: 'key', path: 'tls/"$(a)".key' }],
        },
      },
      { securityContext: { runAsUser: 999 } },
    ),
  ),
  projected: podWith(
    mounting({
      projected: {
        sources: [
          { secret: { name: DB, items: [{ key: 'user', path: 'user', mode: 0o444 }] } },
          { secret: { name: 'from-vault.mail.example.com', optional: true } },
        ],
      },
    }),
  ),
  job: podWith({ ...PASSWORD, restartPolicy: 'Never' }),
  defined: podWith(withApp({ env: [keyRef('USER', 'username', { name: 'payments-db' })] }), {
    'as-secret': '# a comment\npayments-db/ = database/creds/shop',
    'on-expiry': 'ignore',
  }),
  withAnnotations: podWith(PASSWORD, { env: ENV, 'on-change': 'restart', refresh: '1m' }),
  refreshed: podWith(PASSWORD, { refresh: '1m' }),
  rolledOut: podWith(PASSWORD, { 'on-change': 'rollout' }),
  appRole: podWith(PASSWORD, { approle: 'web' }),
  role: podWith(PASSWORD, { role: 'web' }),
};

/** Pods whose init container fails, and a part of the explanation. */
export const UNSERVABLE: readonly (readonly [KubeObject, string])[] = [
  [
    podWith(withApp({ envFrom: [{ secretRef: { name: DB } }] })),
    'app has envFrom with from-vault.db',
  ],
  [
    podWith(
      mounting({
        projected: { sources: [{ secret: { name: DB } }, { configMap: { name: 'a' } }] },
      }),
    ),
    'the projected volume files mixes',
  ],
  [
    podWith(withApp({ env: Array.from({ length: 501 }, (_, at) => keyRef(`V${at}`, 'a')) })),
    'more than 500 variables from Vault',
  ],
  [podWith({ ...PASSWORD, volumes: [{ name: 'kubernetes-vault-env' }] }), 'already has a volume'],
];

/** Pods that get a warning and no init container that fails, and a part of the warning. */
export const UNSERVED: readonly (readonly [KubeObject, string])[] = [
  [podWith({ imagePullSecrets: [{ name: 'from-vault.registry' }] }), 'must be a real Secret'],
  [
    podWith(PASSWORD, { 'as-secret': 'bd/ = secret/shop/db' }),
    'the Secret bd, which no environment variable',
  ],
  [agentPod({}, PASSWORD), "the pod uses the Vault Agent Injector's annotations"],
  [podWith(PASSWORD, { approle: 'web', 'init-container': 'app' }), 'an init container of your own'],
];

const ROLLOUT = { 'on-change': 'rollout' };

/** Pods that ask for rollouts, with each login and with a virtual Secret. */
export const ROLLED_OUT = {
  appRole: podAskingFor({ ...ROLLOUT, env: ENV, approle: 'web' }),
  namespace: podAskingFor(
    { ...ROLLOUT, env: ENV },
    { initContainers: [{ ...APP, name: 'migrate' }] },
  ),
  role: podAskingFor({ ...ROLLOUT, secrets: 'db = secret/shop/db', role: 'web' }),
  reference: REFERENCING.rolledOut,
};
