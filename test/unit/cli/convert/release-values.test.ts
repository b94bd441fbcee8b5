/** `convert` with the values of a shared writer of 2.0.0. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { loadOptions } from '../../../../src/cli/common/access/options/load-options.ts';
import { converted, served, store } from '../../../support/convert.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const valuesOf = (secrets: object) => stringify({ secrets, shared: true }, { compat: 'yaml-1.1' });
const ofRelease = (secrets: object) => converted(valuesOf(secrets), { namespace: 'writers' });
const takeOver = 'if-equal';
const CERTIFICATE = {
  'tls.crt': 'pki/issue/shop.web#full_chain  common_name=shop.test',
  'tls.key': 'pki/issue/shop.web#private_key  common_name=shop.test',
};

test('each entry becomes a VaultSecret in each of its namespaces, with the same text and the grants that it lacks', async () => {
  const tls = {
    type: 'kubernetes.io/tls',
    keys: CERTIFICATE,
    labels: { a: 'on' },
    annotations: { 'helm.sh/resource-policy': 'own' },
  };
  const url = '{{ if true }}{{ (secret "secret/data/shared/db").Data.data.a }}{{ end }}\n';
  const common = { from: ['secret/apps/shop/a?version=2', 'teams/kv/data/b'], keys: { url } };
  const { code, printed, specsIn, valuesIn, textOf } = await ofRelease({
    'shop.tls': { name: 'tls', namespaces: ['shop'], ...tls },
    common: { namespaces: ['shop', 'pay'], labels: null, ...common },
    removed: null,
  });
  assert.equal(code, 0, printed);
  assert.deepEqual(specsIn('shop'), { tls: { ...tls, takeOver }, common: { ...common, takeOver } });
  assert.deepEqual(specsIn('pay'), { common: { ...common, takeOver } });
  assert.deepEqual(valuesIn('_grants.yaml'), {
    'real-secrets': true,
    grants: [
      { namespaces: ['pay'], read: ['secret/apps/shop/a'] },
      { namespaces: ['pay', 'shop'], read: ['secret/shared/db', 'teams/kv/b'] },
      { namespaces: ['shop'], write: ['pki/issue/shop.web'] },
    ],
    engines: { 'teams/kv': 2 },
  });
  loadOptions({ filename: 'access.yaml' }, () => textOf('_grants.yaml'));
  assert.match(
    printed,
    /1\. Review.*kubernetes-vault apply.*2\..*kubectl apply.*3\..*kubectl wait.*4\..*helm uninstall RELEASE -n writers/s,
  );
});

test("./ becomes the release's folder in any other namespace, but not where a template prints it", async () => {
  const sources = (folder: string) => ({
    from: `${folder}/a`,
    keys: {
      line: `${folder}/b#c`,
      text: `./a "./d" {{ "./data" }}{{ with secret \`${folder}/d?version=1\` }}{{ .Data.e }}{{ end }}`,
    },
    binaryKeys: { store: `${folder}/f#g` },
    constants: { path: './a' },
  });
  const { specsIn, valuesIn } = await ofRelease({
    app: { namespaces: ['shop', 'writers'], ...sources('.') },
  });
  assert.deepEqual(specsIn('writers').app, { ...sources('.'), takeOver });
  assert.deepEqual(specsIn('shop').app, { ...sources('secret/apps/writers'), takeOver });
  assert.deepEqual(valuesIn('_grants.yaml').grants, [
    {
      namespaces: ['shop'],
      read: ['a', 'b', 'd', 'f'].map((name) => `secret/apps/writers/${name}`),
    },
  ]);
});

test("a certificate that can't be kept is reported", async () => {
  const entry = { namespaces: ['shop', 'writers'], from: './a', keys: CERTIFICATE };
  const { printed } = await ofRelease({ tls: entry });
  assert.match(printed, /takeOver: true\.\n +- entry tls in shop\n\n/);
});

test('kube-system gets an entry of the access file, unless Vault issues the value', async () => {
  const namespaces = ['kube-system', 'shop'];
  const { code, printed, valuesIn, specsIn } = await ofRelease({
    registry: { namespaces, from: './registry' },
    tls: { namespaces, keys: CERTIFICATE },
  });
  assert.deepEqual(valuesIn('_grants.yaml').secrets, {
    'kube-system.registry': {
      namespaces: ['kube-system'],
      name: 'registry',
      from: 'secret/apps/writers/registry',
      takeOver,
    },
  });
  assert.deepEqual([code, Object.keys(specsIn('shop'))], [1, ['registry', 'tls']]);
  assert.match(printed, /entry tls in kube-system\n.*issue a certificate.*1\. Move what is skip/s);
});

test('a release that would take a Secret back is stopped first', async () => {
  const { printed, specsIn } = await ofRelease({ app: { from: './a', takeOver: true } });
  assert.equal(specsIn('writers').app.takeOver, takeOver);
  assert.match(printed, /1\. Stop the old writer.*\n +kubectl -n writers scale /);
});

for (const [entry, says] of [
  [{ keys: { a: 'hunter2{{ secret (print "secret/" "a") }}' } }, /computes a path/],
  [{ keys: { a: '{{ hunter2' } }, /error in a path or a template/],
  [{ from: 'sys/mounts' }, /can't grant/],
  [{ from: './a', form: './b' }, /unknown field form/],
  [{ from: './a', namespaces: ['../up'] }, /unsupported value for namespaces/],
] as const) {
  test(`the entry ${JSON.stringify(entry)} is skipped`, async () => {
    const { code, names, printed } = await ofRelease({ app: entry });
    assert.deepEqual([code, names], [1, []]);
    assert.match(printed, says);
    assert.doesNotMatch(printed, /hunter2/);
  });
}

test("values require the release's namespace, and count only as the whole input", async () => {
  const values = valuesOf({ app: { from: './a' } });
  const { code, printed } = await converted(values);
  assert.deepEqual([code, /--namespace/.test(printed)], [2, true]);

  const filename = [new ScratchFolder('chart').write('values.yaml', values), '-'];
  const mixed = await converted([store(), served('shop', 'db')], { filename, namespace: 'pay' });
  assert.deepEqual(mixed.names, ['_grants.yaml', 'vaultsecrets/shop.yaml']);
});
