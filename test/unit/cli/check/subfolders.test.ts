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

for (const limits of [
  { entries: 2, bytes: 100 },
  { entries: 100, bytes: 1 },
]) {
  test(`the search of a subdirectory ends at its first request, or at ${JSON.stringify(limits)}`, () => {
    const paths = ['large', 'small'].flatMap((one) => [1, 2, 3].map((n) => `${one}/${n}.yaml`));
    const tree = treeWith(Object.fromEntries(paths.map((path) => [path, 'a'])));
    let reads = 0;
    const requestsSecrets = (file: string): boolean => {
      reads += 1;
      return file.includes('/small/');
    };
    const found = subfoldersWithRequests(
      tree.path,
      { requestsSecrets, skips: () => false },
      limits,
    );
    assert.deepEqual(
      { verdicts: found.map((one) => one.requestsSecrets), reads },
      { verdicts: [undefined, true], reads: 3 },
    );
  });
}
