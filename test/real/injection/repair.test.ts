/** Pods that pass through a program that doesn't know `fileKeyRef`. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { helmOn } from '../../support/chart/chart-cluster.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { APP, withApp } from '../../support/inject/pods.ts';
import { keyRef, podWith, REFERENCING } from '../../support/inject/references.ts';
import { shared } from '../../support/installation/shared.ts';
import { startControlPlane } from '../../support/real/control-plane.ts';
import { storedYaml } from '../../support/stored.ts';
import { until } from '../../support/until.ts';
import { admissionOn, inNamespace, mutatingWebhook } from './admission.ts';

const PODS = '/api/v1/namespaces/shop/pods';
const REFUSED = /valueFrom.*must specify one of/;
const WARNINGS = 'pod.boostport.com/warnings';

const env = 'A, B = secret/shop/db\nMAYBE [optional] = secret/shop/db#maybe';
const times = <T>(length: number, make: (at: number) => T) =>
  Array.from({ length }, (_, at) => make(at));
const ownVariable = (name: string) => ({
  name,
  valueFrom: { fileKeyRef: { volumeName: 'own', path: 'env', key: name } },
});
/** A spec with an init container that can write a file of variables. */
const withOwnFile = (...variables: object[]) => ({
  volumes: [{ name: 'own', emptyDir: {} }],
  initContainers: [{ ...APP, name: 'prepare', volumeMounts: [{ name: 'own', mountPath: '/own' }] }],
  ...withApp({ env: variables }),
});

const USUAL = {
  annotated: podWith({}, { env }),
  virtual: REFERENCING.variables,
  both: podWith(REFERENCING.variables.spec, { env }),
  oneContainer: podWith(REFERENCING.variables.spec, { env, containers: 'migrate' }),
  defined: REFERENCING.defined,
  rolledOut: REFERENCING.rolledOut,
  job: REFERENCING.job,
  replacedByText: podWith(withApp({ env: [{ name: 'A', value: 'mine' }] }), { env }),
  oneNameTwice: podWith(withApp({ env: [keyRef('X', 'first'), keyRef('X', 'second')] })),
  oddName: podWith(withApp({ env: [keyRef('$(a), $$b', 'key')] })),
  ownVolume: podWith(withOwnFile(keyRef('X', 'x', { optional: true })), {
    env: 'A = secret/shop/db#a',
  }),
};
/** Without the list, these look like pods with a `fileKeyRef` of their own. */
const AMBIGUOUS = {
  optional: podWith(withOwnFile(), { env }),
  replacedByVirtual: podWith(withApp({ env: [keyRef('B', 'other')] }), { env }),
};
const WITH_OWN = {
  beside: podWith(withOwnFile(ownVariable('OWN')), { env: 'A = secret/shop/db#a' }),
  beforeVirtual: podWith(withOwnFile(ownVariable('OWN'), keyRef('X', 'x', { optional: true }))),
  replacing: podWith(withOwnFile(ownVariable('A')), { env: 'A = secret/shop/db#a' }),
  replacingOptional: podWith(withOwnFile(ownVariable('MAYBE')), { env, containers: APP.name }),
  afterReplacement: podWith(withOwnFile(keyRef('A', 'x'), ownVariable('OWN')), {
    env: 'A = secret/shop/db#a',
  }),
  notChosen: podWith(withOwnFile({ name: 'A' }, ownVariable('A')), {
    env: 'A = secret/shop/db#a',
    containers: 'prepare',
  }),
  withoutVault: podWith(withOwnFile(ownVariable('A'))),
};

const plane = await shared(startControlPlane());
const { admitted, inEffect } = admissionOn(plane);
for (const name of ['shop', 'kubernetes-vault']) {
  await plane.request('POST', '/api/v1/namespaces', { metadata: { name } });
}

/** What older types leave of an object. */
const dropped = (object: KubeObject): KubeObject =>
  JSON.parse(JSON.stringify(object, (key, value) => (key === 'fileKeyRef' ? undefined : value)));
const copied = ({ annotations, spec }: KubeObject, labels = {}) =>
  admitted({ metadata: { name: 'web', annotations, labels }, spec: dropped(spec) });
const restored = (pod: KubeObject) => copied(pod, { 'velero.io/restore-name': 'nightly' });
const create = (name: string, pod: KubeObject): Promise<KubeObject> =>
  plane.request('POST', PODS, inNamespace('shop', { ...pod, metadata: { ...pod.metadata, name } }));
const byName = (a: KubeObject, b: KubeObject) => a.name.localeCompare(b.name);
/** Kubernetes 1.38 gives each HTTP probe a `protocol`, which the pods that were stored before don't have. */
const withoutNewDefaults = (object: KubeObject): KubeObject =>
  JSON.parse(
    JSON.stringify(object, (key, value) =>
      key === 'protocol' && value === 'HTTP1' ? undefined : value,
    ),
  );
/** Warnings are written whenever a pod is created, so their wording is that of the installed version. */
const withWarningsCounted = ({ annotations, spec }: KubeObject) => ({
  annotations: { ...annotations, [WARNINGS]: annotations?.[WARNINGS]?.split('\n').length },
  spec: withoutNewDefaults(spec),
});
const backupOf = (pods: Record<string, KubeObject>) =>
  Promise.all(
    Object.entries(pods).map(async ([name, pod]) => [name, await admitted(pod)] as const),
  );

await helmOn(plane).install('logins');
await inEffect('shop');
await until('pods are repaired', async () => restored(await admitted(USUAL.annotated)));

const unlisted = storedYaml('pods/rc.4.yaml');

test('a restored pod is exactly what it was', async () => {
  for (const [name, pod] of await backupOf({ ...USUAL, ...AMBIGUOUS }))
    assert.deepEqual(await restored(pod), pod, name);
});

test('so is a stored pod with APP_VARIABLES', async () => {
  for (const [name, pod] of Object.entries<KubeObject>(storedYaml('pods/rc.5.yaml').listed))
    assert.deepEqual(withWarningsCounted(await restored(pod)), withWarningsCounted(pod), name);
});

test('so is a stored pod without APP_VARIABLES, unless its variables could be its own', async () => {
  for (const [name, pod] of Object.entries<KubeObject>(unlisted.usual))
    assert.deepEqual(withWarningsCounted(await restored(pod)), withWarningsCounted(pod), name);
  for (const [name, pod] of Object.entries<KubeObject>(unlisted.doubtful))
    await assert.rejects(restored(pod), REFUSED, name);
});

test("another program's copy of such a pod stays refused if its values could be swapped", async () => {
  unlisted.unsorted.references.spec.containers[0].env.sort(byName);
  await assert.rejects(copied(unlisted.unsorted.references), REFUSED);
  const { annotated } = unlisted.usual;
  assert.deepEqual(withoutNewDefaults(await copied(annotated)), annotated);
});

test("a pod that has lost the app's own reference stays refused", async () => {
  for (const [name, pod] of await backupOf(WITH_OWN))
    await assert.rejects(restored(pod), REFUSED, name);
});

test('once that reference is put back, the others follow', async () => {
  for (const [name, pod] of await backupOf(WITH_OWN)) {
    const spec = JSON.parse(JSON.stringify(pod.spec), (key, value) =>
      key === 'fileKeyRef' && value.volumeName !== 'own' ? undefined : value,
    );
    assert.deepEqual(
      await admitted({ metadata: { name: 'web', annotations: pod.annotations }, spec }),
      pod,
      name,
    );
  }
});

test('a copy stays refused if its variables from Vault were sorted, renamed or removed', async () => {
  const edits: ((entries: KubeObject[]) => KubeObject[])[] = [
    (entries) => entries.toSorted(byName),
    (entries) => entries.map((one) => ({ ...one, name: one.name.replace(/^A$/, 'C') })),
    (entries) => entries.filter(({ name }) => name !== 'USER'),
  ];
  for (const edit of edits) {
    const pod = await admitted(USUAL.both);
    pod.spec.containers[0].env = edit(pod.spec.containers[0].env);
    await assert.rejects(copied(pod), REFUSED);
  }
});

test('a copy may gain other variables and containers, and lose its annotations', async () => {
  const { spec } = await admitted(USUAL.both);
  spec.containers[0].env.unshift({ name: 'DEBUG', value: '1' });
  spec.initContainers.unshift({
    ...spec.containers[0],
    name: 'restore-wait',
    env: [{ name: 'A' }],
  });
  assert.deepEqual((await copied({ spec })).spec, spec);
});

test('the largest pods fit into the budget for CEL', async () => {
  const containers = (count: number, references: number) =>
    times(count, (at) => ({
      ...APP,
      name: `c${at}`,
      env: times(references, (n) => keyRef(`V${n}`, `k${at}-${n}`)),
    }));
  const lines = times(100, (at) => `NAME_${at} = secret/shop/db#a`).join('\n');
  for (const pod of [
    podWith({ containers: containers(1, 500) }),
    podWith({ containers: containers(20, 25) }, { env: lines }),
  ]) {
    const backup = await admitted(pod);
    assert.match(JSON.stringify(backup), /fileKeyRef/);
    assert.deepEqual((await restored(backup)).spec, backup.spec);
  }
});

test('a client can update a pod as a whole', async () => {
  const { annotations, spec } = unlisted.usual.both;
  const stored = await create('stored', { metadata: { annotations }, spec });
  assert.deepEqual(withoutNewDefaults(stored.spec), spec);
  for (const pod of [stored, await create('current', USUAL.both)]) {
    pod.metadata.labels = { role: 'primary' };
    const updated: KubeObject = await plane.request(
      'PUT',
      `${PODS}/${pod.metadata.name}`,
      dropped(pod),
    );
    assert.deepEqual([updated.metadata.labels, updated.spec], [{ role: 'primary' }, pod.spec]);
  }
});

test('a pod passes a webhook, on creation and on update, unless that webhook asks for the last word', async () => {
  const patch = ({ spec }: KubeObject) => [
    { op: 'replace', path: '/spec', value: dropped(spec) },
    { op: 'add', path: '/metadata/labels/seen', value: 'yes' },
  ];
  const labelled = (pod: KubeObject, name: string) =>
    inNamespace('shop', { ...pod, metadata: { ...pod.metadata, name, labels: { name } } });
  await using _once = await mutatingWebhook(plane, { name: 'once' }, patch, {
    operations: ['CREATE', 'UPDATE'],
  });
  await using _twice = await mutatingWebhook(plane, { name: 'twice' }, patch, {
    reinvocationPolicy: 'IfNeeded',
  });
  await until('the later webhook is in effect', () =>
    admitted(labelled(USUAL.both, 'twice')).then(
      () => false,
      (error) => REFUSED.test(String(error)),
    ),
  );

  const variablesOf = ({ annotations, spec }: KubeObject) => [annotations, spec.containers[0].env];
  for (const [name, pod] of Object.entries(USUAL)) {
    assert.deepEqual(
      variablesOf(await admitted(labelled(pod, 'once'))),
      variablesOf(await admitted(pod)),
      name,
    );
  }
  const pod: KubeObject = await plane.request('POST', PODS, labelled(USUAL.virtual, 'once'));
  assert.equal(pod.metadata.labels.seen, 'yes');
  pod.metadata.labels.seen = 'no';
  const updated: KubeObject = await plane.request('PUT', `${PODS}/once`, pod);
  assert.deepEqual([updated.metadata.labels.seen, updated.spec], ['yes', pod.spec]);
});
