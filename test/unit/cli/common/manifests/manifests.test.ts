import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Parser, parse } from 'yaml';
import {
  parseForEditing,
  parseManifest,
} from '../../../../../src/cli/common/manifests/manifests.ts';
import { originOf } from '../../../../../src/cli/common/manifests/origins.ts';
import { MAX_MANIFEST_BYTES } from '../../../../../src/cli/common/manifests/size-limit.ts';
import type { KubeObject } from '../../../../support/chart/rendered-chart.ts';
import { inject, policyWith } from '../../../../support/inject/inject.ts';
import { ourPod, SERVED } from '../../../../support/inject/pods.ts';

const policy = policyWith({ roleIds: [{ approle: 'web', namespaces: '^shop$', roleId: 'id' }] });
const POD = `kind: Pod
metadata:
  name: web
  annotations: {pod.boostport.com/vault-approle: web, since: 2026-01-02, at: 12:30, answer: 'no'}
spec:
  initContainers:
  hostPID: no
  volumes: [{name: key, secret: {defaultMode: 0400}}]
  containers:
    - &app {name: a, volumeMounts: [{name: key, mountPath: /key}]}
    - {<<: *app, name: b}
`;

const objectIn = (yaml: string): KubeObject => parseManifest(yaml, 'the output').objects[0] ?? {};
const printed = async (yaml: string) => (await inject(policy, yaml, { namespace: 'shop' })).stdout;

/** The text after a change to the object. */
function changed(yaml: string, change: (object: KubeObject) => unknown): string {
  const manifest = parseForEditing(yaml, 'the input');
  change(manifest.objects[0] ?? {});
  return manifest.print();
}

test('YAML means what it means to kubectl', async () => {
  const { stdout } = await inject(policy, POD, { namespace: 'shop' });
  assert.ok(stdout.includes("since: 2026-01-02, at: 12:30, answer: 'no'"));
  const { metadata, spec } = objectIn(stdout);
  assert.partialDeepStrictEqual(metadata.annotations, {
    since: '2026-01-02',
    at: '12:30',
    answer: 'no',
  });
  assert.deepEqual([spec.hostPID, spec.volumes[0].secret.defaultMode], [false, 0o400]);
  assert.deepEqual(
    spec.containers.map(({ volumeMounts }: { volumeMounts: [] }) => volumeMounts.length),
    [2, 2],
  );
});

test('text that only looks like a number stays text, also where an alias is written out', async () => {
  const args = '[., E3, =, 1.2.3, "1493e89", "off", 0X1F, 9007199254740993]';
  const stdout = await printed(POD.replace('name: a,', `name: a, args: ${args},`));
  assert.ok(stdout.includes(args));
  const exact = JSON.rawJSON('9007199254740993');
  for (const container of objectIn(stdout).spec.containers) {
    assert.deepEqual(container.args, ['.', 'E3', '=', '1.2.3', '1493e89', 'off', 31, exact]);
  }
});

test('a change leaves quotes, comments and layout around it as they are', () => {
  const before = `# the head
env: # of the app
# first
- name: OLD
  value: a
# why B
- name: B # trailing
  value: '\${B}'

script: |
    two
     lines
ports: [ 80,  443 ] # web
gone: {a: 1}
# the end
`;
  const after = `---
# the head
env: # of the app
# first
- name: NEW
  value: "on"
# why B
- name: B # trailing
  value: '\${B}'
  more:
    - "."
- last

script: |
    two
     lines
ports: [ 80,  443, "8080" ] # web
# the end
`;
  const change = (object: KubeObject) => {
    object.env[0] = { name: 'NEW', value: 'on' };
    object.env[1].more = ['.'];
    object.env.push('last');
    object.ports.push('8080');
    Reflect.deleteProperty(object, 'gone');
  };
  assert.equal(changed(before, change), after);
  assert.equal(changed(before.replaceAll('\n', '\r\n'), change), after.replaceAll('\n', '\r\n'));
});

test('a change does not reach the aliases of what has changed, or a text before what is removed', () => {
  const shared = changed('a: &x [1]\nb: *x\nc: &y [1]\nd: *y\n', ({ a }) => a.push(2));
  assert.equal(shared, '---\na: &x [1, 2]\nb:\n  - 1\nc: &y [1]\nd: *y\n');
  const kept = changed('a: |+\n  x\nb: 1\n\nc: 2\n', (all) => Reflect.deleteProperty(all, 'b'));
  assert.deepEqual(objectIn(kept), { a: 'x\n', c: 2 });
});

test('JSON stays JSON, also one object after the other, without the escapes that YAML lacks', async () => {
  const other = String.raw`{"kind": "Thing", "text": "} \ud83d\ude00 \\ud83d"}`;
  const stdout = await printed(`${other}\n${JSON.stringify(SERVED.token, null, '\t')}`);
  const [, first, second = ''] = stdout.split('---\n');
  assert.equal(first, `${other.replace(String.raw`\ud83d\ude00`, '😀')}\n`);
  assert.equal(JSON.parse(second).spec.initContainers.length, 1);
});

test('other documents pass as they were written, and the items of a List are changed', async () => {
  const other =
    '---\n# Source: a chart\nkind: Thing\nid: 12345678901234567890 # exact\n---\n# empty\n';
  const list = JSON.stringify({ kind: 'List', items: [SERVED.token] });
  const { stdout } = await inject(policy, `${other}---\n${list}`);
  assert.equal(stdout.slice(0, other.length), other);
  assert.equal(parse(stdout.slice(other.length)).items[0].spec.initContainers.length, 1);
});

test('after a mistake, nothing is printed that kubectl could apply', async () => {
  const laughs = Array.from(
    { length: 40 },
    (_, at) => `a${at + 1}: &a${at + 1} [*a${at}, *a${at}]`,
  );
  const good = `${JSON.stringify(SERVED.token)}\n---\n`;
  for (const [by, manifest, error] of [
    [
      policy,
      good + JSON.stringify(ourPod({ env: 'A' })),
      /^error: Pod shop\/web: vault-env has the line "A"/,
    ],
    [
      policy,
      `${good}password: "hunter2`,
      /^error: the input is not valid YAML on line 3: close the quote[a-z, ]*\n$/,
    ],
    [policy, 'a:\n\tb: 1', /line 2: indent with spaces/],
    [policy, 'a: [\nb\n]', /line 2: close the bracket/],
    [policy, 'a: "b"#c', /line 1: put a space before the #/],
    [policy, `${good}a: *missing`, /^error: the input .*missing, but no anchor/],
    [policy, `${good}a: &loop [*loop]`, /^error: the input .*loop inside the value/],
    [policy, `a0: &a0 x\n${laughs.join('\n')}`, /^error: the input has too many aliases/],
    [
      policy,
      ourPod({}, { containers: 'app' }),
      /^error: Pod shop\/web: spec.containers must be a list/,
    ],
    [
      policy,
      ourPod({}, { containers: [{ name: 1 }] }),
      /^error: the policy cannot read Pod shop\/web .*dry-run/,
    ],
    [policyWith({ watched: false }), POD, /Pod default\/web: no controller watches its namespace/],
    [{}, POD, /policy.json has no kubernetes-vault policy. .*helm template/],
  ] as const) {
    const { code, stdout, stderr } = await inject(by, manifest);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, error);
  }
});

test('a manifest can be nested 500 levels deep, and one that is too deep is told so', () => {
  const nested = (levels: number) => `a: ${'['.repeat(levels)}${']'.repeat(levels)}`;
  parseForEditing(nested(500), 'a.yaml').print();
  assert.throws(() => parseManifest(nested(5_000), 'a.yaml'), /nested too deeply/);
});

test('what comes along when a manifest is copied from a web page is named', () => {
  assert.throws(() => parseManifest(`\`\`\`yaml\n${POD}\`\`\``, 'a'), /Markdown fence/);
  assert.throws(() => parseManifest(POD.replace(' ', '\u00a0'), 'a'), /non-breaking spaces/);
});

test('a document of more than half the size limit is read, but not edited', () => {
  const manifest = parseForEditing(
    `kind: A\n#${'x'.repeat(MAX_MANIFEST_BYTES / 2)}\nspec: {}\n`,
    'a.yaml',
  );
  Object.assign(manifest.objects[0]?.spec ?? {}, { replicas: 1 });
  assert.throws(() => manifest.print(), /cannot edit a document in a\.yaml: its size is/);
});

test('files with byte-order marks can be joined', () => {
  const file = `# Saved on Windows\n${POD}`;
  const { objects } = parseManifest(`${file}---\n\uFEFF${file}`, 'the input');
  assert.deepEqual(objects, [objectIn(POD), objectIn(POD)]);
});

/** Returns a function that lists the texts which have been parsed since this call. */
function watchParser({ mock }: TestContext): () => string[] {
  const { mock: parser } = mock.method(Parser.prototype, 'parse');
  return () => parser.calls.map(({ arguments: [text] }) => text);
}

test("an object's line needs no second parse, and a field's line needs only its document", (t) => {
  const second = '---\n# B\nkind: B\nspec:\n  a: 1\n';
  const [, object = {}] = parseManifest(`kind: A\n${second}---\nkind: C\n`, 'a.yaml').objects;
  const parsed = watchParser(t);
  assert.equal(originOf(object).line, 4);
  assert.deepEqual(parsed(), []);
  assert.equal(originOf(object, ['spec']).line, 5);
  assert.equal(originOf(object, ['spec', 'a']).line, 6);
  assert.deepEqual(parsed(), [second]);
});

test("a field has a line if its document uses an earlier document's directive", () => {
  const yaml = '%YAML 1.1\n%TAG !e! tag:example:\n---\nkind: A\n---\nkind: B\na: !e!text b\n';
  const [, object = {}] = parseManifest(yaml, 'a.yaml').objects;
  assert.equal(originOf(object, ['a']).line, 7);
});

test('the check of an edit parses only the ends of a new value', (t) => {
  const parsed = watchParser(t);
  const added = Array.from({ length: 100 }, (_, index) => index);
  const text = changed('a: 1 # kept\n', (all) => Object.assign(all, { added }));
  assert.deepEqual(parsed().slice(1), ['a: 1 # kept\nadded:\n  - 0\n  - 99\n']);
  assert.match(text, /# kept/);
  assert.deepEqual(objectIn(text), { a: 1, added });
});

test('an edit that adds a long value and would change a neighbor is still noticed', () => {
  const added = [1, 2, 3, 4];
  const text = changed('a: |+\n  x\nb: 1\n\nc: 2\n', (all) => {
    Reflect.deleteProperty(all, 'b');
    all.added = added;
  });
  assert.deepEqual(objectIn(text), { a: 'x\n', c: 2, added });
});

test('only a file with a repeated key, or with a comment beside our annotations, may have lost text', () => {
  const isLossless = (yaml: string) => parseManifest(`${POD}---\n${yaml}\n`, 'a.yaml').isLossless;
  assert.equal(isLossless('a: b #c\n---\n# d\npod.boostport.com/vault-env: A = ./db#a'), true);
  assert.equal(isLossless('pod.boostport.com/vault-env: A = ./db #a'), false);
  assert.equal(isLossless('a: [{on: 1, "on": 2}]'), false);
});
