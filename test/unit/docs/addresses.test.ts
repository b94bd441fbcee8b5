/** Every address of a page that something outside the manual names must lead somewhere. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { deadLink, linksOf } from '../../../tools/docs/links.ts';

const ROOT = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, ROOT), 'utf8');
const filesIn = (...patterns: string[]) => globSync(patterns, { cwd: ROOT });
const deadAmong = (addresses: readonly string[]) =>
  addresses.flatMap((address) => deadLink(ROOT, address) ?? []);

test('the programs, the chart and the manifests name current pages and headings', () => {
  const source = filesIn('{src,tools,quick-start}/**/*.ts', 'deploy/**/*.{yaml,yml,tpl,txt,hcl}')
    .filter((file) => !file.includes('node_modules'))
    .map(read)
    .join('\n');
  // Some messages append a heading to a constant.
  const pageIn = (constant: string) => new RegExp(`const ${constant} = '(.*)'`).exec(source)?.[1];
  const expanded = source.replace(/\$\{([A-Z_]+)\}(?=#)/g, (all, name) => pageIn(name) ?? all);
  const addresses = expanded.match(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? [];
  assert.ok(addresses.length > 50);
  assert.deepEqual(deadAmong(addresses), []);
});

test('the contents list every page once', () => {
  const pages = filesIn('docs/{start,how-to,reference,explanation}/*.md');
  const listed = linksOf(read('docs/README.md'))
    .filter((link) => !link.includes('#') && !link.startsWith('../'))
    .map((link) => `docs/${link}`);
  assert.deepEqual(listed.toSorted(), pages.toSorted());
});

test('the index lists every decision record once, with its title', () => {
  const records = filesIn('docs/adr/[0-9]*.md').map(
    (page) => `- [${/^# (.*)/.exec(read(page))?.[1]}](${page.replace('docs/adr/', '')})`,
  );
  const listed = read('docs/adr/README.md').match(/^- .*/gm) ?? [];
  assert.deepEqual(listed.toSorted(), records.toSorted());
});
