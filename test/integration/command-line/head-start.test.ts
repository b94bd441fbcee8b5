/** `run` and `check --vault` contact Vault while they read their input. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { chmodSync, existsSync } from 'node:fs';
import { test } from 'node:test';
import { webWith } from '../../support/check.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { shared } from '../../support/installation/shared.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { type FaultyProxy, faultyProxy } from '../../support/servers/faulty-proxy.ts';
import { until } from '../../support/until.ts';

const { vault, put } = await shared(secretsVault());
await put('apps/shop/db', { a: 'value' });

const LOGIN = 'sys/internal/ui/mounts';
const WEB = JSON.stringify(webWith({ env: 'A = ./db#a' }));

/** Starts a command that reads its standard input. The function that is returned sends that, and gives all output. */
function start(line: string, { url }: FaultyProxy, variables: object) {
  const env = { PATH: process.env['PATH'], VAULT_ADDR: url, ...variables };
  const args = [builtProgram('kubernetes-vault'), ...line.split(' ')];
  const { promise, resolve } = Promise.withResolvers<string>();
  const { stdin } = execFile(
    process.execPath,
    args,
    { env, timeout: 120_000 },
    (_, stdout, stderr) => resolve(stdout + stderr),
  );
  return (input: string) => {
    stdin?.end(input);
    return promise;
  };
}

for (const [line, early] of [
  ['run - -n shop -- printenv A', [LOGIN]],
  ['check - -n shop --show A', [LOGIN, /^sys\/policies\/acl\?/]],
] as const) {
  const [command] = line.split(' ');

  test(`${command} sends its first requests before it has its input`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    const send = start(line, proxy, { VAULT_TOKEN: vault.rootToken });
    await until('the requests', () => early.every((path) => proxy.callsTo(path).length > 0));
    assert.match(await send(WEB), /^value/);
  });

  test(`${command} takes a KV engine from the login's answer, and doesn't look it up`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    assert.match(await start(line, proxy, { VAULT_TOKEN: vault.rootToken })(WEB), /^value/);
    assert.deepEqual(proxy.callsTo(/^sys\/internal\/ui\/mounts\//), []);
  });

  test(`${command} reports only an invalid input, whatever Vault does meanwhile`, async () => {
    for (const fault of [
      { kind: 'hang' },
      { kind: 'answer', status: 429, body: '{"errors":["rate limit quota exceeded"]}' },
    ] as const) {
      await using proxy = await faultyProxy(vault.addr);
      proxy.faults.order({ fault });
      const send = start(line, proxy, { VAULT_TOKEN: vault.rootToken });
      await until('the login', () => proxy.callsTo(LOGIN).length > 0);
      const printed = await send('{');
      assert.match(printed, /^error: .*\n {2}standard input is not valid YAML on line 1\n$/);
      assert.equal(proxy.callsTo(LOGIN).length, 1);
    }
  });

  test(`${command} starts no token helper for an invalid input`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    const home = new ScratchFolder('head-start');
    const helper = home.write('helper', '#!/bin/sh\n: > ~/started\n');
    chmodSync(helper, 0o700);
    home.write('.vault', `token_helper = "${helper}"\n`);
    assert.match(await start(line, proxy, { HOME: home.path })('{'), /not (started|checked)/);
    assert.ok(!existsSync(home.file('started')));
  });
}
