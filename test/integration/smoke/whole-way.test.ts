import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { DEFAULT_INIT_PORT } from '../../../src/shared/wire/push.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { logIn, unwrap } from '../../support/installation/exchange.ts';
import { initProcess } from '../../support/installation/image.ts';
import { sharedInstallation } from '../../support/installation/installation.ts';
import { deployFile } from '../../support/real/deploy-file.ts';

const home = await sharedInstallation({
  roles: ['web', 'office', 'reader', 'sample-app'],
  tls: true,
});
const controller = await home.controller();

const UNPINNED = { VAULT_ADDR: undefined, VAULT_APPROLE: undefined, VAULT_CACERT: undefined };

test('a pod gets a valid token from the real programs, over https, with the pins set', async () => {
  const pod = await home.servedPod({ image: initProcess });
  const token = pod.token();
  assert.equal(token.vaultAddr, home.vaultAddr);
  const found = await home.lookedUp(token.clientToken);
  assert.equal(found.path, 'auth/approle/login');
  assert.equal(found.accessor, token.accessor);
  assert.equal(pod.file('ca.crt').trim(), home.servers.vault.caPem?.trim());
  assert.equal(statSync(join(pod.folder, 'vault-token')).mode & 0o777, 0o444);
  await controller.says({ msg: /^delivered/, pod: pod.name });
});

test('a pod gets a secret as a file from the real programs', async () => {
  const { vault } = home.servers;
  await vault.request('POST', 'sys/mounts/shop', { type: 'kv', options: { version: '1' } });
  await vault.request('POST', 'shop/db', { password: 'correct-horse' });
  const policy = 'path "shop/db" { capabilities = ["read"] }';
  await vault.request('PUT', 'sys/policies/acl/shop', { policy });
  await vault.request('POST', 'auth/approle/role/reader', { token_policies: 'default,shop' });
  const environment = { VAULT_SECRETS: 'password = shop/db#password' };
  const pod = await home.servedPod({ role: 'reader', image: initProcess, environment });
  assert.equal(pod.file('password'), 'correct-horse');
});

test('S12 S21 dozens of pods of two roles each get their own token, minted once, or again for a reported reason', async () => {
  const [web, office] = await Promise.all([
    home.pods(30, { role: 'web' }),
    home.pods(10, { role: 'office', image: initProcess }),
  ]);
  const pods = [...web, ...office];
  await Promise.all(pods.map((pod) => pod.served()));
  const tokens = new Set(pods.map((pod) => pod.token().clientToken));
  assert.equal(tokens.size, pods.length);
  // A machine without CPU time can lose the Lease. Pods that are being served at that time are then served
  // again.
  const lostTerms = controller.said({ msg: /^this controller stopped leading/ }).length;
  for (const pod of pods) {
    await home.lookedUp(pod.token().clientToken);
    await controller.says({ msg: /^delivered/, pod: pod.name });
    const minted = controller.said({ msg: /^minted/, pod: pod.name }).length;
    const most = 1 + lostTerms + controller.toldInVain(pod.name);
    assert.ok(minted >= 1 && minted <= most, `${pod.name}: ${minted}`);
  }
});

test('with RETRIEVE_TOKEN=false, the pod gets the secret_id', async () => {
  const environment = { RETRIEVE_TOKEN: 'false' };
  const pod = await home.servedPod({ image: initProcess, environment });
  const file = JSON.parse(pod.file('vault-secret-id'));
  assert.deepEqual(Object.keys(file), ['roleId', 'secretId', 'accessor', 'vaultAddr']);
  await home.lookedUp(await logIn(home.servers.vault, file.roleId, file.secretId));
});

test('with UNWRAP_SECRET=false, the pod gets the wrapped secret_id', async () => {
  const environment = { RETRIEVE_TOKEN: 'false', UNWRAP_SECRET: 'false' };
  const pod = await home.servedPod({ image: initProcess, environment });
  const file = JSON.parse(pod.file('vault-wrapped-secret-id'));
  assert.deepEqual(Object.keys(file), ['roleId', 'wrappedSecretId', 'vaultAddr', 'ttl']);
  const secretId = await unwrap(home.servers.vault, file.wrappedSecretId);
  await home.lookedUp(await logIn(home.servers.vault, file.roleId, secretId));
});

test('TOKEN_FILE contains only the token', async () => {
  const TOKEN_FILE = home.file('bare-token');
  const environment = { TOKEN_FILE, CREDENTIALS_MODE: '0440' };
  const pod = await home.servedPod({ image: initProcess, environment });
  assert.equal(readFileSync(TOKEN_FILE, 'utf8'), pod.token().clientToken);
  assert.equal(statSync(TOKEN_FILE).mode & 0o777, 0o440);
});

test('S24 without pins, the push names the Vault, and the log explains the risk', async () => {
  const pod = await home.servedPod({ image: initProcess, environment: UNPINNED });
  await home.lookedUp(pod.token().clientToken);
  assert.equal(pod.file('ca.crt').trim(), home.servers.vault.caPem?.trim());
  assert.match(pod.printed, /VAULT_ADDR is not set: anyone who can reach/);
});

test('S24 a pod with a pin for another role keeps waiting, and the controller says why', async () => {
  const pod = await home.pod({ environment: { VAULT_APPROLE: 'office' } });
  const line = await controller.says({ pod: pod.name, reason: 'answered' });
  assert.match(line.msg, /the token is for .*\/web\/secret-id/);
  assert.match(String(line['remedy']), /VAULT_\* variables/);
});

test('S16 a role name in other letter case is the same role', async () => {
  const pod = await home.servedPod({ role: 'WEB' });
  assert.equal(controller.said({ pod: pod.name, msg: /^minted/ })[0]?.['role'], 'web');
});

test('S29 a pod with the sample app’s manifest is served over IPv6 and the default port', async () => {
  const manifest = readFileSync(deployFile('quick-start/sample-app/sample-app.yaml'), 'utf8');
  const { metadata, spec } = parse(manifest).spec.template;
  const [{ annotations }, [init]] = [metadata, spec.initContainers];
  assert.equal(init.name, annotations['pod.boostport.com/vault-init-container']);
  assert.deepEqual(
    init.env.map(({ name }: KubeObject) => name),
    ['VAULT_ROLE_ID', 'VAULT_ADDR', 'VAULT_APPROLE'],
  );
  const pod = await home.pod({
    role: annotations['pod.boostport.com/vault-approle'],
    image: initProcess,
    ip: '::1',
    environment: { LISTEN_PORT: undefined },
    but: (one) => one.withAnnotation('pod.boostport.com/vault-init-port', undefined),
  });
  await pod.served();
  const { printed } = pod;
  assert.ok(printed.includes(`[::1]:${DEFAULT_INIT_PORT}`), printed);
  assert.match(printed, /"pinned":true/);
});
