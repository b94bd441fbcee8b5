/** `check --vault` on a real Vault, with a developer's narrow token. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { vaultSecretWith, webWith, writerWith } from '../../support/check.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { shared } from '../../support/installation/shared.ts';
import { startOpenBao } from '../../support/real/openbao.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';
import { realReader } from '../../support/secrets/real-reader.ts';

const secrets = await shared(secretsVault());
await secrets.put('apps/shop/db', {
  password: 'hunter2',
  odd: "hunter'\n\0",
  next: 'pki/cert/hunter',
  unset: null,
});
await secrets.put('apps/shop/hunter2', { a: 'hunter3' });
await secrets.vault.request('POST', 'old/db', { a: 'hunter4' });
const developer = await realReader(secrets.vault, {
  allowed: ['secret/data/apps/shop/*', 'pki/*', 'old/*'],
});
const home = new ScratchFolder('home');
home.write('.vault-token', developer.reader.access.login.token.reveal());

/** Runs the command, and asserts that it sends only KV reads and lookups of engines. */
async function check(items: readonly object[], flag = '--vault', variables = {}) {
  const sent: string[] = [];
  await using proxy = createServer(({ method, url, headers }, response) => {
    sent.push(`${method} ${url}`);
    request(secrets.vault.addr + url, { headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
    ).end();
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const { port } = proxy.address() as AddressInfo;
  const env = { HOME: home.path, VAULT_ADDR: `http://127.0.0.1:${port}`, ...variables };
  const args = [builtProgram('kubernetes-vault'), 'check', '-', '-n', 'shop', ...flag.split(' ')];
  const printed = await new Promise<string>((resolve) => {
    execFile(process.execPath, args, { env }, (error, stdout, stderr) =>
      resolve(`${error?.code ?? 0} ${stdout}|${stderr}`),
    ).stdin?.end(stringify({ kind: 'List', items }, { lineWidth: 0 }));
  });
  for (const one of sent)
    assert.match(one, /^GET \/v1\/(secret\/data|old|sys\/(internal\/ui\/)?mounts|sys\/policies)\b/);
  return printed;
}

const withDb = (body: string) => `{{ with secret "./db" }}${body}{{ end }}`;

test('it finds what only Vault can tell, and prints no value', async () => {
  const cases = [
    ['A = ./nothing#a', /A needs secret\/apps\/shop\/nothing, which doesn't exist/],
    ['B = ./db#pasword', /B: .*pasword/],
    ['C = ./db#odd', /the value of C has binary data/],
    [`D = ${withDb('{{ .Data.password }}')}`, /for D, .*\.Data\.data/],
    [`E = ${withDb('{{ secret .Data.data.next }}')}`, /E was not tried.*not in a KV engine/],
    [
      `F = ${withDb('{{ secret (print "./x" .Data.data.password) }}')}`,
      /F: Vault has no usable secret/,
    ],
    [
      `G = ${withDb('{{ (secret (print "./" .Data.data.password)).Data.data.b }}')}`,
      /G: a secret doesn't have the field b/,
    ],
    ['H = pki/issue/web#certificate common_name=a.test', /H was not tried.*takes a write/],
    ['I = database/creds/web#password', /I was not tried.*no permission to read/],
    ['J = secret/apps/bank/db#a', /J was not tried.*no permission to read/],
    ['K = ./$(POD_NAME)#a', /K was not tried.*running pod/],
    [
      `L = ${withDb('{{ if .Data.password }}a{{ end }}')}`,
      /\n {2}standard input:22: L: a template finds no field/,
    ],
    ['M = {{ (secret "old/db").Data.data.a }}', /M: in KV version 1, write/],
    ['N = auth/token/lookup-self#id', /N was not tried.*not in a KV engine/],
  ] as const;
  const reference = {
    name: 'R',
    valueFrom: { secretKeyRef: { name: 'from-vault.db', key: 'user' } },
  };
  const printed = await check([
    webWith({ env: cases.map(([line]) => line).join('\n') }, { env: [reference] }),
    ...writerWith({
      valuesLike: 'vault-secrets-operator',
      keys: { a: withDb('{{ .Data.data.a }}') },
    }),
  ]);
  for (const [, expected] of cases) assert.match(printed, expected);
  assert.match(printed, /^1 .*:32: from-vault.db#user.*db\/a has <no value>/s);
  assert.doesNotMatch(printed, /hunter/);
});

test('it finds a null field, except in a real Secret', async () => {
  const reference = { secretKeyRef: { name: 'from-vault.db', key: 'unset' } };
  const printed = await check([
    webWith({ env: 'A = ./db#unset' }, { env: [{ name: 'R', valueFrom: reference }] }),
  ]);
  assert.match(printed, /^1 .* A: the field "unset" of secret\/apps\/shop\/db is null/s);
  assert.match(printed, /from-vault.db#unset: the field "unset" .* is null/);
  const entry = { keys: { a: './db#unset' } };
  assert.match(await check(writerWith(entry), '--vault --show db/a'), /^0 \|/);
});

test('it fails for a real Secret that the writer would refuse, and warns of a doubtful one', async () => {
  const auths = { 'hunter.example': { auth: btoa('shop:hunter2') } };
  await secrets.put('apps/shop/pull', { good: { auths }, bad: { auths: JSON.stringify(auths) } });
  const pull = (field: string) => ({
    name: field,
    type: 'kubernetes.io/dockerconfigjson',
    keys: { '.dockerconfigjson': `./pull#${field}` },
  });
  const keys = { 'tls.crt': './db#password', 'tls.key': './db#password' };
  const printed = await check(
    writerWith(pull('good'), pull('bad'), { name: 'tls', type: 'kubernetes.io/tls', keys }),
  );
  assert.match(printed, /^1 .*bad\/.dockerconfigjson can't be read by the kubelet, because auths/s);
  assert.equal(printed.split('tls.key holds no PEM').length, 2, printed);
  assert.doesNotMatch(printed, /good|hunter/);

  const doubtful = writerWith({ keys: { a: withDb('{{ get .Data.data "pasword" }}') } });
  assert.match(
    await check(doubtful),
    /^0 .*db\/a has an empty value in place of the field pasword/s,
  );
  assert.match(await check(doubtful, '--vault --strict'), /^1 /);
  assert.match(await check(doubtful, '--vault --strict --accept doubtful-value'), /^0 /);
});

test('JSON has the line of a missing field, and no value', async () => {
  const printed = await check(
    [webWith({ env: 'A = ./db#password\nB = ./db#none' })],
    '--vault -o json',
  );
  assert.match(printed, /^1 .*"name": "vault".*"line": 12\b/s);
  assert.doesNotMatch(printed, /hunter/);
});

const web = webWith({ secrets: 'a = ./db#password\nb = ./db\nc [optional] = ./nothing' });

test('--show prints only the file that it names', async () => {
  assert.equal(
    await check([web], '--show=a'),
    '0 hunter2|Deployment shop/web: no errors found (standard input:3)\n',
  );
});

test('--show tells apart the entries whose Secrets have the same name', async () => {
  const writer = writerWith(
    { key: 'shop.db', keys: { a: './db#password' } },
    { key: 'billing.db', keys: { a: withDb('other') } },
  );
  assert.match(await check(writer, '--show=shop.db/a'), /^0 hunter2\|/);
});

test("--show prints a field of from and a constant, by the entry's key or the Secret's name", async () => {
  const writer = writerWith({ key: 'shop.db', from: ['./db'], constants: { next: 'fixed' } });
  assert.match(await check(writer, '--show=db/password'), /^0 hunter2\|/);
  assert.match(await check(writer, '--show=shop.db/next'), /^0 fixed\|/);
});

test("a VaultSecret is tried like a writer's entry, and sees only its own variables", async () => {
  const keys = { a: './db#password', b: '{{ env "POD_NAMESPACE" }}{{ env "POD_NAME" }}' };
  const shown = await check([vaultSecretWith({ keys })], '--show=settings/a --show=settings/b');
  assert.match(shown, /^0 hunter2\nshop\n\|VaultSecret shop\/settings: no errors found/);
  const broken = vaultSecretWith({ keys: { a: './db#pasword', b: '{{ mustEnv "STAGE" }}' } });
  const printed = await check([broken]);
  assert.match(
    printed,
    /^1 .*:9: settings\/a: .*pasword.*\[vault\]\n.*:10: .*only POD_NAMESPACE.*\[vault\]/s,
  );
  assert.doesNotMatch(printed, /hunter|--env/);
});

const elsewhere = webWith({ secrets: 'a = database/creds/web#password' });

test('a bad login or address does not pass, even if no path is in the own folder', async () => {
  for (const [variables, expected] of [
    [{ VAULT_TOKEN: 'old' }, /^2 .*log in to Vault again/s],
    [{ VAULT_TOKEN: ' ' }, /^2 .*VAULT_TOKEN has no token/s],
    [{ VAULT_ADDR: `${secrets.vault.addr}/wrong` }, /^2 .*check VAULT_ADDR/s],
  ] as const)
    assert.match(await check([elsewhere], '--vault', variables), expected);
});

test('it reaches a Vault that requires a client certificate', async () => {
  await using vault = await startOpenBao({ tls: true });
  await vault.request('POST', 'sys/mounts/database', { type: 'database' });
  const variables = {
    VAULT_ADDR: vault.strict.addr,
    VAULT_TOKEN: vault.rootToken,
    VAULT_CACERT_BYTES: vault.caPem,
    VAULT_CLIENT_CERT: vault.strict.clientCert,
    VAULT_CLIENT_KEY: vault.strict.clientKey,
  };
  assert.match(await check([elsewhere], '--vault', variables), /^0 /);
});

test('a sealed Vault and a misspelt Vault namespace each get their own remedy', async () => {
  await using vault = await startOpenBao();
  const login = { VAULT_ADDR: vault.addr, VAULT_TOKEN: vault.rootToken };
  const misspelt = await check([elsewhere], '--vault', { ...login, VAULT_NAMESPACE: 'taem' });
  // A Vault without namespaces ignores the variable, and only lacks the engine.
  const verb = (await vault.hasNamespaces()) ? 'correct' : 'check';
  assert.match(misspelt, new RegExp(`${verb} VAULT_NAMESPACE`));
  await vault.seal();
  assert.match(await check([elsewhere], '--vault', login), /sealed.*unseal it/s);
});

test('it names the nearest engine, and is sure only if the token may list them all', async () => {
  const env = 'A = secrets/apps/shop/db#password\nB = apps/shop/db#password\nC = kv/apps/shop/db#a';
  const typos = [webWith({ env })];
  const root = { VAULT_ADDR: secrets.vault.addr, VAULT_TOKEN: secrets.vault.rootToken };
  const sure = await check(typos, '--vault', root);
  assert.match(sure, /^1 /);
  assert.equal(sure.split('no such engine (did you mean secret/apps/shop/db?)').length, 4, sure);
  assert.doesNotMatch(sure, /no permission to read|grant/);
  const unsure = await check(typos);
  assert.match(unsure, /^0 .*or Vault has no such engine \(did you mean secret\/apps/s);
  assert.doesNotMatch(unsure, /no errors found/);
});

test('what may well work in the cluster does not fail', async () => {
  await secrets.put('apps/shop/text', { a: '<no value>' });
  const hook = { name: 'hook', annotations: { 'helm.sh/hook': 'test' } };
  const items = [
    { ...webWith({ env: `A = ./\${STAGE}#password` }), metadata: { name: 'staged' } },
    { ...webWith({ env: 'B = ./nothing#a' }), metadata: hook },
    webWith({ env: 'C = {{ mustEnv "VAULT_ADDR" }}\nD = ./text#a\nE = {{ mustEnv "REGION" }}' }),
    ...writerWith({
      valuesLike: 'vault-secrets-operator',
      keys: { a: '{{ (secret "./text").Data.data.a }}' },
    }),
  ];
  assert.match(await check(items, '--show=C'), /^0 http:\/\/127.*add --env NAME=VALUE/s);
});

test('with two servers, it exits with 2, and its advice works', async () => {
  const ofVault = {
    VAULT_ADDR: `${secrets.vault.addr}/old`,
    VAULT_TOKEN: 'old',
    VAULT_NAMESPACE: 'old',
  };
  const ofBao = {
    BAO_ADDR: secrets.vault.addr,
    BAO_TOKEN: developer.reader.access.login.token.reveal(),
  };
  const said = await check([web], '--show=a', { ...ofVault, ...ofBao });
  assert.match(said, /^2 .*BAO_ADDR differ/s);
  const names = /use BAO_ADDR, run: unset (.*)/.exec(said)?.[1]?.split(' ') ?? [];
  const unset = Object.fromEntries(names.map((name) => [name, undefined]));
  assert.match(await check([web], '--show=a', { ...ofVault, ...ofBao, ...unset }), /^0 hunter2/);
});

test('a pod with a KV secret that the caller may not read gets a warning', async () => {
  const pod = webWith({ role: 'web', env: 'A = secret/apps/bank/db#a' });
  assert.match(await check([pod]), /^0 Deployment shop\/web: has warnings.*\[not-tried]/s);
});

test("a subPath must name one of the secret's fields", async () => {
  const volumeMounts = ['a', 'b'].map((subPath) => ({
    name: 'db',
    subPath,
    mountPath: `/${subPath}`,
  }));
  const web = webWith({}, { volumeMounts });
  Object.assign(web.spec.template.spec, {
    volumes: [{ name: 'db', secret: { secretName: 'from-vault.hunter2' } }],
  });
  assert.deepEqual((await check([web])).match(/the subPath \w+/g), ['the subPath b']);
});

test('it notes the templates whose value may differ from 2.0.0, and with --vault those that do', async () => {
  await secrets.put('apps/shop/app', { json: '{"id":12345678,"n":3}', text: 'YQ==', raw: '/u0=' });
  const withApp = (body: string) => `{{ with (secret "./app").Data.data }}${body}{{ end }}`;
  const id = withApp('{{ (parseJSON .json).id }}');
  const env = [
    `ID = ${id}`,
    `SMALL = ${withApp('{{ (parseJSON .json).n }}')}`,
    `TEXT = ${withApp('{{ .text | base64Decode | toJSON }}')}`,
  ].join('\n');
  const items = [webWith({ env }), ...writerWith({ keys: { id } })];
  const noted = (printed: string) =>
    Array.from(printed.matchAll(/note: the template for (\S+ \w+)/g), ([, start]) => start);

  const guessed = await check(items, '--strict');
  assert.deepEqual(noted(guessed), ['ID may', 'SMALL may', 'TEXT fails', 'db/id may']);
  const tried = await check(items, '--strict --vault --show ID');
  assert.deepEqual(noted(tried), ['ID gives', 'db/id gives']);
  assert.deepEqual(tried.match(/\S+(?= gives .*write parseJSONRounded)/g), ['db/id']);
  assert.match(guessed, /^0 /);
  assert.match(tried, /^0 12345678\|/);

  const binary = webWith({ env: `RAW = ${withApp('{{ .raw | base64Decode | toJSON }}')}` });
  assert.match(await check([binary]), /^1 .*for RAW, .*UTF-8 text, from the field raw/s);
});
