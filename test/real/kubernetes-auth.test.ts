import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { InitContainer } from '../support/init/init-container.ts';
import { secretsVault } from '../support/init/secrets-vault.ts';
import { injected, policyWith } from '../support/inject/inject.ts';
import { SERVED_WITH_LOGINS } from '../support/inject/pods.ts';
import { KEEP_THEIR_ROLE } from '../support/inject/role-pods.ts';
import { shared } from '../support/installation/shared.ts';
import { startControlPlane } from '../support/real/control-plane.ts';
import { replaceFile, ScratchFolder } from '../support/real/scratch-folder.ts';
import { until } from '../support/until.ts';

const [plane, it] = await Promise.all([shared(startControlPlane()), shared(secretsVault())]);
const { vault } = it;
const folder = new ScratchFolder('kubernetes-auth');
await it.put('shop/db', { password: 'swordfish' });
await plane.request('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });

/** The token of a new service account in the namespace shop. */
async function newAccount(name: string, spec: object = {}): Promise<string> {
  await plane.request('POST', '/api/v1/namespaces/shop/serviceaccounts', { metadata: { name } });
  return await plane.serviceAccountToken('shop', name, spec);
}

/** A new Kubernetes auth mount with the role web. */
async function mountWith(role: object = {}, config: object = {}): Promise<string> {
  const mount = randomUUID().slice(0, 8);
  await vault.request('POST', `sys/auth/${mount}`, { type: 'kubernetes' });
  await vault.request('POST', `auth/${mount}/config`, {
    kubernetes_host: plane.url,
    kubernetes_ca_cert: plane.caPem,
    token_reviewer_jwt: plane.adminToken,
    disable_local_ca_jwt: true,
    ...config,
  });
  await vault.request('POST', `auth/${mount}/role/web`, {
    bound_service_account_names: '*',
    bound_service_account_namespaces: 'shop',
    token_policies: 'shop',
    ...role,
  });
  return mount;
}

function start(mount: string, jwt: string, environment: object = {}): InitContainer {
  return new InitContainer({
    environment: {
      VAULT_ROLE_ID: undefined,
      VAULT_ROLE: 'web',
      VAULT_ADDR: vault.addr,
      VAULT_LOGIN_MOUNT: mount,
      VAULT_LOGIN_TOKEN_FILE: folder.write(mount, jwt),
      VAULT_SECRETS: 'password = secret/shop/db#password',
      ...environment,
    },
  });
}

/** The secret, or else the container's last words. */
async function resultOf(jwt: string, role?: object, config?: object): Promise<string> {
  await using container = start(await mountWith(role, config), jwt);
  const code = await container.ended();
  return code === 0 ? container.file('password') : (container.log.at(-1)?.msg ?? '');
}

const usual = await newAccount('web');
const forVault = await plane.serviceAccountToken('shop', 'web', { audiences: ['vault'] });

test("the pod's usual token logs in, and so does one with the role's audience", async () => {
  assert.equal(await resultOf(usual), 'swordfish');
  assert.equal(await resultOf(forVault, { audience: 'vault' }), 'swordfish');
});

test("the policies' token outlasts Vault's default max TTL, because OpenBao checks it at each renewal", async () => {
  await plane.request('POST', '/api/v1/namespaces/shop/pods', {
    metadata: { name: 'web' },
    spec: { serviceAccountName: 'web', containers: [{ name: 'app', image: 'app' }] },
  });
  for (const [pod, audience] of [
    [SERVED_WITH_LOGINS.role, ''],
    [SERVED_WITH_LOGINS.role, 'vault'],
    [KEEP_THEIR_ROLE.plain, ''],
    [KEEP_THEIR_ROLE.foundToken, 'bao'],
  ] as const) {
    const { spec } = await injected(policyWith({ login: { mount: 'kubernetes', audience } }), pod);
    const login = spec.volumes.find(({ name }: KubeObject) => name === 'kubernetes-vault-login');
    const jwt = await plane.serviceAccountToken('shop', 'web', {
      audiences: audience ? [audience] : [],
      expirationSeconds: login.projected.sources[0].serviceAccountToken.expirationSeconds,
      boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: 'web' },
    });
    const { exp, iat } = JSON.parse(Buffer.from(jwt.split('.')[1] ?? '', 'base64url').toString());
    assert.ok(exp - iat > 32 * 24 * 3_600, `${exp - iat} s for the audience "${audience}"`);
  }
});

test('a role that is for others says whom it does not allow', async () => {
  for (const [role, expected] of [
    [{ bound_service_account_names: 'api' }, /does not allow the service account web: add it/],
    [{ bound_service_account_namespaces: 'bank' }, /does not allow the namespace shop: add it/],
    [{ audience: 'vault' }, /does not accept the token's audience, https:\/\/kubernetes\.default/],
  ] as const) {
    assert.match(await resultOf(usual, role), expected);
  }
});

test('a TokenReview that fails ends the container with what to check', async () => {
  const withoutRights = { token_reviewer_jwt: await newAccount('reviewer') };
  const results = await Promise.all([
    resultOf(usual, {}, withoutRights),
    resultOf(forVault, { audience: 'vault' }, { token_reviewer_jwt: '' }),
  ]);
  for (const result of results) assert.match(result, /TokenReview fails.*system:auth-delegator/);
});

test('a sidecar logs in again with the token that the kubelet has written since', async () => {
  const mount = await mountWith({ token_ttl: '4s', token_max_ttl: '4s' });
  await using sidecar = start(mount, await newAccount('replaced'), { KEEP_RENEWING: 'true' });
  await until('it has its files', () => sidecar.says(/^the credential is written/));
  await plane.request('DELETE', '/api/v1/namespaces/shop/serviceaccounts/replaced');
  await until('its login is refused', () => sidecar.says(/^could not log in/), 60_000);
  await it.put('shop/db', { password: 'changed' });
  replaceFile(folder.file(mount), await newAccount('replaced'));
  await until('it has the new secret', () => sidecar.file('password') === 'changed', 60_000);
});
