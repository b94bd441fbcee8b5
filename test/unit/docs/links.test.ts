/** The links in the documents lead somewhere, and so do the targets, files and keys that the documents name. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse, parseDocument } from 'yaml';
import { keyPath } from '../../../src/shared/config/problem.ts';
import { knownKeys } from '../../../src/shared/config/schema/configuration.ts';
import { anchorsOf, deadLink, linksOf } from '../../../tools/docs/links.ts';
import { blocksIn, sectionOf } from '../../support/docs/markdown.ts';

const ROOT = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, ROOT), 'utf8');

const guides = globSync('docs/{start,how-to,reference,explanation}/*.md', { cwd: ROOT }).toSorted();

function found(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, one = '']) => one);
}

/** A failure lists all items for which it does not hold. */
function assertEach<Item>(items: readonly Item[], holds: (item: Item) => boolean): void {
  assert.notEqual(items.length, 0, 'found nothing to check');
  const others = items.filter((item) => !holds(item));
  assert.deepEqual(others, []);
}

test('the make targets in the README and the guides exist', () => {
  const makefile = read('Makefile');
  const named = ['README.md', ...guides].flatMap((page) =>
    found(read(page), /(?:^|`)make ([a-z][a-z0-9-]*)/gm),
  );
  const targets = found(makefile, /^([a-z][a-z0-9-]*):/gm);
  assertEach(named, (target) => targets.includes(target));
});

const FILE_IN_COMMAND =
  /(?:-[kf] |\bnode |\bcat |\binstall \S+ )((?:deploy|quick-start)\/[\w./-]+)/g;

test('the files in the commands of the README and the guides exist', () => {
  const files = ['README.md', ...guides].flatMap((page) =>
    blocksIn(read(page), 'sh').flatMap((block) => found(block, FILE_IN_COMMAND)),
  );
  assertEach(files, (path) => existsSync(new URL(path, ROOT)));
});

const KEY = /`((?:vault|kubernetes|authorization|prometheus|health|cluster)\.[\w.]+)`/g;

test('the keys in the README and the guides exist in the configuration or the chart', () => {
  const keys = knownKeys().map(keyPath);
  const values = parseDocument(read('deploy/helm/kubernetes-vault/values.yaml'));
  const checks = sectionOf(read('docs/reference/doctor.md'), 'The checks');
  const isKnown = (key: string) =>
    keys.some((known) => `${known}.`.replace('[', '.').startsWith(`${key}.`)) ||
    values.hasIn(key.split('.')) ||
    checks.includes(`\`${key}\``);
  // That page also names keys of the Go program.
  const pages = ['README.md', ...guides].filter((page) => !page.endsWith('/from-go-program.md'));
  const named = pages.flatMap((page) => found(read(page), KEY).map((key) => ({ page, key })));
  assertEach(named, ({ key }) => isKnown(key));
});

test('the instructions in the component for Raft have its path of the key file', () => {
  const instructions = read('deploy/components/raft/kustomization.yaml');
  const { spec } = parse(read('deploy/components/raft/controller.yaml')).spec.template;
  const [{ mountPath }] = spec.containers[0].volumeMounts;
  const [{ secret }] = spec.volumes;
  assert.deepEqual(found(instructions, /keyFile: (\S+)/g), [
    `${mountPath}/${secret.items[0].path}`,
  ]);
});

test('the files and folders in the pages for contributors exist', () => {
  const pattern = /(?:`|tools\/node )((?:src|test|tools|docs|e2e)\/[\w./-]+)/g;
  const paths = ['CONTRIBUTING.md', 'ARCHITECTURE.md', 'test/README.md'].flatMap((page) =>
    found(read(page), pattern),
  );
  assertEach(paths, (path) => existsSync(new URL(path, ROOT)));
});

const NOT_OURS = ['node_modules', 'dist', '.git'];

const pages = globSync('**/*.md', { cwd: ROOT, exclude: (name) => NOT_OURS.includes(name) });

test('every relative link leads to an existing file and heading', () => {
  assert.ok(pages.includes('README.md'));
  const dead = pages.flatMap((page) => {
    const url = new URL(page, ROOT);
    return linksOf(readFileSync(url, 'utf8')).flatMap((link) => {
      const why = deadLink(url, link);
      return why === undefined ? [] : [`${page}: ${why}`];
    });
  });
  assert.deepEqual(dead, []);
});

test('a link to a missing file or heading is found', () => {
  const readme = new URL('README.md', ROOT);
  assert.match(deadLink(readme, 'docs/nowhere.md') ?? '', /no such file/);
  assert.match(deadLink(readme, 'docs/reference/doctor.md#nowhere') ?? '', /no such heading/);
  assert.equal(deadLink(readme, 'docs/reference/doctor.md#one-pod'), undefined);
  assert.deepEqual(linksOf('[a](b.md#c) [d](https://e) `[f](g)`\n```\n[h](i)\n```\n'), ['b.md#c']);
  assert.deepEqual(anchorsOf("# `vault.tls`\n## The app's token\n## The app's token\n"), [
    'vaulttls',
    'the-apps-token',
    'the-apps-token-1',
  ]);
});

test('a heading never gets the anchor of another one, and a link in it counts as its text', () => {
  const page = '# Step\n# Step\n# Step 1\n# In [Vault](vault.md)\n';
  assert.deepEqual(anchorsOf(page), ['step', 'step-1', 'step-1-1', 'in-vault']);
});
