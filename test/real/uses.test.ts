/** `uses` on pods that the real admission policy has changed, with the rights of an app's team. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { AGENT_LABEL } from '../../src/cli/common/admission/policy.ts';
import { readCluster } from '../../src/cli/common/readers/cluster.ts';
import type { Found } from '../../src/cli/uses/users.ts';
import { systemClock } from '../../src/shared/base/clock.ts';
import { findCredentials } from '../../src/shared/kube/api/credentials.ts';
import { createKubeClient, type KubeRequest } from '../../src/shared/kube/api/kube-client.ts';
import { VAULT_SECRET } from '../../src/shared/wire/vault-secret.ts';
import { encodeVersions } from '../../src/shared/wire/versions.ts';
import { helmOn } from '../support/chart/chart-cluster.ts';
import { CHART, helmSucceeds } from '../support/chart/helm.ts';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { shellBlocksOf } from '../support/docs/manual.ts';
import { execute } from '../support/execute.ts';
import { APP, agentPod, ourPod, podAskingFor, withApp, workload } from '../support/inject/pods.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { teamMember } from '../support/real/team-member.ts';
import { until } from '../support/until.ts';
import { admissionOn } from './injection/admission.ts';
import { typeKubectl } from './manifests/kubectl.ts';

const PROGRAM = join(import.meta.dirname, '../../dist/kubernetes-vault.mjs');
const API = 'kv/shop/prod/api';
const [env, secrets] = ['KEY = ./api#key', 'key = kv/data/shop/prod/api#key'];
const STARTED = '2026-01-02T03:04:05Z';

const plane = await shared(startControlPlane());
const { admin, inEffect } = admissionOn(plane);
for (const name of ['shop', 'idle', 'ways', 'crowded', 'pr-1', 'pr-2', 'kubernetes-vault'])
  await plane.request('POST', '/api/v1/namespaces', {
    metadata: { name, labels: { [AGENT_LABEL]: 'enabled' } },
  });
const [editor, viewer] = [
  await teamMember(plane, 'shop', 'edit'),
  await teamMember(plane, 'idle', 'view'),
];
const GROUP = { name: 'previews', namespaces: ['pr-*'], folder: 'previews/web' };
await helmOn(plane).install(
  'logins',
  '--set=watchNamespace={shop,pr-*}',
  `--set-json=namespaceRoles.groups=${JSON.stringify([GROUP])}`,
);
await helmSucceeds(
  'install',
  'secrets',
  join(CHART, '../vault-secrets'),
  `--kubeconfig=${admin.KUBECONFIG}`,
  '--namespace=shop',
  '--set=image=init,secrets.api.keys.key=./api#key,secrets.api.keys.other=./other#key',
);
await inEffect('shop');

function create(name: string, object: KubeObject, more: object = {}): Promise<KubeObject> {
  const { apiVersion, kind } = object;
  const metadata = { namespace: 'shop', ...object.metadata, name, ...more };
  const api = apiVersion === 'v1' ? 'api/v1' : `apis/${apiVersion}`;
  return plane.request('POST', `/${api}/namespaces/${metadata.namespace}/${kind.toLowerCase()}s`, {
    ...object,
    metadata,
  });
}
const ownedBy = ({ apiVersion, kind, metadata: { name, uid } }: KubeObject) => ({
  ownerReferences: [{ apiVersion, kind, name, uid, controller: true }],
});
const setStatus = (name: string, status: object) =>
  plane.request('PATCH', `/api/v1/namespaces/shop/pods/${name}/status`, { status });
const naming = (name: string, key: string) =>
  podAskingFor({}, withApp({ env: [{ name: 'KEY', valueFrom: { secretKeyRef: { name, key } } }] }));
const mounting = (name: string, source: object, mount: object = {}) => ({
  volumes: [{ name, ...source }],
  ...withApp({ volumeMounts: [{ name, mountPath: '/mounted', ...mount }] }),
});

const OBJECTS = {
  branches: {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    data: {
      conf: '{{ if env "A" }}{{ range (secret "./other").Data }}{{ or . (secret "./api").Data.data.key }}{{ end }}{{ end }}',
    },
  },
  variable: podAskingFor({ env }),
  file: podAskingFor({ secrets }),
  pinned: podAskingFor({ secrets: 'key = ./api?version=1#key' }),
  once: podAskingFor({ secrets, renew: 'false' }),
  restart: podAskingFor({ env, 'on-change': 'restart' }),
  subpath: podAskingFor(
    { secrets },
    mounting('kubernetes-vault', { emptyDir: { medium: 'Memory' } }, { subPath: 'key' }),
  ),
  real: naming('api', 'key'),
  puller: { apiVersion: 'v1', kind: 'ServiceAccount', imagePullSecrets: [{ name: 'api' }] },
  pull: workload('CronJob', podAskingFor({}, { serviceAccountName: 'puller' })),
  'env-from': podAskingFor({}, withApp({ envFrom: [{ secretRef: { name: 'api' } }] })),
  cron: workload('CronJob', podAskingFor({ env })),
  template: podAskingFor({ templates: 'branches' }),
  reference: naming('from-vault.api', 'key'),
  defined: podAskingFor(
    { 'as-secret': 'mine/ = ./api' },
    mounting('mine', { secret: { secretName: 'mine' } }),
  ),
  injector: agentPod({ 'agent-inject-secret-db': API }),
  'injector-file': workload(
    'Job',
    agentPod(
      { 'agent-inject-template-file-db': '/mounted/conf', 'agent-pre-populate-only': 'true' },
      mounting('conf', { configMap: { name: 'branches' } }),
    ),
  ),
  declared: ourPod(
    { 'init-container': 'own' },
    {
      initContainers: [
        {
          ...APP,
          name: 'own',
          env: [
            { name: 'NS', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
            { name: 'VAULT_SECRETS', value: 'key = kv/$(NS)/prod/api#key' },
          ],
        },
      ],
    },
  ),
  computed: podAskingFor({ secrets: 'key = {{ (secret (env "A")).Data.key }}' }),
  lost: podAskingFor({ templates: 'missing' }),
  token: ourPod(),
  'other-key': naming('api', 'other'),
  'other-path': podAskingFor({ env: 'KEY = ./api2#key' }),
  ended: podAskingFor({ env }),
};
await Promise.all(Object.entries(OBJECTS).map(([name, object]) => create(name, object)));
await setStatus('ended', { phase: 'Succeeded' });
await create('cron', workload('CronJob', OBJECTS.reference), { namespace: 'idle' });
const web = podAskingFor({ env, 'on-change': 'rollout' });
const deployment = await create('web', workload('Deployment', web));
const replicaSet = await create('web-a', workload('ReplicaSet', web), ownedBy(deployment));
for (const [index, version] of [1, 1, 2].entries()) {
  const versions = [
    { mount: 'kv/', name: 'shop/prod/api', version, createdAt: 1, isOptional: false },
  ];
  const message = encodeVersions(
    { versions, unfollowed: [], vaultNamespace: '', replaceAfterSeconds: undefined },
    1_000,
  );
  await create(`web-${index}`, web, ownedBy(replicaSet));
  await setStatus(`web-${index}`, {
    startTime: STARTED,
    initContainerStatuses: [
      { name: 'kubernetes-vault', state: { terminated: { exitCode: 0, message } } },
    ],
  });
}

async function uses(user: typeof admin, ...args: readonly string[]): Promise<string> {
  return (await execute(process.execPath, [PROGRAM, 'uses', ...args], { env: user })).stdout;
}

test('with edit, it finds each kind of user, and says what it cannot resolve', async () => {
  const { users, unresolved }: Found = JSON.parse(
    await uses(editor, 'kv/metadata/shop/prod/api', '-n', 'shop', '-o', 'json'),
  );
  assert.deepEqual(
    users.map(({ kind, name, as, change, pods, version, secret }) =>
      [kind, name, as, change, pods.length, version ?? secret].join(' ').trim(),
    ),
    [
      'CronJob cron variable new-pod 0',
      'Pod declared file new-pod 1',
      'Pod defined file in-place 1',
      'Pod env-from variable new-pod 1 shop/api',
      'Pod file file in-place 1',
      'Pod injector file in-place 1',
      'Job injector-file file new-pod 0',
      'Pod once file new-pod 1',
      'Pod pinned file never 1 1',
      'CronJob pull pull-secret in-place 0 shop/api',
      'Pod real variable new-pod 1 shop/api',
      'Pod reference variable new-pod 1',
      'Pod restart variable restart 1',
      'Deployment secrets-writer writer in-place 0 shop/api',
      'Pod subpath subPath new-pod 1',
      'Pod template file in-place 1',
      'Pod variable variable new-pod 1',
      'Deployment web variable rollout 2 1',
      'Deployment web variable rollout 1 2',
    ],
  );
  assert.deepEqual(
    unresolved.map(({ name }) => name),
    ['computed', 'lost', 'token'],
  );
});

test('a folder covers its secrets in all namespaces, whose pods share the layout', async () => {
  const table = await uses(admin, 'kv/data/', '-A');
  assert.match(table, /^idle +CronJob\/cron +kv\/idle\/prod\/api /m);
  assert.match(
    table,
    new RegExp(`Deployment/web +${API} +variable +by a rollout +2 +${STARTED} +1\n`),
  );
});

test("a preview's pods and workloads use its group's folder, unless they name a role", async () => {
  const idle = workload('CronJob', OBJECTS.reference);
  await create('running', OBJECTS.variable, { namespace: 'pr-1' });
  await create('beside', idle, { namespace: 'pr-1' });
  await create('alone', idle, { namespace: 'pr-2' });
  await create('own-role', workload('CronJob', podAskingFor({ env, role: 'web' })), {
    namespace: 'pr-2',
  });
  const found = async (user: typeof admin, ...args: string[]) => {
    const { users }: Found = JSON.parse(await uses(user, ...args, '-o', 'json'));
    return users.map(({ name, path }) => `${name} ${path}`);
  };
  const inFirst = ['beside previews/web/api', 'running previews/web/api'];
  assert.deepEqual(await found(admin, 'previews/web', '-A'), [
    ...inFirst,
    'alone previews/web/api',
  ]);
  assert.deepEqual(await found(admin, './api', '-n', 'pr-2'), [
    'alone previews/web/api',
    'own-role kv/pr-2/prod/api',
  ]);
  const developer = await teamMember(plane, 'pr-1', 'view');
  assert.deepEqual(await found(developer, 'from-vault.api', '-n', 'pr-1'), inFirst);
});

test('with view and no pods, it asks for the folder, and takes it', async () => {
  assert.match(
    await uses(viewer, 'kv/idle', '-n', 'idle'),
    /Unresolved: CronJob idle\/cron: .*--folder/,
  );
  assert.match(
    await uses(viewer, './api', '-n', 'idle', '--folder=secret/apps'),
    /cron +secret\/apps\/idle\/api /,
  );
});

test('neither a missing right nor a path with a field looks like a secret without users', async () => {
  await assert.rejects(uses(editor, API, '-A'), {
    stdout: '',
    stderr: /don't have permission to list .*pods.* in all namespaces/,
  });
  await assert.rejects(uses(editor, `${API}#key`), { stdout: '', stderr: /without #/ });
});

test('a change arrives by a rollout only if the controllers can start one', async () => {
  const add = (name: string, kind: string, spec: object, metadata: object = {}) => {
    const object = workload(kind, web);
    return create(
      name,
      { ...object, spec: { ...object.spec, ...spec } },
      { namespace: 'ways', ...metadata },
    );
  };
  const operator = {
    apiVersion: 'example.com/v1',
    kind: 'Database',
    metadata: { name: 'operated', uid: '1' },
  };
  const operated = await add('db', 'StatefulSet', {}, ownedBy(operator));
  await create('db-0', web, { namespace: 'ways', ...ownedBy(operated) });
  await add('exempt', 'Deployment', {});
  const [annotate] = shellBlocksOf('reference/healing', 'Exempt a workload');
  await typeKubectl(annotate.replace('-n shop', '-n ways').replace('/web ', '/exempt '), admin);
  const exempt = { env: 'KEY = ./api#key', 'keep-pods': 'freeze' };
  await create('exempt-plain', workload('Deployment', podAskingFor(exempt)), { namespace: 'ways' });
  const canary = {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Rollout',
    metadata: { name: 'canary', uid: '2' },
  };
  await create(
    'canary-1',
    workload('ReplicaSet', podAskingFor({ ...exempt, 'on-change': 'rollout' })),
    { namespace: 'ways', ...ownedBy(canary) },
  );
  await add('on-delete', 'DaemonSet', { updateStrategy: { type: 'OnDelete' } });
  await add('paused', 'Deployment', { paused: true });
  await add('recreate', 'Deployment', { strategy: { type: 'Recreate' } });
  const withdrawn = await create('withdrawn', workload('StatefulSet', podAskingFor({})), {
    namespace: 'ways',
  });
  await create('withdrawn-0', web, { namespace: 'ways', ...ownedBy(withdrawn) });
  const { users }: Found = JSON.parse(
    await uses(admin, './api', '-n', 'ways', '--folder=kv/apps', '-o', 'json'),
  );
  assert.deepEqual(
    users.map(({ name, change }) => `${name} ${change}`),
    [
      'canary release',
      'exempt release',
      'exempt-plain new-pod',
      'on-delete new-pod',
      'operated rollout',
      'paused new-pod',
      'recreate new-pod',
      'withdrawn new-pod',
    ],
  );
});

test('ConfigMaps that hold no templates take no memory', async () => {
  const large = { apiVersion: 'v1', kind: 'ConfigMap', data: { text: 'x'.repeat(1_000_000) } };
  for (let at = 0; at < 50; at += 1) await create(`large-${at}`, large, { namespace: 'crowded' });
  const limited = { ...admin, NODE_OPTIONS: '--max-old-space-size=40' };
  assert.match(await uses(limited, API, '-n', 'crowded'), /Found no user/);
});

test("a shared writer's Secrets of the same name each have their own users", async () => {
  for (const name of ['writers', 'red', 'blue'])
    await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
  const entries = {
    'red.db': { name: 'db', namespaces: ['red'], from: 'teams/red' },
    'blue.db': { name: 'db', namespaces: ['blue'], from: 'teams/blue' },
    'blue.broken': { name: 'broken', namespaces: ['blue'], from: '../db' },
  };
  await helmSucceeds(
    'install',
    'all',
    join(CHART, '../vault-secrets'),
    `--kubeconfig=${admin.KUBECONFIG}`,
    '--namespace=writers',
    '--set=image=init',
    `--set-json=secrets=${JSON.stringify(entries)}`,
  );
  for (const namespace of ['red', 'blue']) await create('app', naming('db', 'key'), { namespace });
  const { users, unresolved }: Found = JSON.parse(
    await uses(admin, 'teams/red', '-A', '-o', 'json'),
  );
  assert.deepEqual(
    users.map(({ namespace, name, secret }) => `${namespace}/${name} ${secret}`),
    ['red/app red/db', 'writers/all-writer red/db'],
  );
  assert.ok(unresolved.some(({ why }) => why.startsWith('the entry blue.broken ')));
});

/** Creates a Secret as a writer leaves it. */
function written(namespace: string, name: string, by: string, sources?: string) {
  const labels = { 'secret.boostport.com/release': by.split('/')[1] };
  const annotations = {
    'secret.boostport.com/written-by': by,
    'secret.boostport.com/sources': sources,
  };
  const secret = { apiVersion: 'v1', kind: 'Secret', stringData: { key: 'swordfish' } };
  return create(name, secret, { namespace, labels, annotations });
}

async function found(user: typeof admin, ...args: readonly string[]): Promise<string[]> {
  const { users, unresolved }: Found = JSON.parse(await uses(user, ...args, '-o', 'json'));
  return [
    ...users.map(
      ({ kind, name, as, change, secret }) => `${kind}/${name} ${as} ${change} ${secret}`,
    ),
    ...unresolved.map(({ kind, name, why }) => `${kind}/${name}: ${why}`),
  ];
}

describe('a team whose writer is in another namespace', () => {
  const IN_GREEN = ['teams/green', '-n', 'green'];
  let member: typeof admin;
  before(async () => {
    await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'green' } });
    member = await teamMember(plane, 'green', 'edit');
    await written('green', 'db', 'writers/all', 'teams/common, teams/data/green');
    await written('green', 'mail', 'writers/all', 'teams/mail');
    await create('app', naming('db', 'key'), { namespace: 'green' });
    await create('mailer', naming('mail', 'key'), { namespace: 'green' });
  });

  test('finds the Secret and its user with edit', async () => {
    assert.deepEqual(await found(member, ...IN_GREEN), [
      'Pod/app variable new-pod green/db',
      'Secret/db writer in-place green/db',
    ]);
  });

  test("never receives a Secret's data", async () => {
    const client = createKubeClient(findCredentials(member, systemClock), systemClock);
    using _ = { [Symbol.dispose]: client.close };
    let received = '';
    async function* stream(request: KubeRequest): AsyncGenerator<Buffer, void> {
      for await (const chunk of client.stream(request)) {
        received += chunk;
        yield chunk;
      }
    }
    await readCluster({ ...client, stream }, 'green', () => []);
    assert.match(received, /teams\/mail/);
    assert.ok(!received.includes(btoa('swordfish')));
  });

  test('is warned with view, and the command still succeeds', async () => {
    const env = await teamMember(plane, 'green', 'view');
    for (const output of ['table', 'json']) {
      const args = [PROGRAM, 'uses', ...IN_GREEN, '-o', output];
      const { stdout, stderr } = await execute(process.execPath, args, { env });
      assert.match(stdout, /^Found no user|"forbidden": \[\]/);
      assert.match(stderr, /^warning: .* another namespace.* permission to list Secrets in green/);
    }
  });
});

test('a Secret without a writer, or without its paths, is unresolved', async () => {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'cold' } });
  await written('cold', 'frozen', 'cold/uninstalled', 'teams/cold');
  await written('cold', 'unrelated', 'cold/uninstalled', 'teams/other');
  await written('cold', 'waiting', 'writers/all');
  await create('app', naming('frozen', 'key'), { namespace: 'cold' });
  const frozen =
    'the Secret cold/frozen was made from this path, but no writer was found that updates it';
  assert.deepEqual(await found(admin, 'teams/cold', '-n', 'cold'), [
    `Pod/app: ${frozen}`,
    `Secret/frozen: ${frozen}`,
    "Secret/waiting: the Secret cold/waiting doesn't show its paths until a writer updates it",
  ]);
});

test("a writer's entry takes precedence over its Secret's annotation", async () => {
  const withoutSecret = await found(editor, API, '-n', 'shop');
  await written('shop', 'api', 'shop/secrets', `${API}, kv/shop/prod/other`);
  assert.deepEqual(await found(editor, API, '-n', 'shop'), withoutSecret);
});

test("the chart's writer shows its entries, and a team finds its VaultSecrets with view", async () => {
  const secrets = { registry: { from: 'teams/registry', namespaces: ['red'] } };
  const realSecrets = JSON.stringify({ enabled: true, secrets });
  await helmOn(plane).run(
    'upgrade',
    CHART,
    '--reuse-values',
    `--set-json=realSecrets=${realSecrets}`,
  );
  const { apiVersion, kind, plural } = VAULT_SECRET;
  await until('the kind is served', () => plane.request('GET', `/apis/${apiVersion}/${plural}`));
  await create('api', { apiVersion, kind, spec: { from: './api' } }, { namespace: 'blue' });
  await create('web', naming('api', 'key'), { namespace: 'blue' });
  const member = await teamMember(plane, 'blue', 'view');
  const rows = await until('view includes the kind', async () => {
    const some = await found(member, './api', '-n', 'blue', '--folder=kv/apps');
    return some.length > 0 && some;
  });
  assert.deepEqual(rows, [
    'VaultSecret/api writer in-place blue/api',
    'Pod/web variable new-pod blue/api',
  ]);
  assert.ok(
    (await found(admin, 'teams/registry', '-A')).includes(
      'Deployment/kv-kubernetes-vault-writer writer in-place red/registry',
    ),
  );
});
