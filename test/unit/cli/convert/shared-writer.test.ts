import assert from 'node:assert/strict';
import { globSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import type { ConvertCommand } from '../../../../src/cli/convert/run-convert.ts';
import {
  converted,
  exported,
  externalSecret,
  served,
  staticSecret,
  store,
} from '../../../support/convert.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

type Output = Awaited<ReturnType<typeof converted>>;

const VALUES = 'writers.yaml';
const [SHOP, BILLING] = [served('shop', 'db'), served('billing', 'db')];
const shared = (objects: readonly object[], flags: Partial<ConvertCommand> = {}) =>
  converted([store(), ...objects], { sharedWriter: 'writers', ...flags });
const adding = (objects: readonly object[], { outputDir }: Output) =>
  shared(objects, { outputDir, add: true });
const withAccess = (text: string) => ({
  accessFile: new ScratchFolder('access').write('access.yaml', text),
});
const reading = (...keys: string[]) => ({ dataFrom: keys.map((key) => ({ extract: { key } })) });
const using = (name: string) => ({ secretStoreRef: { kind: 'ClusterSecretStore', name } });
const keysIn = ({ valuesIn }: Output) => Object.keys(valuesIn(VALUES).secrets);
const grantedIn = ({ valuesIn }: Output) => valuesIn('_grants.yaml').grants[0].read;
const filesIn = ({ outputDir, textOf }: Output) =>
  Object.fromEntries(globSync('**/*.yaml', { cwd: outputDir }).map((name) => [name, textOf(name)]));
const edit = ({ outputDir, textOf }: Output, from: string, to: string) =>
  writeFileSync(`${outputDir}/${VALUES}`, textOf(VALUES).replace(from, to));

test('one release has the db of each namespace, and each namespace has its own lists', async () => {
  const { code, names, valuesIn } = await shared([SHOP, BILLING]);
  assert.deepEqual([code, names], [0, ['_grants.yaml', VALUES]]);
  const db = (team: string) => ({
    name: 'db',
    namespaces: [team],
    from: `secret/teams/${team}/db`,
    takeOver: 'if-equal',
  });
  const values = {
    shared: true,
    refresh: '5m',
    secrets: { 'billing.db': db('billing'), 'shop.db': db('shop') },
  };
  assert.deepEqual(valuesIn(VALUES), values);
  assert.partialDeepStrictEqual(valuesIn(`_flux/${VALUES}`).spec, {
    targetNamespace: 'writers',
    install: { createNamespace: true },
    values,
  });
  for (const list of ['_secrets', '_objects'])
    assert.deepEqual(valuesIn(`${list}/shop.yaml`).metadata, { name: 'db', namespace: 'shop' });
});

test("only the writer gets a grant, for each path that it can't read yet", async () => {
  const template = (key: string) => ({
    dataFrom: [],
    data: [
      { secretKey: 'a', remoteRef: { key, property: 'a', version: '2' } },
      { secretKey: 'b', remoteRef: { key: 'unused', property: 'b' } },
    ],
    target: { template: { data: { url: 'db://{{ .a }}' } } },
  });
  const { valuesIn } = await shared(
    [
      served(
        'shop',
        'a',
        reading(
          'apps/shop/a',
          'apps/writers/a',
          'ours/a',
          'theirs',
          'data/a',
          'data/b',
          'subkeys/a',
        ),
      ),
      served('shop', 'b', template('in-template')),
      store({ path: 'old/kv', version: 'v1' }, 'old'),
      served('shop', 'c', { ...template('data/c'), ...using('old') }),
    ],
    withAccess(
      'grants: [{namespaces: [writers], read: [secret/ours/*, secret/data/data/b]}, {namespaces: [shop], read: [secret/theirs]}]',
    ),
  );
  const read = [
    'old/kv/data/c',
    'secret/apps/shop/a',
    'secret/data/data/a',
    'secret/in-template',
    'secret/subkeys/a',
    'secret/theirs',
  ];
  assert.deepEqual(valuesIn('_grants.yaml'), {
    engines: { 'old/kv': 1 },
    grants: [{ namespaces: ['writers'], 'service-accounts': ['converted-writer'], read }],
  });
});

const FOREIGN = reading('teams/billing/db', 'other');
const NOT_ALLOWED = {
  'that Vault denies': exported(externalSecret(FOREIGN), {
    conditions: [{ type: 'Ready', status: 'False' }],
  }),
  'that has changed since it was served': exported(externalSecret(FOREIGN), {
    ...SHOP.status,
    syncedResourceVersion: '1-a',
  }),
  'without a status': externalSecret(FOREIGN),
  'of VSO without a status': staticSecret({}),
  "that its store's conditions exclude": served('shop', 'db', { ...FOREIGN, ...using('billing') }),
  'of another Vault': served('shop', 'db', { ...FOREIGN, ...using('elsewhere') }),
  'whose template reads a path': served('shop', 'db', {
    target: { template: { data: { a: '{{ secret "secret/data/teams/billing/db" }}' } } },
  }),
};
for (const [what, object] of Object.entries(NOT_ALLOWED)) {
  test(`an object ${what} gets no entry and no grant`, async () => {
    const limited = store({}, 'billing');
    limited.spec.conditions = [{ namespaces: ['billing'] }];
    const output = await shared([
      limited,
      store({ server: 'https://other' }, 'elsewhere'),
      BILLING,
      object,
    ]);
    assert.deepEqual(
      [output.code, keysIn(output), grantedIn(output)],
      [1, ['billing.db'], ['secret/teams/billing/db']],
    );
    assert.equal(filesIn(output)['_objects/shop.yaml'], undefined);
  });
}

test("only the writer's namespace requires a role, and apps in it are reported", async () => {
  const access = withAccess('namespaces: [writers, kube-system]');
  const { code, printed } = await shared(
    [SHOP, served('kube-system', 'db'), served('writers', 'db')],
    access,
  );
  assert.equal(code, 0);
  assert.match(printed, /nothing else runs\.\n +- ExternalSecret writers\/db\n\n/);
  for (const sharedWriter of ['kube-system', 'kubernetes-vault', 'unlisted', 'a.b'])
    assert.equal((await shared([SHOP], { ...access, sharedWriter })).code, 2, sharedWriter);
});

test('the shortest interval applies within bounds, and objects that become slower are named', async () => {
  for (const [refreshInterval, refresh] of [
    ['15s', '1m'],
    ['1.5m', '1m30s'],
    ['24h0m0s', '5m'],
  ]) {
    const { valuesIn, printed } = await shared([
      BILLING,
      served('shop', 'db', { refreshInterval }),
    ]);
    assert.equal(valuesIn(VALUES).refresh, refresh);
    assert.equal(printed.includes('- ExternalSecret shop/db'), refreshInterval === '15s');
  }
  const ofVso = exported(staticSecret({}, { refreshAfter: '2m' }), { lastGeneration: 2 });
  assert.equal((await shared([ofVso])).valuesIn(VALUES).refresh, '2m');
  const later = await adding([ofVso], await shared([BILLING]));
  assert.equal(later.valuesIn(VALUES).refresh, '5m');
  assert.match(later.printed, /shorter interval.*\n +- VaultStaticSecret shop\/app/);
});

test('a move in stages, or a second run, gives the same files as one run', async () => {
  const mail = served('shop', 'mail');
  const other = [store({ path: 'kv' }, 'kv'), served('billing', 'db', using('kv'))];
  const atOnce = filesIn(await shared([...other, SHOP, mail]));
  const staged = await adding([mail], await adding([SHOP], await shared(other)));
  assert.deepEqual(filesIn(staged), atOnce);
  const again = await adding([...other, SHOP, mail], staged);
  assert.deepEqual(filesIn(again), atOnce);
  assert.doesNotMatch(again.printed, /another entry/);
});

test('a kept entry is found under any key, and the grants follow the entries', async () => {
  const first = await shared([SHOP, BILLING]);
  edit(first, 'shop.db:', 'mine:');
  edit(first, 'secret/teams/billing/db', './db');
  const second = await adding([served('shop', 'db', reading('moved'))], first);
  assert.deepEqual(
    [keysIn(second), grantedIn(second)],
    [['billing.db', 'mine'], ['secret/teams/shop/db']],
  );
  assert.match(second.printed, /another entry.*\n +- ExternalSecret shop\/db/);
});

test('an entry for another Secret is never replaced', async () => {
  const first = await shared([BILLING]);
  edit(first, 'billing.db:', 'shop.db:');
  assert.match((await adding([SHOP], first)).printed, /shop\.db .* nothing was written/);
});

test('nothing is written if the old and new entries exceed the limit together', async () => {
  const large = { target: { template: { metadata: { annotations: { a: '&'.repeat(100_000) } } } } };
  const first = await shared([served('shop', 'db', large)]);
  const before = filesIn(first);
  const second = await adding([served('billing', 'db', large)], first);
  assert.deepEqual([first.code, second.code, filesIn(second)], [0, 2, before]);
  assert.match(second.printed, /take 12\d{5} bytes, .* 1048576, .* at least 2 releases/);
});

test("a shared writer's folder is never mixed with another writer's", async () => {
  const [own, common] = [await converted([store(), SHOP]), await shared([SHOP])];
  for (const [first, flags] of [
    [own, { sharedWriter: 'writers', add: true }],
    [common, { sharedWriter: 'others', force: true }],
    [common, { add: true }],
  ] as const) {
    const before = filesIn(first);
    const second = await converted([store(), BILLING], { ...flags, outputDir: first.outputDir });
    assert.deepEqual([second.code, filesIn(second)], [2, before]);
  }
});
