/** The paths, grants and files that `convert` writes, and the input that it reads. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { loadOptions } from '../../../../src/cli/common/access/options/load-options.ts';
import { converted, externalSecret, staticSecret, store } from '../../../support/convert.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const reading = (key: string, metadata: object = {}, ref: object = {}) =>
  externalSecret({ dataFrom: [{ extract: { key, ...ref } }] }, metadata);

for (const [vault, key, from, granted = from, engines] of [
  [{}, '/a/b', 'secret/a/b'],
  [{}, 'secret/a', 'secret/a'],
  [{}, 'secret/data/a', 'secret/a'],
  [{}, 'data/a', 'secret/data/data/a'],
  [{}, 'subkeys/a', 'secret/data/subkeys/a', 'secret/subkeys/a'],
  [{ path: undefined }, 'secret/a/b', 'secret/a/b'],
  [{ path: undefined }, 'teams/kv/data/a', 'teams/kv/a', undefined, { 'teams/kv': 2 }],
  [{ path: 'old', version: 'v1' }, 'old/data/a', 'old/data/a', undefined, { old: 1 }],
] as const) {
  test(`the key ${key} in the store ${JSON.stringify(vault)} is ${from}, with a grant that setup accepts`, async () => {
    const { specsIn, valuesIn, textOf } = await converted([store(vault), reading(key)]);
    assert.equal(specsIn('shop').app.from, from);
    const grants = [{ namespaces: ['shop'], read: [granted] }];
    assert.deepEqual(valuesIn('_grants.yaml'), {
      'real-secrets': true,
      ...(engines && { engines }),
      grants,
    });
    loadOptions({ filename: 'access.yaml' }, () => textOf('_grants.yaml'));
  });
}

test('the files have only what a person would write, and no label by which a tool would prune the Secret', async () => {
  const labels = {
    team: 'on',
    'kustomize.toolkit.fluxcd.io/name': 'apps',
    'app.kubernetes.io/instance': 'apps',
  };
  const annotations = {
    'kubectl.kubernetes.io/last-applied-configuration': '{}',
    'argocd.argoproj.io/tracking-id': 'a',
  };
  const url = externalSecret(
    {
      target: {
        name: 'db',
        template: { type: 'Opaque', data: { url: 'db://{{ .pass }}\n', user: 'shop' } },
      },
      data: ['pass', 'unused'].map((key) => ({
        secretKey: key,
        remoteRef: { key: `apps/shop/${key}`, property: 'a' },
      })),
    },
    { name: 'url', labels },
  );
  const { textOf } = await converted([
    store(),
    url,
    reading('apps/shop/a', { labels, annotations }, { version: '3' }),
  ]);
  assert.equal(
    textOf('vaultsecrets/shop.yaml'),
    `---
apiVersion: secret.boostport.com/v1
kind: VaultSecret
metadata:
  name: app
  namespace: shop
spec:
  from: secret/apps/shop/a?version=3
  labels:
    team: 'on'
  takeOver: if-equal
---
apiVersion: secret.boostport.com/v1
kind: VaultSecret
metadata:
  name: url
  namespace: shop
spec:
  name: db
  keys:
    url: |-
      {{ with textFields (dict "pass" (secret "secret/data/apps/shop/pass").Data.data.a) }}db://{{ .pass }}
      {{ end }}
  constants:
    user: shop
  takeOver: if-equal
`,
  );
});

test("the grants are those that the user's layout and access file lack", async () => {
  const accessFile = new ScratchFolder('access').write(
    'access.yaml',
    stringify({
      folder: 'teams/{namespace}',
      namespaces: ['shop', 'billing'],
      grants: [{ namespaces: ['shop'], read: ['secret/granted/*'] }],
    }),
  );
  const keys = ['teams/shop', 'teams/shop/db', 'teams/shopping/db', 'granted/a'];
  const objects = ['shop', 'billing', 'unlisted'].flatMap((namespace) =>
    keys.map((key, n) => reading(key, { name: `s${n}`, namespace })),
  );
  const { valuesIn, printed } = await converted([store(), ...objects], { accessFile });
  assert.deepEqual(valuesIn('_grants.yaml').grants, [
    {
      namespaces: ['billing'],
      read: ['secret/granted/a', 'secret/teams/shop', 'secret/teams/shop/db'],
    },
    { namespaces: ['billing', 'shop'], read: ['secret/teams/shopping/db'] },
  ]);
  assert.match(printed, /opens all fields of its secret to every pod of the namespace/);
  assert.match(printed, /gets no role/);
});

test('each kind of difference is explained once, above all that it concerns', async () => {
  const data = [{ secretKey: 'a', remoteRef: { key: 'shared/mail', property: 'user' } }];
  const { code, printed } = await converted([
    store(),
    ...['a', 'b'].map((name) =>
      externalSecret({ data, target: { deletionPolicy: 'Delete' } }, { name }),
    ),
    reading('shared/mail', { namespace: 'billing' }),
    staticSecret({}, { rolloutRestartTargets: [{ kind: 'Deployment', name: 'web' }] }),
  ]);
  assert.equal(code, 0);
  assert.match(printed, /deletionPolicy.*\n.* shop\/a\n.* shop\/b\n/);
  assert.match(printed, /vault-on-change: rollout.*\n {4}- VaultStaticSecret shop\/app\n/);
  assert.match(printed, /whole secrets.*\n {4}- secret\/shared\/mail for shop\n\n/);
});

test('a template that takes namesake fields of one secret names that secret once, and its grant is listed', async () => {
  const data = ['a', 'b'].map((key) => ({
    secretKey: key,
    remoteRef: { key: 'db', property: key },
  }));
  const target = { template: { data: { both: '{{ .a }}:{{ .b }}' } } };
  for (const sources of [{ data }, { dataFrom: [{ extract: { key: 'db' } }] }]) {
    const { specsIn, printed } = await converted([
      store(),
      externalSecret({ ...sources, target }),
      reading('db', { namespace: 'billing' }),
    ]);
    assert.deepEqual(specsIn('shop').app.keys, {
      both: '{{ with textFields (secret "secret/data/db").Data.data }}{{ .a }}:{{ .b }}{{ end }}',
    });
    assert.match(printed, /- secret\/db for shop/);
  }
});

test('no file is written if one exists, unless that is asked for', async () => {
  const { outputDir, names, textOf } = await converted([store(), reading('a')]);
  const next = [store(), reading('b', { namespace: 'billing' }), reading('b')];
  const refused = await converted(next, { outputDir });
  assert.deepEqual([refused.code, refused.names], [2, names]);
  assert.match(textOf('vaultsecrets/shop.yaml'), /secret\/a/);
  assert.equal((await converted(next, { outputDir, force: true })).code, 0);
  assert.match(textOf('vaultsecrets/shop.yaml'), /secret\/b/);
});

test("a repository's folders are read, and only an operator's unreadable file is reported", async () => {
  const folder = new ScratchFolder('repository');
  const object = stringify(reading('a', { namespace: undefined }));
  folder.write('store.json', JSON.stringify(store()));
  for (const overlay of ['base', 'copy'])
    folder.write(`${overlay}/secret.yaml`, `\ufeff${object.replaceAll('\n', '\r\n')}`);
  folder.write('chart/config.yaml', 'kind: ConfigMap\n{{- if }}\n');
  folder.write('chart/secret.yaml', `${object}{{- if }}\n`);
  const flags = { filename: [folder.path], namespace: 'shop' };
  assert.match((await converted([], flags)).printed, /add -R/);
  const { code, printed } = await converted([], { ...flags, recursive: true });
  assert.equal(code, 1);
  assert.match(printed, /^Converted 1 of 2 .*chart\/secret\.yaml/s);
  assert.doesNotMatch(printed, /config\.yaml/);
});

test('a missing file, and input beyond the limit, are refused', async () => {
  const missing = await converted([], { filename: ['/no/such.yaml'] });
  const large = await converted(`external-secrets.io/${' '.repeat(32 * 1024 * 1024)}`);
  assert.deepEqual([missing.code, large.code], [2, 2]);
  assert.match(missing.printed + large.printed, /such\.yaml.*\n.*larger than 32 MiB/);
});

test('the grants name apply, and the engines are marked as only for Terraform', async () => {
  const { textOf } = await converted([store({ path: 'teams' }), reading('a')]);
  assert.match(
    textOf('_grants.yaml'),
    /^# .* run kubernetes-vault apply -f access\.yaml\n#.*\nreal-secrets: true\n#.*every pod.*\ngrants:[^#]*# .*only if you use Terraform\.\nengines:/,
  );
});

test('a grant counts although the access file does not list its engine', async () => {
  const accessFile = new ScratchFolder('access').write(
    'access.yaml',
    'real-secrets: true\ngrants: [{ namespaces: [shop], read: [teams/a, teams/data/data/b] }]',
  );
  const objects = [store({ path: 'teams' }), reading('a'), reading('data/b', { name: 'other' })];
  const { textOf } = await converted(objects, { accessFile });
  assert.match(textOf('_grants.yaml'), /^# The access file needs no change/);
});

test('--shared-writer, and a folder with the Helm values of 2.0.0, are refused with what to do', async () => {
  const objects = [store(), reading('a')];
  const shared = await converted(objects, { sharedWriter: 'writers' });
  assert.deepEqual([shared.code, shared.names], [2, []]);
  assert.match(shared.printed, /Omit it/);

  const folder = new ScratchFolder('former');
  folder.write('_flux/shop.yaml', 'kind: HelmRelease');
  const former = await converted(objects, { outputDir: folder.path, force: true });
  assert.deepEqual([former.code, former.names], [2, []]);
  assert.match(former.printed, /another --output-dir/);
});

test('two kinds of object with one name each get a VaultSecret', async () => {
  const destination = { name: 'other', create: true };
  const { specsIn } = await converted([store(), reading('a'), staticSecret({}, { destination })]);
  assert.partialDeepStrictEqual(specsIn('shop'), {
    app: { from: 'secret/a' },
    'app-2': { name: 'other', from: 'secret/db' },
  });
});

test('Flux is told to leave a dollar sign with braces alone', async () => {
  const target = { template: { data: { a: '$'.concat('{HOME}') } } };
  const { valuesIn } = await converted([store(), externalSecret({ target })]);
  assert.deepEqual(valuesIn('vaultsecrets/shop.yaml').metadata.annotations, {
    'kustomize.toolkit.fluxcd.io/substitute': 'disabled',
  });
});
