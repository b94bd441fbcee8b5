/** `check` on what `kubectl get` prints. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { stringify } from 'yaml';
import type { KubeObject } from '../support/chart/rendered-chart.ts';
import { webWith } from '../support/check.ts';
import { injected, policyWith } from '../support/inject/inject.ts';
import { LOGINS } from '../support/inject/pods.ts';
import { REFERENCING } from '../support/inject/references.ts';
import { check } from '../support/real/check-command.ts';

const usingSecret = (name: string) => ({
  env: [{ name: 'A', valueFrom: { secretKeyRef: { name, key: 'a' } } }],
});

/** The object as the API server returns it after `kubectl apply`. */
function stored(namespace: string, object: KubeObject, metadata: object = {}): KubeObject {
  const applied = JSON.stringify({ apiVersion: 'v1', ...object });
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': applied };
  const own = { ...object.metadata, ...metadata };
  const uid = `${object.kind}/${namespace}/${own.name}`;
  return { ...object, metadata: { annotations, ...own, namespace, uid, resourceVersion: '1' } };
}

function checked(items: readonly KubeObject[], flags = ''): Promise<string> {
  const files = {
    'all.yaml': stringify({ kind: 'List', items }, { aliasDuplicateObjects: false }),
  };
  return check(files, `all.yaml --strict${flags}`);
}

const VIRTUAL = stored('shop', webWith({}, usingSecret('from-vault.db')));
const ONLY_SUMMARY = /^0 Checked [^\n]*\n\nOnly workloads with findings[^\n]*\n$/;

test("kubectl's copy of the manifest is no use of a virtual Secret", async () => {
  assert.match(
    await checked([VIRTUAL]),
    /^0 from-vault.db: served [^\n]*\n[^\n]*Deployment shop\/web\n$/,
  );
});

test('a healthy cluster gets only a summary, and JSON still has every workload', async () => {
  const outdated = { ...webWith({ env: 'no line' }), kind: 'ReplicaSet' };
  const injector = webWith({});
  injector.spec.template.metadata.annotations = { 'vault.hashicorp.com/agent-inject': 'true' };
  const values = { kind: 'ConfigMap', data: { 'values.yaml': 'existingSecret: from-vault.db' } };
  const items = [
    VIRTUAL,
    stored('shop', outdated, { ownerReferences: [{ uid: VIRTUAL.metadata.uid }] }),
    stored('shop', values, { name: 'values' }),
    stored('pay', webWith({ 'as-secret': 'db/a = ./db#a' }, usingSecret('db'))),
    stored('real', webWith({}, usingSecret('db'))),
    stored('similar', webWith({}, usingSecret('from-vault-unseal'))),
    stored('named', webWith({ approle: 'web' })),
    stored('injector', injector),
    stored('percent', webWith({ env: 'A = ./%DB%#a' })),
    stored('kube-system', webWith({})),
  ];
  assert.match(await checked(items), ONLY_SUMMARY);
  assert.match(await checked(items, ' -o json'), /^0 .*"Deployment named\/web"/s);
});

test("a pod's additions are no findings, if only the pod is in the input", async () => {
  const policy = policyWith({ ...LOGINS, fromVault: 'secret/apps/{namespace}' });
  const pod = await injected(policy, REFERENCING.variables);
  assert.match(await checked([stored('shop', pod)]), /^0 from-vault.db: served/);
});

test("each namespace's templates are checked, and only the workloads with findings are listed", async () => {
  const withTemplate = (namespace: string, a: string) => [
    stored(namespace, webWith({ templates: 'files' })),
    stored(namespace, { kind: 'ConfigMap', data: { a } }, { name: 'files' }),
  ];
  const output = await checked([...withTemplate('pay', '{{ end }}'), ...withTemplate('shop', 'a')]);
  assert.deepEqual(output.match(/^Deployment \S+ has errors|^Deployment .*/gm), [
    'Deployment pay/web: has errors',
  ]);
});

test("a declared sidecar gets a note until it knows its startup probe's grace period", async () => {
  const example = new URL('../../deploy/examples/native-sidecar.yaml', import.meta.url);
  const current = readFileSync(example, 'utf8');
  const advice = /the sidecar vault-token .*set STARTUP_GRACE_PERIOD to 1s/;
  assert.doesNotMatch(await check({ 'a.yaml': current }, 'a.yaml'), advice);
  for (const setting of [/- name: STARTUP_GRACE.*\n.*/, /terminationGracePeriodSeconds: 1/])
    assert.match(await check({ 'a.yaml': current.replace(setting, '') }, 'a.yaml'), advice);
});
