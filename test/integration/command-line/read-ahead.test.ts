/** `run` and `check --vault` read independent secrets side by side, on a real Vault. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { READS_AT_ONCE } from '../../../src/cli/common/caller/pool.ts';
import { webWith } from '../../support/check.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { shared } from '../../support/installation/shared.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { countOverlap, type FaultyProxy, faultyProxy } from '../../support/servers/faulty-proxy.ts';

const { vault, put } = await shared(secretsVault());
const NUMBERS = Array.from({ length: 50 }, (_, at) => at);
for (const at of NUMBERS) await put(`apps/shop/s${at}`, { a: `value${at}` });
await put('apps/bank/db', { a: 'other' });
await vault.request('POST', 'sys/mounts/directory', { type: 'ssh' });

const SECRETS = /^secret\/data\//;
const variables = NUMBERS.map((at) => `V${at} = ./s${at}#a`).join('\n');
const RUN = 'run web.yaml -n shop -- env';
const CHECK = 'check web.yaml -n shop --vault';

function start(line: string, items: readonly object[], proxy: FaultyProxy) {
  const home = new ScratchFolder('read-ahead');
  home.write('web.yaml', JSON.stringify({ kind: 'List', items }));
  const machine = { PATH: process.env['PATH'], HOME: home.path, TMPDIR: home.path };
  const env = { ...machine, VAULT_ADDR: proxy.url, VAULT_TOKEN: vault.rootToken };
  const args = [builtProgram('kubernetes-vault'), ...line.split(' ')];
  return new Promise<{ code: unknown; printed: string }>((resolve) => {
    execFile(process.execPath, args, { env, cwd: home.path }, (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, printed: stdout + stderr }),
    );
  });
}

const namesRead = (proxy: FaultyProxy) =>
  proxy.callsTo(SECRETS).map(({ url }) => url.replace('/v1/secret/data/apps/', ''));

const files = NUMBERS.map((at) => `f${at} = ./s${at}#a`).join('\n');
const workloads = NUMBERS.map((at) => ({
  ...webWith({ env: `A = ./s${at}#a` }),
  metadata: { name: `web${at}` },
}));
const uses = NUMBERS.map((at) => `{{ with secret "./s${at}" }}{{ .Data.data.a }}{{ end }}`);
const branch = [
  webWith({ templates: 'files' }),
  {
    kind: 'ConfigMap',
    metadata: { name: 'files' },
    data: { all: `{{ if true }}${uses.join('')}{{ else }}{{ secret "./other" }}{{ end }}` },
  },
];
for (const [what, line, items] of [
  ['run reads the 50 secrets of a branch', RUN, branch],
  ['check reads the 50 secrets of a branch', CHECK, branch],
  ['run reads 50 variables', RUN, [webWith({ env: variables })]],
  ['run reads 50 files', RUN, [webWith({ secrets: files })]],
  ['check reads 50 variables', CHECK, [webWith({ env: variables })]],
  ['check reads the secrets of 50 workloads', CHECK, workloads],
] as const) {
  test(`${what} side by side, within the pool, and once each`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    const most = countOverlap(proxy, SECRETS);
    const { code, printed } = await start(line, items, proxy);
    assert.equal(code, 0, printed);
    assert.equal(namesRead(proxy).length, 50);
    assert.ok(most() > 1 && most() <= READS_AT_ONCE, `${most()} at once`);
    if (line !== RUN) return;
    const paths = NUMBERS.map((at) => `reading secret/apps/shop/s${at}`);
    assert.deepEqual(printed.match(/reading .*/g), paths);
  });
}

for (const line of [RUN, CHECK]) {
  const [command] = line.split(' ');

  test(`${command} reads a missing secret once, and reports in the order of the manifest`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    proxy.faults.order({ fault: { kind: 'delay', ms: 200 }, url: /data\/apps\/shop\/late/ });
    const env = 'A = ./late#a\nB = ./early#a\nC = ./late#b';
    const { printed } = await start(line, [webWith({ env })], proxy);
    assert.deepEqual(printed.match(/\b[ABC](?= needs)/g), ['A', 'B', 'C'], printed);
    assert.deepEqual(namesRead(proxy).toSorted(), ['shop/early', 'shop/late']);
  });

  test(`${command} reads the missing secrets of a branch once, and reports the first`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    proxy.faults.order({ fault: { kind: 'delay', ms: 200 }, url: /data\/apps\/shop\/late/ });
    const calls = ['s1', 'late', 'early'].map((name) => `{{ $_ := secret "./${name}" }}`);
    const env = `A = {{ if true }}${calls.join('')}{{ end }}`;
    const { printed } = await start(line, [webWith({ env })], proxy);
    assert.deepEqual(printed.match(/(?<=no usable secret at )\S+/g), ['secret/apps/shop/late']);
    assert.deepEqual(namesRead(proxy).toSorted(), ['shop/early', 'shop/late', 'shop/s1']);
  });

  test(`${command} waits for a rate limit, at the login and for secrets`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    const body = '{"errors":["request path: rate limit quota exceeded"]}';
    const fault = { kind: 'answer', status: 429, body } as const;
    proxy.faults.order({ fault, url: /ui\/mounts$/, times: 1 });
    proxy.faults.order({ fault, url: /shop\/s1\d$/, times: 2 });
    const { code, printed } = await start(line, [webWith({ env: variables })], proxy);
    assert.equal(code, 0, printed);
    assert.equal(namesRead(proxy).length, 52);
    assert.equal(printed.match(/waiting for Vault's rate limit/g)?.length, 1);
  });

  test(`${command} repeats the reads whose connections a gateway has closed`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    proxy.faults.order({ fault: { kind: 'drop' }, url: /secret\/data/, after: 10, times: 20 });
    const { code, printed } = await start(line, [webWith({ env: variables })], proxy);
    assert.equal(code, 0, printed);
  });

  test(`${command} starts no more reads once Vault is unavailable`, async () => {
    await using proxy = await faultyProxy(vault.addr);
    const fault = { kind: 'answer', status: 500, body: '{"errors":["internal error"]}' } as const;
    proxy.faults.order({ fault, url: /secret\/data/ });
    const { printed } = await start(line, [webWith({ env: variables })], proxy);
    assert.match(printed, /Vault did not deliver secret\/apps\/shop\/s0:/);
    assert.ok(new Set(namesRead(proxy)).size <= READS_AT_ONCE);
  });
}

test('run reads nothing ahead that is skipped, refused, in an untaken branch, or outside KV', async () => {
  await using proxy = await faultyProxy(vault.addr);
  const data = {
    branch: '{{ if false }}{{ with secret "./s4" }}{{ .Data.data.a }}{{ end }}{{ end }}',
    // The template stops at the missing secret. Only Vault knows that the second path is not in a KV engine.
    stops: '{{ with secret "./none" }}{{ end }}{{ with secret "directory/web" }}{{ end }}',
  };
  const env = 'A = ./s1#a\nSKIPPED = ./s2#a\nEDITOR = ./s3#a\nB = secret/apps/bank/db#a';
  const items = [
    webWith({ env, templates: 'files' }),
    { kind: 'ConfigMap', metadata: { name: 'files' }, data },
  ];
  const line = RUN.replace('--', '--skip SKIPPED --allow-lease directory --');
  const { printed } = await start(line, items, proxy);
  assert.deepEqual(namesRead(proxy), ['shop/s1', 'shop/none'], printed);
  assert.deepEqual(proxy.callsTo(/^directory/), []);
});
