/** `inject` never changes a value. kubectl is the judge of what a manifest says, before and after. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseManifest } from '../../../src/cli/common/manifests/manifests.ts';
import { forEachSeed } from '../../simulation/seeds.ts';
import type { KubeObject } from '../../support/chart/rendered-chart.ts';
import { inject, policyWith } from '../../support/inject/inject.ts';
import { RandomYaml } from '../../support/inject/random-yaml.ts';
import { seededRandom } from '../../support/seeded-random.ts';
import { kubectl } from '../manifests/kubectl.ts';

const policy = policyWith({ roleIds: [{ approle: 'web', namespaces: '', roleId: '1e3' }] });
const SEEDS = Number(process.env['SEEDS'] ?? 3);
const DOCUMENTS = 40;

/** The objects as kubectl would send them. It needs no server for a patch that changes nothing. */
async function readByKubectl(manifest: string): Promise<KubeObject[]> {
  const args = ['patch', '--local', '--filename=-', '--type=json', '--patch=[]', '--output=json'];
  const { stdout } = await kubectl(args, {}, manifest);
  const exact = (_: string, value: unknown, context?: { source?: string }) =>
    /^-?\d{16,19}$/.test(context?.source ?? '') ? context?.source : value;
  return stdout.split(/^(?=\{)/m).map((json) => JSON.parse(json, exact));
}

/** A Deployment, and an object that asks for nothing, with random values in all places where `inject` writes. */
function randomObjects(yaml: RandomYaml): { app: string; other: string } {
  const values = () => Array.from({ length: 4 }, () => ({ [yaml.key()]: null }));
  const container = (name: string) => ({
    name,
    args: [null, null, null],
    unknown: values(),
    ...yaml.one({}, { env: [{ name: 'A', value: null }] }, { env: '[]' }, { env: '~' }),
    ...yaml.one({}, { volumeMounts: [{ name: 'a', mountPath: '/a', subPath: null }] }),
  });
  const annotations = {
    'pod.boostport.com/vault-approle': 'web',
    'pod.boostport.com/vault-env': '"B = secret/shop/db#b"',
    note: yaml.one('.', 'E3', '"1493e89"', '12:30'),
  };
  // An alias of a container that changes has to be written out, and so does a mapping with `<<`.
  const copies = [
    '*first',
    '{ <<: *first, name: merged }',
    '{ args: [lost], <<: [{ name: won }, *first] }',
  ];
  const containers = [container('second'), yaml.one(...copies)];
  const template = { metadata: { annotations }, spec: { containers, unknown: values() } };
  const head = (kind: string) => `apiVersion: apps/v1\nkind: ${kind}\nmetadata: { name: web }\n`;
  const first = `first: &first\n  ${yaml.write(container('first'), '  ')}\n`;
  return {
    app: `${head('Deployment')}${first}${yaml.write({ spec: { template } })}\n`,
    other: `${head('Other')}${yaml.write({ values: values(), last: null })}\n`,
  };
}

/** Checks that the Deployment has what the policy adds, and removes it. */
function removeAdditions({ metadata, spec }: KubeObject): void {
  const [{ env }] = spec.initContainers;
  assert.equal(env.find(({ name }: KubeObject) => name === 'VAULT_ROLE_ID').value, '1e3');
  for (const container of spec.containers) {
    assert.equal(container.env.shift().valueFrom.fileKeyRef.key, 'B');
    assert.equal(container.volumeMounts.pop().name, 'kubernetes-vault-state');
    assert.equal(container.volumeMounts.pop().name, 'kubernetes-vault');
  }
  Reflect.deleteProperty(metadata.annotations, 'pod.boostport.com/vault-init-container');
  Reflect.deleteProperty(metadata.annotations, 'backup.velero.io/backup-volumes-excludes');
  for (const list of ['initContainers', 'volumes']) Reflect.deleteProperty(spec, list);
}

function withLists(object: KubeObject): KubeObject {
  for (const container of object.spec?.template.spec.containers ?? []) {
    container.env ??= [];
    container.volumeMounts ??= [];
  }
  return object;
}

test('kubectl reads the same values before and after `inject`, and other objects keep their bytes', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const yaml = new RandomYaml(seededRandom(seed));
    const item = (object: string) => `- ${object.replace(/\n(?=.)/g, '\n  ')}`;
    const documents = Array.from({ length: DOCUMENTS }, () => {
      const { app, other } = randomObjects(yaml);
      const list = `apiVersion: v1\nkind: List\nitems:\n${item(other)}${item(app)}`;
      return yaml.one({ text: `${other}---\n${app}`, other }, { text: list, other: item(other) });
    });
    const manifest = documents.map(({ text }) => `---\n${text}`).join('');
    const { stdout, stderr } = await inject(policy, manifest);
    assert.equal(stderr, '');

    const [before, after] = [await readByKubectl(manifest), await readByKubectl(stdout)];
    assert.deepEqual([before.length, after.length], [2 * DOCUMENTS, 2 * DOCUMENTS]);
    for (const [at, object] of after.entries()) {
      if (object.kind === 'Deployment') removeAdditions(object.spec.template);
      assert.deepEqual(object, withLists(before[at] ?? {}));
    }
    for (const { other } of documents) assert.ok(stdout.includes(other), other);
    assert.equal((await inject(policy, stdout)).stdout, stdout);
  });
});

test('the policy is shown the values that kubectl reads', async () => {
  await forEachSeed(SEEDS, async (seed) => {
    const yaml = new RandomYaml(seededRandom(seed));
    const values = Array.from({ length: 2_000 }, () => ({ [yaml.key()]: null }));
    const manifest = `apiVersion: v1\nkind: Thing\nmetadata: { name: a }\n${yaml.write({ values })}`;
    const ours = JSON.stringify(parseManifest(manifest, 'the input').objects[0]);
    const [[theirs], [read]] = [await readByKubectl(manifest), await readByKubectl(ours)];
    for (const [at, value] of theirs?.values.entries() ?? [])
      assert.deepEqual(read?.values[at], value);
    assert.equal(theirs?.values.length, values.length);
  });
});
