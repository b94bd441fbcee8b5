/** Most tests that type a page's commands run only at night, so a renamed page or heading would go unnoticed until then. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { sectionOf } from '../../support/docs/markdown.ts';

const ROOT = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, ROOT), 'utf8');

const PAGE = String.raw`'(?:\.\./)*(?:docs/)?(?<page>(?:start|how-to|reference|explanation)/[\w-]+)(?:\.md)?'`;
const HEADING = `(?<quote>['"])(?<heading>[A-Z0-9].*?)\\k<quote>`;

const found = (source: string, pattern: string) =>
  [...source.matchAll(new RegExp(pattern, 'g'))].map(({ groups }) => ({ ...groups }));

/** Finds a heading that follows its page or a constant for it, or that is passed to a function for one page. */
function passagesIn(source: string): Record<string, string | undefined>[] {
  const after = (start: string) => found(source, String.raw`${start}\s*(?:heading: )?${HEADING}`);
  const constants = found(source, String.raw`const (?<name>\w+) = ${PAGE};`);
  const functions = found(source, String.raw`(?<name>\w+) = \(heading: string\) =>[^;]*?${PAGE}`);
  return [
    ...after(`${PAGE},`),
    ...after(String.raw`howTo\('(?<name>[\w-]+)',`).map(({ name, heading }) => ({
      page: `how-to/${name}`,
      heading,
    })),
    ...[...constants, ...functions].flatMap(({ name, page }) =>
      after(`\\b${name}[,(]`).map(({ heading }) => ({ page, heading })),
    ),
  ];
}

const sources = globSync('{bench,e2e,test/{integration,real,terraform}}/**/*.ts', {
  cwd: ROOT,
}).map(read);

test('the pages that tests name exist', () => {
  const pages = sources.flatMap((source) => found(source, PAGE));
  assert.ok(pages.length > 100);
  const missing = pages.filter(({ page }) => !existsSync(new URL(`docs/${page}.md`, ROOT)));
  assert.deepEqual(missing, []);
});

test('the sections that tests type exist', () => {
  const passages = sources.flatMap(passagesIn);
  assert.ok(passages.length > 100, `only ${passages.length} passages`);
  for (const { page, heading = '' } of passages) {
    assert.doesNotThrow(() => sectionOf(read(`docs/${page}.md`), heading), `in ${page}`);
  }
});
