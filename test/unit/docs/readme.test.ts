import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parse, parseDocument } from 'yaml';
import { version } from '../../../src/base/version.ts';
import { keyPath } from '../../../src/config/problem.ts';
import { documentedKeys } from '../../../src/config/schema/key-docs.ts';
import { USAGE } from '../../../src/init/usage.ts';
import { ELLIPSIS, eventTexts } from '../../support/docs/event-texts.ts';
import { linksOf } from '../../support/docs/links.ts';
import { blocksIn, linesIn, sectionOf } from '../../support/docs/markdown.ts';

const ROOT = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, ROOT), 'utf8');

const readme = read('README.md');
const guides = globSync('docs/guide/*.md', { cwd: ROOT }).toSorted();

function found(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, one = '']) => one);
}

test('the README links to every guide', () => {
  assert.ok(guides.length > 8);
  const links = linksOf(readme).map((link) => link.split('#', 1)[0]);
  assert.deepEqual(
    guides.filter((guide) => !links.includes(guide)),
    [],
  );
});

test('the README and the guides name images of this version', () => {
  const tags = ['README.md', ...guides].flatMap((page) =>
    found(read(page), /\bimage: \S*kubernetes-vault[\w-]*:(\S+)/g),
  );
  assert.ok(tags.length > 1);
  assert.deepEqual([...new Set(tags)], [version()]);
});

test('the make targets in the README and the guides exist', () => {
  const makefile = read('Makefile');
  const named = ['README.md', ...guides].flatMap((page) =>
    found(read(page), /(?:^|`)make ([a-z][a-z-]*)/gm),
  );
  const targets = found(makefile, /^([a-z][a-z-]*):/gm);
  assert.ok(named.includes('demo') && named.includes('test'));
  assert.deepEqual(
    named.filter((target) => !targets.includes(target)),
    [],
  );
});

const FILE_IN_COMMAND =
  /(?:-[kf] |\bnode |\bcat |\binstall \S+ )((?:deploy|quick-start)\/[\w./-]+)/g;

test('the files in the commands of the README and the guides exist', () => {
  const files = ['README.md', ...guides].flatMap((page) =>
    blocksIn(read(page), 'sh').flatMap((block) => found(block, FILE_IN_COMMAND)),
  );
  assert.ok(files.length > 3);
  assert.deepEqual(
    files.filter((path) => !existsSync(new URL(path, ROOT))),
    [],
  );
});

test('the Events in the README exist', () => {
  const shown = linesIn(readme, 'text').map((line) =>
    line.replace(/^(\w+) +(\w+) +\S+ +kubernetes-vault +/, '$1 $2 '),
  );
  const patterns = eventTexts().map(asPattern);
  assert.equal(shown.length, 2);
  assert.deepEqual(
    shown.filter((event) => !patterns.some((pattern) => pattern.test(event))),
    [],
  );
});

/** Other names, words and durations are as good. */
function asPattern(event: string): RegExp {
  const escaped = event.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  const open = escaped.replaceAll(ELLIPSIS, '.+').replaceAll('"web"', '"\\w+"');
  return new RegExp(`^${open.replace(/\b61ms\b/, '[\\d.]+m?s')}$`, 'u');
}

const KEY = /`((?:vault|kubernetes|authorization|prometheus|health|cluster)\.[\w.]+)`/g;

test('the keys in the README and the guides exist in the configuration or the chart', () => {
  const keys = documentedKeys().map(({ path }) => keyPath(path));
  const values = parseDocument(read('deploy/helm/kubernetes-vault/values.yaml'));
  const checks = sectionOf(read('docs/guide/doctor.md'), 'The checks');
  const isKnown = (key: string) =>
    keys.some((known) => `${known}.`.replace('[', '.').startsWith(`${key}.`)) ||
    values.hasIn(key.split('.')) ||
    checks.includes(`\`${key}\``);
  // That page also names keys of the Go program.
  const pages = ['README.md', ...guides].filter((page) => !page.endsWith('/migrating.md'));
  const named = pages.flatMap((page) => found(read(page), KEY).map((key) => ({ page, key })));
  assert.ok(named.length > 30);
  assert.deepEqual(
    named.filter(({ key }) => !isKnown(key)),
    [],
  );
});

test('the guide to Raft has the component’s path of the key file', () => {
  const settings = blocksIn(read('docs/guide/raft.md'), 'yaml').map((it) => parse(it));
  const { spec } = parse(read('deploy/components/raft/controller.yaml')).spec.template;
  const [{ mountPath }] = spec.containers[0].volumeMounts;
  const [{ secret }] = spec.volumes;
  assert.deepEqual(
    settings.map(({ cluster }) => cluster.keyFile),
    [`${mountPath}/${secret.items[0].path}`],
  );
});

test('the guide to the init container lists all of its variables, and no others', () => {
  const page = read('docs/guide/init-container.md');
  const [, rest = ''] = page.split('\n## What it reads\n');
  const [section = ''] = rest.split('\n## ');
  const rows = found(section, /^\| `([A-Z_]+)` \|/gm);
  const variables = found(USAGE, /^ {2}([A-Z][A-Z_]+) {2,}/gm);
  assert.ok(variables.includes('VAULT_ROLE_ID'));
  assert.deepEqual(rows.toSorted(), variables.toSorted());
});

test('the files and folders in CONTRIBUTING exist', () => {
  const pattern = /(?:`|tools\/node )((?:src|test|tools|docs|e2e)\/[\w./-]+)/g;
  const paths = found(read('CONTRIBUTING.md'), pattern);
  assert.ok(paths.length > 20, paths.join(' '));
  assert.deepEqual(
    paths.filter((path) => !existsSync(new URL(path, ROOT))),
    [],
  );
});
