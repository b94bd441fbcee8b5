/** The manual's commands for a stolen node, in a Vault that the real script has set up for two clusters. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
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

const PAGES = ['how-to/stolen-node.md', 'reference/revocation.md']
  .map((page) => readFileSync(join(import.meta.dirname, '../../../../docs', page), 'utf8'))
  .join('\n');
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
  const commands = commandsIn(sectionOf(PAGES, heading));
  return administrator.types(commands.replace('database/creds/', 'pki/issue/'));
}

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

async function startController(cluster: string): Promise<string> {
  const account = { namespace: 'kubernetes-vault', name: 'kubernetes-vault' };
  const jwt = issuer.token({ ...account, audience: 'kubernetes-vault-controllers' });
  const path = `auth/${cluster}-accounts/login`;
  return (await client.request<Answer>('POST', path, { role: 'controllers', jwt })).auth
    .client_token;
}

/** Gives everyone a token and each pod a lease. Returns the function that lists which of them are gone. */
async function startAll(): Promise<() => Promise<string[]>> {
  const isGone = new Map<string, () => Promise<boolean>>();
  const addToken = (name: string, token: string) =>
    isGone.set(`token ${name}`, () =>
      isRefused(vault.requestAs(token, 'GET', 'auth/token/lookup-self'), 403),
    );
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
  "Revoke the controllers' tokens": ['token prod/controller'],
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
