import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { InitContainer } from '../../support/init/init-container.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { injected, policyWith, prepareInitContainer } from '../../support/inject/inject.ts';
import { rolePod } from '../../support/inject/role-pods.ts';
import { shared } from '../../support/installation/shared.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { until } from '../../support/until.ts';
import { jwtMountOn } from '../../support/vault/service-accounts.ts';

const rig = await shared(secretsVault());
const folder = new ScratchFolder('keep-role');
const issuer = await jwtMountOn(rig.vault, 'jwt/east');
await rig.vault.request('POST', 'auth/jwt/east/role/legacy', {
  role_type: 'jwt',
  user_claim: 'sub',
  bound_audiences: 'kubernetes-vault',
  token_policies: 'shop',
});
await rig.put('shop/db', { password: 'swordfish' });

// Neither the address nor the mount of the chart would work.
const policy = policyWith({
  env: { VAULT_ADDR: 'https://vault.invalid' },
  login: { mount: 'none' },
});

async function start(annotations: Record<string, string>): Promise<InitContainer> {
  const pod = rolePod({
    service: `${rig.vault.addr}/`,
    'auth-path': 'auth/jwt/east/',
    ...annotations,
  });
  const environment = prepareInitContainer(await injected(policy, pod), folder.file(randomUUID()));
  const token = folder.write(randomUUID(), issuer.token({ namespace: 'shop' }));
  return new InitContainer({
    environment: { ...environment, VAULT_ROLE_ID: undefined, VAULT_LOGIN_TOKEN_FILE: token },
  });
}

test('an app of the injector logs in at the address and mount that it names', async () => {
  await using container = await start({ 'agent-pre-populate-only': 'true' });
  assert.equal(await container.ended(), 0);
  assert.match(container.file('db') ?? '', /password:swordfish/);
});

test('a sidecar that cannot write its files leaves no token, although it would leave one at its end', async () => {
  const tokens = await rig.tokens();
  await using container = await start({
    'agent-inject-template-db': '{{ with secret "secret/shop/db" }}{{ .Data.missing }}{{ end }}',
  });
  assert.equal(await container.ended(), 1);
  assert.ok(container.says(/there is no field missing/));
  assert.equal(await rig.tokens(), tokens);
});

test('a secret of KV version 1 is read again within its ttl', async () => {
  await rig.vault.request('POST', 'old/shop/brief', { key: 'first', ttl: '1s' });
  await using sidecar = await start({ 'agent-inject-secret-db': 'old/shop/brief' });
  await until('it has its files', () => sidecar.says(/^the credential is written/));
  await rig.vault.request('POST', 'old/shop/brief', { key: 'second', ttl: '1s' });
  await until('it has the new secret', () => sidecar.file('db').includes('second'));
});

test('a deleted file is back after the next refresh', async () => {
  await using sidecar = await start({ 'template-static-secret-render-interval': '1s' });
  await until('it has its files', () => sidecar.says(/^the credential is written/));
  const path = join(sidecar.credentials, 'db');
  rmSync(path);
  await until('the file is back', () => existsSync(path));
});
