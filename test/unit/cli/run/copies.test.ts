import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InputError } from '../../../../src/cli/common/manifests/input-error.ts';
import { parseManifest } from '../../../../src/cli/common/manifests/manifests.ts';
import { chooseApp } from '../../../../src/cli/run/choose.ts';
import type { Fields } from '../../../../src/shared/base/json.ts';
import { webWith } from '../../../support/check.ts';

const web = (line: string) =>
  webWith({ env: `A = ${line}` }, { envFrom: [{ configMapRef: { name: 'settings' } }] });
const [dev, prod] = [web('./dev#a'), web('./prod#a')];
const settings = (B: string, name = 'settings') => ({
  kind: 'ConfigMap',
  metadata: { name },
  data: { B },
});

/** Returns the lines of the refusal. A path without an extension is a kustomization. */
function choose(files: Record<string, Fields>, line = '-R k8s', paths = ['k8s']) {
  const objects = Object.entries(files).flatMap(([path, object]) => {
    const input = path.endsWith('.yaml') ? undefined : ({ kind: 'kustomization', path } as const);
    return parseManifest(JSON.stringify(object), path, input).objects;
  });
  const args = `run ${line} -- true`.split(' ');
  try {
    chooseApp(objects, { namespace: 'shop' }, { args, paths });
    return [];
  } catch (error) {
    assert.ok(error instanceof InputError);
    return error.message.split('\n');
  }
}
const inputsIn = (lines: readonly string[]) =>
  lines.flatMap((line) => /^ {2}kubernetes-vault run (.*?)( -- true)?$/.exec(line)?.[1] ?? []);

test('it names the copies, and the commands keep the shared files', () => {
  const lines = choose({
    'k8s/common/settings.yaml': settings('b'),
    'k8s/dev/web.yaml': dev,
    'k8s/prod/web.yaml': prod,
  });
  assert.match(lines[0] ?? '', /shop\/web: k8s\/dev\/web.yaml:1, k8s\/prod\/web.yaml:1$/);
  assert.deepEqual(inputsIn(lines), [
    '-R k8s/dev k8s/common/settings.yaml',
    '-R k8s/prod k8s/common/settings.yaml',
  ]);
});

test('copies of a ConfigMap count only if the pod refers to it, and they differ', () => {
  const withCopies = (one: Fields, other: Fields) =>
    inputsIn(choose({ 'k8s/dev/a.yaml': one, 'k8s/prod/a.yaml': other, 'k8s/web.yaml': dev }));
  assert.deepEqual(withCopies(settings('a'), settings('b')), [
    '-R k8s/web.yaml k8s/dev',
    '-R k8s/web.yaml k8s/prod',
  ]);
  assert.deepEqual(withCopies(settings('a'), settings('a')), []);
  assert.deepEqual(withCopies(settings('a', 'other'), settings('b', 'other')), []);
});

test('identical copies are no choice', () => {
  assert.deepEqual(choose({ 'k8s/a.yaml': dev, 'k8s/b.yaml': dev }), []);
  const files = { 'k8s/a.yaml': dev, 'k8s/b.yaml': prod, 'k8s/c.yaml': dev };
  assert.deepEqual(inputsIn(choose(files)), ['-R k8s/a.yaml', '-R k8s/b.yaml']);
});

test('a copy without secrets stops the run too, but has no command', () => {
  const files = { 'k8s/dev/web.yaml': webWith({}), 'k8s/prod/web.yaml': prod };
  assert.deepEqual(inputsIn(choose(files)), ['-R k8s/prod']);
});

test('a command specifies no directory that was not given', () => {
  const files = { 'dev/web.yaml': dev, 'prod/web.yaml': prod };
  const paths = Object.keys(files);
  assert.deepEqual(inputsIn(choose(files, `-f ${paths.join(' -f ')}`, paths)), paths);
});

test('an overlay is named, and can be chosen', () => {
  const lines = choose({ 'a/dev': dev, 'b/prod': prod }, '-k a/dev -k b/prod', ['a/dev', 'b/prod']);
  assert.match(lines[0] ?? '', /the kustomization b\/prod/);
  assert.deepEqual(inputsIn(lines), ['a/dev', 'b/prod']);
});

test("a flag's value is not taken for the input", () => {
  const lines = choose({ 'shop/a.yaml': dev, 'shop/b.yaml': prod }, 'shop -n shop', ['shop']);
  assert.deepEqual(inputsIn(lines), ['shop/a.yaml …', 'shop/b.yaml …']);
});

test('copies in one file have no command', () => {
  const lines = choose({ 'k8s/all.yaml': { kind: 'List', items: [dev, prod] } });
  assert.match(lines.at(-1) ?? '', /remove the other copies/);
});
