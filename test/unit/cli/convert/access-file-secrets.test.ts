/** The objects that become entries of the access file's `secrets`, and those for which an entry would reach too far. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubeObject } from '../../../support/chart/rendered-chart.ts';
import { converted, exported, externalSecret, served, store } from '../../../support/convert.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const SPEC = externalSecret({ dataFrom: [{ extract: { key: 'shared/mail' } }] }).spec;
const ENTRY = { from: 'secret/shared/mail', takeOver: 'if-equal' };
const NAME_LABEL = 'kubernetes.io/metadata.name';
const EVERYWHERE = { namespaceSelectors: [{}] };

const fromGit = (spec: object): KubeObject => ({
  apiVersion: 'external-secrets.io/v1',
  kind: 'ClusterExternalSecret',
  metadata: { name: 'mail' },
  spec: { externalSecretSpec: SPEC, ...spec },
});

function child(namespace: string): KubeObject {
  const object = served(namespace, 'mail', SPEC);
  object.metadata.ownerReferences = [{ kind: 'ClusterExternalSecret', name: 'mail' }];
  return object;
}

const withChildren = (spec: object, ...namespaces: string[]) => [
  exported(fromGit(spec), { provisionedNamespaces: namespaces }),
  ...namespaces.map(child),
];
const withAccess = (text: string) => ({
  accessFile: new ScratchFolder('access').write('access.yaml', text),
});

test('a ClusterExternalSecret for all namespaces becomes one entry, which needs no grant and is proposed once', async () => {
  const objects = [store(), ...withChildren(EVERYWHERE, 'shop', 'kube-system', 'pay')];
  const { code, names, printed, textOf, valuesIn } = await converted(objects);
  assert.deepEqual([code, names], [0, ['_grants.yaml']]);
  assert.deepEqual(valuesIn('_grants.yaml'), {
    'real-secrets': true,
    secrets: { mail: { namespaces: ['*', 'kube-system'], ...ENTRY } },
  });
  assert.deepEqual(valuesIn('_secrets/pay.yaml').metadata, { name: 'mail', namespace: 'pay' });
  assert.match(printed, /each new namespace.*\n +- ClusterExternalSecret mail\n\n/);

  const again = await converted(objects, withAccess(textOf('_grants.yaml')));
  assert.match(again.textOf('_grants.yaml'), /needs no change/);
});

test('one from Git is converted only if it names its namespaces', async () => {
  const named = fromGit({
    externalSecretName: 'smtp',
    namespaces: ['shop'],
    namespaceSelector: { matchLabels: { [NAME_LABEL]: 'pay' } },
    namespaceSelectors: [
      { matchExpressions: [{ key: NAME_LABEL, operator: 'In', values: ['web'] }] },
    ],
  });
  assert.deepEqual((await converted([store(), named])).valuesIn('_grants.yaml').secrets, {
    mail: { namespaces: ['shop', 'pay', 'web'], name: 'smtp', ...ENTRY },
  });
  const { code, names, printed } = await converted([store(), fromGit(EVERYWHERE)]);
  assert.deepEqual([code, names], [1, []]);
  assert.match(printed, /input doesn't show.\n.*kubectl get/);
});

const limited = { ...store(), spec: { ...store().spec, conditions: [{ namespaces: ['shop'] }] } };
const asEachNamespace = store({ auth: { kubernetes: { serviceAccountRef: { name: 'eso' } } } });
const failing = { ...child('pay'), status: { conditions: [{ type: 'Ready', status: 'False' }] } };
for (const [what, objects] of Object.entries({
  'a label selects the namespaces': [
    store(),
    ...withChildren({ namespaceSelector: { matchLabels: { mail: 'yes' } } }, 'shop'),
  ],
  'the store has conditions': [limited, ...withChildren(EVERYWHERE, 'shop')],
  'the store would refuse a namespace that is yet to come': [
    limited,
    ...withChildren({ namespaces: ['shop', 'later'] }, 'shop'),
  ],
  'the store logs in as each namespace': [asEachNamespace, ...withChildren(EVERYWHERE, 'shop')],
  'Vault denies one namespace': [store(), ...withChildren(EVERYWHERE, 'shop'), failing],
  'the input lacks a namespace': [store(), ...withChildren(EVERYWHERE, 'shop', 'pay').slice(0, 2)],
})) {
  test(`each namespace gets a VaultSecret instead if ${what}`, async () => {
    const { printed, valuesIn, specsIn } = await converted(objects);
    assert.deepEqual(specsIn('shop'), { mail: ENTRY });
    assert.deepEqual(valuesIn('_grants.yaml'), {
      'real-secrets': true,
      grants: [{ namespaces: ['shop'], read: ['secret/shared/mail'] }],
    });
    assert.match(printed, /a new namespace gets none.*\n +- ClusterExternalSecret mail\n/);
  });
}

test('a namespace without a role is skipped, and gets an entry once it has one', async () => {
  const objects = [store(), ...withChildren({ namespaces: ['shop', 'pay'] }, 'shop', 'pay')];
  const first = await converted(objects, withAccess('namespaces: [shop]'));
  assert.match(first.printed, /pay\/mail\n.*gets no role/);
  assert.deepEqual(first.valuesIn('_grants.yaml').secrets.mail.namespaces, ['shop']);
  const wider = withAccess(`namespaces: [shop, pay]\n${first.textOf('_grants.yaml')}`);
  assert.deepEqual((await converted(objects, wider)).valuesIn('_grants.yaml'), {
    secrets: { 'mail-2': { namespaces: ['pay'], name: 'mail', ...ENTRY } },
  });
});

for (const namespace of ['kube-system', 'kubernetes-vault']) {
  test(`an ExternalSecret in ${namespace} becomes an entry`, async () => {
    const { code, names, valuesIn } = await converted([store(), served(namespace, 'mail', SPEC)]);
    assert.deepEqual([code, names], [0, ['_grants.yaml']]);
    assert.deepEqual(valuesIn('_grants.yaml').secrets, {
      [`${namespace}.mail`]: { namespaces: [namespace], name: 'mail', ...ENTRY },
    });
    assert.equal(valuesIn(`_objects/${namespace}.yaml`).kind, 'ExternalSecret');
  });
}
