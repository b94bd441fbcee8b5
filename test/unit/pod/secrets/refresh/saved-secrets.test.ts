import assert from 'node:assert/strict';
import { statSync } from 'node:fs';
import { test } from 'node:test';
import { nodeFiles } from '../../../../../src/pod/base/files.ts';
import { aPod } from '../../../../support/secrets/started-pod.ts';

const LARGE = 'x'.repeat(500_000);

test('the state holds a value once, however many files have it', async () => {
  const secrets = 'a = secret/data/large#a\nb = secret/data/large#a\nall/ = secret/data/large';
  using rig = await aPod({ secrets }, {}, ({ kv }) => kv.set('large', { a: LARGE }));
  const { size } = statSync(rig.pod.path('state/secrets.json'));
  assert.ok(size < 1.1 * LARGE.length, `${size} bytes`);
});

test('a restarted sidecar restores the last value of every kind of file', async () => {
  const secrets = [
    'field = secret/data/large#a',
    'binary [base64] = secret/data/large#b',
    'all.json = secret/data/large',
    'template = {{ with secret "secret/data/large" }}{{ .Data.data.a }}{{ end }}',
  ].join('\n');
  const fields = { a: `ü${LARGE}`, b: '/wA=' };
  using rig = await aPod({ secrets }, {}, ({ kv }) => kv.set('large', fields));
  const files = () => ['field', 'binary', 'all.json', 'template'].map((name) => rig.pod.file(name));
  rig.vault.kv.set('large', { other: 'value' });
  await rig.advanceSeconds(70);
  rig.pod.killSidecar();
  await rig.advanceSeconds(30);
  assert.equal(rig.pod.isReady, true);
  assert.deepEqual(files(), [fields.a, '\ufffd\0', '{"other":"value"}', fields.a]);
});

test('the state is written in pieces that hold at most one secret', async (t) => {
  const { create } = nodeFiles;
  let longest = 0;
  t.mock.method(nodeFiles, 'create', (...[path, content, mode]: Parameters<typeof create>) => {
    const pieces = typeof content === 'string' ? [content] : [...content].map(String);
    longest = Math.max(longest, ...pieces.map(({ length }) => length));
    create(path, pieces.join(''), mode);
  });
  const secrets = 'a.json = secret/data/a\nb.json = secret/data/b';
  using _ = await aPod({ secrets }, {}, ({ kv }) => kv.set('a', { LARGE }).set('b', { LARGE }));
  assert.ok(longest > LARGE.length && longest < 1.5 * LARGE.length, `${longest} characters`);
});

test('a refresh that finds no change saves nothing', async (t) => {
  using rig = await aPod({ secrets: 'a = secret/data/app#a' });
  const create = t.mock.method(nodeFiles, 'create');
  const requests = rig.vault.requests.length;
  await rig.advanceSeconds(300);
  assert.ok(rig.vault.requests.length > requests);
  assert.equal(create.mock.callCount(), 0);
});
