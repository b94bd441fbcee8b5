import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Status } from '../../src/controller/status/status.ts';
import { freePorts } from '../support/installation/config.ts';
import { idle, initProcess } from '../support/installation/image.ts';
import { sharedInstallation } from '../support/installation/installation.ts';
import { leaks } from '../support/installation/secrets.ts';
import { pageOf, statusCommand } from '../support/installation/status.ts';
import { messageFor } from '../support/messages.ts';
import { freePort } from '../support/real/process/free-port.ts';
import { call } from '../support/servers/http-client.ts';
import { until, within } from '../support/until.ts';

const home = await sharedInstallation({ proxied: true, roles: ['web', 'brief'] });
const port = await freePort();
const url = `http://127.0.0.1:${port}`;
await home.controller({ status: { port } }, { environment: { HOSTNAME: 'kv-0' } });

const get = (path: string, headers = {}) => call({ url, headers }, 'GET', path);

async function run(args: string[], variables = {}) {
  const program = statusCommand(args, variables);
  return { code: await within('status ends', program.ended), printed: program.printed };
}

test('the command shows what waits, what expires and what was delivered, and no secret', async () => {
  const { vault, vaultProxy } = home.servers;
  const policy = 'path "auth/token/create" { capabilities = ["update"] }';
  await vault.request('PUT', 'sys/policies/acl/creates', { policy });
  await vault.request('POST', 'auth/approle/role/web', { token_policies: 'default,creates' });
  await vault.request('POST', 'auth/approle/role/brief', { token_period: '2s' });
  vaultProxy.insteadOf(({ url }) =>
    /renew-self/.test(url) ? { status: 503, body: '' } : undefined,
  );
  await home.pod({ name: 'stranger', role: 'admin', image: idle });
  const environment = { VAULT_SECRETS: 'child.json = auth/token/create ttl=10m' };
  const once = await home.servedPod({ name: 'once', environment });
  const reported = JSON.stringify(once.builder.build().status);
  const status = JSON.parse(reported.replace(/secret-ttl=\d+/, 'secret-ttl=0'));
  const path = '/api/v1/namespaces/shop/pods/once/status';
  await home.servers.plane.request('PATCH', path, { status }, 'application/merge-patch+json');
  const sidecar = await home.pod({
    name: 'sidecar',
    role: 'brief',
    image: initProcess,
    environment: { KEEP_RENEWING: 'true' },
    but: (pod) => pod.nativeSidecar(),
  });
  await until('its token expires', () => sidecar.printed.includes('has expired'));
  await sidecar.report((pod) => pod.sidecarStarted().running());
  await until('the leader has asked', async () =>
    /token-renewal/.test((await get('/status.json')).text),
  );

  const { code, printed } = await run(['--url', url]);
  assert.equal(code, 0);
  for (const expected of [
    /^✗ 1 pod is stuck/,
    /"admin".*\n +→ .*authorization\.rules.*\n +shop\/stranger, role admin, waiting for \d/,
    /child\.json: a secret expired at .*\n.*vault-renew.*\n +shop\/once, role web, expired/,
    messageFor(
      'VaultSecretStale',
      'token-renewal-failing',
      /\n.*\n +shop\/sidecar, role brief, expired/,
    ),
    /✓ kv-0 {2}leader\n +Vault token: .* left/,
    /over 2 deliveries/,
    /shop, role admin: 1 failure/,
  ]) {
    assert.match(printed, expected);
  }
  const json = (await get('/status.json')).text;
  assert.deepEqual(leaks(home.secrets(), new Map([['status', json]])), []);
});

test('--watch prints a line of JSON each time, with only the pods of the filter', async () => {
  const program = statusCommand(['--url', url, '--watch', '-o', 'json', '--filter', 'pod:late']);
  const latest = (): Status => JSON.parse(program.printed.split('\n').at(-2) ?? '');
  assert.deepEqual((await until('the first line', latest)).deliveries, []);
  await home.pod({ name: 'late' });
  await until('the delivery is shown', () => latest().deliveries[0]?.name === 'late');
  assert.equal(latest().waiting.count, 0);
  program.signal('SIGINT');
  assert.equal(await within('it ends', program.ended), 0);
});

test('a pod that gets its missing secret is shown with its secrets, and its failure as resolved', async () => {
  const { vault } = home.servers;
  await vault.request('POST', 'sys/mounts/late', { type: 'kv' });
  await vault.request('PUT', 'sys/policies/acl/late', {
    policy: 'path "late/*" { capabilities = ["read"] }',
  });
  await vault.request('POST', 'auth/approle/role/web', { token_policies: 'default,late' });
  const pod = await home.pod({
    name: 'patient',
    image: initProcess,
    environment: {
      KEEP_RENEWING: 'true',
      WAIT_FOR_SECRETS: 'true',
      VAULT_SECRETS: 'key = late/db#key',
    },
    but: (builder) => builder.nativeSidecar().waitingForSecrets(),
  });
  const shown = (expected: RegExp) =>
    until(
      `status says ${expected.source}`,
      async () => {
        const { printed } = await run(['--url', url, '--filter', 'pod:shop/patient']);
        return expected.test(printed) && printed;
      },
      60_000,
    );
  assert.doesNotMatch(await shown(/: \d failure/), /resolved|has its secrets/);
  await vault.request('POST', 'late/db', { key: 'here' });
  await until('it has the secret', () => existsSync(`${pod.folder}/key`), 60_000);
  await pod.report((builder) => builder.sidecarStarted().running());
  const printed = await shown(/✓ shop\/patient has its secrets/);
  assert.match(
    printed,
    /^✓ No matching pod is stuck\n✓ Vault is reachable, and the leader is kv-0/,
  );
  assert.match(printed, /delivered after a failure: shop\/patient/);
  assert.match(printed, /✓ shop, role web: .*, resolved: the pod has started/);
});

test('the page is served only on 127.0.0.1, and only under the names of that address', async () => {
  await assert.rejects(
    call({ url: `http://127.0.0.2:${port}`, headers: {} }, 'GET', '/'),
    /REFUSED/,
  );
  const hosts = {
    'localhost:1234': 200,
    '[::1]:1234': 200,
    'a.example': 403,
    'localhost.a.example': 403,
  };
  for (const [host, expected] of Object.entries(hosts)) {
    assert.equal((await get('/status.json', { host })).status, expected, host);
  }
});

test('a controller does not start if the status.port that it was given is in use', async () => {
  const ports = await freePorts();
  const second = await home.startController({ ports, status: { port } });
  await until('it says why', () => /fatal.*is in use: set status.port/.test(second.printed));
});

/** A kubectl whose user may list only `shop` and the controllers' namespace, and whose port-forwards lead to the controller. */
function kubectlWith(...releases: string[]) {
  const folder = home.file(`kubectl-${releases.join('-')}`);
  const items = releases.map((release) => ({
    metadata: { namespace: 'kv', name: 'kv-0', labels: { 'app.kubernetes.io/instance': release } },
  }));
  const script = `#!/bin/sh
    case "$*" in
      *=app=typo*) echo '{"items":[]}' ;;
      *--all-namespaces*) echo 'Error from server (Forbidden)' >&2; exit 1 ;;
      get*--namespace=shop*) echo '{"items":[]}' ;;
      get*--namespace=billing*) echo 'Error from server (Forbidden)' >&2; exit 1 ;;
      *--selector=app=*) echo '${JSON.stringify({ items: releases.includes('alias') ? [] : items })}' ;;
      get*) echo '${JSON.stringify({ items })}' ;;
      *' :1') echo 'error: connection refused' >&2; exit 1 ;;
      *) echo $$ "$@" >${folder}/forward; echo 'Forwarding from 127.0.0.1:${port} -> 9180'; exec /bin/cat ;;
    esac`;
  mkdirSync(folder);
  writeFileSync(`${folder}/kubectl`, script, { mode: 0o755 });
  return { PATH: folder };
}

test('--web opens the browser, and replaces a port-forward that has ended', async () => {
  const { PATH } = kubectlWith('a');
  writeFileSync(`${PATH}/browser`, `#!/bin/sh\n: >${PATH}/opened`, { mode: 0o755 });
  const program = statusCommand(['--web', '--context', 'prod'], { PATH, BROWSER: 'browser' });
  const page = await pageOf(program);
  const forward = () => readFileSync(`${PATH}/forward`, 'utf8');
  const first = forward();
  assert.match(first, /port-forward --context=prod --namespace=kv .*pod\/kv-0 :9180/);
  await until('the browser opens', () => existsSync(`${PATH}/opened`));
  process.kill(Number.parseInt(first, 10));
  await until(
    'there is another',
    async () => (await fetch(`${page}status.json`)).ok && forward() !== first,
  );
  program.signal('SIGTERM');
});

test('the command finds controllers whose label `app` has been changed', async () => {
  const { code, printed } = await run([], kubectlWith('alias'));
  assert.equal(code, 0, printed);
});

test("-n shows a team's pods, and all pods if it names the controllers' namespace", async () => {
  const kubectl = kubectlWith('teams');
  const stuckWith = async (...args: string[]) => {
    const { code, printed } = await run([...args, '-o', 'json'], kubectl);
    assert.equal(code, 0, printed);
    return (JSON.parse(printed) as Status).waiting.count;
  };
  assert.equal(await stuckWith('-n', 'shop'), 1);
  assert.equal(await stuckWith('-n', 'shop', '--filter', 'role:web'), 0);
  assert.equal(await stuckWith('-n', 'billing'), 0);
  assert.equal(await stuckWith('-n', 'kv'), 1);
  assert.match(
    (await run(['-n', 'shop'], kubectlWith('c', 'd'))).printed,
    /choose one with.*add --filter namespace:shop/s,
  );
});

test('if no controller responds, the command names their pods in the chosen cluster', async () => {
  const { code, printed } = await run(['--port=1', '--context=prod'], kubectlWith('silent'));
  assert.equal(code, 1);
  assert.match(printed, /kv-0: .*refused\n→ .*: kubectl --context prod get pods -n kv\n$/);
});

test('if there is nothing to ask, the command says what to do', async () => {
  const none = kubectlWith();
  assert.match(
    (await run(['--namespace=kv'], none)).printed,
    /no controller runs in kv, and you don't have permission to list pods in all/,
  );
  assert.match(
    (await run(['--namespace=kv', '--selector=app=typo'], none)).printed,
    /no running pod with the label app=typo: .*--namespace/,
  );
  for (const [variables, expected] of [
    [{ PATH: '/nowhere' }, /kubectl is not on the PATH. Install it/],
    [none, /don't have permission to list pods in all namespaces.*--namespace/],
    [kubectlWith('a', 'b'), /choose one with\n +--namespace kv --selector \S+=a\n/],
  ] as const) {
    const { code, printed } = await run([], variables);
    assert.equal(code, 1);
    assert.match(printed, expected);
  }
});
