import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { lstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { InitContainer } from '../../support/init/init-container.ts';
import { post } from '../../support/init/post.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { injected, policyWith, prepareInitContainer } from '../../support/inject/inject.ts';
import { APP, agentPod, ourPod } from '../../support/inject/pods.ts';
import { shared } from '../../support/installation/shared.ts';
import { messageFor } from '../../support/messages.ts';
import { freePort } from '../../support/real/process/free-port.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { answeringServer } from '../../support/servers/answering-server.ts';
import { until } from '../../support/until.ts';

const rig = await shared(secretsVault());
const folder = new ScratchFolder('annotations');
await rig.put('shop/db', { password: 'a "b" $c\\', key: 'one\ntwo\n', quoted: "it's secret" });

const policy = policyWith({
  env: { VAULT_ADDR: rig.vault.addr, SECRETS_REFRESH: '1s' },
  roleIds: [{ approle: 'shop', namespaces: '', roleId: rig.approle.roleId('shop') }],
});
const shopPod = (annotations: Record<string, string>, spec = {}) =>
  ourPod({ approle: 'shop', ...annotations }, spec);

/** The init container that the policy gives the pod. */
async function containerOf(pod: object, more = {}): Promise<InitContainer> {
  const environment = prepareInitContainer(await injected(policy, pod), folder.file(randomUUID()));
  return await InitContainer.listening({ environment: { ...environment, ...more } });
}

async function serve(container: InitContainer): Promise<void> {
  await container.push(await rig.approle.push('shop'));
}

async function probe({ host, port }: InitContainer, path: string, headers = {}): Promise<number> {
  return (await post({ host, port, path, headers, method: 'GET' })).status;
}

test('vault-env becomes the file that the kubelet reads, beside the files of vault-secrets', async () => {
  const env = `
    # not $(EXPANDED)
    PASSWORD = secret/$(POD_NAMESPACE)/db#password
    tls.key = secret/shop/db#key
    BETA [optional] = secret/shop/beta#key
    URL = db://{{ with secret "secret/data/shop/db" }}{{ .Data.data.password | urlquery }}{{ end }}`;
  const secrets = 'ca.crt = pki/issue/web#issuing_ca common_name=$(POD_NAME).test';
  await using container = await containerOf(shopPod({ env, secrets, renew: 'false' }));
  await serve(container);
  assert.equal(await container.ended(), 0);
  assert.equal(
    container.file('.vault-env'),
    `PASSWORD='a "b" $c\\'\ntls.key='one\ntwo\n'\nURL='db://a+%22b%22+%24c%5C'\n`,
  );
  assert.match(container.file('ca.crt'), /^-----BEGIN CERTIFICATE/);
  assert.ok(!container.files().includes('vault-token'));
});

test('a value that no variable can hold is refused by the name of its variable', async () => {
  await using container = await containerOf(shopPod({ env: 'MOTTO = secret/shop/db#quoted' }));
  await serve(container);
  assert.equal(await container.ended(), 1);
  assert.ok(container.says(messageFor('VaultSecretFailed', 'value-with-quote', 'MOTTO')));
  assert.ok(!container.printed.includes("it's"));
});

test('the problems that the policy has found end the container', async () => {
  await using container = new InitContainer({
    environment: { INJECTION_PROBLEMS: 'add a role_id' },
  });
  assert.equal(await container.ended(), 2);
  assert.ok(container.says(/^annotations: add a role_id$/));
});

test('a kubelet before 1.35 starts no app with variables, and the token is revoked', async () => {
  const [old, recent] = ['1.34+', '1.35'].map((version) => ({
    'user-agent': `kube-probe/${version}`,
  }));
  const line = 'A = secret/shop/db#key';
  for (const [annotations, first] of [
    [{ secrets: line }, old],
    [{ env: line }, recent],
  ] as const) {
    await using container = await containerOf(shopPod(annotations));
    await serve(container);
    assert.equal(await probe(container, '/readyz', first), 200);
  }
  const tokens = await rig.tokens();
  await using container = await containerOf(shopPod({ env: line }));
  await serve(container);
  assert.equal(await probe(container, '/readyz', old), 503);
  // The controller's probe has no User-Agent, and must not pass for a newer kubelet.
  await probe(container, '/readyz');
  assert.equal(await container.ended(), 1);
  assert.ok(container.says(/^vault-env needs kubelet 1.35, and this node has 1.34/));
  assert.equal(await rig.tokens(), tokens);
});

test('without a sidecar, the push names the old kubelet, and only a pod with variables fails', async () => {
  const line = 'A = secret/shop/db#key';
  for (const [annotations, kubeletVersion, exitCode] of [
    [{ secrets: line }, 'v1.34.3', 0],
    [{ env: line }, 'v1.35.0', 0],
    [{ env: line }, 'v1.34.3-eks-1', 1],
  ] as const) {
    const tokens = await rig.tokens();
    await using container = await containerOf(shopPod({ ...annotations, renew: 'false' }));
    await container.push({ ...(await rig.approle.push('shop')), kubeletVersion });
    assert.equal(await container.ended(), exitCode);
    if (exitCode === 0) continue;
    assert.ok(container.says(/^vault-env needs kubelet 1.35, and this node has 1.34/));
    assert.equal(await rig.tokens(), tokens);
  }
});

test("the sidecar forwards the app's liveness probes, also while it waits for a push", async () => {
  let status = 200;
  await using app = await answeringServer(() => ({ status }), { https: true });
  const port = Number(new URL(app.origin).port);
  const probes = {
    web: {
      httpGet: { port, path: 'is ok?deep', scheme: 'HTTPS' },
      periodSeconds: 1,
      timeoutSeconds: 30,
    },
    open: { tcpSocket: { port } },
    closed: { tcpSocket: { port: await freePort() } },
    none: undefined,
  };
  const containers = Object.entries(probes).map(([name, livenessProbe]) => ({
    ...APP,
    name,
    livenessProbe,
  }));
  const annotations = {
    env: 'A = secret/shop/db#key',
    'on-change': 'restart',
    'init-port': String(await freePort()),
  };
  await using container = await containerOf(shopPod(annotations, { containers }), {
    LISTEN_ADDRESS: '127.0.0.1',
  });
  const answers = await Promise.all(
    containers.map(({ name }) => probe(container, `/livez/${name}`)),
  );
  assert.deepEqual(answers, [200, 200, 503, 200]);
  assert.deepEqual(
    app.requests.map(({ path, headers }) => `${headers.host}${path}`),
    [`127.0.0.1:${port}/is%20ok?deep`],
  );
  status = 404;
  await until('the next period', async () => (await probe(container, '/livez/web')) === 503);
});

test('the liveness probe fails when a secret that is about to end has been replaced', async () => {
  const env = 'SERIAL = pki/issue/web#serial_number common_name=a.test ttl=4s';
  await using container = await containerOf(shopPod({ env, 'on-change': 'restart' }));
  await serve(container);
  const first = container.file('.vault-env');
  await until('the probe fails', async () => (await probe(container, '/livez/app')) === 503);
  assert.notEqual(container.file('.vault-env'), first);
});

test('the annotations of the injector give its names, modes and default template', async () => {
  await rig.vault.request('POST', 'old/shop/db', { user: 'shop', port: 5432 });
  const pod = agentPod({
    role: 'shop',
    'agent-pre-populate-only': 'true',
    'agent-inject-secret-db': '',
    'agent-inject-secret-Plain': 'old/shop/db',
    'agent-inject-secret-Kept': 'old/shop/db',
    'preserve-secret-case-Kept': 'true',
    'agent-inject-template-run':
      ' {{ with secret "old/shop/db" }}{{ .Data.user }}{{ end }} $(POD_NAME)\n',
    'agent-inject-file-run': '/bin/Run.sh',
    'agent-inject-perms-run': '0750',
    'agent-run-as-user': '1000',
  });
  await using container = await containerOf(pod);
  await serve(container);
  assert.equal(await container.ended(), 0);
  const file = (name: string) => [
    container.file(name),
    statSync(join(container.credentials, name)).mode & 0o777,
  ];
  // Without links, an app that deletes a file after reading it leaves no copy.
  assert.deepEqual(container.files(), ['Kept', 'bin', 'plain']);
  assert.ok(lstatSync(join(container.credentials, 'plain')).isFile());
  assert.deepEqual(file('plain'), ['port: 5432\nuser: shop\n', 0o644]);
  assert.deepEqual(file('bin/Run.sh'), [' shop $(POD_NAME)\n', 0o750]);
});
