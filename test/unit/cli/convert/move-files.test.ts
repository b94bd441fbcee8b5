/** The files that the commands of a move take. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { converted, externalSecret, store } from '../../../support/convert.ts';

const spec = { dataFrom: [{ extract: { key: 'db' } }] };

async function filesFor(...objects: object[]) {
  const { outputDir } = await converted([store(), ...objects]);
  return (path: string) => parse(readFileSync(`${outputDir}/${path}`, 'utf8'));
}

test("only converted objects are listed, even if one that is skipped has the name of another's Secret", async () => {
  const ownerReferences = [{ kind: 'ClusterExternalSecret', name: 'mail' }];
  const read = await filesFor(
    externalSecret({ ...spec, target: { name: 'db' } }, { name: 'first' }),
    externalSecret({ dataFrom: [{ find: {} }], target: { name: 'found' } }, { name: 'db' }),
    externalSecret(spec, { name: 'mail', ownerReferences }),
    externalSecret(spec, { name: 'first', namespace: 'billing' }),
  );
  const namesIn = (path: string) =>
    read(path).items.map(({ kind, metadata }: KubeObject) => [
      kind,
      metadata.namespace,
      metadata.name,
    ]);
  assert.deepEqual(namesIn('_secrets/shop.yaml'), [
    ['Secret', 'shop', 'db'],
    ['Secret', 'shop', 'mail'],
  ]);
  assert.deepEqual(namesIn('_objects/shop.yaml'), [['ExternalSecret', 'shop', 'first']]);
  assert.deepEqual(namesIn('_objects/billing.yaml'), [['ExternalSecret', 'billing', 'first']]);
});

test('an exported object is listed as it was declared', async () => {
  const declared = externalSecret(spec, { labels: { team: 'on' } });
  const added = {
    uid: 'a',
    resourceVersion: '7',
    finalizers: ['externalsecrets.external-secrets.io/externalsecret-cleanup'],
    annotations: { 'kubectl.kubernetes.io/last-applied-configuration': '{}' },
  };
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  const read = await filesFor({
    ...declared,
    metadata: { ...declared.metadata, ...added },
    status,
  });
  assert.deepEqual(read('_objects/shop.yaml').items, [declared]);
});

test('--add keeps the VaultSecrets whose objects are gone, and those that a person has corrected', async () => {
  const named = (...names: string[]) => [
    store(),
    ...names.map((name) => externalSecret(spec, { name })),
  ];
  const file = 'vaultsecrets/shop.yaml';
  const { outputDir, textOf, specsIn } = await converted(named('gone', 'corrected'), { add: true });
  const edited = `${textOf(file).replace('secret/db', 'secret/other')}# A comment`;
  writeFileSync(`${outputDir}/${file}`, edited);
  const again = await converted(named('corrected', 'gone'), { outputDir, add: true });
  assert.match(again.printed, /--add has kept it.*\n {4}- ExternalSecret shop\/corrected\n\n/);
  assert.equal(textOf(file), edited);

  await converted(named('corrected', 'new'), { outputDir, add: true });
  assert.ok(textOf(file).startsWith(edited));
  assert.deepEqual(Object.keys(specsIn('shop')), ['corrected', 'gone', 'new']);
  for (const list of ['_secrets', '_objects']) {
    const { items } = parse(textOf(`${list}/shop.yaml`));
    assert.deepEqual(items.map(({ metadata }: KubeObject) => metadata.name).sort(), [
      'corrected',
      'gone',
      'new',
    ]);
  }

  writeFileSync(`${outputDir}/${file}`, 'spec: [');
  const { code, printed } = await converted(named('next'), { outputDir, add: true });
  assert.deepEqual([code, textOf(file)], [2, 'spec: [']);
  assert.match(printed, /shop\.yaml/);
});

test("with --add, an object's new target doesn't replace the VaultSecret of its former one", async () => {
  const { outputDir, specsIn } = await converted([store(), externalSecret(spec)]);
  const renamed = externalSecret({ ...spec, target: { name: 'db' } });
  await converted([store(), renamed], { outputDir, add: true });
  assert.deepEqual([specsIn('shop').app.name, specsIn('shop')['app-2'].name], [undefined, 'db']);
});

test("no VaultSecret replaces the writer's annotation against pruning", async () => {
  const annotations = {
    'argocd.argoproj.io/sync-options': 'SkipDryRunOnMissingResource=true',
    a: 'b',
  };
  const { specsIn } = await converted([
    store(),
    externalSecret(spec, { annotations }),
    externalSecret(
      { ...spec, target: { template: { metadata: { annotations } } } },
      { name: 'other' },
    ),
  ]);
  const { app, other } = specsIn('shop');
  assert.deepEqual([app.annotations, other.annotations], [{ a: 'b' }, { a: 'b' }]);
});

test('with --add, an object that no longer converts is no longer listed for deletion', async () => {
  const { outputDir, textOf } = await converted([
    store(),
    externalSecret(spec),
    externalSecret(spec, { name: 'gone' }),
  ]);
  await converted([store(), externalSecret({ dataFrom: [{ find: {} }] })], {
    outputDir,
    add: true,
  });
  const { items } = parse(textOf('_objects/shop.yaml'));
  assert.deepEqual(
    items.map(({ metadata }: KubeObject) => metadata.name),
    ['gone'],
  );
  assert.match(textOf('_grants.yaml'), /secret\/db/);
});
