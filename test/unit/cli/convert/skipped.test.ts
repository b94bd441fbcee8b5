/** `convert` leaves what it can't convert exactly, says why, and converts the rest. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { converted, externalSecret, ofVso, staticSecret, store } from '../../../support/convert.ts';

const DB = { dataFrom: [{ extract: { key: 'apps/shop/db' } }] };
const GOOD = [store(), ...['a', 'b'].map((name) => externalSecret(DB, { name }))];
const withRef = (ref: object) =>
  externalSecret({ data: [{ secretKey: 'a', remoteRef: { key: 'db', ...ref } }] });
const withTemplate = (a: string) =>
  externalSecret({ ...DB, target: { template: { data: { a } } } });
const ofStore = (other: object) => [
  { ...store({}, 'other'), ...other },
  externalSecret({ ...DB, secretStoreRef: { kind: 'ClusterSecretStore', name: 'other' } }),
];

for (const [what, objects, says] of [
  ['an unknown field', withRef({ novel: 1 }), /unknown field spec\.data\[0\]\.remoteRef\.novel/],
  [
    'an unknown function',
    withTemplate('hunter2 {{ .a | bcrypt }}'),
    /template for a that uses bcrypt/,
  ],
  ['a broken template', withTemplate('hunter2 {{ .a'), /template for a that can't be read/],
  [
    'a missing store',
    externalSecret({ ...DB, secretStoreRef: { name: 'vault' } }),
    /SecretStore shop\/vault, which is not in/,
  ],
  ['another provider', ofStore({ spec: { provider: { aws: {} } } }), /provider aws/],
  [
    'a second server',
    ofStore(store({ server: 'https://other' }, 'other')),
    /another Vault.*https:\/\/other/,
  ],
  [
    'a Vault namespace',
    ofStore(store({ namespace: 'team' }, 'other')),
    /https:\/\/vault:8200#team/,
  ],
  ['a generator', externalSecret({ dataFrom: [{ sourceRef: { generatorRef: {} } }] }), /generator/],
  ['a search', externalSecret({ dataFrom: [{ find: {} }] }), /dataFrom\.find/],
  ['a push', { ...externalSecret({}), kind: 'PushSecret' }, /pushes/],
  ['a lease', ofVso('VaultDynamicSecret', {}), /lease/],
  ['a path as its namespace', externalSecret(DB, { namespace: '../up' }), /no valid namespace/],
  [
    'a merge into a Secret',
    externalSecret({ ...DB, target: { creationPolicy: 'Merge' } }),
    /whole Secrets/,
  ],
  [
    'a bootstrap token',
    externalSecret({ ...DB, target: { template: { type: 'bootstrap.kubernetes.io/token' } } }),
    /access to the cluster/,
  ],
  ['no refresh', externalSecret({ ...DB, refreshInterval: '0s' }), /first value/],
  [
    'an automatic decoding',
    withRef({ property: 'a', decodingStrategy: 'Auto' }),
    /depends on the value/,
  ],
  ['a GJSON query', withRef({ property: 'list.#.name' }), /special characters/],
  ['metadata', withRef({ metadataPolicy: 'Fetch' }), /metadataPolicy/],
  ["Flux's variable in a path", withRef({ key: '$'.concat('{APP}') }), /variable in a name/],
  [
    'a variable in its name',
    externalSecret({ ...DB, target: { name: '$'.concat('{APP}') } }),
    /variable in a name/,
  ],
  [
    'a rewrite',
    externalSecret({
      dataFrom: [{ ...DB.dataFrom[0], rewrite: [{ regexp: { source: '-', target: '_' } }] }],
    }),
    /rewrite/,
  ],
  ['a rival', [externalSecret(DB), withRef({})], /as another object does/],
  ['a pattern for fields', staticSecret({ includes: ['user'] }), /by a pattern/],
  ['only exclusions', staticSecret({ excludes: ['^user$'] }), /by a pattern/],
  ['a missing VaultAuth', staticSecret({}, { vaultAuthRef: 'auth' }), /VaultAuth shop\/auth/],
  ["another tool's Secret", staticSecret({}, { destination: { name: 'app' } }), /doesn't create/],
  [
    'a second VaultConnection',
    [
      staticSecret({}, { vaultAuthRef: 'vso/auth' }),
      ofVso(
        'VaultAuth',
        { vaultConnectionRef: 'far', allowedNamespaces: ['shop'] },
        { name: 'auth', namespace: 'vso' },
      ),
      ofVso('VaultConnection', { address: 'https://far/' }, { name: 'far', namespace: 'vso' }),
    ],
    /another Vault.*https:\/\/far\./,
  ],
] as const) {
  test(`an object with ${what} is skipped`, async () => {
    const { code, printed, names, specsIn } = await converted([...GOOD, objects].flat());
    assert.match(printed.slice(printed.indexOf('What is skipped')), says);
    assert.match(printed, / \S+\/app\n {4}(?:It|Each) .+\n {4}→ ./);
    assert.doesNotMatch(printed, /hunter2/);
    assert.deepEqual([code, names], [1, ['_grants.yaml', 'vaultsecrets/shop.yaml']]);
    assert.deepEqual(Object.keys(specsIn('shop')), ['a', 'b']);
  });
}

test('--vault chooses the Vault, by each of its names', async () => {
  const objects = [...GOOD, ...ofStore(store({ server: 'https://other' }, 'other'))];
  const secretsWith = async (...vault: string[]) =>
    Object.keys((await converted(objects, { vault })).specsIn('shop'));
  assert.deepEqual(await secretsWith('https://other/'), ['app']);
  assert.deepEqual(await secretsWith('https://other', 'https://vault:8200'), ['a', 'app', 'b']);
});

test('for objects without a namespace, the first remedy is an export', async () => {
  const { printed } = await converted([store(), externalSecret(DB, { namespace: undefined })]);
  assert.match(printed, /Argo CD.*\n +→ convert the output of `kubectl get .*--namespace only if/);
});

test('the report says what --namespace was assumed for, before any grant or remedy', async () => {
  const flags = { namespace: 'bank' };
  const bare = externalSecret(DB, { namespace: undefined });
  const assumed = /^Converted .*\nThe namespace bank is assumed for 1 object /;
  assert.match((await converted([...GOOD, bare], flags)).printed, assumed);
  assert.match((await converted([bare], flags)).printed, assumed);
  assert.doesNotMatch((await converted(GOOD, flags)).printed, /assumed/);
});
