/** The files that the commands of a move take. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse } from 'yaml';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { converted, externalSecret, staticSecret, store } from '../../../support/convert.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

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

test("each namespace's HelmRelease has its values, and a name of its own that fits a label", async () => {
  const namespaces = ['shop', `${'a'.repeat(62)}1`, `${'a'.repeat(62)}2`];
  const read = await filesFor(
    ...namespaces.map((namespace) => externalSecret(spec, { namespace })),
  );
  const names = namespaces.map((namespace) => {
    const { metadata, spec } = read(`_flux/${namespace}.yaml`);
    assert.deepEqual([spec.targetNamespace, spec.values], [namespace, read(`${namespace}.yaml`)]);
    assert.match(metadata.name, /^converted-[a-z0-9]{1,53}$/);
    return metadata.name;
  });
  assert.equal(new Set(names).size, 3);
});

test('--add keeps the entries whose objects are gone, and those that a person has corrected', async () => {
  const named = (...names: string[]) => [
    store(),
    ...names.map((name) => externalSecret(spec, { name })),
  ];
  const { outputDir, textOf, valuesIn } = await converted(named('gone', 'corrected'), {
    add: true,
  });
  const edited = `${textOf('shop.yaml').replace('secret/db', 'secret/other')}refresh: 5m # Rarely\n`;
  writeFileSync(`${outputDir}/shop.yaml`, edited);
  const again = await converted(named('corrected', 'gone'), { outputDir, add: true });
  assert.match(again.printed, /--add has kept it.*\n {4}- ExternalSecret shop\/corrected\n\n/);
  assert.equal(textOf('shop.yaml'), edited);

  await converted(named('corrected', 'new'), { outputDir, add: true });
  const values = parse(edited);
  values.secrets.new = values.secrets.gone;
  assert.deepEqual(
    [valuesIn('shop.yaml'), valuesIn('_flux/shop.yaml').spec.values],
    [values, values],
  );
  for (const list of ['_secrets', '_objects']) {
    const { items } = parse(textOf(`${list}/shop.yaml`));
    assert.deepEqual(items.map(({ metadata }: KubeObject) => metadata.name).sort(), [
      'corrected',
      'gone',
      'new',
    ]);
  }

  writeFileSync(`${outputDir}/shop.yaml`, 'secrets: [');
  const { code, printed } = await converted(named('next'), { outputDir, add: true });
  assert.deepEqual([code, textOf('shop.yaml')], [2, 'secrets: [']);
  assert.match(printed, /shop\.yaml/);
});

test("no entry replaces the writer's annotation against pruning", async () => {
  const annotations = {
    'argocd.argoproj.io/sync-options': 'SkipDryRunOnMissingResource=true',
    a: 'b',
  };
  const read = await filesFor(
    externalSecret(spec, { annotations }),
    externalSecret(
      { ...spec, target: { template: { metadata: { annotations } } } },
      { name: 'other' },
    ),
  );
  const { app, other } = read('shop.yaml').secrets;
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

/** As 1.0.0-rc.2 wrote it, and without `takeOver`, which its guide said to remove. */
function folderOfRc2(key: string): { outputDir: string; add: true } {
  const folder = new ScratchFolder('rc2');
  folder.write('shop.yaml', `secrets:\n  app:\n    keys:\n      a: ${JSON.stringify(key)}\n`);
  return { outputDir: folder.path, add: true };
}

test('--add reports a changed template, but not one that rc.2 has spelled differently', async () => {
  const eso = (a: string) => externalSecret({ ...spec, target: { template: { data: { a } } } });
  const vso = (text: string) =>
    staticSecret({ excludeRaw: true, excludes: ['.*'], templates: { a: { text } } });
  const opening = '{{ with textFields (secret "secret/data/db").Data.data }}';
  for (const [objectWith, template, written] of [
    [
      eso,
      'a{{/* b */}}\n{{.user|upper}}\n {{- index . `c` }}',
      `${opening}a\n{{ .user | toUpper }}{{ index . "c" }}{{ end }}`,
    ],
    [eso, '{{ index . "user" }}', 'secret/db#user'],
    [vso, '{{ .Secrets.user }}', 'secret/db#user'],
    [vso, '{{- get .Secrets "user" -}}', 'secret/db#user'],
  ] as const) {
    for (const text of [template, template.replace('user', 'admin')]) {
      const { printed } = await converted([store(), objectWith(text)], folderOfRc2(written));
      assert.equal(printed.includes('another entry'), text !== template, text);
    }
  }
});

test("--add keeps the release of rc.2's namespaces, and says so on every run", async () => {
  const flags = folderOfRc2('secret/db#user');
  for (const namespace of ['billing', 'shop', 'shop', 'billing']) {
    const { printed, valuesIn } = await converted(
      [store(), externalSecret(spec, { namespace, name: 'new' })],
      flags,
    );
    assert.match(printed, /another-release.*\n {4}- secrets in shop\n\n/);
    assert.equal(
      valuesIn(`_flux/${namespace}.yaml`).spec.releaseName,
      namespace === 'shop' ? 'secrets' : 'converted',
    );
  }
});
