/** What a real Vault shows only rarely. test/real/doctor has the usual faults. */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { VaultPace } from '../../../../../src/cli/doctor/vault/pace.ts';
import { examineVault } from '../../../../../src/cli/doctor/vault/vault.ts';
import { examineAppRole, examinePki } from '../../../../../src/cli/doctor/vault/vault-policy.ts';
import { parseRoleName } from '../../../../../src/shared/wire/role-name.ts';
import { inVault } from '../../../../support/config/config-text.ts';
import { settingsOf } from '../../../../support/config/load.ts';
import { inShort } from '../../../../support/doctor/findings.ts';
import { jumpingClock } from '../../../../support/doctor/jumping-clock.ts';
import { createTestCa, days } from '../../../../support/real/test-ca.ts';
import {
  answeringServer,
  json,
  type Reaction,
} from '../../../../support/servers/answering-server.ts';
import { webProxyTo } from '../../../../support/servers/web-proxy.ts';
import { OWN, TOKEN_ROLE } from '../../../../support/vault/vault-answers.ts';

const ca = await createTestCa();
const https = await ca.issue('vault', ['*.vault']);
const old = await ca.reissued(days(-365, 1));
const overdue = await ca.issue('controller', ['controller'], days(-9, 0.5));
const FILES = {
  'ca.pem': ca.caPem,
  'old.pem': old.caPem,
  'both.pem': `${old.caPem}\n${(await ca.reissued(days(-1, 365))).caPem}`,
  'client.crt': overdue.certPem,
  'client.key': overdue.keyPem,
};
const SHA256 = new X509Certificate(ca.caPem).fingerprint256.replaceAll(':', '').toLowerCase();
const [WEB, ISSUER, ISSUE] = ['auth/approle/role/web', 'pki/roles/m', 'pki/issue/m'];
const [MINT, DESTROY] = [`${WEB}/secret-id`, `${WEB}/secret-id-accessor/destroy`];
const METRICS =
  'prometheus: {tls: {vaultCertBackend: pki, vaultCertRole: m, vaultCABackends: [pki]}}';
const HEALTH = { initialized: true, sealed: false, version: '2.7.2' };

/** By path. */
type Answers = Record<string, Reaction>;

const failing = (path: string, status: number) => ({ [path]: json({ errors: ['no'] }, status) });
const health = (change: object) => ({ 'sys/health': json({ ...HEALTH, ...change }) });

function token(change: object): Answers {
  const data = { ...OWN.data, num_uses: 0, explicit_max_ttl: 0, ...change };
  return { 'auth/token/lookup-self': json({ data }) };
}

function denying(denied: string): Answers {
  const paths = [WEB, MINT, DESTROY, ISSUER, ISSUE];
  const rights = paths.map((path) => [path, path === denied ? ['deny'] : ['read', 'update']]);
  return { 'sys/capabilities-self': json({ data: Object.fromEntries(rights) }) };
}

const HEALTHY: Answers = {
  ...health({}),
  ...token({}),
  ...denying('nothing'),
  'auth/token/roles/kubernetes-vault': json(TOKEN_ROLE),
  'pki/ca/pem': { status: 200, body: ca.caPem },
  'pki/cert/ca': json({ data: { certificate: ca.caPem } }),
};

/** The findings about a Vault with a certificate for *.vault, which only a proxy can reach. */
async function found(
  change: Answers,
  tls = 'caCert: ca.pem',
  refusal?: number,
  addr = 'https://vault.vault',
  msPerRequest = 0,
): Promise<string> {
  const answers = { ...HEALTHY, ...change };
  const clock = jumpingClock();
  const vaultPace = new VaultPace(clock);
  await using server = await answeringServer(
    ({ path }) => {
      clock.jump(msPerRequest);
      return answers[path.replace(/^\/v1\/|\?.*/g, '')] ?? json({});
    },
    { https },
  );
  await using proxy = await webProxyTo(server.origin, refusal);
  await using atEnd = new AsyncDisposableStack();
  const config = inVault(`tls: {${tls}}`).replace(/https:.*/, addr) + METRICS;
  const settings = settingsOf(config, undefined, FILES);
  const variables = { HTTPS_PROXY: proxy.host };
  const { findings, client } = await examineVault({
    settings,
    variables,
    clock,
    progress: assert.fail,
    vaultPace,
    atEnd,
  });
  const role = await examineAppRole(client, 'approle', parseRoleName('web') ?? assert.fail());
  const pki = await examinePki(client, settings.prometheus);
  await atEnd.disposeAsync();
  for (const { method, path, headers } of server.requests) {
    assert.ok(method === 'GET' || path.endsWith('/capabilities-self'), 'it changes nothing');
    assert.equal(headers['x-vault-request'], 'true', 'a Vault Proxy may require it');
  }
  const printed = vaultPace
    .reportIn([...findings, role, ...pki], addr)
    .map(inShort)
    .join('\n');
  assert.doesNotMatch(printed, /hvs\./);
  return printed;
}

test('the doctor uses and names the controller’s route, and finds nothing wrong', async () => {
  const printed = await found({});
  assert.match(printed, /vault through the proxy \S+ \(HTTPS_PROXY\) is Vault 2\.7\.2, active/);
  assert.match(printed, /^(?:ok .*(?:\n|$)){8}$/);
});

test('if a proxy refuses, the doctor reports the proxy, and not Vault', async () => {
  const printed = await found({}, undefined, 403);
  assert.match(printed, /^failed .* the proxy did not connect \(HTTP\/1.1 403 .* → .* NO_PROXY/);
});

const outcomes = (printed: string) => printed.replace(/(vault\.[\w-]+).*/g, '$1').split('\n');
const SKIPPED = ['token', 'role', 'pki', 'pki'].map((check) => `skipped vault.${check}`);

test('if Vault cannot be reached, the doctor lists the checks that it skips', async () => {
  assert.deepEqual(outcomes(await found({}, undefined, 403)), [
    'failed vault.reachable',
    ...['certificate', 'sealed', 'clock'].map((check) => `skipped vault.${check}`),
    ...SKIPPED,
  ]);
});

test('the time to fetch the CAs from a slow Vault counts too', async () => {
  const printed = await found(
    { 'other/ca/pem': { status: 200, body: ca.caPem } },
    'vaultCABackends: [pki, other]',
    undefined,
    undefined,
    8_000,
  );
  assert.deepEqual(outcomes(printed), [
    'failed vault.reachable',
    ...['certificate', 'sealed', 'clock', 'ca'].map((check) => `skipped vault.${check}`),
    ...SKIPPED,
  ]);
});

const LATE = { status: 200, body: JSON.stringify(HEALTH), headers: { date: '1 Jan 2020' } };

for (const [answers, says] of [
  [health({ standby: true }), /ok .* a standby, which forwards requests/],
  [health({ version: '\u001b[31m' }), /is Vault \\x1b/],
  [health({ replication_dr_mode: 'secondary' }), /failed .* recovery secondary, .* → set vault/],
  [health({ sealed: true }), /failed vault\.sealed: it is sealed.*skipped vault\.token/s],
  [health({ initialized: false }), /failed .* not initialized → initialize it/],
  [{ 'sys/health': LATE }, /failed vault\.clock: .* behind .*\nok vault\.token/],
  [failing('sys/health', 404), /failed .* not from Vault \(HTTP 404\) → correct vault\.addr/],
  [token({ policies: ['root'], renewable: false }), /failed .* root token.*\n.* not renewable/],
  [token({ num_uses: 3 }), /warning .* may be used only 3 more times/],
  [token({ role: '' }), /failed .* not created from a token role → vault write/],
  [failing('auth/token/lookup-self', 403), /failed .* expired, revoked, .* → put a new token/],
  [failing('auth/token/lookup-self', 500), /failed .* HTTP 500 .* → check that Vault is healthy/],
  [denying(WEB), /ok .* not allowed to check that the role exists/],
  [
    denying(MINT),
    /failed .* is not allowed to mint secret_ids for it → .*\/secret-id" \{ capabilities/,
  ],
  [denying(DESTROY), /warning .* → .*secret-id-accessor\/destroy/],
  [denying(ISSUE), /failed .* → add this to one of .* "pki\/issue\/m"/],
  [failing(WEB, 404), /failed .* no such AppRole → create it/],
  [failing(ISSUER, 404), /failed .* no such PKI role/],
  [{ 'sys/capabilities-self': json({}) }, /failed .* cannot check .*\nfailed .* cannot check/],
  [failing('pki/cert/ca', 404), /failed .* → correct prometheus\.tls\.vaultCABackends/],
] satisfies [Answers, RegExp][]) {
  test(`the doctor says ${says.source}`, async () => assert.match(await found(answers), says));
}

for (const [tls, says] of [
  ['', /failed vault\.certificate: .* the system's roots .* → set vault\.tls\.caCert/],
  ['vaultCABackends: [pki]', /warning vault\.ca: .* → .*caSHA256: \[\w{64}\]/],
  [`vaultCABackends: [pki], caSHA256: ["${SHA256}"]`, /ok vault\.ca: .*\nok vault\.token/],
  [`vaultCABackends: [pki], caSHA256: [${'a'.repeat(64)}]`, /failed .* not listed: .*\nskipped/],
  ['vaultCABackends: [other]', /skipped vault\.certificate.*failed vault\.ca: /s],
] as const) {
  test(`S32 of what verifies Vault, the doctor says ${says.source}`, async () => {
    assert.match(await found({}, tls), says);
  });
}

for (const [tls, says] of [
  ['caCert: ca.pem', /failed vault\.certificate: .* other names .* or set vault\.tls\.serverName/],
  ['caCert: ca.pem, serverName: vault.other', /other names .* → change .* from vault\.other to/],
  ['caCert: ca.pem, serverName: vault.vault', /^(?:ok .*(?:\n|$)){8}$/],
  [
    `vaultCABackends: [pki], caSHA256: ["${SHA256}"], serverName: vault.vault`,
    /^(?:ok .*(?:\n|$)){9}$/,
  ],
] as const) {
  test(`at an address that the certificate does not name, the doctor says ${says.source}`, async () => {
    assert.match(await found({}, tls, undefined, 'https://balancer.example'), says);
  });
}

test("Vault's CA gets a warning before it expires, until the bundle has its successor", async () => {
  assert.match(
    await found({}, 'caCert: old.pem'),
    /warning vault.certificate: its CA "test CA" expires in .*vault-connection.md/,
  );
  assert.doesNotMatch(await found({}, 'caCert: both.pem'), /warning|failed/);
});

test('the client certificate gets a warning before it expires', async () => {
  const tls = 'caCert: ca.pem, clientCert: client.crt, clientKey: client.key';
  assert.match(await found({}, tls), /warning vault.client-certificate: it expires in/);
});
