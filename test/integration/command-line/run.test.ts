/** `kubernetes-vault run` on a real Vault, with the developer's policy of its guide. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, mkdirSync, readdirSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { vaultSecretWith, webWith, writerWith } from '../../support/check.ts';
import { secretsVault } from '../../support/init/secrets-vault.ts';
import { builtProgram } from '../../support/installation/programs.ts';
import { shared } from '../../support/installation/shared.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

const guide = readFileSync(new URL('../../../docs/how-to/run-locally.md', import.meta.url), 'utf8');
const block = (language: string) => guide.split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? '';

const { vault, put, tokens } = await shared(secretsVault());
await put('apps/shop/db', { password: 'hunter2', odd: 'ü "$(A)"\n', raw: '/wA=', empty: '' });
await put('apps/shop/api', { key: 'abc123' });
await put('apps/bank/hunter2', { a: 'hunter3' });
// One-time passwords of SSH have leases, and need no database.
await vault.request('POST', 'sys/mounts/ssh', { type: 'ssh' });
await vault.request('POST', 'ssh/roles/web', {
  key_type: 'otp',
  default_user: 'app',
  cidr_list: '127.0.0.0/8',
});

async function loginWith(name: string, policy: string) {
  await vault.request('POST', `sys/policies/acl/${name}`, { policy });
  type Created = { auth: { client_token: string } };
  const { auth } = await vault.request<Created>('POST', 'auth/token/create', { policies: [name] });
  return { VAULT_TOKEN: auth.client_token };
}
const developer = await loginWith('developer', block('hcl'));
const root = { VAULT_TOKEN: vault.rootToken };

interface Options {
  readonly input?: string;
  readonly flags?: string;
  readonly variables?: object;
  readonly hasTerminal?: boolean;
}

/** `ended` also asserts that no file is left, and that no value was printed. */
function start(manifest: string | object, words: string[], options: Options = {}) {
  const home = new ScratchFolder('run');
  const list = { kind: 'List', items: [manifest].flat() };
  home.write('web.yaml', typeof manifest === 'string' ? manifest : JSON.stringify(list));
  const { input = 'web.yaml -n shop' } = options;
  const ours = ['run', ...input.split(' '), ...(options.flags?.split(' ') ?? [])];
  const line = [process.execPath, builtProgram('kubernetes-vault'), ...ours, '--', ...words];
  const inTerminal = ['script', '-qec', `exec '${line.join("' '")}'`, '/dev/null'];
  const [program = '', ...args] = options.hasTerminal ? inTerminal : line;
  const machine = { PATH: process.env['PATH'], HOME: home.path, TMPDIR: home.path };
  const env = { ...machine, VAULT_ADDR: vault.addr, ...developer, ...options.variables };
  const child = spawn(program, args, { env, cwd: home.path, detached: true, timeout: 60_000 });
  const output = { stdout: '', stderr: '' };
  for (const stream of ['stdout', 'stderr'] as const)
    child[stream].on('data', (chunk) => {
      output[stream] += chunk;
    });
  const ended = once(child, 'close').then(([code, signal]) => {
    assert.deepEqual(readdirSync(home.path), ['web.yaml']);
    assert.doesNotMatch(output.stderr, /hunter/);
    return { ...output, ending: signal ?? code };
  });
  const printed = async (stream: keyof typeof output, text: string) => {
    while (!output[stream].includes(text)) await once(child[stream], 'data');
  };
  return { child, ended, printed };
}

const run = (manifest: string | object, script: string, options?: Options) =>
  start(manifest, ['sh', '-c', script], options).ended;
const fromDb = (name: string, key: string, optional = false) => ({
  name,
  valueFrom: { secretKeyRef: { name: 'from-vault.db', key, optional } },
});
const web = webWith({ secrets: 'a = ./db#password' });
/** The arguments before the two dashes, of each command that a refusal offers. */
const offeredIn = (stderr: string) =>
  [...stderr.matchAll(/^ +kubernetes-vault run (.*?) -- /gm)].map(([, input = '']) => input);

test('the guide prints what it shows', async () => {
  const [, input = '', script = ''] =
    /^kubernetes-vault run (.*) -- sh -c '(.*)'\n$/.exec(block('sh')) ?? assert.fail(block('sh'));
  const { stderr, stdout } = await run(block('yaml'), script, { input });
  assert.equal(stderr + stdout, block('text'));
});

test('a null field prevents the start', async () => {
  await put('apps/shop/unset', { key: null });
  const { stdout, stderr, ending } = await run(webWith({ env: 'A = ./unset#key' }), 'echo ran');
  assert.deepEqual([stdout, ending === 0], ['', false]);
  assert.match(stderr, /the field "key" of secret\/apps\/shop\/unset is null/);
});

test('the command gets the variables, files and volumes of its container, but no token', async () => {
  const app = webWith(
    {
      env: 'A = ./db#odd\nB = ./nothing#a',
      secrets: 'raw [base64 0400] = ./db#raw',
      templates: 'files',
    },
    {
      envFrom: [{ configMapRef: { name: 'settings' }, prefix: 'LOG_' }],
      env: [
        fromDb('C', 'password'),
        fromDb('D', 'empty', true),
        { name: 'B', value: '$(C) $$(C) $(MINE)' },
      ],
      volumeMounts: [
        { name: 'db', mountPath: '/etc/db' },
        { name: 'db', mountPath: '../../one', subPath: 'password' },
      ],
    },
  );
  Object.assign(app.spec.template.spec, {
    initContainers: [{ name: 'other', env: [fromDb('E', 'missing')] }],
    volumes: [{ name: 'db', secret: { secretName: 'from-vault.db' } }],
  });
  const conf = '<{{ env "MINE" }}{{ env "VAULT_TOKEN" }}{{ env "POD_NAMESPACE" }}>';
  const items = [
    app,
    { kind: 'ConfigMap', metadata: { name: 'files' }, data: { conf } },
    { kind: 'ConfigMap', metadata: { name: 'settings' }, data: { LEVEL: 'info' } },
  ];
  const script = `printenv A B D E MINE LOG_LEVEL VAULT_TOKEN BAO_TOKEN; cd "$CREDENTIALS_PATH"
    cat one conf etc/db/password; base64 raw; stat -c %a .. . raw; exit 7`;
  const variables = { MINE: 'mine', BAO_TOKEN: developer.VAULT_TOKEN };
  const { stdout, stderr, ending } = await run(items, script, { variables });
  assert.equal(ending, 7, stderr);
  assert.equal(
    stdout,
    'ü "$(A)"\n\nhunter2 $(C) $(MINE)\nmine\ninfo\nhunter2<shop>hunter2/wA=\n700\n755\n400\n',
  );
});

const computed = (prefix: string) =>
  `{{ (secret (print "${prefix}" (secret "./db").Data.data.password)).Data.data.a }}`;
const GUARDED = [
  [`A = ${computed('secret/apps/bank/')}`, /A: a path that the template chooses is outside/],
  ['B = pki/issue/web#certificate common_name=a.test', /B: .*--allow-write pki\/issue\/web/],
  ['C = pki/cert/ca#certificate', /C: .*--allow-lease pki\/cert\/ca, or set C yourself/],
  ['D = auth/token/lookup-self#id', /D: .*--pass-token/],
  ['NODE_OPTIONS = ./db#password', /--allow-variable NODE_OPTIONS/],
] as const;

test('even with the root token, it sends nothing that needs a flag', async () => {
  const cases = [
    ...GUARDED,
    [`E = ${computed('./../bank/')}`, /for E, .*is refused/],
    [`F = ${computed('./%2e%2e/bank/')}`, /F: .*is outside/],
    ['G = {{ env "POD_NAME" }}', /G: .*--env POD_NAME/],
  ] as const;
  const env = [{ name: 'LD_PRELOAD', value: 'a.so' }];
  const app = webWith({ env: cases.map(([line]) => line).join('\n') }, { env });
  const { stderr, ending } = await run(app, 'true', { variables: { ...root, A: 'mine' } });
  for (const [, expected] of cases) assert.match(stderr, expected);
  assert.match(stderr, /--allow-variable LD_PRELOAD/);
  assert.deepEqual(stderr.match(/(reading|writing) .*/g), ['reading secret/apps/shop/db']);
  assert.equal(ending, 2);
});

test('the flags allow each of those', async () => {
  const flags =
    '--allow-read secret/apps/bank --allow-write pki/issue/web --allow-lease pki/cert/ca --pass-token --allow-variable NODE_OPTIONS';
  const app = webWith({ env: GUARDED.map(([line]) => line).join('\n') });
  const script = 'test "$D" = "$VAULT_TOKEN" && echo $A $NODE_OPTIONS $B';
  const { stdout, stderr } = await run(app, script, { flags, variables: root });
  assert.match(stdout, /^hunter3 hunter2 -----BEGIN CERT/, stderr);
});

test('with two servers, the command is not started', async () => {
  const variables = { BAO_ADDR: `${vault.addr}/other` };
  const app = webWith({ env: 'A = ./db#password' });
  const { ending, stdout, stderr } = await run(app, 'echo started', { variables });
  assert.deepEqual({ ending, stdout }, { ending: 2, stdout: '' });
  assert.match(stderr, /BAO_ADDR differ/);
});

test("a manifest can't choose the namespace whose folder is allowed", async () => {
  const app = { ...web, metadata: { name: 'web', namespace: 'bank' } };
  const { stderr } = await run(app, 'true', { variables: root });
  assert.match(stderr, /secret\/apps\/bank\/db is outside secret\/apps\/shop/);
});

test('a variable of the shell stands in for a lease, and for what is skipped', async () => {
  const app = webWith({ env: 'A = database/creds/web#password\nB = ./no#a', secrets: 'c = ./no' });
  const options = { flags: '--skip B --skip c', variables: { A: 'a', B: 'b' } };
  const { stdout, stderr } = await run(app, 'echo $A $B', options);
  assert.match(stderr, /A keeps its value from your shell/);
  assert.equal(stdout, 'a b\n');
});

test("a manifest doesn't replace a variable of the shell, until a flag chooses", async () => {
  const app = webWith({ env: 'A = ./db#password' }, { env: [{ name: 'B', value: 'hunter-db' }] });
  const variables = { B: 'hunter-local' };
  const { ending, stdout, stderr } = await run(app, 'echo $B', { variables });
  assert.deepEqual([ending, stdout], [2, '']);
  assert.doesNotMatch(stderr, /reading/);
  const printed = [];
  for (const input of offeredIn(stderr))
    printed.push((await run(app, 'echo $B', { input, variables })).stdout);
  assert.deepEqual(printed, ['hunter-local\n', 'hunter-db\n']);
});

test('equal values, and the variables of every login, need no flag', async () => {
  const values = { B: '$(C)!', PATH: '/app/bin', HOME: '/app', LANG: 'C' };
  const env = Object.entries(values).map(([name, value]) => ({ name, value }));
  const app = webWith({ env: 'A = ./db#password\nC = ./api#key' }, { env });
  const variables = { A: 'hunter2', B: 'abc123!', LANG: 'POSIX' };
  const script = 'test $HOME = $TMPDIR && printenv A B LANG';
  const { stdout, stderr } = await run(app, script, { variables });
  assert.equal(stdout, 'hunter2\nabc123!\nC\n', stderr);
  assert.equal(stderr.match(/reading/g)?.length, 2);
});

test("to compare the shell's values, it issues nothing, and reads no other secret", async () => {
  const otp = 'ssh/creds/web#key ip=127.0.0.1';
  const app = webWith({ env: `A = ${otp}\nB = ${otp}\nC = ./api#key\nD = ./db#password` });
  const variables = { ...root, B: 'hunter-b', D: 'hunter-d' };
  const { ending, stderr } = await run(app, 'true', { variables, flags: '--allow-write ssh' });
  assert.equal(ending, 2);
  assert.deepEqual(stderr.match(/(reading|writing) .*/g), ['reading secret/apps/shop/db']);
  assert.match(stderr, /--allow-variable B --allow-variable D --/);
});

test("the keys that only Vault knows don't replace the shell's values either", async () => {
  const secrets = { db: { namespaces: ['shop'], from: ['secret/apps/shop/api'] } };
  const manifest = withWriter(secrets, { envFrom: [{ secretRef: { name: 'db' } }] }, []);
  const { ending, stderr } = await run(manifest, 'true', { variables: { key: 'hunter' } });
  assert.equal(ending, 2);
  assert.match(stderr, /--skip key --/);
});

test('a name in --skip that matches nothing gets a warning', async () => {
  const app = webWith(
    { env: 'A = ./no#a', secrets: 'file = ./no' },
    {
      envFrom: [{ configMapRef: { name: 'settings' } }],
      volumeMounts: [{ name: 'volume', mountPath: '/etc/no' }],
    },
  );
  Object.assign(app.spec.template.spec, {
    volumes: [{ name: 'volume', secret: { secretName: 'from-vault.no' } }],
  });
  const flags = '--skip A --skip file --skip settings --skip volume --skip typo';
  const { stderr, ending } = await run(app, 'true', { flags });
  assert.deepEqual([ending, stderr.match(/warning: --skip \w+/g)], [0, ['warning: --skip typo']]);
});

test('it reports an --env without effect, and a path in the pod', async () => {
  const values = { DB_HOST: 'hunter-db', ONE: '/secrets/a', TWO: '/etc/a' };
  const app = webWith(
    { secrets: 'a = ./db#password', folder: '/secrets' },
    {
      env: Object.entries(values).map(([name, value]) => ({ name, value })),
      volumeMounts: [{ name: 'kubernetes-vault', subPath: 'a', mountPath: '/etc/a' }],
    },
  );
  const variables = { DB_HOST: 'hunter-local' };
  const plain = await run(app, 'echo $DB_HOST $ONE', { flags: '--env DB_HOST=hunter' });
  assert.equal(plain.stdout, 'hunter-db /secrets/a\n', plain.stderr);
  assert.match(plain.stderr, /ONE names.*--local-paths\n.*TWO names/);
  assert.match(plain.stderr, /--env DB_HOST .*--skip/);
  const flags = '--skip DB_HOST --local-paths';
  const advised = await run(app, 'echo $DB_HOST; cat $ONE $TWO', { variables, flags });
  assert.equal(advised.stdout, 'hunter-local\nhunter2hunter2');
  assert.doesNotMatch(advised.stderr, /--/);
});

test('the variables that prevent the start become one command, which works in a shell', async () => {
  const env = [
    ...['ENV', 'JAVA_OPTS', "it's;$(echo)"].map((name) => ({ name, value: 'hunter' })),
    ...['IP', '--wait'].map((name) => ({
      name,
      valueFrom: { fieldRef: { fieldPath: 'status.podIP' } },
    })),
    { name: 'URL', value: '$(IP)' },
  ];
  const app = webWith({ env: 'A = ./db#password' }, { env });
  const { stderr } = await run(app, `echo "it's $A$ENV"`);
  assert.match(stderr, /not started\n {2}ENV, JAVA_OPTS, .*\n {2}IP, --wait: .*\n.*\n.*\n$/);
  const pasted = stderr.split('\n').at(-2)?.replace('kubernetes-vault run', "printf '%s\\n'");
  const args = execFileSync('sh', ['-c', pasted ?? ''])
    .toString()
    .trim()
    .split('\n');
  const end = args.indexOf('--');
  const again = await start(app, args.slice(end + 1), { input: args.slice(0, end).join(' ') })
    .ended;
  assert.equal(again.stdout, "it's hunter2\n", again.stderr);
  assert.match(again.stderr, /URL refers to IP, which is skipped/);
});

/** A manifest with a writer in another namespace, and an app that has no annotation. */
function withWriter(secrets: object, container: Record<string, unknown>, volumes: object[]) {
  const entries = Object.entries(secrets).map(([key, entry]) => ({ key, name: key, ...entry }));
  const writer = writerWith(...entries);
  for (const { metadata } of writer) Object.assign(metadata ?? {}, { namespace: 'platform' });
  const app = webWith({}, container);
  Object.assign(app.spec.template.spec, { volumes });
  return [...writer, app];
}
const keyOf = (name: string, key: string) => ({
  name: key,
  valueFrom: { secretKeyRef: { name, key } },
});

test("the command gets the keys of a writer's Secrets, and unused sources aren't read", async () => {
  await put('apps/shop/settings', { A: "it's", B: { a: '<' }, C: 'replaced' });
  const unused = 'secret/apps/bank/db';
  const secrets = {
    'shop.settings': {
      name: 'settings',
      namespaces: ['shop'],
      from: ['secret/apps/shop/settings'],
      keys: { C: '{{ env "POD_NAMESPACE" }}' },
      constants: { D: 'fixed' },
      valuesLike: 'vault-secrets-operator',
    },
    'bank.settings': { name: 'settings', namespaces: ['bank'], from: [unused] },
    db: {
      namespaces: ['shop'],
      from: [unused],
      keys: { E: 'secret/apps/shop/db#password' },
      binaryKeys: { raw: 'secret/apps/shop/db#raw' },
    },
  };
  const container = {
    envFrom: [{ secretRef: { name: 'settings' }, prefix: 'S_' }],
    env: [keyOf('db', 'E'), { name: 'RAW', value: '/some/in/raw' }],
    volumeMounts: ['all', 'some'].map((name) => ({ name, mountPath: `/${name}` })),
  };
  const items = [{ key: 'raw', path: 'in/raw', mode: 0o400 }];
  const manifest = withWriter(secrets, container, [
    { name: 'all', secret: { secretName: 'settings' } },
    { name: 'some', projected: { sources: [{ secret: { name: 'db', items } }] } },
  ]);
  const script =
    'printenv S_A S_B S_C S_D E; base64 $RAW; stat -c %a $RAW; cat $CREDENTIALS_PATH/all/[CD]';
  const { stdout, stderr } = await run(manifest, script, { flags: '--local-paths' });
  assert.equal(
    stdout,
    `it's\n{"a":"\\u003c"}\nplatform\nfixed\nhunter2\n/wA=\n400\nplatformfixed`,
    stderr,
  );
  assert.equal(stderr.match(/reading/g)?.length, 2);
});

test("a writer's Secrets have the restrictions of the app's namespace", async () => {
  await put('apps/shop/risky', { LD_PRELOAD: 'hunter' });
  await put('apps/shop/empty-hunter2', {});
  const namespaces = ['shop'];
  const empty =
    '{{ $a := secret (print "secret/apps/shop/empty-" (secret "secret/apps/shop/db").Data.data.password) }}';
  const secrets = {
    own: { namespaces, from: ['./db'] },
    optional: { namespaces, from: ['secret/apps/bank/db'] },
    risky: { namespaces, from: ['secret/apps/shop/risky'], keys: { A: empty } },
    tls: { namespaces, keys: { crt: 'pki/issue/web#certificate common_name=a.test' } },
  };
  const container = {
    envFrom: ['own', 'optional', 'risky'].map((name) => ({
      secretRef: { name, optional: name === 'optional' },
    })),
    env: [keyOf('risky', 'typo')],
    volumeMounts: [{ name: 'tls', mountPath: '/tls' }],
  };
  const volumes = [{ name: 'tls', secret: { secretName: 'tls' } }];
  const manifest = withWriter(secrets, container, volumes);
  const { stderr, ending } = await run(manifest, 'true', { variables: root });
  for (const expected of [
    /\n {2}own\/from: secret\/apps\/platform\/db is outside secret\/apps\/shop/,
    /warning: optional is left out: .*--allow-read secret\/apps\/bank\/db/,
    /warning: the volume tls is left out: .*--allow-write pki\/issue\/web/,
    /risky: the writer would reject it \(no-fields\)/,
    /the Secret risky has no key typo/,
    /--allow-variable LD_PRELOAD/,
  ])
    assert.match(stderr, expected);
  assert.doesNotMatch(stderr, /writing|reading secret\/apps\/(bank|platform)/);
  assert.equal(ending, 2);
});

const ENCRYPTED = 'ENC[AES256_GCM,data:hunter2=,iv:aXY=,tag:dGFn,type:str]';

test('an encrypted value prevents the start, unless the command can do without it', async () => {
  const data = { A: ENCRYPTED, B: ENCRYPTED, PLAIN: btoa('plain') };
  const optional = { secretKeyRef: { name: 'db', key: 'A', optional: true } };
  const manifest = [
    webWith(
      { env: 'B = ./db#password', templates: 'files' },
      { envFrom: [{ secretRef: { name: 'db' } }], env: [{ name: 'C', valueFrom: optional }] },
    ),
    { kind: 'Secret', metadata: { name: 'db' }, data },
    { kind: 'ConfigMap', metadata: { name: 'files' }, data: { conf: ENCRYPTED } },
  ];
  const refused = await run(manifest, 'echo started');
  assert.deepEqual([refused.ending, refused.stdout], [2, '']);
  assert.match(refused.stderr, /conf: its template is encrypted with SOPS/);
  assert.match(refused.stderr, /\n {2}A: the value in the Secret db is encrypted with SOPS/);
  const options = { flags: '--skip A --skip conf', variables: { A: 'mine' } };
  const { stdout, stderr } = await run(manifest, 'echo $A $B $C $PLAIN', options);
  assert.equal(stdout, 'mine hunter2 plain\n', stderr);
  assert.match(stderr, /warning: C is left out: .*SOPS/);
});

test('an encrypted value that another variable refers to is needed, even if it is replaced', async () => {
  const env = [ENCRYPTED, '$(A)!'].map((value) => ({ name: 'A', value }));
  const { stderr } = await run(webWith({ secrets: 'a = ./db' }, { env }), 'true');
  assert.match(stderr, /A: the value is encrypted/);
});

test('the directory above a mount is reported, and works with --local-paths', async () => {
  const app = webWith(
    { secrets: 'key = ./api#key', folder: '/bindings/api' },
    {
      env: [{ name: 'SERVICE_BINDING_ROOT', value: '/bindings' }],
      volumeMounts: [{ name: 'db', mountPath: '/bindings/db' }],
    },
  );
  Object.assign(app.spec.template.spec, {
    volumes: [{ name: 'db', secret: { secretName: 'from-vault.db' } }],
  });
  assert.match((await run(app, 'true')).stderr, /SERVICE_BINDING_ROOT names.*--local-paths/);
  const script = 'cd "$SERVICE_BINDING_ROOT" && cat db/password api/key';
  assert.equal((await run(app, script, { flags: '--local-paths' })).stdout, 'hunter2abc123');
});

test('of several copies, it uses none, and prints a command for each', async () => {
  const repository = new ScratchFolder('copies');
  for (const stage of ['dev', 'prod']) {
    mkdirSync(`${repository.path}/${stage}`);
    const app = webWith({ env: `STAGE = {{ "${stage}" }}` });
    repository.write(`${stage}/web.yaml`, JSON.stringify(app));
  }
  const words = ['printenv', 'STAGE'];
  const both = await start(web, words, { input: `-R ${repository.path} -n shop` }).ended;
  assert.deepEqual([both.ending, both.stdout], [2, '']);
  const printed = [];
  for (const input of offeredIn(both.stderr))
    printed.push((await start(web, words, { input }).ended).stdout);
  assert.deepEqual(printed, ['dev\n', 'prod\n']);
});

test("a pod's own init container delivers its VAULT_SECRETS", async () => {
  const app = webWith(
    { 'init-container': 'vault', approle: 'web' },
    { env: [{ name: 'A', value: '/in/a' }], volumeMounts: [{ name: 'files', mountPath: '/in' }] },
  );
  const env = [
    { name: 'CREDENTIALS_PATH', value: '/out' },
    { name: 'NS', valueFrom: { fieldRef: { fieldPath: 'metadata.namespace' } } },
    { name: 'VAULT_SECRETS', value: 'a = secret/apps/$(NS)/db#password' },
  ];
  const volumeMounts = [{ name: 'files', mountPath: '/out' }];
  Object.assign(app.spec.template.spec, { initContainers: [{ name: 'vault', env, volumeMounts }] });
  const { stdout, stderr } = await run(app, 'cat "$A"', { flags: '--local-paths' });
  assert.equal(stdout, 'hunter2', stderr);
});

test('an unreadable kubeconfig stops the run, unless -n names the namespace', async () => {
  const variables = { KUBECONFIG: new ScratchFolder('kubeconfig').write('config', '{ hunter2') };
  const { stderr, ending } = await run(web, 'true', { input: 'web.yaml', variables });
  assert.equal(ending, 2);
  assert.match(stderr, /cannot read the kubeconfig.* -n/);
  assert.equal((await run(web, 'true', { variables })).ending, 0);
});

const LEASE = 'a = ssh/creds/web#key ip=127.0.0.1';
const TOKEN = 't = auth/token/create#client_token ttl=1h';
const issuing = {
  flags: '--allow-write ssh/creds --allow-write auth/token/create',
  variables: root,
};

test('it revokes leases and tokens if a later value fails, or the command is not found', async () => {
  const before = await tokens();
  for (const [line, code] of [
    ['b = ./nothing', 2],
    ['', 127],
  ] as const) {
    const app = webWith({ secrets: [LEASE, TOKEN, line].join('\n') });
    const { ending, stderr } = await start(app, ['./missing'], issuing).ended;
    assert.equal(ending, code);
    assert.match(stderr, /the lease of ssh\/creds\/web is revoked/);
  }
  assert.equal(await tokens(), before);
  await assert.rejects(vault.request('LIST', 'sys/leases/lookup/ssh/creds/web'), /404/);
});

test('after a signal, it waits for a credential that is on its way, and revokes it', async () => {
  const forward = async (incoming: IncomingMessage, response: ServerResponse) => {
    const { method, url, headers } = incoming;
    if (url === '/v1/ssh/creds/web') {
      running.child.kill('SIGINT');
      await running.printed('stderr', 'stopping');
    }
    const outgoing = request(vault.addr + url, { method, headers }, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 500, answer.headers)),
    );
    incoming.pipe(outgoing);
  };
  await using proxy = createServer((...exchange) => void forward(...exchange)).listen(
    0,
    '127.0.0.1',
  );
  await once(proxy, 'listening');
  const VAULT_ADDR = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const options = { ...issuing, variables: { ...root, VAULT_ADDR } };
  const running = start(webWith({ secrets: `${LEASE}\n${TOKEN}` }), ['echo', 'started'], options);
  const { ending, stdout, stderr } = await running.ended;
  assert.deepEqual([ending, stdout], ['SIGINT', '']);
  assert.match(stderr, /SIGINT\n.*ssh\/creds\/web is revoked\n$/);
});

test('a lease that it may not revoke is reported, and the exit code stays', async () => {
  const variables = await loginWith('otp', 'path "ssh/creds/web" { capabilities = ["update"] }');
  const { ending, stderr } = await run(webWith({ secrets: LEASE }), 'true', {
    ...issuing,
    variables,
  });
  assert.match(
    stderr,
    /not revoked, because Vault denies sys\/leases\/revoke. It expires within \d/,
  );
  assert.equal(ending, 0);
});

test('a lease that has ended with the token is not said to live on', async () => {
  const variables = await loginWith('otp', 'path "ssh/creds/web" { capabilities = ["update"] }');
  const words = ['sh', '-c', 'echo started; cat'];
  const { child, printed, ended } = start(webWith({ secrets: LEASE }), words, {
    ...issuing,
    variables,
  });
  await printed('stdout', 'started');
  await vault.request('POST', 'auth/token/revoke', { token: variables.VAULT_TOKEN });
  child.stdin.end();
  assert.match((await ended).stderr, /no longer accepts your token.*has ended with it\n$/);
});

test('without -n, a failure says which namespace was assumed', async () => {
  const { stderr } = await run(block('yaml'), 'true', { input: 'web.yaml' });
  assert.match(stderr, /Your namespace is default. For another one, add -n/);
});

test("the command gets the keys of a VaultSecret's Secret", async () => {
  const app = webWith({}, { envFrom: [{ secretRef: { name: 'settings' } }] });
  const object = vaultSecretWith({ keys: { A: './db#password' }, constants: { B: 'fixed' } });
  const { stdout, stderr } = await run([object, app], 'echo $A $B');
  assert.equal(stdout, 'hunter2 fixed\n', stderr);
});

test("it reads a chart together with a writer's manifests", async () => {
  const tools = new ScratchFolder('helm');
  const secrets = { db: { namespaces: ['shop'], keys: { A: 'secret/apps/shop/db#password' } } };
  const manifest = withWriter(secrets, { env: [keyOf('db', 'A')] }, []);
  tools.write('helm', `#!/bin/sh\necho '${JSON.stringify(manifest.pop())}'`);
  chmodSync(`${tools.path}/helm`, 0o755);
  const variables = { PATH: `${tools.path}:${process.env['PATH']}` };
  const input = 'web repo/chart web.yaml --set a=b -n shop';
  const { stdout, stderr } = await run(manifest, 'echo $A', { input, variables });
  assert.equal(stdout, 'hunter2\n', stderr);
  assert.match(stderr, /from the chart repo\/chart\n/);
});

test('a signal while Helm renders leaves no copy of piped values', async () => {
  const tools = new ScratchFolder('helm');
  // It prints until its parent is gone.
  tools.write('helm', '#!/bin/sh\nkill -INT $PPID; while echo; do :; done');
  chmodSync(`${tools.path}/helm`, 0o755);
  const options = { input: 'web repo/chart -f -', variables: { PATH: tools.path } };
  const { child, ended } = start(web, ['true'], options);
  child.stdin.end('password: hunter2');
  assert.equal((await ended).ending, 'SIGINT');
});

test('arguments, standard input and a signal reach the command, and its signal ends the run', async () => {
  const words = ['sh', '-c', 'echo "$@"; exec cat', 'sh', '-version', '--help', '--', '--wait=1'];
  const { child, printed, ended } = start(web, words);
  child.stdin.write('typed');
  await printed('stdout', 'typed');
  child.kill('SIGINT');
  const { ending, stdout } = await ended;
  assert.deepEqual([ending, stdout], ['SIGINT', '-version --help -- --wait=1\ntyped']);
});

test('Ctrl-C in a terminal reaches the command once', async () => {
  // The kernel can merge two signals. So the command repeats the first for its parent, and then sends one that must come back.
  const script = `let count = 0;
    process.on("SIGINT", () => {
      if (++count === 1) for (const name of ["SIGINT", "SIGTERM"]) process.kill(process.ppid, name);
    });
    process.on("SIGTERM", () => process.exit(10 + count));
    process.stdin.resume();
    console.log("terminal", process.stdout.isTTY);`;
  const { child, printed, ended } = start(web, [process.execPath, '-e', script], {
    hasTerminal: true,
  });
  await printed('stdout', 'true');
  child.stdin.write('\x03');
  assert.equal((await ended).ending, 11);
});

test('the command gets every digit of a number, and never a replacement for bytes', async () => {
  await put('apps/shop/ids', { json: '{"id":9007199254740993}', raw: '/u0=' });
  const withIds = (body: string) =>
    webWith({ env: `A = {{ with (secret "./ids").Data.data }}{{ ${body} }}{{ end }}` });
  const parsed = await run(withIds('(parseJSON .json).id'), 'echo "$A"');
  assert.equal(parsed.stdout, '9007199254740993\n');
  const binary = await run(withIds('.raw | base64Decode | toJSON'), 'echo started');
  assert.equal(binary.stdout, '');
  assert.match(binary.stderr, /aren't UTF-8 text, from the field raw/);
});
