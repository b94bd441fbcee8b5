import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { systemClock } from '../../../src/base/clock.ts';
import type { Environment } from '../../../src/base/user-text.ts';
import { parseCommandLine } from '../../../src/bin/command-line/parse.ts';
import { FinalKubeError } from '../../../src/kube/api/kube-error.ts';
import { runSetup, shortClusterName } from '../../../src/setup/run-setup.ts';
import { answering } from '../../support/doctor/answering-client.ts';
import { createTestCa } from '../../support/real/test-ca.ts';
import { tokenIssuer } from '../../support/vault/service-accounts.ts';

const UID = '3f9a1c07-52be-4f0e-9d53-0a6c1f3e7b42';
const { publicKeyPem } = tokenIssuer();
const CLUSTER = [
  { gitVersion: 'v1.37.0-eks-1' },
  { metadata: { uid: UID } },
  { issuer: 'https://kubernetes.default.svc.cluster.local' },
  { keys: [createPublicKey(publicKeyPem).export({ format: 'jwk' })] },
];

const ca = await createTestCa();
const { certPem: cert, keyPem: key } = await ca.issue('vault', ['vault.vault']);
const FILES: Environment = { 'ca.crt': `${ca.caPem}\n${key}`, 'empty.crt': '' };
const server = createServer({ cert, key }, (_, response) => response.end('{}'));
await once(server.listen(0, '127.0.0.1'), 'listening');
after(() => server.close());
const FORWARDED = { VAULT_ADDR: `https://127.0.0.1:${(server.address() as AddressInfo).port}` };
const FOR_PODS = '--pod-vault-addr=https://vault.vault:8200';

async function setUp(
  args: readonly string[],
  variables: Environment,
  cluster: unknown[] = CLUSTER,
) {
  const readFile = (path: string) => FILES[path] ?? assert.fail('no such file');
  const line = parseCommandLine(['setup', ...args], { environment: {}, version: '', readFile });
  if (line.kind === 'exit') return { code: line.code, script: '', said: line.output };
  assert.equal(line.kind, 'setup');
  let [script, said] = ['', ''];
  const code = await runSetup(line.options, {
    variables,
    readFile,
    connect: () => answering(...cluster),
    clock: systemClock,
    print: (text) => (script += text),
    complain: (text) => (said += text),
  });
  return { code, script, said };
}

test('through a port-forward, the script uses that address, and the values that of the pods', async () => {
  const { code, script, said } = await setUp([FOR_PODS], { ...FORWARDED, VAULT_CACERT: 'ca.crt' });
  assert.deepEqual([code, said], [0, '']);
  assert.ok(script.includes(`export VAULT_ADDR='${FORWARDED.VAULT_ADDR}'`));
  assert.match(script, /^ {2}addr: https:\/\/vault\.vault:8200$/m);
  assert.ok(script.includes(publicKeyPem.trim()));
  assert.match(script, /^ {6}-----BEGIN CERTIFICATE-----$/m);
  assert.doesNotMatch(script, /PRIVATE KEY/);
});

test('the variables of OpenBao count too', async () => {
  const variables = { BAO_ADDR: FORWARDED.VAULT_ADDR, BAO_CACERT: 'ca.crt', BAO_NAMESPACE: 'a/b/' };
  const { script, said } = await setUp([FOR_PODS], variables);
  assert.equal(said, '');
  assert.match(script, /VAULT_NAMESPACE='a\/b'/);
});

const WARNINGS: readonly [what: string, flag: string, more: Environment, says: RegExp][] = [
  ['a CA that they lack', FOR_PODS, { VAULT_SKIP_VERIFY: 'true' }, /warning: .* a public CA/],
  [
    'a certificate for another name',
    '--pod-vault-addr=https://bao.bao:8200',
    { VAULT_CACERT: 'ca.crt' },
    /bao\.bao/,
  ],
  ['no TLS', '--pod-vault-addr=http://vault.vault:8200', {}, /without TLS/],
];

for (const [what, flag, more, says] of WARNINGS) {
  test(`setup warns if pods would meet ${what}`, async () => {
    const { code, said } = await setUp([flag], { ...FORWARDED, ...more });
    assert.equal(code, 0);
    assert.match(said, says);
  });
}

const MISTAKES: readonly [args: string[], variables: Environment, says: RegExp][] = [
  [[], {}, /set VAULT_ADDR/],
  [[], FORWARDED, /pods cannot reach Vault at .*--pod-vault-addr/],
  [['--pod-vault-addr=https://localhost'], FORWARDED, /pods cannot reach Vault/],
  [['--pod-vault-addr=vault:8200'], FORWARDED, /--pod-vault-addr is not a URL/],
  [[FOR_PODS], { ...FORWARDED, VAULT_CACERT: 'empty.crt' }, /holds no PEM certificate/],
  [[FOR_PODS], { ...FORWARDED, VAULT_NAMESPACE: '$(id)' }, /VAULT_NAMESPACE is not a path/],
  ...['apps/+', 'a*', '../sys', '', '$(id)', 'a"b'].map((path): [string[], Environment, RegExp] => [
    [`--folder=${path}`],
    FORWARDED,
    /--folder .* is invalid/,
  ]),
  [['--kv=a b'], FORWARDED, /--kv .* is invalid/],
  [['--cluster=Prod'], FORWARDED, /lower-case/],
  [['-n', 'a;b'], FORWARDED, /lower-case/],
];

for (const [args, variables, says] of MISTAKES) {
  test(`setup ${args.join(' ')} prints no script, and says ${says}`, async () => {
    const { code, script, said } = await setUp(args, variables);
    assert.deepEqual([code, script], [2, '']);
    assert.match(said, says);
  });
}

test('a cluster that is too old, or publishes no keys, gets no script', async () => {
  const old = await setUp([FOR_PODS], FORWARDED, [{ gitVersion: 'v1.35.4+k3s1' }]);
  assert.deepEqual([old.code, old.script], [2, '']);
  assert.match(old.said, /need 1\.36/);
  const notFound = new FinalKubeError('notFound', 'read', 'HTTP 404');
  const closed = await setUp([FOR_PODS], FORWARDED, [...CLUSTER.slice(0, 2), notFound]);
  assert.deepEqual([closed.code, closed.script], [1, '']);
  assert.match(closed.said, /--service-account-issuer must be an https URL/);
});

test('a cluster’s name is short, and a name that many clusters have gives way to the UID', () => {
  const names = {
    'arn:aws:eks:eu-west-1:123456789012:cluster/Prod_EU': 'prod-eu',
    'gke_my-project_europe-west1-b_prod': 'prod',
    'prod.eu-west-1.eksctl.io': 'prod',
    'api-prod-example-com:6443': 'api-prod-example-com-6443',
    'kind-kind': 'kind-kind',
    kubernetes: 'cluster-3f9a1c07',
    default: 'cluster-3f9a1c07',
    生产: 'cluster-3f9a1c07',
  };
  for (const [written, name] of Object.entries(names)) {
    assert.equal(shortClusterName(written, UID), name);
  }
});
