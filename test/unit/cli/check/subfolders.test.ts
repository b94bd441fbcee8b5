/** How far `check` looks into subdirectories without `-R`. */
import assert from 'node:assert/strict';
import { basename } from 'node:path';
import { test } from 'node:test';
import { subfoldersWithRequests } from '../../../../src/cli/common/inputs/discovery/subfolders.ts';
import { ScratchFolder } from '../../../support/real/scratch-folder.ts';

const REQUEST = 'secret: from-vault.db';

function treeWith(files: Record<string, string>): ScratchFolder {
  const folder = new ScratchFolder('subfolders');
  for (const [path, text] of Object.entries({ '.git/config': '', ...files }))
    folder.write(path, text);
  return folder;
}

for (const [rules, isFound] of [
  ['out', false],
  ['# A comment\r\nout/ \r\n', false],
  ['o[tu]*', false],
  ['/apps/web/out', false],
  ['**/web/*', false],
  ['/out', true],
  ['web/out', true],
  ['outer', true],
  ['{out,dist}', true],
  ['o*\n!out/', true],
  ['*\n!*/', true],
] as const) {
  test(`apps/web/out is ${isFound ? 'searched' : 'left out'} with the .gitignore ${JSON.stringify(rules)}`, () => {
    const tree = treeWith({ '.gitignore': rules, 'apps/web/out/a.yaml': REQUEST });
    assert.equal(subfoldersWithRequests(tree.file('apps')).length, isFound ? 1 : 0);
  });
}

test('an inner .gitignore applies only under its own directory', () => {
  const tree = treeWith({
    'a/.gitignore': 'out',
    'a/out/a.yaml': REQUEST,
    'b/out/a.yaml': REQUEST,
  });
  const found = subfoldersWithRequests(tree.path).map(({ path }) => basename(path));
  assert.deepEqual(found, ['b']);
});

test('a request is found behind any number of other files', () => {
  const others = Array.from({ length: 10_001 }, (_, at) => [`large/${at}.txt`, '']);
  const tree = treeWith({ ...Object.fromEntries(others), 'large/k8s/a.yaml': REQUEST });
  assert.equal(subfoldersWithRequests(tree.path)[0]?.requestsSecrets, true);
});

test('the search of a subdirectory ends at its first request', () => {
  const tree = treeWith({ 'a/1.yaml': REQUEST, 'a/2.yaml': REQUEST });
  let reads = 0;
  subfoldersWithRequests(tree.path, { requestsSecrets: () => ++reads > 0, skips: () => false });
  assert.equal(reads, 1);
});

test('a directory that was given is searched although it is ignored', () => {
  const tree = treeWith({ '.gitignore': 'out', 'out/web/a.yaml': REQUEST });
  assert.equal(subfoldersWithRequests(tree.file('out')).length, 1);
});
