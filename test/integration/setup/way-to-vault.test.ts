/** The commands work through a gateway, through a standby that lags, and on a Vault with thousands of mounts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AdminSession } from '../../../src/cli/common/caller/admin-session.ts';
import { logInAsCaller } from '../../../src/cli/common/caller/login.ts';
import { mapInPool } from '../../../src/cli/common/caller/pool.ts';
import { systemClock } from '../../../src/shared/base/clock.ts';
import { readTextSync } from '../../../src/shared/base/user-text.ts';
import { send } from '../../embedded/exchange.ts';
import { serveHttp } from '../../embedded/http-server.ts';
import { webWith } from '../../support/check.ts';
import { clusterFor } from '../../support/cleanup.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBaoPersistent } from '../../support/real/openbao.ts';
import { faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { forwardTo } from '../../support/servers/forward.ts';
import { Administrator, kvOn, planFor } from '../../support/setup.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const issuer = tokenIssuer();
const vault = await shared(startOpenBaoPersistent({ isPatient: true }));
await kvOn(vault);
await kvOn(vault, 'plain', 1);
await vault.request('POST', 'plain/db', { password: 'right' });

/** Installs, runs each command that uses the caller's token, and uninstalls. */
async function useEveryCommand(address: string, variables: NodeJS.ProcessEnv = {}): Promise<void> {
  const administrator = new Administrator(vault, 'vault', { VAULT_ADDR: address, ...variables });
  const usual = planFor(vault, issuer);
  const plan = { ...usual, vault: { ...usual.vault, address } };
  assert.match(await administrator.setsUp(plan), /^Will enable auth\/prod-accounts/);

  const web = webWith({ env: 'PASSWORD = plain/db#password' });
  administrator.folder.write('web.yaml', JSON.stringify(web));
  await administrator.types('kubernetes-vault check --vault web.yaml -n shop');
  const run = 'kubernetes-vault run web.yaml -n shop --allow-read plain/db -- printenv PASSWORD';
  assert.equal(await administrator.types(run), 'right\n');

  using _cluster = await clusterFor(administrator);
  await administrator.types('kubernetes-vault cleanup --yes');
  assert.match(await administrator.removes(plan), /nothing left/);
}

test('VAULT_HEADERS opens a gateway, and no error repeats a value', async () => {
  await using gateway = await faultyProxy(vault.addr);
  gateway.insteadOf(({ headers: { authorization = '' } }) =>
    authorization === 'Bearer the-right-key'
      ? undefined
      : { status: 403, body: `unknown key ${authorization.split(' ')[1]}` },
  );
  const sending = (key: string) => ({
    VAULT_ADDR: gateway.url,
    VAULT_HEADERS: key && JSON.stringify({ Authorization: `Bearer ${key}` }),
  });
  const failure = (key: string) =>
    new Administrator(vault, 'vault', sending(key)).types('! kubernetes-vault cleanup 2>&1');
  assert.match(await failure(''), /gateway.*set VAULT_HEADERS/);
  assert.match(
    await failure('a-wrong-key'),
    /unknown key \[secret\].*credentials in VAULT_HEADERS/s,
  );
  await useEveryCommand(gateway.url, sending('the-right-key'));
});

test('one run is enough on a standby that answers 412 for 100 ms to every new request', async () => {
  await using standby = await faultyProxy(vault.addr);
  const firstSeen = new Map<string, number>();
  standby.insteadOf(({ method, url }) => {
    const now = performance.now();
    const isBehind = now - firstSeen.getOrInsert(`${method} ${url}`, now) < 100;
    const body = '{"errors": ["required index state not present"]}';
    return isBehind ? { status: 412, body } : undefined;
  });
  await useEveryCommand(standby.url);
});

test("a session requires the index of its own last write, so that a standby can't hide the write", async () => {
  using forwarder = forwardTo(vault.addr);
  let writes = 0;
  await using standby = await serveHttp((request, responder) => {
    const { 'x-vault-index': required, 'x-vault-inconsistent': _, ...headers } = request.headers;
    const isOwn = request.url === '/v1/plain/own';
    if (isOwn && request.method === 'GET' && required !== String(writes))
      return send(responder, 404, '{"errors": []}');
    if (isOwn && request.method === 'POST') writes += 1;
    forwarder.handler(
      { ...request, headers },
      {
        ...responder,
        start: (status, all) =>
          responder.start(status, { ...all, 'x-vault-index': String(writes) }),
      },
    );
  });
  const variables = { VAULT_ADDR: standby.url, VAULT_TOKEN: vault.rootToken };
  const deps = { variables, readFile: readTextSync, clock: systemClock, complain: assert.fail };
  using caller = await logInAsCaller(deps);
  await using session = new AdminSession(caller, assert.fail);
  await session.write('plain/own', { key: 'value' });
  assert.deepEqual(await session.read('plain/own'), { key: 'value' });
});

// Long descriptions make a few mounts as large as thousands. `MOUNTS=2500` tries that many instead.
test('the lists of mounts may be larger than 1 MiB, which is more than Raft stores', async () => {
  const count = Number(process.env['MOUNTS'] ?? 4);
  const description = 'x'.repeat(1_200_000 / count);
  const names = Array.from({ length: count }, (_, at) => `team-${at}`);
  await mapInPool(names, async (name) => {
    await vault.request('POST', `sys/mounts/${name}`, { type: 'kv', description });
    await vault.request('POST', `sys/auth/${name}`, { type: 'userpass', description });
  });
  await useEveryCommand(vault.addr);
});
