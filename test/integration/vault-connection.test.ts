import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Controller } from '../support/installation/controller.ts';
import { initProcess } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { shared } from '../support/installation/shared.ts';
import { messageFor } from '../support/messages.ts';
import { createTestCa } from '../support/real/test-ca.ts';
import { webProxyTo } from '../support/servers/web-proxy.ts';
import { until } from '../support/until.ts';

/** Only the proxy knows this name. The certificate is for `*.vault`. */
const HOST = 'vault.vault.';
const ADDRESS = `https://${HOST}:8200`;

const home = await sharedInstallation({ tls: true });
const proxy = await shared(webProxyTo(home.servers.vault.strict.addr));
// Node itself uses these variables only on request.
const variables = { HTTPS_PROXY: `http://me:password@${proxy.host}`, NODE_USE_ENV_PROXY: '1' };
let controller: Controller;

test('behind a proxy, and with client certificates for Vault, the controller and the init container work', async () => {
  const { caFile, strict } = home.servers.vault;
  const { clientCert, clientKey } = strict;
  controller = await home.controller(
    { vault: { addr: ADDRESS, tls: { caCert: caFile, clientCert, clientKey } } },
    { environment: variables },
  );
  const [notice, another] = controller.said({ msg: /proxy/ });
  assert.equal(
    notice?.msg,
    `Vault is reached through the proxy http://${proxy.host} (HTTPS_PROXY); to reach it directly, add ${HOST} to NO_PROXY`,
  );
  assert.equal(another, undefined);

  const asked = proxy.asked.length;
  const environment = {
    ...variables,
    VAULT_ADDR: ADDRESS,
    VAULT_CLIENT_CERT: clientCert,
    VAULT_CLIENT_KEY: clientKey,
  };
  const pod = await home.servedPod({ image: initProcess, environment });
  await home.lookedUp(pod.token().clientToken);
  assert.ok(proxy.asked.length > asked, 'the init container went past the proxy');
  const own = home.printed.all();
  const printed = [...own].map(([, text]) => text).join('\n');
  assert.equal(printed.match(/Vault is reached through the proxy/g)?.length, 2);
  assert.doesNotMatch(printed, /password/);
  // The proxy got no requests for pods or the API server.
  assert.deepEqual([...new Set(proxy.asked)], [`CONNECT ${HOST}:8200`]);
});

test('an init container that cannot verify Vault reports that when it gives up, and so does the Event', async () => {
  const { caPem } = await createTestCa('another');
  const VAULT_CACERT = home.write('another.crt', caPem);
  // The push must come within this time, also on a busy machine.
  const environment = { VAULT_CACERT, TIMEOUT: '8s' };
  const pod = await home.pod({ image: initProcess, environment });
  const why = /the certificate of https:\S+ was not issued by a CA that is trusted here; check/;

  const query = new URLSearchParams({ fieldSelector: `involvedObject.uid=${pod.uid}` });
  type Events = { items: readonly { message: string }[] };
  const events = `/api/v1/namespaces/shop/events?${query.toString()}`;
  const event = await until('there is an Event', async () => {
    const { items } = await home.servers.plane.request<Events>('GET', events);
    return items.find(({ message }) => why.test(message));
  });
  assert.match(event.message, messageFor('VaultSecretFailed', 'bad certificate'));
  await until('it has given up', () => {
    const lines = pod.printed.split('\n') ?? [];
    return lines.some(
      (line) => /"level":"error".*no credential after 8s/.test(line) && why.test(line),
    );
  });
});

test('the controller accepts a certificate for vault.tls.serverName at an address with another name', async () => {
  const { caFile, strict } = home.servers.vault;
  const { clientCert, clientKey } = strict;
  const tls = { caCert: caFile, clientCert, clientKey, serverName: 'vault.vault' };
  // The two controllers would use the same ports.
  await controller.stop();
  const other = await home.controller(
    { vault: { addr: 'https://service.example:8200', tls } },
    { environment: variables },
  );
  await other.says({ msg: /^the controller's token is valid/ });
  assert.ok(proxy.asked.includes('CONNECT service.example:8200'));
});
