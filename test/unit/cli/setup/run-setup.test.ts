import assert from 'node:assert/strict';
import { createPublicKey } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { addSubcommands } from '../../../../src/bin/command-line/all-subcommands.ts';
import { parseCommandLine } from '../../../../src/bin/command-line/parse.ts';
import type { SetupPlan } from '../../../../src/cli/common/access/plan.ts';
import { valuesText } from '../../../../src/cli/common/access/values.ts';
import { shortClusterName } from '../../../../src/cli/common/configure/load-plan.ts';
import { deployAdvice } from '../../../../src/cli/common/configure/next-steps.ts';
import { runSetup } from '../../../../src/cli/setup/run-setup.ts';
import type { Environment } from '../../../../src/shared/base/user-text.ts';
import { FinalKubeError } from '../../../../src/shared/kube/api/kube-error.ts';
import { answeringWithoutLists } from '../../../support/doctor/answering-client.ts';
import { createTestCa } from '../../../support/real/test-ca.ts';
import { webProxyTo } from '../../../support/servers/web-proxy.ts';
import { tokenIssuer } from '../../../support/vault/service-accounts.ts';
import { virtualClock } from '../../../support/virtual-clock.ts';

const UID = '3f9a1c07-52be-4f0e-9d53-0a6c1f3e7b42';
const { publicKeyPem } = tokenIssuer();
const POLICIES = { resources: [{ name: 'mutatingadmissionpolicies' }] };
const CLUSTER = [
  { gitVersion: 'v1.37.0-eks-1' },
  { metadata: { uid: UID } },
  { issuer: 'https://kubernetes.default.svc.cluster.local' },
  { keys: [createPublicKey(publicKeyPem).export({ format: 'jwk' })] },
  POLICIES,
];

const ca = await createTestCa();
const { certPem: cert, keyPem: key } = await ca.issue('vault', ['vault.vault']);
const otherCa = await createTestCa('for people');
const ROLES = Array.from(
  { length: 9_999 },
  (_, at) => `database/creds/shop.warehouse-${10_000 + at}`,
);
const FILES: Environment = {
  'ca.crt': `${ca.caPem}\n${key}`,
  'other.crt': otherCa.caPem,
  'empty.crt': '',
  'access.yaml': `folder: '{namespace}'
namespaces: [shop]
grants: [{ namespaces: [shop], read: [secret/shared/mail] }]`,
  'roles.yaml': `grants: [{ namespaces: [shop], read: [${ROLES.join(', ')}] }]`,
  'wrong.yaml': 'kv: secret\nfolders: apps',
};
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
  const line = parseCommandLine(
    ['setup', ...args],
    { environment: {}, version: '', readFile },
    addSubcommands,
  );
  if (line.kind === 'exit') return { code: line.code, script: '', said: line.output };
  assert.equal(line.kind, 'setup');
  let [script, said] = ['', ''];
  const code = await runSetup(line.options, {
    variables,
    readFile,
    connect: () => answeringWithoutLists(...cluster),
    clock: virtualClock(),
    directory: import.meta.dirname,
    print: (text) => (script += text),
    complain: (text) => (said += text),
  });
  return { code, script, said };
}

/** The data that a script hands to the command line. */
function planIn(script: string): SetupPlan {
  return JSON.parse(/printf %s '(.*)' \|/s.exec(script)?.[1] ?? assert.fail(script));
}

const valuesOf = (script: string) => valuesText(planIn(script), true);

test('through a port-forward, the script uses that address, and the values that of the pods', async () => {
  const { code, script, said } = await setUp([FOR_PODS], { ...FORWARDED, VAULT_CACERT: 'ca.crt' });
  assert.deepEqual([code, said], [0, '']);
  assert.equal(planIn(script).vault.address, FORWARDED.VAULT_ADDR);
  assert.match(valuesOf(script), /^ {2}addr: https:\/\/vault\.vault:8200$/m);
  assert.deepEqual(
    planIn(script).cluster.keys.map((one) => one.trim()),
    [publicKeyPem.trim()],
  );
  assert.match(valuesOf(script), /^ {6}-----BEGIN CERTIFICATE-----$/m);
  assert.doesNotMatch(script, /PRIVATE KEY/);
});

test('the variables of OpenBao count too', async () => {
  const variables = { BAO_ADDR: FORWARDED.VAULT_ADDR, BAO_CACERT: 'ca.crt', BAO_NAMESPACE: 'a/b/' };
  const { script, said } = await setUp([FOR_PODS], variables);
  assert.equal(said, '');
  assert.equal(planIn(script).vault.namespace, 'a/b');
});

test('with two servers, it exits with 2, and names the variables of each without their values', async () => {
  const ofBao = { BAO_ADDR: 'https://me:hunter2@bao', BAO_TOKEN: 'hunter3', BAO_NAMESPACE: 'team' };
  const { code, script, said } = await setUp([FOR_PODS], { ...FORWARDED, ...ofBao });
  assert.deepEqual({ code, script }, { code: 2, script: '' });
  assert.match(said, /unset BAO_ADDR BAO_NAMESPACE BAO_TOKEN\n.*unset VAULT_ADDR\n/);
  assert.doesNotMatch(said, /hunter/);
});

for (const setting of ['TOKEN', 'NAMESPACE']) {
  test(`both CLIs read VAULT_ADDR, so two values of ${setting} are a choice`, async () => {
    const both = { [`VAULT_${setting}`]: 'hunter2', [`BAO_${setting}`]: 'hunter3' };
    const variables = { ...FORWARDED, ...both };
    const { code, said } = await setUp([FOR_PODS], variables);
    assert.equal(code, 2);
    assert.match(said, new RegExp(`differ.*unset BAO_${setting}\n.*unset VAULT_${setting}\n`, 's'));
    assert.doesNotMatch(said, /hunter/);
  });
}

test('two spellings of an address are one server', async () => {
  const variables = { ...FORWARDED, BAO_ADDR: `${FORWARDED.VAULT_ADDR}/`, BAO_CACERT: 'ca.crt' };
  assert.equal((await setUp([FOR_PODS], variables)).said, '');
});

test('the prefix of the address takes precedence, and an error names the variable that is set', async () => {
  const variables = { BAO_ADDR: FORWARDED.VAULT_ADDR, BAO_NAMESPACE: 'a b', VAULT_NAMESPACE: 'a' };
  assert.match((await setUp([FOR_PODS], variables)).said, /BAO_NAMESPACE is not a path/);
});

test('a grant of 9,999 database roles is accepted, with a warning for Terraform, which tries no limit', async () => {
  const variables = { ...FORWARDED, VAULT_CACERT: 'ca.crt' };
  const { code, said } = await setUp(
    [FOR_PODS, '-f', 'roles.yaml', '--output=terraform'],
    variables,
  );
  assert.equal(code, 0, said);
  assert.match(said, /^.*warning: the policy \S+-controllers is too large.*\n$/);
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

const SERVICE = '--pod-vault-addr=https://bao.bao:8200';

test('the pods get the administrator’s server name, unless a flag names another', async () => {
  const variables = { ...FORWARDED, VAULT_CACERT: 'ca.crt', VAULT_TLS_SERVER_NAME: 'vault.vault' };
  const inherited = await setUp([SERVICE], variables);
  assert.equal(inherited.said, '');
  assert.match(valuesOf(inherited.script), /^ {2}tlsServerName: vault\.vault$/m);
  const wrong = await setUp([SERVICE, '--pod-vault-server-name=bao.bao'], variables);
  assert.match(wrong.said, /warning: .* for bao\.bao .*other names \(DNS:vault\.vault\)/);
  assert.doesNotMatch(valuesOf(wrong.script), /tlsServerName:/);
});

test('with one CA for people and another for pods, setup checks the pods’ CA at the pods’ address', async () => {
  await using proxy = await webProxyTo(FORWARDED.VAULT_ADDR);
  const variables = {
    VAULT_ADDR: 'https://vault.corp.example',
    VAULT_CACERT: 'other.crt',
    VAULT_PROXY_ADDR: `http://${proxy.host}`,
  };
  const wrong = await setUp([FOR_PODS], variables);
  assert.match(wrong.said, /warning: .*--pod-vault-cacert FILE/);
  const right = await setUp([FOR_PODS, '--pod-vault-cacert=ca.crt'], variables);
  assert.equal(right.said, '');
  const [, firstLine = ''] = ca.caPem.split('\n');
  assert.deepEqual(
    [wrong.script.includes(firstLine), right.script.includes(firstLine)],
    [false, true],
  );
  assert.deepEqual([...new Set(proxy.asked)], ['CONNECT vault.vault:8200']);
  const open = await setUp([FOR_PODS, '--pod-vault-cacert=public'], variables);
  assert.doesNotMatch(open.script, /BEGIN CERTIFICATE/);
});

test('a certificate that this machine cannot see gets a note, and no warning', async () => {
  await using proxy = await webProxyTo(FORWARDED.VAULT_ADDR, 502);
  const variables = {
    VAULT_ADDR: 'https://vault.corp.example',
    VAULT_PROXY_ADDR: `http://${proxy.host}`,
  };
  const { code, said } = await setUp([FOR_PODS], variables);
  assert.equal(code, 0);
  assert.match(said, /^kubernetes-vault: note: .*could not be checked/);
});

test('the layout and the grants of a file reach the script, and a mistake begins with its line', async () => {
  const { script, said } = await setUp([FOR_PODS, '-f', 'access.yaml'], {
    ...FORWARDED,
    VAULT_CACERT: 'ca.crt',
  });
  assert.equal(said, '');
  assert.partialDeepStrictEqual(planIn(script), {
    folder: '{namespace}',
    grants: [{ namespaces: ['shop'], read: ['secret/shared/mail'] }],
  });
  const wrong = await setUp(['-f', 'wrong.yaml'], FORWARDED);
  assert.deepEqual([wrong.code, wrong.script], [2, '']);
  assert.match(wrong.said, /^wrong\.yaml:2:1: folders: .*did you mean `folder`/);
});

test('--remove prints the removal, and needs no address for pods', async () => {
  const { code, script, said } = await setUp(['--remove'], FORWARDED, CLUSTER.slice(1));
  assert.ok(script.includes(UID));
  assert.deepEqual([code, said], [0, '']);
  assert.match(script, /\| kubernetes-vault __remove-script /);
});

test('--remove needs only the name of a cluster that is gone', async () => {
  const gone = [new Error('ECONNREFUSED')];
  const named = await setUp(['--remove', '--cluster=prod'], FORWARDED, gone);
  assert.equal(named.code, 0);
  assert.match(named.said, /note: cannot read the cluster \(ECONNREFUSED/);
  assert.partialDeepStrictEqual(planIn(named.script), { cluster: { name: 'prod', id: '' } });
  const unnamed = await setUp(['--remove'], FORWARDED, gone);
  assert.deepEqual([unnamed.code, unnamed.script], [1, '']);
  assert.match(unnamed.said, /pass --cluster NAME/);
});

test('a folder that is probably a mistake keeps its meaning, with a warning', async () => {
  const variables = { ...FORWARDED, VAULT_CACERT: 'ca.crt' };
  for (const folder of ['secret/apps', 'data/apps', 'NAMESPACE/prod']) {
    const { code, said } = await setUp([FOR_PODS, `--folder=${folder}`], variables);
    assert.equal(code, 0);
    assert.ok(said.includes(`will read secret/${folder}/shop/`), said);
  }
  const { said } = await setUp([FOR_PODS, '--folder={namespace}', '--namespaces=*'], variables);
  assert.match(said, /warning: every namespace gets a role/);
});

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
  [['--folder={namespace}'], FORWARDED, /--folder has a placeholder.*--namespaces/],
  [['--folder=/'], FORWARDED, /use \{namespace\} alone/],
  [['--namespaces=shop,'], FORWARDED, /--namespaces .* is invalid/],
  [['-f', 'access.yaml', '-f', 'wrong.yaml'], FORWARDED, /only one file/],
  [['-f', 'missing.yaml'], FORWARDED, /the access file missing\.yaml/],
  [['--output=json'], FORWARDED, /script, terraform/],
  [['--import'], FORWARDED, /needs --output terraform/],
  [['--remove', '--output=terraform'], FORWARDED, /Let Terraform remove/],
  [[FOR_PODS], { ...FORWARDED, VAULT_TLS_SERVER_NAME: 'a:1' }, /SERVER_NAME is not a host name/],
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

/** A cluster of this version, with these answers to the discovery of `v1` and of `v1beta1`. */
const clusterOf = (gitVersion: string, ...groups: unknown[]) => [
  { gitVersion },
  ...CLUSTER.slice(1, 4),
  ...groups,
  { gitVersion },
];
const NO_GROUP = new FinalKubeError('notFound', 'list', 'HTTP 404');

test('the values, the notes and the last commands follow what the cluster serves', async () => {
  const cases = [
    { cluster: clusterOf('v1.33.4-eks-1', {}, NO_GROUP), manual: true, variables: false },
    { cluster: clusterOf('v1.34.3', {}, POLICIES), manual: true, variables: false },
    { cluster: clusterOf('v1.35.0-gke.1', {}, {}), manual: true, variables: true },
    { cluster: clusterOf('v1.35.0', {}, POLICIES), manual: false, variables: true },
  ];
  for (const { cluster, manual, variables } of cases) {
    for (const output of ['script', 'terraform']) {
      const environment = { ...FORWARDED, VAULT_CACERT: 'ca.crt' };
      const { code, script, said } = await setUp([FOR_PODS, '-o', output], environment, cluster);
      assert.equal(code, 0, said);
      const result =
        output === 'script'
          ? valuesOf(script) + deployAdvice(planIn(script).cluster).join()
          : script;
      assert.equal(/enabled *[:=] false\s+manual *[:=] true/.test(result), manual);
      assert.equal(result.includes('kubernetes-vault inject -f app.yaml'), manual);
      assert.match(said, manual ? /v1\.3\d\S* cannot run our/ : /as v1beta1\. Keep that API on/);
      assert.equal(/need Kubernetes 1\.35, and this cluster has v1\.3/.test(said), !variables);
    }
  }
});

test('a cluster that is too old, or publishes no keys, gets no script', async () => {
  const old = await setUp([FOR_PODS], FORWARDED, [{ gitVersion: 'v1.32.4+k3s1' }]);
  assert.deepEqual([old.code, old.script], [2, '']);
  assert.match(old.said, /runs Kubernetes v1\.32\.4\+k3s1, and setup needs 1\.33/);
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

test('--output terraform prints the file’s grants as resources, and imports only with --import', async () => {
  const flags = [FOR_PODS, '-f', 'access.yaml', '--cluster=prod', '--output=terraform'];
  const variables = { ...FORWARDED, VAULT_CACERT: 'ca.crt' };
  const { code, script, said } = await setUp(flags, variables);
  assert.deepEqual([code, said], [0, '']);
  assert.match(script, /^resource "vault_policy" "kubernetes_vault_prod_grants_shop"/m);
  assert.match(script, /managedBy += "terraform"/);
  assert.doesNotMatch(script, /^import /m);
  const importing = await setUp([...flags, '--import'], variables);
  assert.equal(importing.script.match(/^import /gm)?.length, 7);
});
