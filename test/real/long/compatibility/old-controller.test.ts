import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { InitContainer } from '../../../support/init/init-container.ts';
import { logIn, unwrap } from '../../../support/installation/exchange.ts';
import { shared } from '../../../support/installation/shared.ts';
import { type OpenBao, startOpenBao } from '../../../support/real/openbao.ts';
import { type GoPush, goJson, mintAsGo, pushAsGo } from './go-push.ts';
import { type OldVault, setUpVault } from './old-vault.ts';
import { readAsSidekick } from './vault-sidekick.ts';

interface Vault extends OldVault {
  readonly bao: OpenBao;
}

const [plain, secure] = await Promise.all([startVault(false), startVault(true)]);

async function startVault(tls: boolean): Promise<Vault> {
  const bao = await shared(startOpenBao({ tls }));
  return { bao, ...(await setUpVault(bao)) };
}

/** Our init container, with the environment of the original's manifests. */
function listening({ roleId }: Vault, more: Readonly<Record<string, string>> = {}) {
  return InitContainer.listening({ environment: { VAULT_ROLE_ID: roleId, ...more } });
}

async function take(container: InitContainer, push: GoPush): Promise<void> {
  const answer = await pushAsGo(container.host, container.port, push);
  assert.match(answer, /^HTTP\/1\.1 200 OK\r\n/);
  assert.equal(await container.ended(), 0);
}

const JAN = '2026-01-02T03:04:05';
/** Printed by Go 1.26 from the original's struct. */
const RECORDED: readonly [push: GoPush, json: string][] = [
  [
    { token: 'hvs.x', creationTime: `${JAN}.120450000Z`, ttl: 60, vaultAddr: 'https://v/?a&<b>' },
    `{"token":"hvs.x","creationTime":"${JAN}.12045Z","ttl":60,"vaultAddr":"https://v/?a\\u0026\\u003cb\\u003e","vaultCAs":null}`,
  ],
  [
    {
      token: 's.y',
      creationTime: `${JAN}.5+02:00`,
      ttl: 90,
      vaultAddr: 'http://v',
      vaultCas: '\n-----BEGIN',
    },
    `{"token":"s.y","creationTime":"${JAN}.5+02:00","ttl":90,"vaultAddr":"http://v","vaultCAs":"Ci0tLS0tQkVHSU4="}`,
  ],
  [
    {
      token: 's.y',
      creationTime: `${JAN}.000000000Z`,
      ttl: 90,
      vaultAddr: 'http://v',
      vaultCas: '',
    },
    `{"token":"s.y","creationTime":"${JAN}Z","ttl":90,"vaultAddr":"http://v","vaultCAs":""}`,
  ],
];

test('the pushes of these tests are those of the Go program', () => {
  for (const [push, json] of RECORDED) assert.equal(goJson(push), json);
});

test('without CAs: the token is written to the file that vault-sidekick reads', async () => {
  await using container = await listening(plain);
  await take(container, await mintAsGo(plain.bao));
  const file = container.file('vault-token');
  assert.deepEqual(Object.keys(JSON.parse(file)), [
    'clientToken',
    'accessor',
    'leaseDuration',
    'renewable',
    'vaultAddr',
  ]);
  const { method, token = '', vaultUrl } = readAsSidekick(file);
  assert.deepEqual([method, vaultUrl], ['token', plain.bao.addr]);
  await plain.bao.requestAs(token, 'POST', 'auth/token/renew-self');
  assert.equal(statSync(join(container.credentials, 'vault-token')).mode & 0o777, 0o444);
  assert.deepEqual(container.files(), ['vault-token']);
});

test('with CAs, as the original collects them for vaultCABackends: they verify Vault, and are written', async () => {
  await using container = await listening(secure);
  const vaultCas = `\n${secure.rootCaPem}\n${secure.bao.caPem}`;
  await take(container, { ...(await mintAsGo(secure.bao)), vaultCas });
  assert.equal(readAsSidekick(container.file('vault-token')).vaultUrl, secure.bao.addr);
  assert.deepEqual(container.files(), ['ca.crt', 'vault-token']);
  assert.equal(container.file('ca.crt').trim(), vaultCas.trim());
});

test('with pins that old pushes do not contain: the token is written', async () => {
  const pins = { VAULT_ADDR: plain.bao.addr, VAULT_APPROLE: 'sample-app' };
  await using container = await listening(plain, pins);
  await take(container, {
    ...(await mintAsGo(plain.bao)),
    vaultAddr: 'http://vault.elsewhere:8200',
  });
  assert.equal(readAsSidekick(container.file('vault-token')).vaultUrl, plain.bao.addr);
});

test('RETRIEVE_TOKEN=FALSE and a time in another zone: the secret_id is written with each key', async () => {
  await using container = await listening(plain, { RETRIEVE_TOKEN: 'FALSE' });
  await take(container, {
    ...(await mintAsGo(plain.bao)),
    creationTime: '2026-11-23T22:00:00.5+01:00',
  });
  const file = JSON.parse(container.file('vault-secret-id'));
  assert.deepEqual(Object.keys(file), ['roleId', 'secretId', 'accessor', 'vaultAddr']);
  assert.deepEqual([file.roleId, file.vaultAddr], [plain.roleId, plain.bao.addr]);
  await logIn(plain.bao, file.roleId, file.secretId);
  const path = 'auth/approle/role/sample-app/secret-id-accessor/lookup';
  const gone = plain.bao.request('POST', path, { secret_id_accessor: file.accessor });
  await assert.rejects(gone, /answered 40[34]/, 'its one use was the login');
});

test('UNWRAP_SECRET=False and a time without a fraction: the wrapped secret_id is written with each key', async () => {
  const environment = { RETRIEVE_TOKEN: 'false', UNWRAP_SECRET: 'False' };
  await using container = await listening(plain, environment);
  const push = await mintAsGo(plain.bao);
  await take(container, { ...push, creationTime: '2026-11-23T21:00:00Z' });
  const file = JSON.parse(container.file('vault-wrapped-secret-id'));
  assert.deepEqual(Object.keys(file), ['roleId', 'wrappedSecretId', 'vaultAddr', 'ttl']);
  assert.deepEqual([file.wrappedSecretId, file.ttl], [push.token, 60]);
  await logIn(plain.bao, file.roleId, await unwrap(plain.bao, file.wrappedSecretId));
});
