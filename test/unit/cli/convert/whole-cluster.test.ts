/** What `convert` makes of the many kinds, labels and copies in a whole cluster or repository. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Objects } from '../../../../src/cli/convert/objects.ts';
import { converted, externalSecret, ofVso, staticSecret, store } from '../../../support/convert.ts';

const DB = { dataFrom: [{ extract: { key: 'db' } }] };

test('labels and annotations that Argo CD and Flux act on stay, and the marks of an owner go', async () => {
  const kept = {
    'argocd.argoproj.io/secret-type': 'cluster',
    'reconcile.fluxcd.io/watch': 'Enabled',
  };
  const marks = [
    'argocd.argoproj.io/instance',
    'helm.toolkit.fluxcd.io/namespace',
    'resourceset.fluxcd.controlplane.io/name',
    'meta.helm.sh/release-name',
    'applyset.kubernetes.io/part-of',
    'reconcile.external-secrets.io/created-by',
  ];
  const all = { ...kept, ...Object.fromEntries(marks.map((key) => [key, 'a'])) };
  const { specsIn } = await converted([
    store(),
    externalSecret(DB, { labels: all, annotations: all }),
  ]);
  const { labels, annotations } = specsIn('shop').app;
  assert.deepEqual([labels, annotations], [kept, kept]);
});

test('the provider for OpenBao takes a key as it is, below the mount kv by default', async () => {
  for (const [path, key, line] of [
    ['secret', 'db', 'secret/db#tls.crt'],
    ['secret', 'secret/db', 'secret/secret/db#tls.crt'],
    [undefined, 'team/db', 'kv/team/db#tls.crt'],
  ]) {
    const { specsIn, printed } = await converted([
      { ...store(), spec: { provider: { openBao: { server: 'https://bao', path } } } },
      externalSecret({ data: [{ secretKey: 'a', remoteRef: { key, property: 'tls.crt' } }] }),
    ]);
    assert.equal(specsIn('shop').app.keys.a, line);
    assert.doesNotMatch(printed, /property with a dot/);
  }
});

test('generators, their state and Namespaces are not counted as objects', async () => {
  const generators = ['Password', 'VaultDynamicSecret', 'ClusterGenerator', 'GeneratorState'].map(
    (kind) => ({
      ...externalSecret({}),
      apiVersion: 'generators.external-secrets.io/v1alpha1',
      kind,
    }),
  );
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } };
  const { printed } = await converted([store(), externalSecret(DB), namespace, ...generators]);
  assert.match(printed, /^Converted 1 of 1 /);
});

test('a generator of leases gets the advice for leases', async () => {
  const sourceRef = { generatorRef: { kind: 'VaultDynamicSecret', name: 'db' } };
  const { printed } = await converted([externalSecret({ dataFrom: [{ sourceRef }] })]);
  assert.match(printed, /generator.\n.*vault-as-secret/);
});

test('the report names what still needs the operator, or says that the input may not show it', async () => {
  for (const [object, other] of [
    [externalSecret(DB), { ...externalSecret({}), kind: 'PushSecret' }],
    [staticSecret({}), ofVso('VaultDynamicSecret', {})],
  ] as const) {
    const without = await converted([store(), object]);
    assert.match(without.printed, new RegExp(`has no ${other.kind}.*kubectl get .* may have some`));
    const { printed } = await converted([store(), object, other]);
    assert.match(printed, new RegExp(`still needs the operator\n {2}${other.kind} shop/app`));
    assert.doesNotMatch(printed, /may have some/);
  }
});

test('a grant is listed only if another namespace takes more of its secret', async () => {
  const taking = (namespace: string, ...properties: string[]) => {
    const data = properties.map((property) => ({
      secretKey: property,
      remoteRef: { key: 'db', property },
    }));
    return externalSecret({ data }, { namespace });
  };
  const listedFor = async (...objects: object[]) =>
    (await converted([store(), ...objects])).printed.match(/(?<=- secret\/db for )\w+/g) ?? [];
  const shop = taking('shop', 'user');
  assert.deepEqual(await listedFor(shop), []);
  assert.deepEqual(await listedFor(shop, taking('pay', 'user')), []);
  assert.deepEqual(await listedFor(shop, taking('pay', 'user', 'admin')), ['shop']);
  assert.deepEqual(await listedFor(shop, taking('pay', 'admin')), ['pay', 'shop']);
  assert.deepEqual(await listedFor(shop, externalSecret(DB, { namespace: 'pay' })), ['shop']);
});

test('each copy of a store is compared once, however many objects use the store', () => {
  const COPIES = 100;
  let reads = 0;
  const objects = new Objects();
  for (let copy = 0; copy < COPIES; copy++) {
    objects.add({
      ...store(),
      get spec() {
        reads++;
        return store().spec;
      },
    });
  }
  for (let use = 0; use < COPIES; use++) objects.require('ClusterSecretStore', '', 'vault');
  assert.equal(reads, COPIES);
});

test('a grant is also listed if the object that takes more of its secret is skipped', async () => {
  const taking = (property: string, key = 'db') => ({
    data: [{ secretKey: 'a', remoteRef: { key, property } }],
  });
  const pay = { namespace: 'pay' };
  const merging = (spec: object, metadata = pay) =>
    externalSecret({ ...spec, target: { name: 'other', creationPolicy: 'Merge' } }, metadata);
  const inStore = (name: string) => ({
    ...taking('admin'),
    secretStoreRef: { kind: 'ClusterSecretStore', name },
  });
  const stores = [
    store(),
    store({ path: 'kv' }, 'kv'),
    store({ server: 'https://far' }, 'far'),
    { ...store({}, 'aws'), spec: { provider: { aws: {} } } },
  ];
  const push = { data: [{ match: { remoteRef: { remoteKey: 'db', property: 'admin' } } }] };
  for (const [isListed, other] of [
    [true, merging(taking('admin'))],
    [true, merging(taking('admin', 'secret/data/db'))],
    [true, merging(inStore('missing'))],
    [true, externalSecret({ ...DB, unknown: 1 }, pay)],
    [true, externalSecret(DB, { namespace: 'Invalid' })],
    [true, externalSecret({ dataFrom: [{ find: {} }] }, pay)],
    [true, externalSecret({ ...inStore('missing'), data: [], dataFrom: [{ find: {} }] }, pay)],
    [
      true,
      {
        ...externalSecret({ externalSecretSpec: inStore('vault') }),
        kind: 'ClusterExternalSecret',
      },
    ],
    [true, { ...externalSecret(push, pay), kind: 'PushSecret' }],
    [true, ofVso('VaultStaticSecret', { mount: 'secret', path: '/db' }, pay)],
    [false, merging(taking('user'))],
    [false, merging(taking('admin', 'mail'))],
    [false, merging(taking('admin'), { namespace: 'shop' })],
    [false, merging(inStore('kv'))],
    [false, merging(inStore('aws'))],
    [false, externalSecret(inStore('far'), pay)],
    [false, externalSecret({ dataFrom: [{ find: { path: 'pay' } }] }, pay)],
  ] as const) {
    const { printed } = await converted([...stores, externalSecret(taking('user')), other]);
    assert.match(printed, /^Converted 1 of 2 /);
    assert.equal(printed.includes('- secret/db for shop'), isListed, JSON.stringify(other));
  }
});
