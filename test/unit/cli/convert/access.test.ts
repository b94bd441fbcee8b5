/** `convert` grants no path that the operator refuses, and each remedy leads to a conversion. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import {
  converted,
  exported,
  externalSecret,
  ofVso,
  staticSecret,
  store,
} from '../../../support/convert.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const reading = (key: string, spec: object = {}) =>
  externalSecret({ dataFrom: [{ extract: { key } }], ...spec });
const APP = reading('pay/bank');
const STATIC = staticSecret({});
const READY = { conditions: [{ type: 'Ready', status: 'True' }], syncedResourceVersion: '2-abc' };
const FAILING = { conditions: [{ type: 'Ready', status: 'False', message: 'hunter2' }] };
const SYNCED = { lastGeneration: 2 };

const storeWith = (spec: object): KubeObject => ({
  ...store(),
  spec: { ...store().spec, ...spec },
});
const limitedTo = (...conditions: object[]) => storeWith({ conditions });
const namespace = (labels: object) => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name: 'shop', labels },
});

async function assertConverts(...objects: object[]): Promise<string> {
  const { code, printed } = await converted(objects);
  assert.equal(code, 0, printed);
  return printed;
}

async function assertSkipped(says: RegExp, ...objects: object[]): Promise<void> {
  const { code, names, printed } = await converted(objects);
  assert.deepEqual([code, names], [1, []], printed);
  assert.match(printed, says);
  assert.doesNotMatch(printed, /hunter2/);
}

const BY_NAME = 'kubernetes.io/metadata.name';
for (const [condition, isAllowed] of [
  [{}, false],
  [{ namespaces: ['pay', 'shop'] }, true],
  [{ namespaces: ['pay', '*'] }, false],
  [{ namespaceRegexes: ['ho'] }, true],
  [{ namespaceRegexes: ['^ho', 'SHOP'] }, false],
  [{ namespaceRegexes: ['^(pay|shop)(\\-\\w+)?$'] }, true],
  [{ namespaceSelector: {} }, true],
  [{ namespaceSelector: { matchLabels: { [BY_NAME]: 'shop' } } }, true],
  [{ namespaceSelector: { matchLabels: { [BY_NAME]: 'pay' } } }, false],
  [{ namespaces: ['shop'], namespaceSelector: { matchLabels: { team: 'pay' } } }, true],
] as const) {
  test(`the condition ${JSON.stringify(condition)} ${isAllowed ? 'allows' : 'excludes'} shop`, async () => {
    if (isAllowed) await assertConverts(limitedTo(condition), APP);
    else
      await assertSkipped(
        /conditions of the .* exclude/,
        limitedTo(condition),
        exported(APP, READY),
      );
    await assertConverts(limitedTo(condition, { namespaces: ['shop'] }), APP);
  });
}

test("the conditions of an item's own store count too", async () => {
  const sourceRef = { storeRef: { kind: 'ClusterSecretStore', name: 'pay' } };
  const object = externalSecret({ dataFrom: [{ extract: { key: 'a' }, sourceRef }] });
  const pay = { ...limitedTo({ namespaces: ['pay'] }), metadata: { name: 'pay' } };
  await assertSkipped(/ClusterSecretStore pay exclude/, store(), pay, object);
});

test('an expression that would backtrack for years is decided', async () => {
  const object = externalSecret(APP.spec, { namespace: `${'a'.repeat(62)}b` });
  await assertSkipped(/exclude/, limitedTo({ namespaceRegexes: ['^(a+)+$'] }), object);
});

test("an expression that Go may read differently is decided by the object's status", async () => {
  for (const source of ['(?<!x)shop', '^\\p{Ll}+$', '[[:alpha:]]', '(?i)SHOP', '[^]', '(s)\\1?']) {
    const limited = limitedTo({ namespaceRegexes: [source] });
    await assertSkipped(/can't be checked.*\n.*kubectl get external-secrets,/, limited, APP);
    await assertConverts(limited, exported(APP, READY));
  }
});

test("a selector asks for the Namespace, and the cluster's copy of that decides", async () => {
  for (const namespaceSelector of [
    { matchLabels: { team: 'pay' } },
    { matchExpressions: [{ key: 'team', operator: 'NotIn', values: ['web'] }] },
  ]) {
    const objects = [limitedTo({ namespaceSelector }), APP];
    const [inside, outside] = [namespace({ team: 'pay' }), namespace({ team: 'web' })];
    await assertSkipped(/`kubectl get namespaces -o yaml`/, ...objects);
    await assertConverts(...objects, inside);
    await assertSkipped(/exclude/, ...objects, outside);
    await assertSkipped(/several versions/, ...objects, inside, outside);
    await assertConverts(...objects, outside, exported(inside));
    await assertSkipped(/exclude/, ...objects, exported(outside), inside);
  }
});

test('a file that has only a Namespace is read', async () => {
  const file = new ScratchFolder('namespaces').write(
    'shop.yaml',
    'apiVersion: v1\nkind: Namespace\nmetadata: { name: shop, labels: { a: b } }\n',
  );
  const objects = [limitedTo({ namespaceSelector: { matchLabels: { a: 'b' } } }), APP];
  assert.equal((await converted(objects, { filename: ['-', file] })).code, 0);
});

test('a store of a controller class needs the status of the object', async () => {
  await assertSkipped(/controller class.*\n.*kubectl get/, storeWith({ controller: 'dev' }), APP);
  await assertConverts(storeWith({ controller: 'dev' }), exported(APP, READY));
  await assertConverts(storeWith({ controller: 'default' }), APP);
});

test("a SecretStore has no conditions, and can't use another namespace's login", async () => {
  const object = reading('a', { secretStoreRef: { name: 'vault' } });
  const loginOf = (home: string) => {
    const kubernetes = { serviceAccountRef: { name: 'a', namespace: home } };
    const { spec } = store({ auth: { namespace: 'admin', kubernetes } });
    const metadata = { name: 'vault', namespace: 'shop' };
    return { ...store(), kind: 'SecretStore', metadata, spec: { ...spec, conditions: [{}] } };
  };
  await assertSkipped(/login names another namespace/, loginOf('pay'), object);
  await assertConverts(loginOf('shop'), object);
});

test('a store that is not ready serves nothing until it is repaired', async () => {
  const object = exported(APP, READY);
  await assertSkipped(
    /ClusterSecretStore vault, which is not ready/,
    store(),
    exported(store(), FAILING),
    object,
  );
  await assertConverts(exported(store(), READY), object);
});

const VSO_FAILING = [...READY.conditions, { type: 'SecretSynced', status: 'False' }];
for (const [what, object, status, says] of [
  ['has never been tried', APP, undefined, /never been served/],
  ['has always failed', APP, FAILING, /fails under its operator/],
  ['was served, and fails now', APP, { ...READY, ...FAILING }, /fails under its operator/],
  ['was served with another spec', APP, { ...READY, syncedResourceVersion: '1-abc' }, /this spec/],
  [
    'has lost its Secret',
    APP,
    { conditions: [{ ...READY.conditions[0], reason: 'SecretDeleted' }] },
    /fails/,
  ],
  ['VSO has never served', STATIC, undefined, /never been served/],
  ['VSO served with another spec', STATIC, { lastGeneration: 1 }, /this spec/],
  ['VSO calls Ready while it fails', STATIC, { ...SYNCED, conditions: VSO_FAILING }, /fails/],
] as const) {
  test(`an object that ${what} is skipped until it is served`, async () => {
    await assertSkipped(says, store(), exported(object, status));
    const printed = await assertConverts(
      store(),
      exported(object, object === APP ? READY : SYNCED),
    );
    assert.doesNotMatch(printed, /no status/);
  });
}

test("a copy from Git doesn't get past the status of the cluster's object", async () => {
  await assertSkipped(/fails/, store(), APP, exported(APP, FAILING));
});

test('the report says once that objects from Git do not show what Vault allowed', async () => {
  const printed = await assertConverts(store(), APP, externalSecret(APP.spec, { name: 'b' }));
  assert.equal(printed.match(/no status for 2 .*kubectl get external-secrets,/g)?.length, 1);
});

const inVso = (kind: string, name: string, spec: object) =>
  ofVso(kind, spec, { name, namespace: 'vso' });
const using = (vaultAuthRef: string) => staticSecret({}, { vaultAuthRef });

for (const allowedNamespaces of [undefined, ['pay'], ['*', 'pay']]) {
  test(`allowedNamespaces: ${JSON.stringify(allowedNamespaces)} excludes shop`, async () => {
    const own = ofVso('VaultAuth', { vaultAuthGlobalRef: { name: 'a', namespace: 'vso' } });
    for (const [kind, ...others] of [
      ['VaultAuth', using('vso/a')],
      ['VaultAuthGlobal', own, using('app')],
    ] as const) {
      const says = new RegExp(`${kind} vso/a, whose allowedNamespaces don't include shop`);
      await assertSkipped(says, inVso(kind, 'a', { allowedNamespaces }), ...others);
      for (const wider of [['*'], ['pay', 'shop']])
        await assertConverts(inVso(kind, 'a', { allowedNamespaces: wider }), ...others);
    }
  });
}

test("a VaultAuthGlobal must allow the VaultAuth's namespace, and not the object's", async () => {
  const auth = inVso('VaultAuth', 'a', {
    allowedNamespaces: ['shop'],
    vaultAuthGlobalRef: { name: 'a' },
  });
  await assertConverts(inVso('VaultAuthGlobal', 'a', {}), auth, using('vso/a'));
});

test('the VaultAuth default is shared only as far as the input shows', async () => {
  const auth = (spec: object) => inVso('VaultAuth', 'default', spec);
  const open = auth({ allowedNamespaces: ['*'] });
  await assertConverts(open, STATIC);
  await assertSkipped(/don't include shop/, auth({ allowedNamespaces: ['pay'] }), STATIC);
  for (const [object, ...auths] of [
    [STATIC, auth({})],
    [STATIC, open, ofVso('VaultAuth', {}, { name: 'default' })],
    [using('default'), open],
  ] as const) {
    await assertSkipped(/only its status.*\n.*kubectl get vaultstaticsecrets,/, ...auths, object);
    await assertConverts(...auths, exported(object, SYNCED));
  }
});

test('a VaultAuthGlobal supplies the connection and the Vault namespace that the VaultAuth lacks', async () => {
  const global = inVso('VaultAuthGlobal', 'default', {
    allowedNamespaces: ['*'],
    vaultConnectionRef: 'vso/far',
    defaultAuthMethod: 'jwt',
    defaultVaultNamespace: 'usual',
    jwt: { namespace: 'of-jwt' },
  });
  const given = [global, inVso('VaultConnection', 'far', { address: 'https://far' }), using('app')];
  const auth = (spec: object, vaultAuthGlobalRef: object = { allowDefault: true }) =>
    ofVso('VaultAuth', { vaultAuthGlobalRef, ...spec });
  for (const [spec, expected] of [
    [{}, 'of-jwt'],
    [{ method: 'kubernetes' }, 'usual'],
    [{ namespace: 'own' }, 'own'],
  ] as const)
    assert.match(await assertConverts(...given, auth(spec)), new RegExp(`//far#${expected}\\.`));

  await assertSkipped(/neither a name nor allowDefault/, ...given, auth({}, {}));
  const second = ofVso('VaultAuthGlobal', {}, { name: 'default', namespace: 'pay' });
  await assertSkipped(/add the operator's namespace/, ...given, second, auth({}));
  await assertConverts(...given, second, auth({}, { allowDefault: true, namespace: 'vso' }));
});

test("another namespace's SecretTransformation can be used while it is valid", async () => {
  const object = staticSecret({ transformationRefs: [{ name: 'a', namespace: 'vso' }] });
  const shared = inVso('SecretTransformation', 'a', {});
  await assertSkipped(/`kubectl get secrettransformations -A -o yaml`/, object);
  await assertSkipped(/not ready/, object, exported(shared, { valid: false }));
  await assertConverts(object, exported(shared, { valid: true }));
});

test('a Vault namespace in a header is another Vault', async () => {
  const headers = { 'x-vault-namespace': 'team' };
  const connection = inVso('VaultConnection', 'default', { address: 'https://a', headers });
  assert.match(await assertConverts(store({ headers }), APP), /#team\./);
  assert.match(await assertConverts(connection, STATIC), /#team\./);
});

for (const [path, key] of [
  ['database', 'creds/orders'],
  ['orders-db', 'creds/app'],
  ['orders-db', 'static-creds/app'],
  ['pki_int', 'cert/ca'],
] as const) {
  test(`${path}/${key} is taken for KV only if the access file says so`, async () => {
    const accessFile = new ScratchFolder('access').write('access.yaml', `engines: { ${path}: 1 }`);
    for (const objects of [
      [store({ path, version: 'v1' }), reading(key)],
      [store({ path: undefined, version: 'v1' }), reading(`${path}/${key}`)],
      [staticSecret({}, { type: 'kv-v1', mount: path, path: key })],
    ]) {
      await assertSkipped(
        new RegExp(`lease.*\n.*vault-as-secret.*engines: { ${path}: 1 }`),
        ...objects,
      );
      assert.equal((await converted(objects, { accessFile })).code, 0);
    }
    await assertConverts(store({ path }), reading(key));
  });
}

test("ordinary paths of KV version 1 convert, and Vault's own don't", async () => {
  const v1 = store({ path: undefined, version: 'v1' });
  for (const key of ['legacy/database/app', 'kv/creds/app', 'secret/token/app'])
    await assertConverts(v1, reading(key));
  await assertSkipped(/It reads auth\/approle/, v1, reading('auth/approle/role/a/role-id'));
});
