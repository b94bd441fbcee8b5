/** The first requests of `run` and `check --vault`. */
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

const { vault, put } = await shared(secretsVault());
await put('apps/shop/db', { a: 'value' });

const WEB = JSON.stringify(webWith({ env: 'A = ./db#a' }));

/** Runs a command that reads its standard input, and returns all of its output. */
function run(line: string, input: string, { url }: FaultyProxy, variables: object) {
  const env = { PATH: process.env['PATH'], VAULT_ADDR: url, ...variables };
  const args = [builtProgram('kubernetes-vault'), ...line.split(' ')];
  const { promise, resolve } = Promise.withResolvers<string>();
  const { stdin } = execFile(
    process.execPath,
    args,
    { env, timeout: 120_000 },
    (_, stdout, stderr) => resolve(stdout + stderr),
  );
  stdin?.end(input);
  return promise;
}

for (const line of ['run - -n shop -- printenv A', 'check - -n shop --show A']) {
  const [command] = line.split(' ');

  test(`${command} takes a KV engine from the login's answer, and doesn't look it up`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    assert.match(await run(line, WEB, proxy, { VAULT_TOKEN: vault.rootToken }), /^value/);
    assert.deepEqual(proxy.callsTo(/^sys\/internal\/ui\/mounts\//), []);
  });

  test(`${command} starts no token helper for an invalid input`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    const home = new ScratchFolder('first-requests');
    const helper = home.write('helper', '#!/bin/sh\n: > ~/started\n');
    chmodSync(helper, 0o700);
    home.write('.vault', `token_helper = "${helper}"\n`);
    assert.match(await run(line, '{', proxy, { HOME: home.path }), /not (started|checked)/);
    assert.ok(!existsSync(home.file('started')));
  });
}
