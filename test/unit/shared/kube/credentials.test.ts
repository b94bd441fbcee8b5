import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test as plainTest, type TestContext } from 'node:test';
import { stringify } from 'yaml';
import {
  currentNamespace,
  findCredentials,
  type KubeCredentials,
} from '../../../../src/shared/kube/api/credentials.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

/** HOME, and the directory of the service account. */
let home = '';
const clock = virtualClock();
const POD = { KUBERNETES_SERVICE_HOST: 'fd00::1', KUBERNETES_SERVICE_PORT: '6443' };

/** A test with a new HOME. */
function test(name: string, run: (t: TestContext) => unknown): void {
  void plainTest(name, async (t) => {
    home = mkdtempSync(join(tmpdir(), 'credentials-'));
    t.after(() => rmSync(home, { recursive: true }));
    write('token', 'of-the-file\n');
    write('ca.crt', 'the CA');
    await run(t);
  });
}

function write(name: string, content: string | object): string {
  const path = join(home, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, typeof content === 'string' ? content : stringify(content), { mode: 0o700 });
  return path;
}

function find(variables: NodeJS.ProcessEnv = {}): KubeCredentials {
  const folders = { HOME: home, KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: home };
  return findCredentials({ ...folders, PATH: process.env['PATH'], ...variables }, clock);
}

function kubeconfig(user: object, cluster: object = {}): string {
  return write('.kube/config', {
    'current-context': 'c',
    contexts: [{ name: 'c', context: { cluster: 'k', user: 'u' } }],
    clusters: [{ name: 'k', cluster: { server: 'https://kube.test/base', ...cluster } }],
    users: [{ name: 'u', user }],
  });
}

const tokenOf = async (credentials: KubeCredentials) =>
  (await credentials.access()).token?.reveal();
const shell = (script: string) => ({ command: 'sh', args: ['-c', script] });
const printing = (status: object) => ({ command: 'echo', args: [JSON.stringify({ status })] });
const provider = (config: object) => ({ 'auth-provider': { config } });
const jwt = (exp: number) => `a.${btoa(JSON.stringify({ exp }))}.c`;

test("the current namespace is the context's, or else the pod's, or else default", () => {
  const laptop = { HOME: home, KUBERNETES_VAULT_SERVICE_ACCOUNT_DIR: home };
  const namespaces = () => [laptop, { ...laptop, ...POD }].map(currentNamespace);
  assert.deepEqual(namespaces(), ['default', 'default']);
  write('namespace', 'ci\n');
  kubeconfig({});
  assert.deepEqual(namespaces(), ['default', 'ci']);
  const contexts = ['a', 'b'].map((name) => ({ name, context: { namespace: `of-${name}` } }));
  write('.kube/config', { 'current-context': 'b', contexts });
  assert.deepEqual(namespaces(), ['of-b', 'of-b']);
});

test('in a pod, the server, CA and token come from variables and files, and no proxy is used', async () => {
  const { server, tls, token, proxy } = await find({ ...POD, HTTPS_PROXY: 'proxy.test' }).access();
  assert.deepEqual(
    [server.origin, tls, token?.reveal(), proxy],
    ['https://[fd00::1]:6443', { ca: 'the CA' }, 'of-the-file', undefined],
  );
});

test('a token that the kubelet replaces is read within a minute, or after a 401', async () => {
  const credentials = find(POD);
  await credentials.access();
  write('token', 'second');
  clock.advance(59_999);
  assert.equal(await tokenOf(credentials), 'of-the-file');
  clock.advance(1);
  assert.equal(await tokenOf(credentials), 'second');
  write('token', 'third');
  credentials.refused();
  assert.equal(await tokenOf(credentials), 'third');
});

test('while a file cannot be read, the last token stays in use until it is refused', async () => {
  const credentials = find(POD);
  await credentials.access();
  rmSync(join(home, 'token'));
  clock.advance(60_000);
  assert.equal(await tokenOf(credentials), 'of-the-file');
  credentials.refused();
  await assert.rejects(credentials.access(), /token' does not exist: set automount/);
  write('token', '');
  await assert.rejects(credentials.access(), /token is empty/);
});

test('in a pod, a kubeconfig takes precedence unless it is empty', async () => {
  kubeconfig({ token: 'of-the-job' });
  assert.equal(await tokenOf(find(POD)), 'of-the-job');
  assert.equal(await tokenOf(find({ ...POD, KUBECONFIG: write('empty', '') })), 'of-the-file');
  assert.throws(() => find({ HOME: '' }), /none of KUBERNETES_SERVICE_HOST .* KUBECONFIG/);
});

const GCLOUD = { 'cmd-path': 'echo', 'cmd-args': '{"a": {"b": "new"}}', 'token-key': '{.a.b}' };

for (const [what, user, token] of [
  ['a token beside a plugin', { token: 't', exec: shell('exit 1') }, 't'],
  ['a token file beside a token', { token: 't', tokenFile: '../token' }, 'of-the-file'],
  ['an OIDC token', provider({ 'id-token': jwt(4e9) }), jwt(4e9)],
  ['a stored token of gcloud', provider({ ...GCLOUD, 'access-token': 't' }), 't'],
  ['an expired one', provider({ ...GCLOUD, 'access-token': 't', expiry: '2020-01-01' }), 'new'],
  ['no credentials', {}, undefined],
] as const) {
  test(`a kubeconfig works with ${what}`, async () => {
    kubeconfig(user);
    assert.equal(await tokenOf(find()), token);
  });
}

test('a client certificate comes from the kubeconfig, its files, or its plugin', async () => {
  write('.kube/key', 'key');
  for (const user of [
    { 'client-certificate-data': btoa('cert'), 'client-key': 'key' },
    { exec: printing({ clientCertificateData: 'cert', clientKeyData: 'key' }) },
  ]) {
    kubeconfig(user, { 'certificate-authority-data': btoa('ca'), 'tls-server-name': 'name' });
    const { tls } = await find().access();
    assert.deepEqual(tls, { cert: 'cert', key: 'key', ca: 'ca', servername: 'name' });
  }
});

test('a plugin does not run for a user with a client certificate', async () => {
  const certificate = { 'client-certificate-data': btoa('cert'), 'client-key-data': btoa('key') };
  kubeconfig({ ...certificate, exec: shell('exit 1') });
  const { tls, token } = await find().access();
  assert.deepEqual([tls.cert, tls.key, token], ['cert', 'key', undefined]);
});

test('a token of a plugin is replaced as soon as it expires, not at the next full minute', async () => {
  const expirationTimestamp = new Date(clock.wallClock() + 10_000);
  kubeconfig({ exec: { command: 'cat', args: [join(home, 'answer')] } });
  write('answer', JSON.stringify({ status: { token: 'first', expirationTimestamp } }));
  const credentials = find();
  await credentials.access();
  write('answer', JSON.stringify({ status: { token: 'second' } }));
  clock.advance(9_999);
  assert.equal(await tokenOf(credentials), 'first');
  clock.advance(1);
  assert.equal(await tokenOf(credentials), 'second');
});

test('without a CA in the kubeconfig, the roots of the system are trusted', async () => {
  const { caPem } = await createTestCa();
  const module = new URL('../../../../src/shared/kube/api/credentials.ts', import.meta.url);
  // Node reads the system's roots once for each process.
  const script = `const { findCredentials } = await import('${module.href}');
    const { tls } = await findCredentials(process.env, { now: () => 0, wallClock: () => 0 }).access();
    console.log(tls.ca?.join(''));`;
  const env = { KUBECONFIG: kubeconfig({}), SSL_CERT_FILE: write('company.crt', caPem) };
  const trusted = execFileSync(process.execPath, ['--input-type=module', '-e', script], { env });
  assert.ok(trusted.includes(caPem));
});

test('a token goes to an http server only with insecure-skip-tls-verify', async () => {
  for (const insecure of [false, true]) {
    kubeconfig(
      { token: 't' },
      { server: 'http://kube.test', 'insecure-skip-tls-verify': insecure },
    );
    assert.equal(await tokenOf(find()), insecure ? 't' : undefined);
  }
});

test('a plugin runs once for simultaneous requests, and again after a 401 or when its token expires', async () => {
  const expirationTimestamp = new Date(clock.wallClock() + 600_000);
  const format = JSON.stringify({ status: { token: '%s', expirationTimestamp } });
  write('.kube/login', `#!/bin/sh\necho >> ~/runs; printf '${format}' $(wc -l < ~/runs)`);
  kubeconfig({ exec: { command: './login' } });
  const credentials = find();
  const [one, other] = await Promise.all([credentials.access(), credentials.access()]);
  assert.equal(one, other);
  clock.advance(120_000);
  assert.equal(await tokenOf(credentials), '1');
  credentials.refused();
  assert.equal(await tokenOf(credentials), '2');
  clock.advance(480_000);
  assert.equal(await tokenOf(credentials), '3');
});

test('kubeconfig files are merged as by kubectl: the first wins, and missing ones are skipped', async () => {
  const cluster = { server: 'https://first.test', 'certificate-authority': 'ca.crt' };
  const first = write('first', `\uFEFF${stringify({ clusters: [{ name: 'k', cluster }] })}`);
  const last = write('last', { 'current-context': 'other' });
  const files = ['', join(home, 'missing'), first, kubeconfig({ token: 't' }), last];
  const { server, tls, token } = await find({ KUBECONFIG: files.join(':') }).access();
  assert.deepEqual([server.hostname, tls.ca, token?.reveal()], ['first.test', 'the CA', 't']);
});

test('proxy-url takes precedence over HTTPS_PROXY and NO_PROXY', async () => {
  const proxyWith = async (NO_PROXY: string) =>
    (await find({ HTTPS_PROXY: 'usual.test', NO_PROXY }).access()).proxy?.name;
  kubeconfig({});
  assert.equal(await proxyWith(''), 'the proxy http://usual.test (HTTPS_PROXY)');
  assert.equal(await proxyWith('.test'), undefined);
  kubeconfig({}, { 'proxy-url': 'http://me:secret@own.test' });
  assert.equal(await proxyWith('.test'), 'the proxy http://own.test (proxy-url)');
});

for (const [prepare, message] of [
  [() => {}, /there is no kubeconfig: '.*config' does not exist/],
  [() => write('.kube/config', 'a\0:\0 \0b\0'), /config': it is not UTF-8/],
  [() => write('.kube/config', 'a: b\ntoken: "secret'), /config': line 2 is not valid YAML/],
  [() => write('.kube/config', 'kind: Config'), /no current context/],
  [() => kubeconfig({}, { server: 'kube.test:6443' }), /server is not a URL/],
  [() => kubeconfig({}, { 'proxy-url': 'socks5://me:secret@a.test' }), /run kubectl proxy/],
  [() => kubeconfig(provider({ 'id-token': jwt(1) })), /has expired; run kubectl/],
  [() => kubeconfig({ exec: shell('echo secret') }), /sh printed no credential/],
  [() => kubeconfig({ exec: shell('echo no session >&2; exit 1') }), /sh failed: no session/],
] as const) {
  test(`a kubeconfig is refused with ${message} and no secret, and works once it is corrected`, async () => {
    prepare();
    const credentials = find();
    const error = await credentials.access().then(() => 'accepted', String);
    assert.match(error, message);
    assert.doesNotMatch(error, /secret/);
    kubeconfig({ token: 't' });
    assert.equal(await tokenOf(credentials), 't');
  });
}
