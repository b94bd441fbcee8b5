import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { withNewNames } from '../../../tools/docs/public-names.ts';
import { regenerate } from '../../../tools/generate/regenerate.ts';
import {
  reusedVersionProblem,
  withChartVersion,
  withImageTags,
  withLockVersion,
  withPinnedChart,
} from '../../../tools/generate/version.ts';
import { ScratchFolder } from '../../support/real/scratch-folder.ts';

test('the tags of our images get the version', () => {
  const page = (version: string) => `
    image: registry.example/team/kubernetes-vault-sample-app:${version} # or your app
    expression: "'kubernetes-vault-init:${version}'"
    skopeo copy "docker://$REGISTRY/$name:${version}"
    Use kubernetes-vault:${version}.`;
  assert.equal(withImageTags(page('1.0.0-alpha.9'), '1.0.0'), page('1.0.0'));
  assert.equal(withImageTags(page('1.0.0'), '1.1.0-rc.1'), page('1.1.0-rc.1'));
});

test('other images, addresses and sentences about earlier versions stay as they are', () => {
  const page = `image: boostport/kubernetes-vault:0.5.1
    image: hashicorp/vault:1.19.0
    http://kubernetes-vault:9102
    an init image before 1.0.0-alpha.4`;
  assert.equal(withImageTags(page, '2.0.0'), page);
});

test('the chart and the lock file get the version, and their dependencies keep theirs', () => {
  const chart = (own: string) =>
    `version: ${own}\nappVersion: ${own}\ndependencies:\n  version: 1.0.0`;
  assert.equal(withChartVersion(chart('1.0.0'), '2.0.0'), chart('2.0.0'));
  const lock = (version: string) => {
    const own = { name: 'kubernetes-vault', version };
    const packages = { '': own, other: { name: 'other', version: '1.0.0' } };
    return JSON.stringify({ ...own, packages }, null, 2);
  };
  assert.equal(withLockVersion(lock('1.0.0'), '2.0.0'), lock('2.0.0'));
});

test('the pinned chart’s version is replaced, and a sentence that begins with a version is not', () => {
  const page = (version: string) =>
    `{ tag: ${version} }\ntargetRevision: ${version}\ngh release download v${version}\n1.0.0-alpha.4 had none.\n`;
  assert.equal(withPinnedChart(page('1.0.0-alpha.9'), '1.0.0'), page('1.0.0'));
});

test('the version must differ from that of the last release', () => {
  assert.match(
    reusedVersionProblem('1.0.0', '1.0.0') ?? '',
    /last release, 1\.0\.0.*A new version/,
  );
  assert.equal(reusedVersionProblem('1.0.0', '1.0.0-rc.1'), undefined);
});

test('a promised name stays on the list when the code has lost it, and new names join it', () => {
  const names = withNewNames('flag --gone\n').split('\n');
  assert.ok(names.includes('flag --gone'));
  assert.ok(names.includes('key vault.addr'));
});

test('only outdated files are reported, with the work of all their generators, and none is written', () => {
  const folder = new ScratchFolder('generate');
  writeFileSync(folder.file('old.md'), 'a b');
  writeFileSync(folder.file('new.md'), 'A B');
  const generators = [
    { files: '*.md', rewrite: (text: string) => text.replace('a', 'A') },
    { files: 'old.md', rewrite: (text: string) => text.replace('b', 'B') },
  ];
  assert.deepEqual([...regenerate(folder.path, generators)], [['old.md', 'A B']]);
  assert.equal(readFileSync(folder.file('old.md'), 'utf8'), 'a b');
});

test('a generator whose file is gone fails', () => {
  const generators = [{ files: 'moved.md', rewrite: String }];
  const folder = new ScratchFolder('generate');
  assert.throws(() => regenerate(folder.path, generators), /no file matches moved\.md/);
});
