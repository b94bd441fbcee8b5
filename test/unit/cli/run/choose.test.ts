import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withAccessFile } from '../../../../src/cli/common/inputs/access-file.ts';
import { type Choice, chooseApp } from '../../../../src/cli/run/choose.ts';
import { variablesOf } from '../../../../src/cli/run/variables.ts';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { pathsIn } from '../../../../src/writer/sources.ts';
import { vaultSecretWith, webWith, writerWith } from '../../../support/check.ts';

const choose = (objects: Fields[], choice: Choice = {}) =>
  chooseApp(objects, { namespace: 'shop', ...choice });
const env = 'A = ./db#password';
const web = webWith({ env });

test('it asks for a workload only if several get secrets', () => {
  assert.equal(choose([web, { ...webWith({}), kind: 'Job' }]).title, 'Deployment shop/web');
  const several = [web, { ...web, kind: 'Job' }, { ...web, metadata: { name: 'api' } }];
  assert.throws(() => choose(several), /--workload Job\/web\n {2}--workload api$/);
  assert.equal(choose(several, { workload: 'job/web' }).title, 'Job shop/web');
  assert.throws(() => choose([web], { workload: 'wbe' }), /--workload web$/);
});

test('it asks for a container only if several get secrets', () => {
  const [both, one] = [webWith({ env }), webWith({ env, containers: 'worker' })];
  for (const app of [both, one]) app.spec.template.spec.containers.push({ name: 'worker' });
  assert.throws(() => choose([both]), /--container web\n {2}--container worker/);
  assert.equal(choose([both], { container: 'worker' }).container.name, 'worker');
  assert.equal(choose([one]).container.name, 'worker');
});

test('a workload that would lack a value is refused', () => {
  assert.throws(() => choose([webWith({ env: `${env}\nB` })]), /vault-env line 2/);
  assert.throws(() => choose([webWith({ env, templates: 'files' })]), /ConfigMap files/);
});

test('it keeps the warnings about values, but not those about the cluster', () => {
  const { warnings } = choose([webWith({ env: 'A = {{ "a" }} # why\nB = secret/shared/db#b' })]);
  assert.match(warnings.join('\n'), /^.*comment.*$/);
});

test("an error that only matters in a cluster doesn't stop a command", () => {
  assert.deepEqual(choose([webWith({ env: 'A = database/creds/web#password' })]).warnings, []);
  assert.equal(chooseApp([web], { namespace: 'kube-system' }).title, 'Deployment kube-system/web');
});

test('other variables come from the input, or are unavailable', () => {
  const sources = [
    { secretKeyRef: { name: 'real', key: 'a' } },
    { fieldRef: { fieldPath: 'metadata.namespace' } },
    { configMapKeyRef: { name: 'absent', key: 'a', optional: true } },
    { secretKeyRef: { name: 'absent', key: 'a' } },
    { fieldRef: { fieldPath: 'status.podIP' } },
  ];
  const app = choose([
    webWith(
      { env },
      { env: sources.map((valueFrom, index) => ({ name: `V${index}`, valueFrom })) },
    ),
    { kind: 'Secret', metadata: { name: 'real' }, data: { a: btoa('text') } },
  ]);
  assert.deepEqual(
    variablesOf(app, []).map((one) => ('value' in one ? one.value : one.kind)),
    ['vault', 'text', 'shop', 'unavailable', 'unavailable'],
  );
});

const importing = { envFrom: [{ secretRef: { name: 'db' } }] };
const writer = (name: string, namespaces = ['shop']) =>
  writerWith({ namespaces }).map((one, index) => (index ? one : { ...one, metadata: { name } }));

test("a writer's Secret counts only in its namespaces, and the writer is never chosen", () => {
  const app = webWith({}, importing);
  assert.equal(choose([app, ...writer('writer')]).title, 'Deployment shop/web');
  assert.throws(() => choose([app, ...writer('writer', ['bank'])]), /no workload uses a Secret/);
  assert.throws(() => choose([app]), /add its VaultSecret/);
  const { realSecrets } = choose([app, ...writer('one'), ...writer('two')]);
  assert.ok(realSecrets.get('db')?.sources instanceof Error);
});

test("a Secret in the input, and a container that reads Vault, come before a writer's", () => {
  const app = webWith({ env, containers: 'web' }, importing);
  app.spec.template.spec.containers.push({ name: 'worker', ...importing });
  const secret = { kind: 'Secret', metadata: { name: 'db' }, stringData: { B: 'b' } };
  const chosen = choose([app, secret, ...writer('writer')]);
  assert.deepEqual([chosen.container.name, variablesOf(chosen, [])[0]?.kind], ['web', 'copied']);
});

test("a real Secret comes from a VaultSecret in the app's namespace, or from the access file", () => {
  const app = webWith({}, { envFrom: [{ secretRef: { name: 'settings' } }] });
  const pathsOf = ({ realSecrets }: ReturnType<typeof choose>) => {
    const sources = realSecrets.get('settings')?.sources ?? [];
    return sources instanceof Error ? sources.message : pathsIn(sources).join();
  };
  const object = vaultSecretWith({ name: 'settings', from: './db' }, 'other');
  assert.equal(pathsOf(choose([app, object])), 'secret/apps/shop/db');
  assert.match(pathsOf(choose([app, vaultSecretWith({ form: './db' })])), /nearest name is from/);
  const elsewhere = { ...object, metadata: { name: 'other', namespace: 'pay' } };
  assert.throws(() => choose([app, elsewhere]), /specify its namespace with -n/);
  assert.throws(
    () => choose([app, object, { ...object, spec: { ...object.spec, from: './prod' } }]),
    /different copies of VaultSecret shop\/other/,
  );
  const target = withAccessFile(
    { operands: [], valueFlags: [], chartFlags: [], namespace: 'shop', accessFile: 'a.yaml' },
    () => "{ real-secrets: true, secrets: { settings: { from: kv/all, namespaces: ['*'] } } }",
  );
  assert.equal(pathsOf(chooseApp([app], target)), 'kv/all');
});
