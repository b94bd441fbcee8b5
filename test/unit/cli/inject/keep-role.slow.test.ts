import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { envOf, inject, injected, policyWith } from '../../../support/inject/inject.ts';
import {
  agentPod,
  GATE_MOUNT,
  LEFT_TO_THE_INJECTOR,
  SERVED,
  withApp,
  workload,
} from '../../../support/inject/pods.ts';
import {
  awkwardPods,
  CANNOT_KEEP_THEIR_ROLE,
  FROM_FILE,
  mounting,
  KEEP_THEIR_ROLE as PODS,
  rolePod,
  TEMPLATES,
  withOurs,
} from '../../../support/inject/role-pods.ts';

const env = {
  VAULT_ADDR: 'https://vault:8200',
  VAULT_CACERT_BYTES: 'PEM',
  VAULT_NAMESPACE: 'admin',
  VAULT_TLS_SERVER_NAME: 'vault.example',
};
const withoutLogin = { env, roleIds: [{ approle: 'web', namespaces: '', roleId: 'id' }] };
const policy = policyWith({ ...withoutLogin, login: { mount: 'kubernetes', audience: 'other' } });
const AGENT = '/var/run/kubernetes-vault/agent';

const specOf = async (pod: object) => (await injected(policy, pod)).spec;
const placesOf = ({ volumeMounts }: KubeObject): string[] =>
  volumeMounts
    .filter(({ mountPath }: KubeObject) => mountPath !== GATE_MOUNT.mountPath)
    .map(({ name, mountPath }: KubeObject) => `${name} ${mountPath}`);

/** The variables of the last of our containers, where they differ from those of an app that asks for nothing. */
async function changesIn(pod: object): Promise<Record<string, string | undefined>> {
  const [usual, own] = [await specOf(PODS.plain), await specOf(pod)].map(({ initContainers }) =>
    envOf(initContainers.at(-1)),
  );
  const names = Object.keys({ ...usual, ...own }).filter((name) => usual?.[name] !== own?.[name]);
  return Object.fromEntries(names.map((name) => [name, own?.[name]]));
}

test('an app logs in where its annotations say, and revokes its token only if they say so', async () => {
  const usual = envOf((await specOf(PODS.plain)).initContainers[0]);
  assert.deepEqual(
    [usual.VAULT_ROLE, usual.VAULT_LOGIN_MOUNT, usual.VAULT_ADDR, usual.REVOKE_ON_EXIT],
    ['legacy', 'kubernetes', env.VAULT_ADDR, 'false'],
  );
  assert.deepEqual(await changesIn(PODS.elsewhere), {
    VAULT_ADDR: 'https://other:8200/',
    VAULT_NAMESPACE: 'team/a',
    VAULT_LOGIN_MOUNT: 'k8s/prod',
    VAULT_TLS_SERVER_NAME: undefined,
    REVOKE_ON_EXIT: 'true',
  });
  assert.deepEqual(await changesIn(rolePod({ namespace: '', service: `${env.VAULT_ADDR}/` })), {
    VAULT_NAMESPACE: undefined,
  });
  for (const pod of [PODS.jwt, PODS.undefinedKeys]) assert.deepEqual(await changesIn(pod), {});
  const initOnly = await specOf(rolePod({ 'agent-pre-populate-only': 'true' }));
  assert.equal(envOf(initOnly.initContainers[0]).REVOKE_ON_EXIT, 'false');
});

test('the chart can make revocation the default, and the same user can be that of the pod', async () => {
  const revoking = policyWith({ env: { ...env, REVOKE_ON_EXIT: 'true' }, login: { mount: 'a' } });
  const revokes = async (pod: object) =>
    envOf((await injected(revoking, pod)).spec.initContainers[0]).REVOKE_ON_EXIT;
  assert.equal(await revokes(PODS.plain), 'true');
  assert.equal(await revokes(rolePod({ 'agent-revoke-on-shutdown': 'false' })), 'false');

  const same = rolePod({ 'agent-run-as-same-user': 'true' }, { securityContext: { runAsUser: 7 } });
  assert.equal((await specOf(same)).initContainers[0].securityContext.runAsUser, 7);
});

test("the token has the audience of the agent's token, whatever the chart says", async () => {
  const audiences = { plain: '', noToken: '', jwt: 'bao', namedToken: 'bao', foundToken: 'bao' };
  for (const [name, audience] of Object.entries(audiences)) {
    const { volumes } = await specOf(PODS[name as keyof typeof audiences]);
    const login = volumes.find((one: KubeObject) => one.name === 'kubernetes-vault-login');
    assert.equal(login.projected.sources[0].serviceAccountToken.audience, audience, name);
  }
});

test('the token for a JWT mount stays short, because it would outlive its pod', async () => {
  const { volumes } = await specOf(PODS.jwt);
  const login = volumes.find((one: KubeObject) => one.name === 'kubernetes-vault-login');
  assert.equal(login.projected.sources[0].serviceAccountToken.expirationSeconds, 600);
});

test("so does the token for the chart's JWT mount, whichever auth-type the pod names", async () => {
  const policy = policyWith({ env, login: { mount: 'jwt', type: 'jwt' } });
  const secondsWith = async (annotations: Record<string, string>) => {
    const { volumes } = (await injected(policy, rolePod(annotations))).spec;
    const login = volumes.find((one: KubeObject) => one.name === 'kubernetes-vault-login');
    return login.projected.sources[0].serviceAccountToken.expirationSeconds;
  };
  assert.equal(await secondsWith({}), 600);
  assert.equal(await secondsWith({ 'auth-path': 'auth/jwt/', 'auth-type': 'kubernetes' }), 600);
  assert.equal(await secondsWith({ 'auth-path': 'auth/kubernetes' }), 3607);
});

test("the app's own TLS files replace the chart's, and verification is never skipped", async () => {
  const client = {
    VAULT_CLIENT_CERT: `${AGENT}/vault/tls/tls.crt`,
    VAULT_CLIENT_KEY: `${AGENT}/vault/tls/tls.key`,
  };
  assert.deepEqual(await changesIn(PODS.ownTls), {
    ...client,
    VAULT_CACERT: `${AGENT}/vault/tls/ca.pem`,
    VAULT_CACERT_BYTES: undefined,
    VAULT_TLS_SERVER_NAME: 'vault.internal',
    // This is the pod of a Job.
    WAIT_FOR_SECRETS: undefined,
  });
  const { initContainers, volumes } = await specOf(PODS.ownTls);
  assert.deepEqual(
    initContainers.map((one: KubeObject) => placesOf(one).at(-1)),
    Array(2).fill(`kubernetes-vault-tls-secret ${AGENT}/vault/tls`),
  );
  assert.deepEqual(volumes.at(-1).secret, { secretName: 'vault-tls' });
  assert.equal(
    (await changesIn(PODS.clusterCa)).VAULT_CACERT,
    '/var/run/secrets/kubernetes.io/serviceaccount/ca.crt',
  );
  assert.deepEqual(await changesIn(PODS.unverified), client);
});

test('each other folder is a volume, and of the volumes of an app only those with templates are copied', async () => {
  const { initContainers, containers } = await specOf(PODS.folders);
  const places = ['kubernetes-vault /vault/secrets', 'kubernetes-vault-folder-0 /etc/db'];
  assert.deepEqual([initContainers[1], containers[0]].map(placesOf), [places, places]);
  assert.equal(placesOf(initContainers[0]).at(-1), `kubernetes-vault-folder-0 ${AGENT}/etc/db`);

  const pod = structuredClone(PODS.fromSubPath);
  pod.spec.volumes.push({ name: 'keys', secret: { secretName: 'keys' } });
  pod.spec.containers[0].volumeMounts.push({ name: 'keys', mountPath: '/keys' });
  assert.deepEqual((await specOf(pod)).initContainers[0].volumeMounts.at(-1), {
    name: 'own',
    mountPath: `${AGENT}/vault/templates/db.tpl`,
    subPath: 'db.tpl',
    readOnly: true,
  });
});

test('an app that would lose something stays with the injector, and is told why', async () => {
  for (const [pod, reason] of CANNOT_KEEP_THEIR_ROLE) {
    const { stdout, stderr } = await inject(policy, pod, { agentAnnotations: true });
    assert.ok(stderr.includes(reason), `${reason}: ${stderr}`);
    assert.deepEqual(parse(stdout), pod);
  }
  const keptBack = withOurs(PODS.plain, 'agent-annotations', 'disabled');
  assert.deepEqual(await injected(policy, keptBack), keptBack);
});

test('injection.login changes nothing for an app with an AppRole', async () => {
  const ignored = {
    'tls-secret': 'a',
    'ca-cert': '/vault/tls/a',
    'auth-path': 'auth/a',
    'agent-revoke-on-shutdown': 'false',
  };
  const plain = await specOf(agentPod());
  assert.deepEqual(await specOf(agentPod(ignored)), plain);
  const left = LEFT_TO_THE_INJECTOR.map(([pod]) => pod).filter(
    ({ metadata }) => metadata.annotations['vault.hashicorp.com/role'] === 'web',
  );
  for (const pod of [SERVED.agent, SERVED.agentOnce, agentPod({ unknown: 'a' }), ...left]) {
    const run = (one: object) => inject(one, pod, { agentAnnotations: true });
    assert.deepEqual(await run(policy), await run(policyWith(withoutLogin)));
  }
});

test("with either login, an app can choose the sidecar's port, keep its user, and mount vault-secrets", async () => {
  for (const { port, user, subPath } of ['web', 'legacy'].map(awkwardPods)) {
    assert.equal(envOf((await specOf(port)).initContainers[0]).LISTEN_PORT, '50001');
    const { securityContext } = (await specOf(user)).initContainers[0];
    assert.deepEqual(
      [securityContext.runAsUser, securityContext.runAsGroup],
      [undefined, undefined],
    );
    assert.deepEqual(placesOf((await specOf(subPath)).containers[0]), [
      'kubernetes-vault /etc/app.conf',
      'kubernetes-vault /vault/secrets',
    ]);
  }
  const volumeMounts = [{ name: 'vault-secrets', mountPath: '/conf', subPath: 'conf' }];
  const inFolder = agentPod({ 'agent-inject-file-db': 'conf/db' }, withApp({ volumeMounts }));
  const { stderr } = await inject(policy, inFolder, { agentAnnotations: true });
  assert.match(stderr, /agent-inject-file-db is not supported/);
});

test('`inject` can run again, and takes back all that it has added', async () => {
  const named = structuredClone(PODS.fromFile);
  named.spec.volumes[0].name = named.spec.containers[0].volumeMounts[0].name = 'kubernetes-vault-x';
  for (const pod of [...Object.values(PODS), ...Object.values(awkwardPods('legacy')), named]) {
    const once = await injected(policy, pod);
    assert.deepEqual(await injected(policy, once), once);
    const keptBack = (one: KubeObject) => withOurs(one, 'agent-annotations', 'disabled');
    assert.deepEqual(await injected(policy, keptBack(once)), keptBack(pod));
  }
});

async function report(...items: object[]): Promise<string> {
  return (await inject(policy, { kind: 'List', items }, { report: true })).stdout;
}

test('the report advises a label and a restart, and has no script', async () => {
  const text = await report(workload('Deployment', PODS.elsewhere), PODS.unverified, agentPod());
  assert.match(text, /^# 3 of 3 apps can move.*\n(#.*\n)+$/);
  for (const line of [
    'keeps its role at https://other:8200/, auth/k8s/prod',
    "that address is verified with the chart's CA",
    'tls-skip-verify has no effect',
    'logs in with the AppRole of that name',
    'kubectl label namespace shop pod.boostport.com/vault-agent-annotations=enabled\n#   kubectl -n shop rollout restart deployment/web\n',
  ]) {
    assert.ok(text.includes(line), `${line}: ${text}`);
  }
});

test('the report points out a memory limit below 64Mi', async () => {
  for (const [limit, isLow] of Object.entries({
    '64M': true,
    '64Mi': false,
    '0': false,
    '': false,
  })) {
    const text = await report(rolePod({ 'agent-limits-mem': limit }));
    assert.equal(text.includes('may run out of memory'), isLow, limit);
  }
});

test('the report ticks no app whose pod would fail, or whose template it has not seen', async () => {
  const broken = '{{ with secret "a/b" }}{{ if eq .Data.metadata.version 1 }}{{ end }}{{ end }}';
  const configMap = (data: object, namespace = 'shop') => ({
    kind: 'ConfigMap',
    metadata: { name: 'templates', namespace },
    data,
  });
  const items = { configMap: { name: 'templates', items: [{ key: 'a', path: 'db.tpl' }] } };
  const renamed = rolePod(FROM_FILE, mounting('/vault/templates', items));
  const cases: readonly (readonly [object[], RegExp])[] = [
    [
      [rolePod({ 'agent-inject-template-db': broken })],
      /✗[^✓]*would fail: the template for db, line 1, column 30: eq cannot/,
    ],
    [[agentPod({ 'agent-inject-template-db': broken })], /✗[^✓]*would fail/],
    [
      [rolePod({ 'agent-inject-token': 'true', 'agent-inject-file-db': 'token' })],
      /two files claim token/,
    ],
    [[PODS.fromSubPath, configMap({ 'db.tpl': '{{ timestamp }}' })], /no function timestamp/],
    [[renamed, configMap({ a: broken, 'db.tpl': 'fine' })], /eq cannot compare/],
    [[PODS.fromFile, configMap({ other: '' })], /the ConfigMap templates has no db.tpl/],
    [[PODS.fromFile, configMap({ 'db.tpl': 'fine' }, 'other')], /\? Pod[^✓]*not checked/],
  ];
  for (const [objects, expected] of cases) {
    const text = await report(...objects);
    assert.match(text, expected);
    assert.match(text, /^# 0 of 1 apps[\s\S]*vault-agent-annotations: disabled\n$/);
  }
  const fine = rolePod(FROM_FILE, mounting('/vault/templates/', TEMPLATES));
  assert.match(await report(fine, configMap({ 'db.tpl': 'fine' })), /^# 1 of 1 apps/);
});
