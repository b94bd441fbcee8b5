import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { envOf, inject, injected, policyWith } from '../../../support/inject/inject.ts';
import {
  ENV,
  LOGINS,
  ourPod,
  SERVED_WITH_LOGINS as PODS,
  podAskingFor,
  SERVED,
  workload,
} from '../../../support/inject/pods.ts';

const roleIds = [{ approle: 'web', namespaces: '^shop$', roleId: 'id-of-web' }];
const policy = policyWith({ roleIds, ...LOGINS });
const ROLLOUT = podAskingFor({ env: ENV, 'on-change': 'rollout' });
const TOKEN = 'kubernetes-vault-login';

async function loginOf(pod: object, by = policy) {
  const { metadata, spec } = await injected(by, pod);
  const [init] = spec.initContainers;
  const env = Object.entries(envOf(init)).filter(([name]) => /^VAULT_(?!ADDR)/.test(name));
  const volume = spec.volumes.find(({ name }: { name: string }) => name === TOKEN);
  assert.ok(!JSON.stringify(spec.containers).includes(TOKEN));
  const token = volume?.projected.sources[0].serviceAccountToken;
  return { env: Object.fromEntries(env), token, init, annotations: metadata.annotations };
}

test("a pod that names only its secrets gets its namespace's role, and a token for our container alone", async () => {
  const { env, token } = await loginOf(PODS.namespace);
  assert.deepEqual(env, {
    VAULT_ROLE_ID_LOGIN: 'role-id',
    VAULT_APPROLE_MOUNT: 'pods',
    VAULT_KV_FOLDER: 'secret/apps',
    VAULT_LOGIN_MOUNT: 'accounts',
    VAULT_LOGIN_TOKEN_FILE: '/var/run/kubernetes-vault/login/token',
  });
  assert.deepEqual(token, { path: 'token', expirationSeconds: 600, audience: 'kubernetes-vault' });
  assert.deepEqual((await loginOf(PODS.oneApp)).env, { ...env, VAULT_APPROLE: 'shop.ledger' });
});

test('an AppRole with a role_id stays what it was, even if it is named like the namespace', async () => {
  const named = [...roleIds, { approle: 'shop', namespaces: '^shop$', roleId: 'id-of-shop' }];
  const [before, after] = [
    policyWith({ roleIds: named }),
    policyWith({ roleIds: named, ...LOGINS }),
  ];
  for (const pod of [PODS.namespaceToken, SERVED.variables, SERVED.agent]) {
    assert.deepEqual(await injected(after, pod), await injected(before, pod));
  }
  assert.equal((await loginOf(PODS.namespace, after)).env.VAULT_ROLE_ID, undefined);
});

test('vault-role logs in by itself, and has a port only as a sidecar', async () => {
  const { env, token, init } = await loginOf(PODS.role);
  assert.deepEqual(env, {
    VAULT_ROLE: 'Web',
    VAULT_KV_FOLDER: 'secret/apps',
    VAULT_LOGIN_MOUNT: 'kubernetes',
    VAULT_LOGIN_TOKEN_FILE: '/var/run/kubernetes-vault/login/token',
  });
  assert.deepEqual([token.audience, init.ports.length], ['', 1]);
  assert.deepEqual((await loginOf(PODS.roleOnce)).init.ports, []);
});

test('the token for a JWT mount is short-lived, because that mount accepts it after the pod is gone', async () => {
  const { token } = await loginOf(
    PODS.role,
    policyWith({ login: { mount: 'jwt', audience: 'vault', type: 'jwt' } }),
  );
  assert.equal(token.expirationSeconds, 600);
});

test('an app of the injector without a role_id keeps its role', async () => {
  const { env, annotations } = await loginOf(PODS.agentRole);
  assert.deepEqual(
    [env.VAULT_ROLE, annotations['pod.boostport.com/vault-role']],
    ['other', 'other'],
  );
  assert.ok(!('pod.boostport.com/vault-approle' in annotations));
});

test('a pod that rolls out reports its versions, and has no sidecar', async () => {
  const deployment = workload('Deployment', ROLLOUT);
  const [init] = (await injected(policy, deployment)).spec.template.spec.initContainers;
  assert.deepEqual([envOf(init).REPORT_VERSIONS, init.restartPolicy], ['true', undefined]);
  const { stderr } = await inject(policyWith({ ...LOGINS, rollouts: false }), deployment);
  assert.match(stderr, /^warning: .*no effect until rollouts.enabled is set/);
});

test('a second run of `inject` changes nothing', async () => {
  for (const pod of Object.values(PODS)) {
    const once = await injected(policy, pod);
    assert.deepEqual(await injected(policy, once), once);
  }
});

test('each mistake is named', async () => {
  const withoutLogin = policyWith({ ...LOGINS, login: {} });
  const recreated = workload('Deployment', ROLLOUT);
  recreated.spec.strategy = { type: 'Recreate' };
  for (const [pod, warning, by = policy] of [
    [recreated, 'rollout does not work with the strategy Recreate'],
    [workload('CronJob', ROLLOUT), 'remove it from this CronJob'],
    [podAskingFor({ env: ENV, 'role-id': 'id' }), 'vault-role-id is only for a named AppRole'],
    [ourPod({ approle: 'shop-eu' }), "or remove vault-approle to use the namespace's own role"],
    [podAskingFor({ role: '' }), 'vault-role is empty'],
    [podAskingFor({ renew: 'true' }), 'the pod requests no secrets'],
    [
      workload('Deployment', podAskingFor({ 'on-change': 'rollout' })),
      'the pod requests no secrets',
    ],
    [PODS.role, 'vault-role is not enabled', withoutLogin],
  ] as const) {
    const { stderr } = await inject(by, pod);
    assert.ok(stderr.includes(warning), `${warning}\n${stderr}`);
  }
});

test('a workload that only follows a real Secret gets no container, and no warning', async () => {
  const containers = [{ name: 'app', image: 'app', envFrom: [{ secretRef: { name: 'db' } }] }];
  const web = workload('Deployment', podAskingFor({ 'on-change': 'rollout' }, { containers }));
  const { stdout, stderr } = await inject(policy, web);
  assert.deepEqual([parse(stdout), stderr], [web, '']);
});

test("a ConfigMap or a service account's token doesn't count as a Secret to follow", async () => {
  const containers = [{ name: 'app', image: 'app', envFrom: [{ configMapRef: { name: 'db' } }] }];
  const volumes = [{ name: 'token', projected: { sources: [{ serviceAccountToken: {} }] } }];
  const warnings = async (spec: object) => {
    const pod = podAskingFor({ 'on-change': 'rollout' }, spec);
    return (await inject(policy, workload('Deployment', pod))).stderr;
  };
  const ofPlainPod = await warnings({});
  assert.notEqual(ofPlainPod, '');
  assert.equal(await warnings({ containers, volumes }), ofPlainPod);
});
