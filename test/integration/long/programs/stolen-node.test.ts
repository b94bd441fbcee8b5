/** The manual's commands for a stolen node or a leaked credential, in a Vault that the real script has set up for two clusters. */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { commandsIn, sectionOf } from '../../../support/docs/markdown.ts';
import { shared } from '../../../support/installation/shared.ts';
import { AdminClient, isRefused } from '../../../support/real/admin-client.ts';
import { startOpenBao } from '../../../support/real/openbao.ts';
import { Administrator, kvOn, planFor } from '../../../support/setup.ts';
import { until } from '../../../support/until.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';

interface Answer {
  readonly data: Record<string, string>;
  readonly auth: { readonly client_token: string };
  readonly lease_id: string;
}

const PAGE = readFileSync(
  join(import.meta.dirname, '../../../../docs/how-to/leaked-secret.md'),
  'utf8',
);
const PODS = ['prod/shop', 'prod/shop.ledger', 'prod/shop-eu', 'prod/myshop', 'staging/shop'];

const vault = await shared(startOpenBao());
const client = new AdminClient(`${vault.addr}/v1/`, {});
const administrator = new Administrator(vault);
const issuer = tokenIssuer();
await kvOn(vault);
for (const cluster of ['prod', 'staging']) {
  await new Administrator(vault).setsUp({
    ...planFor(vault, issuer, cluster),
    shareFoldersWith: ['prod'],
  });
}
// Certificates with leases stand in for database users, which would need a database.
await administrator.types(`vault secrets enable pki
  vault write pki/root/generate/internal common_name=test key_type=ec ttl=2h
  echo 'path "pki/issue/*" { capabilities = ["update"] }' | vault policy write issue -`);

function follow(heading: string): Promise<string> {
  const commands = commandsIn(sectionOf(PAGE, heading));
  return administrator.types(commands.replace('database/creds/shop.web', 'pki/issue/shop'));
}

const isRevoked = (token: string) =>
  isRefused(vault.requestAs(token, 'GET', 'auth/token/lookup-self'), 403);

/** Logs in as a pod, and takes a lease at a path that is named after its role. */
async function startPod(name: string): Promise<{ token: string; lease: string }> {
  const [cluster, role] = name.split('/');
  const path = `auth/${cluster}-pods/role/${role}`;
  await vault.request('POST', path, { token_policies: 'issue', token_period: '24h' });
  const { role_id } = (await vault.request<Answer>('GET', `${path}/role-id`)).data;
  const metadata = JSON.stringify({ kv_uid: 'a-uid' });
  const { secret_id } = (await vault.request<Answer>('POST', `${path}/secret-id`, { metadata }))
    .data;
  const login = { role_id, secret_id };
  const { auth } = await client.request<Answer>('POST', `auth/${cluster}-pods/login`, login);
  const settings = { allow_any_name: true, generate_lease: true, key_type: 'ec', ttl: '1h' };
  await vault.request('POST', `pki/roles/${role}`, settings);
  const headers = { 'x-vault-token': auth.client_token };
  const body = { common_name: 'app' };
  const issued = await client.request<Answer>('POST', `pki/issue/${role}`, body, headers);
  return { token: auth.client_token, lease: issued.lease_id };
}

function controllersJwt(): string {
  const account = { namespace: 'kubernetes-vault', name: 'kubernetes-vault' };
  return issuer.token({ ...account, audience: 'kubernetes-vault-controllers' });
}

async function startController(cluster: string, jwt = controllersJwt()): Promise<string> {
  const path = `auth/${cluster}-accounts/login`;
  return (await client.request<Answer>('POST', path, { role: 'controllers', jwt })).auth
    .client_token;
}

/** Gives everyone a token and each pod a lease. Returns the function that lists which of them are gone. */
async function startAll(): Promise<() => Promise<string[]>> {
  const isGone = new Map<string, () => Promise<boolean>>();
  const addToken = (name: string, token: string) =>
    isGone.set(`token ${name}`, () => isRevoked(token));
  for (const name of PODS) {
    const { token, lease: lease_id } = await startPod(name);
    addToken(name, token);
    isGone.set(`lease ${name}`, () =>
      isRefused(vault.request('POST', 'sys/leases/lookup', { lease_id }), 400),
    );
  }
  for (const cluster of ['prod', 'staging']) {
    addToken(`${cluster}/controller`, await startController(cluster));
  }
  return async () => {
    const gone: string[] = [];
    for (const [name, lookUp] of isGone) if (await lookUp()) gone.push(name);
    return gone;
  };
}

const withLeases = (pods: readonly string[]) =>
  pods.flatMap((it) => [`token ${it}`, `lease ${it}`]);

for (const [heading, expected] of Object.entries({
  "Revoke a namespace's tokens": withLeases(['prod/shop', 'prod/shop.ledger']),
  "Revoke all pods' tokens": withLeases(PODS.filter((name) => name.startsWith('prod/'))),
  'If the controllers use their service account': ['token prod/controller'],
  'Revoke only leases': ['lease prod/shop', 'lease staging/shop'],
})) {
  test(`"${heading}" ends what the page says, and nothing else`, async () => {
    const gone = await startAll();
    await follow(heading);
    // Vault revokes a token's leases in the background.
    await until('enough has ended', async () => (await gone()).length >= expected.length);
    assert.deepEqual(await gone(), expected);
  });
}

test('a service account token outlasts the revocation, which is why the page repeats it', async () => {
  const jwt = controllersJwt();
  const first = await startController('prod', jwt);
  await follow('If the controllers use their service account');
  assert.ok(await isRevoked(first));
  assert.ok(!(await isRevoked(await startController('prod', jwt))));
});

/** Follows a section that replaces a Secret, and returns its new value. There is no cluster, so kubectl is a stand-in. */
async function storedBy(heading: string, secret: string, key: string): Promise<string> {
  const standIn = `#!/bin/sh
    case "$*" in
      '-n kubernetes-vault delete secret ${secret}') rm ${secret} ;;
      '-n kubernetes-vault create secret generic ${secret} --from-file=${key}=/dev/stdin') set -C; cat > ${secret} ;;
      *) exit 1 ;;
    esac`;
  chmodSync(administrator.folder.write('bin/kubectl', standIn), 0o755);
  const file = administrator.folder.write(secret, 'leaked');
  await follow(heading);
  return readFileSync(file, 'utf8');
}

test('the controllers’ AppRole loses its secret_ids and tokens, and the new secret_id works', async () => {
  const role = 'auth/approle/role/kubernetes-vault';
  await administrator.types(`vault auth enable approle; vault write ${role} token_period=1h`);
  const { role_id } = (await vault.request<Answer>('GET', `${role}/role-id`)).data;
  const create = async () =>
    (await vault.request<Answer>('POST', `${role}/secret-id`, {})).data['secret_id'];
  const logIn = (secret_id: string | undefined) =>
    client.request<Answer>('POST', 'auth/approle/login', { role_id, secret_id });
  const leaked = [await create(), await create()];
  const { auth } = await logIn(leaked[0]);
  const pod = await startPod('prod/shop');

  const stored = await storedBy(
    'If the controllers use an AppRole',
    'kubernetes-vault-approle',
    'secret-id',
  );

  await logIn(stored);
  for (const secretId of leaked) await assert.rejects(logIn(secretId), { status: 400 });
  assert.ok(await isRevoked(auth.client_token));
  assert.ok(!(await isRevoked(pod.token)));
});

test('the controllers’ stored token is replaced, and a role with a longer name keeps its token', async () => {
  const tokenOf = (role: string) =>
    administrator.types(`vault write auth/token/roles/${role} allowed_policies=issue orphan=true period=24h > /dev/null
      vault token create -role=${role} -field=token`);
  const [leaked, other] = [await tokenOf('kubernetes-vault'), await tokenOf('kubernetes-vault-eu')];

  const stored = await storedBy(
    'If the controllers use a stored token',
    'kubernetes-vault-token',
    'token',
  );

  assert.deepEqual(await Promise.all([leaked, other, stored].map(isRevoked)), [true, false, false]);
});
