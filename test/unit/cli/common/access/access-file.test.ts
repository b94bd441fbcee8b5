import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import { fromJSONSchema } from 'zod';
import { loadOptions } from '../../../../../src/cli/common/access/options/load-options.ts';
import {
  type SetupCommand,
  SetupError,
} from '../../../../../src/cli/common/access/options/options.ts';
import { setupPolicies } from '../../../../../src/cli/common/access/policies.ts';
import { blocksIn } from '../../../../support/docs/markdown.ts';

const read = (path: string) =>
  readFileSync(new URL(`../../../../../${path}`, import.meta.url), 'utf8');

function load(text: string, flags: SetupCommand = {}, filename = 'access.yaml') {
  return loadOptions({ filename, ...flags }, () => text);
}

/** The lines of the refusal, without the total. */
function refusal(text: string, flags: SetupCommand = {}): string {
  try {
    load(text, flags);
  } catch (error) {
    assert.ok(error instanceof SetupError, String(error));
    return error.message.replace(/\n.*nothing was done$/, '');
  }
  return assert.fail('the file was accepted');
}

function policiesOf(text: string): Record<string, string> {
  const known = {
    accountsAccessor: 'a',
    podsAccessor: 'p',
    dataPrefix: 'secret/data',
    onMetadata: 'read',
  };
  return setupPolicies({ ...load(text), cluster: { name: 'prod' } }, known);
}

test('a flag replaces its key, and a default replaces neither', () => {
  const file =
    'kv: kv\nfolder: teams\nnamespaces: [shop]\ncopy-keys: true\npod-vault-cacert: ca.crt';
  assert.deepEqual(load(file, { folder: 'apps', namespaces: ['billing'] }, '/git/access.yaml'), {
    kv: 'kv',
    folder: 'apps',
    namespaces: ['billing'],
    namespace: 'kubernetes-vault',
    output: 'script',
    copyKeys: true,
    podVaultCacert: '/git/ca.crt',
  });
});

test('the rules apply to the flags and the file together', () => {
  assert.equal(load("folder: '{namespace}'", { namespaces: ['shop'] }).folder, '{namespace}');
  const file = 'namespaces: [shop]\ngrants: [{ namespaces: [shop], read: [secret/a] }]';
  assert.match(
    refusal(file, { namespaces: ['billing'] }),
    /^access\.yaml:2:\d+: .*"shop" is not among/,
  );
  assert.match(refusal(file, { namespace: 'shop' }), /controllers' namespace/);
});

test('a grant that is pasted at the end adds to the earlier ones of its namespace', () => {
  const policies = policiesOf(`grants:
  - namespaces: [shop]
    read:
      - secret/shared/mail
  - {namespaces: [shop], read: [secret/shared/mail, secret/ops@example.com/.env]}
  - {namespaces: [shop], write: [pki/issue/shop]}`);
  assert.deepEqual(policies['prod-grants.shop']?.split('\n').slice(1), [
    'path "pki/issue/shop" { capabilities = ["read", "update"] }',
    'path "secret/data/ops@example.com/.env" { capabilities = ["read"] }',
    'path "secret/data/shared/mail" { capabilities = ["read"] }',
  ]);
});

test('in a KV engine of version 1, data/ is a folder like any other', () => {
  const policies = policiesOf(
    'engines: { old: 1 }\ngrants: [{ namespaces: shop, read: old/data/a }]',
  );
  assert.match(policies['prod-grants.shop'] ?? '', /path "old\/data\/a"/);
});

test('the secrets and engines of a team called data can be granted', () => {
  const granted = (path: string, more = '') =>
    policiesOf(`${more}grants: [{ namespaces: shop, read: ${path} }]`)['prod-grants.shop']?.split(
      '"',
    )[1];
  const layout = "folder: '{namespace}'\nnamespaces: [shop, data]\n";
  assert.equal(granted('secret/data/lake', layout), 'secret/data/data/lake');
  for (const path of [
    'secret/data/data/lake',
    'secret/data/metadata/*',
    'teams/data/db/creds/ro',
  ]) {
    assert.equal(granted(path), path);
  }
});

const PATHS: readonly [access: string, paths: readonly string[], says: RegExp][] = [
  [
    'read',
    ['sys/mounts', '/auth/token/create', '/v1/identity/*', 'SYS/*'],
    /No grant can open [^;]*; remove it, and give the app a role of its own \(docs[^;]*$/,
  ],
  [
    'read',
    ['*', '+/a', 'sec*/a', 'secret/*/a', 'secret/+/a', 'secret/a*'],
    /a wildcard that is not/,
  ],
  ['write', ['teams/*'], /wildcard in the mount teams\/kv/],
  ['write', ['secret/a', 'teams/kv/a'], /may only read; move it to `read`/],
  ['read', ['secret/data/a', 'secret/metadata/a', 'secret/a#key'], /write `(- )?secret\/a`/],
  ['read', ['secret/a/'], /write `- secret\/a\/\*`/],
  ['read', ['secret', 'teams/kv'], /is missing either the mount|is a KV engine/],
  ['read', ['secret/{namespace}/a', 'secret/{{identity.entity.id}}'], /has a placeholder/],
  [
    'read',
    ['secret/../sys', 'secret//a', 'a/$(id)', 'a/"b', "a/'b", 'a/b c', 'a/b\nc', 'a/`b`', 'a/%b'],
    /is not a path/,
  ],
  ['read', [`secret/${'a'.repeat(300)}`], /longer than 256/],
];

for (const [access, paths, says] of PATHS) {
  test(`a grant's path is refused with ${says}`, () => {
    for (const path of paths) {
      const said = refusal(
        `engines: { teams/kv: 2 }\ngrants:\n- namespaces: [shop]\n  ${access}: [${JSON.stringify(path)}]`,
      );
      assert.match(said, /^access\.yaml:4:\d+: grants\[0\]\.\w+\[0\]: [^\n]+$/);
      assert.match(said, says);
    }
  });
}

const many = (count: number, prefix: string) =>
  Array.from({ length: count }, (_, at) => prefix + at).join();

const group = (name: string, namespaces: string, folder: string) =>
  `\n- { name: ${name}, namespaces: [${namespaces}], folder: ${folder} }`;
const PREVIEWS = `groups:${group('previews', "'pr-*'", 'previews/web')}`;
const forAccounts = (accounts: string, namespaces = 'pay') =>
  `grants:\n- namespaces: [${namespaces}]\n  service-accounts: ${accounts}\n  read: [a/b]`;

const MISTAKES: readonly [text: string, says: RegExp][] = [
  ['# nothing', /the file is empty/],
  ['- kv', /is a list, but must be a map/],
  ['engines: [kv]', /engines: is a list, but must be a map.*`engines: \{/s],
  ['podVaultAddr: https://vault', /did you mean `pod-vault-addr`/],
  ['read: [secret/a]', /it belongs to `grants`/],
  ['kv: a\nfolder: {namespace}/prod', /:2:9: .*write `folder: '\{namespace\}\/prod'`/],
  ["folder: '{namespace}'", /:1:9: folder: has a placeholder/],
  ["folder: 'prod-{namespace}'", /as a whole part/],
  ["folder: '{namespace}/{namespace}'", /more than once/],
  ['namespaces: []', /namespaces: is empty/],
  ['namespaces:', /namespaces: is empty/],
  ['cluster:', /cluster: is empty/],
  ["namespaces: ['*-prod']", /the only pattern/],
  ['namespaces: [Shop]', /write `- shop`/],
  ["grants: [{ namespaces: ['team-*'], read: [a/b] }]", /needs each namespace's exact name/],
  ['grants: [{ namespace: [shop], read: [a/b] }]', /did you mean `namespaces`/],
  ['grants: [{ read: [a/b] }]', /namespaces: is required/],
  ['grants: [{ namespaces: [shop] }]', /grants no path/],
  ["grants: [{ namespaces: ['*', shop], read: [a/b] }]", /has names beside '\*'/],
  [forAccounts(''), /:3:\d+: .*service-accounts: is empty/],
  [forAccounts('[]'), /:3:\d+: .*service-accounts: is empty/],
  [forAccounts("['led*']"), /exact name of each service account/],
  [forAccounts('[pay/ledger]'), /without its namespace/],
  [forAccounts('[ledger]', "'*'"), /:3:\d+: .*can't be combined with '\*'/],
  [forAccounts(`[${many(1_001, 'a')}]`), /more than 1000 service accounts/],
  [
    forAccounts('[a]').replace('service-accounts', 'serviceAccounts'),
    /did you mean `service-accounts`/,
  ],
  [`${PREVIEWS}\n${forAccounts('[a]', 'pr-7')}`, /:4:\d+: .*belongs to the group previews/],
  [PREVIEWS + group('previews', 'demo', 'demo'), /:3:\d+: .*also the name of an earlier group/],
  [PREVIEWS + group('b', "'pr-web-*'", 'b'), /:3:\d+: .*overlaps "pr-\*" of the group previews/],
  [PREVIEWS + group('b', "'p*'", 'b'), /overlaps "pr-\*"/],
  [PREVIEWS + group('b', 'pr-7', 'b'), /overlaps "pr-\*"/],
  [PREVIEWS + group('b', 'b', 'previews'), /overlaps previews\/web, the folder of the group/],
  [`groups:${group('a', "'*'", 'a')}`, /matches kube-system/],
  [`groups:${group('a', "'kubern*'", 'a')}`, /matches the controllers' namespace/],
  [`groups:${group('a', 'a', 'apps')}`, /the folder of each namespace/],
  [`groups:${group('a', 'a', 'apps/shop')}`, /the folder of a namespace named shop/],
  [`groups:${group('a', 'a', 'apps/previews/web')}`, /a namespace named previews/],
  [
    `folder: 't/{namespace}/prod'\nnamespaces: [shop]\ngroups:${group('a', 'a', 't/shop')}`,
    /t\/shop\/prod/,
  ],
  [`groups:${group('a', 'a', 'secret/previews')}`, /write `folder: previews`/],
  [`groups:${group('a', 'a', "'previews/{namespace}'")}`, /all share one folder/],
  [`groups:${group('a', many(201, 'a'), 'a')}`, /more than 200 names and patterns/],
  ['groups: [{ name: a, namespaces: [a] }]', /folder: is required/],
  [PREVIEWS.replace(' }', ', write: [secret/a] }'), /groups\[0\].write\[0\].*may only read/],
  ['engines: { secret/old: 1 }', /overlaps the engine secret/],
  ['engines:\n  a/b: 1\n  a: 2', /:3:\d+: .*overlaps the engine a\/b/],
  ['engines: { old: 3 }', /write `old: 2`/],
  ['engines: { "a;b": 1 }', /is not the mount/],
  ['engines: { sys: 1 }', /is not the mount/],
  ['database-roles: [database, secret]', /database-roles\[1\]: "secret" is a KV engine/],
  ['database-roles: [secret/data]', /overlaps the KV engine secret/],
  ['engines: { old: 1 }\ndatabase-roles: [old]', /"old" is a KV engine/],
  ['database-roles: [sys]', /is a path of Vault itself/],
  ['database-roles: [auth/approle]', /is a path of Vault itself/],
  ['database-roles: [identity/]', /is a path of Vault itself/],
  [`namespaces: ${many(2_001, 'n')}`, /more than 2000/],
  [`grants:${'\n- { namespaces: [a], read: [a/b] }'.repeat(20_000)}`, /more than 50000 values/],
  [
    `grants: [{ namespaces: [a], read: [${many(4_000, `a/${'b'.repeat(180)}`)}] }]`,
    /more than 900 kB/,
  ],
  [
    `grants: [{ namespaces: [${many(101, 'n')}], read: [${many(100, 'a/')}] }]`,
    /more than 10000 rules/,
  ],
];

for (const [text, says] of MISTAKES) {
  test(`a file is refused in one line, with ${says}`, () => {
    const said = refusal(text);
    assert.match(said, /^access\.yaml:\d+:\d+: [^\n]+$/);
    assert.match(said, says);
  });
}

test("a group's folder may be beside the namespaces' folders, or where no listed namespace has one", () => {
  for (const layout of [
    "folder: '{namespace}'\nnamespaces: [shop]",
    "folder: 'previews/{namespace}/prod'\nnamespaces: [shop]",
  ])
    assert.equal(load(`${layout}\n${PREVIEWS}`).groups?.[0]?.folder, 'previews/web');
});

const page = read('docs/how-to/access.md') + read('docs/how-to/terraform.md');

test('setup and the JSON schema accept the files of the guide, and the schema refuses mistakes', () => {
  const schema = fromJSONSchema(JSON.parse(read('docs/access.schema.json')));
  const files = blocksIn(page, 'yaml').filter((block) => block.startsWith('# access.yaml'));
  assert.ok(files.length > 1);
  for (const file of files) {
    assert.equal(load(file).grants?.length ?? 0, parse(file).grants?.length ?? 0);
    schema.parse(parse(file));
  }
  for (const file of [
    'folders: a',
    'folder: a-{namespace}',
    'engines: { a: 3 }',
    'grants: [{ read: [a/b] }]',
  ]) {
    assert.equal(schema.safeParse(parse(file)).success, false, file);
  }
});

test('a grant with data/ after the mount is refused at its position', () => {
  const file = '\n\ngrants:\n  - namespaces: [shop]\n    read: [secret/data/shared/mail]';
  assert.equal(
    refusal(file),
    'access.yaml:5:12: grants[0].read[0]: "secret/data/shared/mail" has data/ after the mount, which setup adds by itself; write `secret/shared/mail`, or `secret/data/data/shared/mail` if the folder is really called data',
  );
});

test('share-folders-with takes only the names of clusters', () => {
  assert.deepEqual(load('share-folders-with: [prod]').shareFoldersWith, ['prod']);
  assert.match(refusal("share-folders-with: ['*']"), /share-folders-with\[0\]/);
});
