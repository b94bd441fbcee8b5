/** The access file's keys `real-secrets` and `secrets`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadOptions } from '../../../../../src/cli/common/access/options/load-options.ts';
import { optionWarnings } from '../../../../../src/cli/common/access/options/rules.ts';
import { capabilitiesOn } from '../../../../../src/cli/common/access/policy-matching.ts';
import { parsePolicy } from '../../../../../src/cli/common/access/policy-parser.ts';
import { writerPolicy } from '../../../../../src/cli/common/access/writer-policy.ts';

const HEAD = `real-secrets: true
namespaces: [shop, pay, 'team-*']
groups: [{ name: previews, namespaces: ['pr-*'], folder: previews/web }]
grants:
  - { namespaces: [pay], service-accounts: [ledger], read: [secret/private/ledger] }
  - { namespaces: [pay], read: [secret/apps/shop/api] }
`;
const load = (secrets: string, head = HEAD) =>
  loadOptions({ filename: 'access.yaml' }, () => `${head}secrets: { ${secrets} }`);
const entry = (keys: string, key = 'a') => `${key}: { namespaces: ['*'], ${keys} }`;
const to = (namespaces: string, key = 'a') =>
  `${key}: { name: same, from: secret/shared/a, namespaces: [${namespaces}] }`;

test('an entry keeps its text, its commas and its empty values', () => {
  const from = '{{ with secret "secret/a" }}{"a": 1, "b": 2}{{ end }}';
  const keys = `from: '${from}', constants: { tls.key: '', pin: 007 }, takeOver: if-equal, type: `;
  assert.deepEqual(load(entry(keys)).secrets, {
    a: {
      namespaces: ['*'],
      from: [from],
      constants: { 'tls.key': '', pin: '007' },
      takeOver: 'if-equal',
    },
  });
});

for (const [secrets, refusal] of [
  [entry('form: secret/a'), /secrets\.a\.form: is not a known key.*did you mean `from`/],
  [entry('from: secret/a, take-over: true'), /did you mean `takeOver`/],
  [entry('from: secret/a, takeOver: yes'), /is not one of true, false, if-equal/],
  ['a: { from: secret/a }', /secrets\.a\.namespaces: is required/],
  [entry('type: Opaque'), /gives the Secret no key/],
  [entry('from: secret/a', 'Registry'), /can't be the name of a Secret/],
  [entry('from: secret/a, name: from-vault.a'), /leave out from-vault\./],
  [entry('from: secret/a, type: bootstrap.kubernetes.io/token'), /the writer may not write/],
  [entry('constants: { a/b: c }'), /can't be the key of a Secret/],
  [entry(`keys: { k: '{{ secret "secret/a" ' }`), /has a mistake in k: line 1/],
  [entry('from: ./db'), /secrets\.a\.from: "\.\/db" is in a namespace's own folder/],
  [entry(`keys: { k: '{{ if 1 }}{{ secret "./db" }}{{ end }}' }`), /keys\.k: "\.\/db" is in/],
  [entry(`keys: { k: '{{ secret (env "POD_NAMESPACE") }}' }`), /computes a path/],
  [entry('from: pki/issue/web common_name=a'), /takes arguments.*a VaultSecret/],
  [
    entry(`keys: { k: '{{ if 1 }}{{ secret "transit/hmac/a" "input=b" }}{{ end }}' }`),
    /takes arguments/,
  ],
  [entry(`keys: { k: '{{ "common_name=a" | pkiCert "pki/issue/web" }}' }`), /takes arguments/],
  [entry('from: auth/prod-pods/role/shop/role-id'), /is a path of Vault itself/],
  [entry('from: database/creds/app'), /creates a credential with a lease/],
  [entry('from: SYS/mounts'), /is a path of Vault itself/],
  [entry(`keys: { k: '{{ secret "secret/+/db" }}' }`), /is not the path of one secret/],
  [entry(`keys: { k: '{{ secret "secret/shared/*" }}' }`), /is not the path of one secret/],
  [to('shpo'), /"shpo" is not among the namespaces that are served/],
  [to("'taem-*'"), /"taem-\*" matches none of the namespaces/],
  [`${to("'*'")}, ${to('shop', 'b')}`, /"shop" overlaps "\*" of the entry a/],
  [`${to("'team-a*'")}, ${to("'team-*'", 'b')}`, /also writes the Secret same/],
] as const) {
  test(`refuses ${secrets}`, () => assert.throws(() => load(secrets), refusal));
}

test('`secrets` needs the writer', () => {
  for (const head of ['', 'real-secrets: false\n'])
    assert.throws(() => load(to('shop'), head), /add `real-secrets: true`/);
});

test("a pattern leaves kube-system and the controllers' namespace to an entry that names them", () => {
  const secrets = `${to("'*'")}, ${to('kube-system, kubernetes-vault', 'b')}`;
  for (const head of [HEAD, 'real-secrets: true\n']) load(secrets, head);
  load(`${to("pr-1, 'team-a*'")}, ${to("shop, 'team-b*'", 'b')}`);
});

test("a warning says whose secret an entry hands to namespaces that can't read it", () => {
  const warning = (from: string, namespaces: string) =>
    optionWarnings(load(`a: { from: ${from}, namespaces: [${namespaces}] }`)).join();
  assert.match(
    warning('secret/data/apps/shop/db', "shop, 'team-*'"),
    /to team-\*, .* folder of the namespace shop/,
  );
  assert.match(warning('secret/previews/web/db', 'shop'), /folder of the group previews/);
  assert.match(warning('secret/private/ledger', 'pay'), /granted only to service accounts/);
  assert.equal(warning('secret/apps/shop/api', 'shop, pay'), '');
  assert.equal(warning('secret/previews/web/db', "'pr-*'"), '');
  assert.equal(warning('secret/shared/registry', "'*'"), '');
});

test('the policy has the paths that the writer sends to each version of KV', () => {
  const options = load(entry('from: [secret/a, secret/data/b, secret/c?version=2]'));
  const plan = { ...options, cluster: { name: 'prod' }, formerNamespaces: ['old'] };
  const policy = (dataPrefix: string) =>
    writerPolicy(plan, { accountsAccessor: '', podsAccessor: '', onMetadata: '', dataPrefix });
  const paths = (dataPrefix: string) => policy(dataPrefix).match(/secret\/[\w/]+/g);
  assert.deepEqual(paths('secret/data'), ['secret/data/a', 'secret/data/c', 'secret/data/b']);
  assert.deepEqual(paths('secret'), ['secret/a', 'secret/c', 'secret/data/b']);
  assert.match(policy('secret'), /role\/old\/\*" \{ capabilities = \["deny"\]/);
  // OpenBao denies other spellings by itself, so only Vault would show that these rules are missing.
  const can = (role: string) =>
    capabilitiesOn(parsePolicy(policy('secret')), `auth/prod-pods/role/${role}/role-id`);
  assert.deepEqual(['shop', 'sA_pay_ledger', 'kube-systeM', 'Old.app'].map(can), [
    ['read'],
    [],
    [],
    [],
  ]);
});
