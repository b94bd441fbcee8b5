import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { appRoleOn } from '../../support/init/app-role.ts';
import { InitContainer } from '../../support/init/init-container.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { createTestCa } from '../../support/real/test-ca.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { webProxyTo } from '../../support/servers/web-proxy.ts';
import { until } from '../../support/until.ts';

const vault = await shared(startOpenBao());
const approle = await appRoleOn(vault, { roles: ['web'], tokenTtl: '8s' });

/** Vault behind a certificate for `name`, from a CA of its own. */
async function vaultAs(name: string, port = 0) {
  const ca = await createTestCa();
  const { certPem: cert, keyPem: key } = await ca.issue('vault', [name]);
  const front = await faultyProxy(vault.addr, undefined, { port, tls: { cert, key } });
  return { ...front, caPem: ca.caPem };
}

async function pushedTo(variables: Record<string, string>): Promise<InitContainer> {
  const environment = { VAULT_ROLE_ID: approle.roleId('web'), ...variables };
  const container = await InitContainer.listening({ environment });
  await container.push(await approle.push('web'));
  return container;
}

for (const name of ['vault.corp.test', '127.0.0.9']) {
  test(`Vault is reached by VAULT_PROXY_ADDR, and verified as ${name} by VAULT_CACERT_BYTES`, async () => {
    await using front = await vaultAs(name);
    await using proxy = await webProxyTo(front.url);
    await using container = await pushedTo({
      VAULT_ADDR: front.url,
      VAULT_TLS_SERVER_NAME: name,
      VAULT_CACERT_BYTES: front.caPem,
      VAULT_PROXY_ADDR: `http://${proxy.host}`,
    });
    assert.equal(await container.ended(), 0);
    assert.equal(proxy.asked[0], `CONNECT 127.0.0.1:${front.port}`);
    assert.doesNotMatch(container.printed, /warn/i);
  });
}

test('a sidecar keeps its CA while VAULT_CACERT is damaged, then follows the new one and gives it to the app', async () => {
  const folder = new ScratchFolder('ca');
  const file = folder.file('ca.crt');
  await using first = await vaultAs('127.0.0.1');
  writeFileSync(file, first.caPem);
  await using sidecar = await pushedTo({
    VAULT_ADDR: first.url,
    VAULT_CACERT: file,
    KEEP_RENEWING: 'true',
  });

  writeFileSync(file, '');
  await until('it renews with the old CA', () =>
    /the previous CAs stay in use.*renewed the token/s.test(sidecar.printed),
  );

  await first.stop();
  await using second = await vaultAs('127.0.0.1', first.port);
  writeFileSync(file, second.caPem);
  await until('it renews with the new CA', () =>
    /VAULT_CACERT has changed.*renewed the token/s.test(sidecar.printed),
  );
  assert.equal(sidecar.file('ca.crt').trim(), second.caPem.trim());
});
