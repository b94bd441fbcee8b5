import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { InitContainer } from '../../support/init/init-container.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { shared } from '../../support/installation/shared.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { answeringServer } from '../../support/servers/answering-server.ts';
import { until } from '../../support/until.ts';
import { jwtMountOn, tokenIssuer } from '../../support/vault/service-accounts.ts';

const rig = await shared(secretsVault());
const { vault } = rig;
const folder = new ScratchFolder('service-account');
const issuer = await jwtMountOn(vault, 'jwt/east');
const WEB = { namespace: 'shop', name: 'web' };
await rig.put('shop/db', { password: 'swordfish' });

const ROLE = {
  role_type: 'jwt',
  user_claim: 'sub',
  bound_audiences: 'kubernetes-vault',
  token_policies: 'shop',
};

async function jwtRole(settings: object = {}, mount = 'jwt/east'): Promise<string> {
  const role = randomUUID().slice(0, 8);
  await vault.request('POST', `auth/${mount}/role/${role}`, { ...ROLE, ...settings });
  return role;
}

function start(role: string, environment: object = {}, jwt = issuer.token(WEB)): InitContainer {
  return new InitContainer({
    environment: {
      VAULT_ROLE_ID: undefined,
      VAULT_ROLE: role,
      VAULT_ADDR: vault.addr,
      VAULT_LOGIN_MOUNT: 'jwt/east',
      VAULT_LOGIN_TOKEN_FILE: folder.write(randomUUID(), jwt),
      VAULT_SECRETS: 'password = secret/shop/db#password',
      ...environment,
    },
  });
}

/** The last line of a container that Vault refuses. */
async function refusal(role: string, environment: object = {}, jwt = issuer.token(WEB)) {
  await using container = start(role, environment, jwt);
  assert.equal(await container.ended(), 1);
  assert.ok(!container.printed.includes(jwt.split('.').at(-1) ?? ''));
  const message = container.log.at(-1)?.msg ?? '';
  assert.ok(message.length <= 200, `an Event would cut: ${message}`);
  return message;
}

test('a pod with VAULT_ROLE gets its secret without a push, opens no port, and leaves no token', async () => {
  const before = await rig.tokens();
  await using taken = createServer();
  await once(taken.listen(0, '127.0.0.1'), 'listening');
  const LISTEN_PORT = String((taken.address() as { port: number }).port);
  await using container = start(await jwtRole(), { LISTEN_ADDRESS: '127.0.0.1', LISTEN_PORT });
  assert.equal(await container.ended(), 0);
  assert.equal(container.file('password'), 'swordfish');
  assert.equal(await rig.tokens(), before);
});

test('a pod that asks for no secrets gets the token', async () => {
  await using container = start(await jwtRole(), { VAULT_SECRETS: undefined });
  assert.equal(await container.ended(), 0);
  const { clientToken } = JSON.parse(container.file('vault-token'));
  await vault.requestAs(clientToken, 'GET', 'secret/data/shop/db');
});

test("a Job's sidecar goes on with the token of its init container, and revokes it", async () => {
  const [state, volume] = [new ScratchFolder('state'), new ScratchFolder('volume')];
  const job = { STATE_PATH: state.path, CREDENTIALS_PATH: volume.path, SECRETS_REFRESH: '1s' };
  const [role, before] = [await jwtRole(), await rig.tokens()];
  await using first = start(role, job);
  assert.equal(await first.ended(), 0);
  await using sidecar = start(role, { ...job, KEEP_RENEWING: 'true' });
  await until('it has its files', () => sidecar.says(/^the credential is written/));
  assert.ok(sidecar.says(/continues with the token and leases of the init container/));
  assert.equal(await rig.tokens(), before + 1);
  sidecar.signal('SIGTERM');
  assert.deepEqual([await sidecar.ended(), await rig.tokens()], [0, before]);
});

test('each refusal of a JWT mount gets its own explanation', async () => {
  const role = await jwtRole();
  const withToken = (jwt: string) => refusal(role, {}, jwt);
  assert.match(await refusal('nobody'), /^auth\/jwt\/east has no role nobody: create it/);
  assert.match(await withToken(tokenIssuer().token(WEB)), /the cluster has rotated its keys/);
  assert.match(await withToken(issuer.token({ ...WEB, audience: 'api' })), /audience, api: give/);
  assert.match(await withToken(issuer.token({ ...WEB, expiresInSeconds: -900 })), /has expired/);
  assert.match(await refusal(role, { VAULT_LOGIN_MOUNT: 'west' }), /^auth\/west is not enabled/);
  assert.match(await refusal(role, { VAULT_LOGIN_MOUNT: 'approle' }), /neither a Kubernetes nor/);
  for (const [settings, expected] of [
    [{ bound_subject: 'x' }, /does not allow system:serviceaccount:shop:web: .*bound_subject$/],
    [
      { bound_claims: { '/kubernetes.io/namespace': 'x' } },
      /namespace shop: add it to its bound_claims, or/,
    ],
    [{ bound_claims: { sub: 'x' } }, /shop:web: check its bound_claims$/],
    [{ bound_audiences: '', bound_claims: { sub: 'x' } }, /audience, kubernetes-vault: give/],
    [{ role_type: 'oidc', allowed_redirect_uris: 'http://localhost' }, /set role_type=jwt$/],
    [{ user_claim: 'email' }, /^auth\/jwt\/east refuses the login: claim "email" not found/],
  ] as const) {
    assert.match(await refusal(await jwtRole(settings)), expected);
  }
});

test('a mount that is not configured ends the container, though Vault answers 500', async () => {
  await vault.request('POST', 'sys/auth/kubernetes', { type: 'kubernetes' });
  const anyone = { bound_service_account_names: 'web', bound_service_account_namespaces: '*' };
  await vault.request('POST', 'auth/kubernetes/role/web', anyone);
  assert.match(await refusal('web', { VAULT_LOGIN_MOUNT: undefined }), /but not configured/);
});

test("the login is repeated while Vault cannot fetch the cluster's keys", async () => {
  const rotated = tokenIssuer();
  let reaction = { status: 200, body: JSON.stringify({ keys: [issuer.publicJwk] }) };
  await using cluster = await answeringServer(() => reaction);
  await vault.request('POST', 'sys/auth/published', { type: 'jwt' });
  const config = { jwks_url: cluster.origin, jwt_supported_algs: ['ES256'] };
  await vault.request('POST', 'auth/published/config', config);
  const role = await jwtRole({}, 'published');
  const environment = { VAULT_LOGIN_MOUNT: 'published' };
  assert.match(await refusal(role, environment, rotated.token(WEB)), /has rotated its keys/);

  reaction = { status: 503, body: '' };
  await using container = start(role, environment, rotated.token(WEB));
  await until('it retries', () => container.says(/^could not log in: retrying/));
  reaction = { status: 200, body: JSON.stringify({ keys: [rotated.publicJwk] }) };
  assert.equal(await container.ended(), 0);
});

test('the login can be in a Vault namespace, or in the parent of the one that has the secret', async (t) => {
  if (!(await vault.hasNamespaces())) return t.skip('this Vault has no namespaces');
  const policy = (path: string) => ({ policy: `path "${path}" { capabilities = ["read"] }` });
  await vault.request('POST', 'sys/namespaces/team');
  await vault.request('POST', 'team/sys/mounts/kv', { type: 'kv' });
  await vault.request('POST', 'team/kv/db', { password: 'of the team' });
  await vault.request('POST', 'team/sys/policies/acl/shop', policy('kv/db'));
  await vault.request('POST', 'sys/policies/acl/team', policy('team/kv/db'));
  await vault.request('POST', 'team/sys/auth/jwt', { type: 'jwt' });
  const keys = { jwt_validation_pubkeys: [issuer.publicKeyPem] };
  await vault.request('POST', 'team/auth/jwt/config', keys);
  await vault.request('POST', 'team/auth/jwt/role/web', ROLE);

  const inTeam = { VAULT_NAMESPACE: 'team', VAULT_LOGIN_MOUNT: 'jwt' };
  await using inside = start('web', { ...inTeam, VAULT_SECRETS: 'a = kv/db#password' });
  const role = await jwtRole({ token_policies: 'team' });
  await using above = start(role, { VAULT_SECRETS: 'a = team/kv/db#password' });
  for (const container of [inside, above]) {
    assert.deepEqual([await container.ended(), container.file('a')], [0, 'of the team']);
  }
});

for (const [what, settings] of [
  ['service tokens', {}],
  ['batch tokens', { token_type: 'batch' }],
  ['tokens that may not renew themselves', { token_no_default_policy: true }],
] as const) {
  test(`a sidecar outlives several ${what}, and keeps its certificate`, async () => {
    const role = await jwtRole({ ...settings, token_ttl: '4s', token_max_ttl: '4s' });
    await using sidecar = start(role, {
      KEEP_RENEWING: 'true',
      WRITE_TOKEN: 'true',
      VAULT_SECRETS: 'tls.crt = pki/issue/web#certificate common_name=a.test',
    });
    await until('it has its files', () => sidecar.says(/^the credential is written/));
    const certificate = sidecar.file('tls.crt');
    const logins = () => sidecar.log.filter(({ msg }) => msg.startsWith('logged in again')).length;
    await until('it has logged in twice more', () => logins() >= 2, 30_000);
    const { clientToken } = JSON.parse(sidecar.file('vault-token'));
    await vault.requestAs(clientToken, 'GET', 'secret/data/shop/db');
    assert.equal(sidecar.file('tls.crt'), certificate);
  });
}

test('a sidecar whose role has got another policy logs in again without advice, and revokes its old token', async () => {
  const policy = 'path "secret/data/swapped" { capabilities = ["read"] }';
  for (const name of ['old', 'new'])
    await vault.request('PUT', `sys/policies/acl/${name}`, { policy });
  await rig.put('swapped', { key: 'one' });
  const role = await jwtRole({ token_policies: 'old' });
  await using container = start(role, {
    VAULT_SECRETS: 'key = secret/swapped#key',
    KEEP_RENEWING: 'true',
    SECRETS_REFRESH: '1s',
    WRITE_TOKEN: 'false',
  });
  const written = () => container.log.find(({ msg }) => msg === 'the credential is written');
  const accessor = (await until('the sidecar runs', written))['tokenAccessor'];

  await vault.request('POST', `auth/jwt/east/role/${role}`, { ...ROLE, token_policies: 'new' });
  await vault.request('DELETE', 'sys/policies/acl/old');
  await rig.put('swapped', { key: 'two' });
  await until('the file has the new value', () => container.file('key') === 'two');
  await until('the old token is revoked', () => container.says(/^revoked the token/));
  await assert.rejects(vault.request('POST', 'auth/token/lookup-accessor', { accessor }), {
    answer: /invalid accessor/,
  });
  assert.doesNotMatch(container.printed, /advice/);
});
