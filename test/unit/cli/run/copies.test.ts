import assert from 'node:assert/strict';
import { test } from 'node:test';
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

/** A path without an extension is a kustomization. */
function choose(files: Record<string, Fields>, line = '-R k8s', paths = ['k8s']) {
  const objects = Object.entries(files).flatMap(([path, object]) => {
    const input = path.endsWith('.yaml') ? undefined : ({ kind: 'kustomization', path } as const);
    return parseManifest(JSON.stringify(object), path, input).objects;
  });
  const args = `run ${line} -- true`.split(' ');
  return chooseApp(objects, { namespace: 'shop' }, { args, paths });
}
const inputsIn = ({ copies }: { copies: readonly string[] }) =>
  copies.flatMap((line) => /^ {2}kubernetes-vault run (.*?)( -- true)?$/.exec(line)?.[1] ?? []);

test('it names the source, and the commands keep the shared files', () => {
  const app = choose({
    'k8s/common/settings.yaml': settings('b'),
    'k8s/dev/web.yaml': dev,
    'k8s/prod/web.yaml': prod,
  });
  assert.equal(app.source, 'k8s/prod/web.yaml');
  assert.match(app.copies[0] ?? '', /from k8s\/prod\/web.yaml:1, .* from k8s\/dev\/web.yaml:1$/);
  assert.deepEqual(inputsIn(app), [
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

test('the last copy counts, also if it equals the first', () => {
  const files = { 'k8s/a.yaml': dev, 'k8s/b.yaml': prod, 'k8s/c.yaml': dev };
  assert.equal(choose(files).source, 'k8s/c.yaml');
});

test('a command specifies no directory that was not given', () => {
  const files = { 'dev/web.yaml': dev, 'prod/web.yaml': prod };
  const paths = Object.keys(files);
  assert.deepEqual(inputsIn(choose(files, `-f ${paths.join(' -f ')}`, paths)), paths);
});

test('an overlay is named, and can be chosen', () => {
  const app = choose({ 'a/dev': dev, 'b/prod': prod }, '-k a/dev -k b/prod', ['a/dev', 'b/prod']);
  assert.deepEqual([app.source, inputsIn(app)], ['the kustomization b/prod', ['a/dev', 'b/prod']]);
});

test("a flag's value is not taken for the input", () => {
  const app = choose({ 'shop/a.yaml': dev, 'shop/b.yaml': prod }, 'shop -n shop', ['shop']);
  assert.deepEqual(inputsIn(app), ['shop/a.yaml …', 'shop/b.yaml …']);
});

test('copies in one file have no command', () => {
  const { copies } = choose({ 'k8s/all.yaml': { kind: 'List', items: [dev, prod] } });
  assert.match(copies.at(-1) ?? '', /remove the other copies/);
});

test('an error in the last copy also says how to choose another', () => {
  const files = { 'k8s/dev/web.yaml': dev, 'k8s/prod/web.yaml': web('./prod') };
  assert.throws(() => choose(files), /is from k8s\/prod\/web.yaml.*run -R k8s\/dev --/s);
});
