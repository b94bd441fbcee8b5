import type { Random } from '../../../src/shared/base/clock.ts';
import type { KubeObject } from '../chart/rendered-chart.ts';
import { pick } from '../seeded-random.ts';
import { APP, ENV, podAskingFor } from './pods.ts';
import { keyRef } from './references.ts';

const ANNOTATIONS = {
  approle: ['web', 'shop', 'shop.ledger', 'unknown'],
  role: ['web'],
  secrets: [
    'db = secret/shop/db',
    'key [0440] = a/b#c',
    'key [0400] = a/b#c',
    'key [0440] = a/b#c\nb [0640] = a/b#d',
  ],
  'as-secret': ['defined/ = secret/shop/db'],
  templates: ['shop-templates'],
  folder: ['/run/secrets', '/etc/shop/', '/data'],
  containers: ['app-0', 'app-0, init-0'],
  renew: ['true', 'false'],
  refresh: ['1s', '2m'],
  'on-change': ['restart', 'restart', 'rollout'],
  'init-port': ['50001', '80'],
  'limits-cpu': ['1', '0', 'much'],
};

const PROBES = [
  { httpGet: { port: 8080, path: '/health', httpHeaders: [{ name: 'Host', value: 'shop' }] } },
  { tcpSocket: { port: 8080 }, periodSeconds: 2, failureThreshold: 1 },
  { httpGet: { port: 8443, scheme: 'HTTPS' }, periodSeconds: 7, timeoutSeconds: 4 },
];

/** A valid pod in `shop` with some of our annotations, and with the fields that the policy reads. A few have a mistake. */
export function randomPod(random: Random): KubeObject {
  const any = <T>(...choices: readonly T[]) => pick(choices, random());
  const maybe = (chance: number, fields: object) => (random() < chance ? fields : {});
  const ids = () => ({
    ...maybe(0.5, { runAsUser: any(0, 1000, 2000, 65_532) }),
    ...maybe(0.5, { runAsGroup: any(0, 3000, 3000) }),
  });
  const secretName = () => any('from-vault.db', 'from-vault.db', 'defined', 'real');
  const container = (name: string) => ({
    ...APP,
    name,
    securityContext: { ...ids(), ...maybe(0.3, { capabilities: { drop: ['ALL'] } }) },
    env: [
      ...any([], [{ name: any('DB_PASSWORD', 'LEVEL'), value: '$(OTHER)' }]),
      ...any([], [], [keyRef('KEY', 'key', { name: secretName(), optional: any(true, false) })]),
    ],
    ...maybe(0.4, {
      volumeMounts: [{ name: any('data', 'files'), mountPath: any('/data', '/etc/shop/data') }],
    }),
    ...maybe(0.4, { resources: { limits: { cpu: '1', memory: '1Gi' } } }),
    ...(name.startsWith('init')
      ? maybe(0.3, { restartPolicy: 'Always' })
      : maybe(0.5, { livenessProbe: any(...PROBES) })),
  });
  const containers = (kind: string, length: number) =>
    Array.from({ length }, (_, at) => container(`${kind}-${at}`));

  const annotations = Object.entries(ANNOTATIONS).map(([key, values]) =>
    maybe(0.25, { [key]: any(...values) }),
  );
  const env = any(ENV, `${ENV}\nA, B [optional] = secret/shop/app`);
  return podAskingFor(Object.assign({}, maybe(0.7, { env }), ...annotations), {
    containers: containers('app', any(1, 1, 2)),
    initContainers: containers('init', any(0, 1)),
    restartPolicy: any('Always', 'Always', 'Always', 'Never', 'OnFailure'),
    securityContext: {
      ...ids(),
      ...maybe(0.2, { fsGroup: 5000 }),
      ...maybe(0.2, { supplementalGroups: [6000] }),
    },
    volumes: [
      { name: 'data', hostPath: { path: '/data' } },
      any<object>(
        { name: 'files', emptyDir: {} },
        { name: 'files', secret: { secretName: secretName(), defaultMode: any(0o644, 0o400) } },
        { name: 'files', projected: { sources: [{ secret: { name: secretName() } }] } },
      ),
    ],
    ...maybe(0.1, { hostNetwork: true }),
    ...maybe(0.1, { shareProcessNamespace: true }),
  });
}
