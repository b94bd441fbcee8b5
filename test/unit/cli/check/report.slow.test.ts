import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { renderingFrom, reportOn } from '../../../support/check-report.ts';
import { inject, policyWith } from '../../../support/inject/inject.ts';
import { LOGINS, numbered } from '../../../support/inject/pods.ts';

const name = 'from-vault.db';
const variable = (secret = name) => ({
  env: [{ name: 'A', valueFrom: { secretKeyRef: { name: secret, key: 'a' } } }],
});
const object = (kind: string, spec: Fields) => ({ kind, metadata: { name: 'web' }, spec });
const app = (container: Fields, spec = {}, annotations = {}) =>
  object('Deployment', {
    template: {
      metadata: { annotations },
      spec: { containers: [{ name: 'web', ...container }], ...spec },
    },
  });
const secret = { secretName: name };
const mounting = (source: Fields, spec = {}, volume = 'files') =>
  app(
    {
      volumeMounts: [{ name: volume, mountPath: `/etc/${name}` }],
      args: [`--file=/etc/${name}/a`],
    },
    { volumes: [{ name: volume, ...source }], ...spec },
  );
const projecting = (other: Fields) =>
  mounting({ projected: { sources: [{ secret: { name } }, other] } });
const scaler = (target: string) => object('ScaledObject', { scaleTargetRef: { name: target } });
const defining = app(
  variable('web'),
  {},
  { 'pod.boostport.com/vault-as-secret': 'web/ = secret/apps/shop/a' },
);
const ingress = object('Ingress', { tls: [secret] });
const pulling = app({}, { imagePullSecrets: [{ name }] });
const account = { ...object('ServiceAccount', {}), secrets: [{ name }] };
const annotated = (one: Fields, annotations: Fields) => ({
  ...one,
  metadata: { name: 'other', annotations },
});
const DNS = { port: 53, protocol: 'UDP' };
const policy = (...ports: Fields[]) => ({
  apiVersion: 'networking.k8s.io/v1',
  ...object('NetworkPolicy', { podSelector: {}, egress: [{ ports }] }),
});

function check(objects: readonly Fields[], command = {}, rendering = {}) {
  return reportOn(
    { values: {}, objects, lookups: [], deadValues: [], failure: undefined, ...rendering },
    { namespace: 'shop', ...command },
  );
}

for (const [what, expected, ...objects] of [
  ['a variable', /: served/, app(variable())],
  [
    'a volume, also under Kata and KEDA',
    /: served/,
    mounting({ secret }, { runtimeClassName: 'kata' }),
    scaler('web'),
  ],
  ["another workload's scaler", /: served/, app(variable()), scaler('other')],
  ['a name from vault-as-secret', /^web: served/, defining],
  [
    'a pod that lacks the line of vault-as-secret',
    /no line for it/,
    defining,
    app(variable('web')),
  ],
  [
    'envFrom beside a variable',
    /is in envFrom/,
    app({ ...variable(), envFrom: [{ secretRef: { name } }] }),
  ],
  ['a mixed projected volume', /mixes it/, projecting({ configMap: { name: 'a' } })],
  ['a pull secret', /is a pull secret/, pulling],
  ['an Ingress', /Ingress web: .*spec.tls\[\].secretName/, app(variable()), ingress],
  ['an operator', /Database web: .*through the API/, object('Database', variable())],
  ['a flag', /args.*through the API/, app({ args: [`--secret=shop/${name}`] })],
  [
    'a volume named after the Secret',
    /^from-vault.db: .*\n.*have a dot\n\n/,
    mounting({ secret }, {}, `a-${name}-b`),
  ],
  [
    'Flagger',
    /Flagger/,
    mounting({ secret }),
    object('Canary', { targetRef: { kind: 'Deployment', name: 'web' } }),
  ],
  ['KEDA', /KEDA/, app(variable()), scaler('web')],
  ["KEDA's jobs", /KEDA/, object('ScaledJob', { jobTargetRef: app(variable()).spec })],
  ['variables under Kata', /runtime kata-qemu/, app(variable(), { runtimeClassName: 'kata-qemu' })],
  ['variables under gVisor', /: served/, app(variable(), { runtimeClassName: 'gvisor' })],
  [
    'a pod that the policy does not search',
    /: over a limit\n.*1,000 containers or volumes/,
    app(variable(), { volumes: numbered(1001, 'v%').map((one) => ({ name: one })) }),
  ],
  [
    'a mistyped prefix',
    /^from-vault-db: probably a typo\n.*write from-vault.db\n/,
    app(variable('from-vault-db')),
  ],
  ["a ServiceAccount's list", /: served/, app(variable()), account],
  ['a name that is only mentioned', /: reaches no pod\n.*\n {2}note: ServiceAccount web/, account],
  [
    'a message',
    /: served/,
    app({ ...variable(), args: [`echo "${name} is empty" >&2`, `The password is in ${name}.`] }),
  ],
  [
    'a script that reads it',
    /: needs/,
    app({ ...variable(), args: [`echo $(kubectl get secret ${name})`] }),
  ],
  ...[
    `if [ -z "$A" ]; then echo ${name} has no key; fi`,
    `test -n "$A" || { echo "fill in ${name}" >&2; exit 1; }`,
  ].map((line) => [line, /: served/, app({ ...variable(), args: [line] })] as const),
  ...[
    `if true; then echo ${name}; fi`,
    `if true; then echo get secret ${name}; fi | xargs kubectl`,
    `if true; then echo secret = ${name}; fi > app.conf`,
    `kubectl $(true; echo get secret ${name}; true)`,
    `echo now reading ${name} && kubectl get secret ${name}`,
  ].map((line) => [line, /: needs/, app({ ...variable(), args: [line] })] as const),
  ["a pod's annotation", /: served/, app(variable(), {}, { watch: name })],
  [
    "an Argo Rollout's annotation",
    /: served/,
    app(variable()),
    annotated(object('Rollout', {}), { watch: name }),
  ],
  [
    "an Ingress's annotation",
    /: needs/,
    app(variable()),
    annotated(object('Ingress', {}), { 'auth-secret': name }),
  ],
  ['a test hook', /: served/, app(variable()), annotated(pulling, { 'helm.sh/hook': 'test' })],
  [
    'a hook that also installs',
    /: needs/,
    app(variable()),
    annotated(pulling, { 'helm.sh/hook': 'test,pre-install' }),
  ],
  [
    'a policy that allows only DNS',
    /: blocked.*\n.*egress to Vault.*\n.*port 50000.*port 28200\n/,
    app(variable()),
    policy(DNS),
  ],
  [
    'a policy without DNS',
    /: blocked.*\n.*egress to DNS.*\n {2}allow/,
    app(variable()),
    policy({ port: 8200 }, { port: 28200 }),
  ],
  [
    'a policy that allows all three',
    /: served/,
    app(variable()),
    policy(DNS, { port: 8200 }, { port: 28200 }),
  ],
  [
    'a policy, and a pod with an existing role',
    /: served/,
    app(variable(), {}, { 'pod.boostport.com/vault-role': 'web' }),
    policy(DNS, { port: 8200 }),
  ],
  ['a name with a capital', /not a valid name/, app(variable('from-vault.DB'))],
] as const) {
  test(`the result for ${what}`, () => {
    const { text, isServed } = check(objects);
    assert.match(text, expected);
    assert.equal(isServed, expected.source.endsWith(': served'));
  });
}

test('the check agrees with the admission policy', async () => {
  const policy = policyWith({ ...LOGINS, fromVault: 'secret/apps/{namespace}' });
  for (const one of [
    projecting({ secret: { name: 'from-vault.other' } }),
    projecting({ secret: { name: 'real' } }),
    app({ envFrom: [{ secretRef: { name } }] }),
    app(variable(), { os: { name: 'windows' } }),
    defining,
    ...[100, 101].flatMap((count) =>
      Object.entries({
        env: `${numbered(count, 'V%').join(', ')} = a/b`,
        secrets: `# a comment\n\n${numbered(count, 'f% = a/b').join('\n')}`,
        'as-secret': ['s/a = a/b#c', ...numbered(count - 1, 's/k% = a/b#c')].join('\n'),
      }).map(([key, lines]) =>
        app(
          variable(key === 'as-secret' ? 's' : name),
          {},
          { [`pod.boostport.com/vault-${key}`]: lines },
        ),
      ),
    ),
    ...[500, 501].map((count) =>
      app({ env: numbered(count, 'V%').map((one) => ({ ...variable().env[0], name: one })) }),
    ),
    ...[230, 250].map((count) => {
      const items = numbered(count, `${'k'.repeat(200)}%`).map((key) => ({ key, path: key }));
      return mounting({ secret: { ...secret, items } });
    }),
  ]) {
    const { code, stderr } = await inject(policy, one);
    assert.equal(check([one]).isServed, code === 0, stderr);
  }
});

test('the entry has the type, and reaches kube-system through the access file', () => {
  const entry = (one: Fields, namespace = 'shop') =>
    parse(check([one], { namespace }).text.split('\n\n').at(-1) ?? '');
  assert.deepEqual(entry(ingress).spec, { from: './db', type: 'kubernetes.io/tls' });
  assert.equal(entry(pulling).spec.type, 'kubernetes.io/dockerconfigjson');
  assert.deepEqual(entry(app(variable()), 'kube-system').secrets.db, {
    from: 'secret/shared/db',
    namespaces: ['kube-system'],
  });
});

test('the entry quotes a name that kubectl would read as a boolean', () => {
  assert.match(
    check([object('Ingress', { tls: [{ secretName: 'from-vault.no' }] })]).text,
    /name: "no"/,
  );
});

test("a name in the chart's own Secret is found, and the rest is not shown", () => {
  const { text } = check([
    { ...object('Secret', {}), data: { config: btoa(`password: hunter2\nsecret: ${name}`) } },
  ]);
  assert.match(text, /^from-vault.db: needs/);
  assert.doesNotMatch(text, /hunter2/);
});

test('a volume that no container mounts reaches no pod', () => {
  const { text } = check(
    [app({}, { volumes: [{ name: 'files', secret }] })],
    {},
    { values: { name } },
  );
  assert.match(text, /reaches no pod/);
});

test("the installation's own admission policies name no Secret", () => {
  const sources = ['policy', 'warnings'].map((file) => ({
    file,
    text: readFileSync(
      new URL(
        `../../../../deploy/helm/kubernetes-vault/files/injection/${file}.yaml`,
        import.meta.url,
      ),
      'utf8',
    ),
  }));
  const { text, isServed } = reportOn(renderingFrom(...sources), {
    namespace: 'shop',
    strict: true,
  });
  assert.ok(isServed, text);
});

test('an older cluster has no variables', () => {
  assert.match(check([app(variable())], { kubeVersion: '1.34' }).text, /need Kubernetes 1.35/);
});

test('a lookup of a name from vault-as-secret counts too', () => {
  const lookups = [
    { path: '/api/v1/namespaces/shop/secrets/web', step: 'install', effect: 'unknown' },
  ];
  assert.match(check([defining], {}, { lookups }).text, /^web: needs/);
});

test('a chart with only real Secrets passes, unless it was not rendered', () => {
  assert.ok(check([app(variable('db'))]).isServed);
  assert.throws(() => check([], {}, { failure: 'broken' }), /broken/);
});

test('a failed rendering is never served, even if the alarm that explains it is accepted', () => {
  const lookups = [
    { path: `/api/v1/namespaces/shop/secrets/${name}`, step: 'upgrade', effect: 'unknown' },
  ];
  const rendering = { lookups, failure: 'broken' };
  assert.throws(() => check([app(variable())], {}, { failure: 'broken' }), /broken/);
  assert.match(check([app(variable())], {}, rendering).text, /: needs/);
  assert.throws(() => check([app(variable())], { accept: [name] }, rendering), /broken/);
});

test('a policy that may allow Vault gets a note', () => {
  const { text } = check([app(variable()), policy(DNS, { port: 443 }, { port: 28200 })]);
  assert.match(text, /: served\n.*\n {2}note: Deployment web needs egress to Vault/);
});

const KEY = { secret: { ...secret, defaultMode: 0o640 } };
const AUTHORIZED = { ...secret, items: [{ key: 'a', path: 'authorized_keys' }] };
const asUser = (runAsUser: number): Fields => ({ securityContext: { runAsUser } });
const reader = (container: string, more: Fields = {}, mountPath = '/etc/tls'): Fields => ({
  name: container,
  volumeMounts: [{ name: 'files', mountPath }],
  ...more,
});
const readBy = (...containers: Fields[]): Fields => ({ containers });
const SET_USER = /container web .*set its runAsUser/;
const NEEDS_REAL = /container web (?!.*runAsUser).*a real Secret/;

for (const [what, expected, source, spec] of [
  ['a strict mode and no known user', SET_USER, KEY, { securityContext: { fsGroup: 999 } }],
  [
    'a strict item in a projected volume',
    SET_USER,
    { projected: { sources: [{ secret: { name, items: [{ key: 'a', path: 'a', mode: 256 }] } }] } },
    {},
  ],
  ['a strict mode and root', NEEDS_REAL, KEY, asUser(0)],
  [
    'a strict mode and a second user',
    NEEDS_REAL,
    KEY,
    readBy(reader('a', asUser(1)), reader('web', asUser(2))),
  ],
  ['authorized_keys', NEEDS_REAL, { secret: AUTHORIZED }, {}],
  ['a folder .ssh', NEEDS_REAL, { secret }, readBy(reader('web', asUser(1), '/home/git/.ssh'))],
  ['a strict mode and an owner', undefined, { secret: { ...KEY.secret, defaultUser: 999 } }, {}],
  ['the default mode', undefined, { secret }, {}],
  ["a strict mode and the pod's user", undefined, KEY, asUser(999)],
  ["authorized_keys and the pod's user", undefined, { secret: AUTHORIZED }, asUser(999)],
  [
    "a strict mode and the container's user",
    undefined,
    KEY,
    readBy(reader('web', asUser(999)), { name: 'other' }),
  ],
  [
    'a strict mode that each item overrides',
    undefined,
    { secret: { ...KEY.secret, items: [{ key: 'a', path: 'a', mode: 0o444 }] } },
    {},
  ],
  ['placeholders', undefined, { secret: { ...secret, defaultMode: '$MODE', items: '$ITEMS' } }, {}],
] as const) {
  test(`a volume with ${what} is served ${expected ? 'with a' : 'without a'} note on the files' owner`, () => {
    const { text, isServed } = check([mounting(source, spec)]);
    const notes = text.match(/note: .*/g) ?? [];
    assert.deepEqual([isServed, notes.length], [true, expected ? 1 : 0], text);
    if (expected) assert.match(text, expected);
  });
}

test('--accept lets only the named alarm pass, and says when it is needless', () => {
  const { text, isServed } = check([pulling], { accept: [name, 'old'] });
  assert.ok(isServed);
  assert.match(text, /^from-vault.db: accepted \(needs a real Secret\)\n.*\n\n.*no alarm for old/);
  assert.ok(!check([pulling, app(variable('from-vault.B'))], { accept: [name] }).isServed);
});

test("the advised name is not that of one of the chart's Secrets", () => {
  const own = { kind: 'Secret', metadata: { name: 'db' } };
  const { text } = check([pulling, own, app(variable('db-vault'))]);
  assert.match(text, /name: db-vault-vault\n.*\nspec:\n +from: \.\/db\n/);
});

test("pods in the controllers' namespace are not served", () => {
  for (const command of [{ namespace: 'kubernetes-vault' }, { controllerNamespace: 'shop' }]) {
    assert.match(
      check([app(variable())], command).text,
      /pods in .* are not served.*add this to access.yaml/s,
    );
  }
});

test('a cluster without admission policies needs inject', () => {
  const on = (kubeVersion: string) => check([mounting({ secret })], { kubeVersion }).text;
  assert.match(on('1.34'), /: needs inject/);
  assert.match(on('1.35'), /: served.*beta API/s);
  assert.doesNotMatch(on('1.36'), /inject/);
});
