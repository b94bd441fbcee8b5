/** Every table of the site, at the widths of phones, tablets and desktops, and on both sides of the theme's breakpoints. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileOf, pages, windowOf } from './site.ts';

const WIDTHS = [320, 390, 500, 639, 640, 768, 959, 960, 1100, 1279, 1280, 1440, 1920];

/** Runs in the page. It knows nothing of how the site lays a table out, and measures the text. */
const PROBLEMS = String.raw`(() => {
  const problems = [];
  const range = new Range();
  const main = document.querySelector('main').getBoundingClientRect();
  const outline = document.querySelector('.aside')?.getBoundingClientRect();
  const right = Math.min(outline?.width ? outline.left : innerWidth, main.right + 24);

  for (const cell of document.querySelectorAll('main :is(th, td)')) {
    const report = (problem) => problems.push(cell.closest('section').title + ': ' + problem);
    const header = cell.closest('table').rows[0].cells[cell.cellIndex];
    if (!cell.checkVisibility()) {
      if (cell !== header && cell.textContent !== '') report('hidden: ' + cell.textContent);
      continue;
    }
    const label = getComputedStyle(cell, '::before').content.replaceAll('\\', '');
    if (!header.checkVisibility() && !label.includes(header.textContent)) report('no label: ' + cell.textContent);

    // The place of each character, because a word can continue after a tag.
    let text = '';
    const places = [];
    const walker = document.createTreeWalker(cell);
    while (walker.nextNode()) {
      const node = walker.currentNode;
      const data = node.nodeName === 'BR' ? '\n' : node.nodeName === '#text' ? node.data : '';
      text += data;
      for (let at = 0; at < data.length; at++) places.push([node, at]);
    }
    const box = cell.getBoundingClientRect();
    const boxOf = (index) => {
      const [node, at] = places[index];
      range.setStart(node, at);
      range.setEnd(node, at + 1);
      return range.getBoundingClientRect();
    };
    for (const { 0: word, index } of text.matchAll(/\S*\d (?:ms|s|[kMG]i?B|%)(?![\w-])|\S+/g)) {
      const [first, last] = [boxOf(index), boxOf(index + word.length - 1)];
      if (last.top > first.bottom - 2) report('split: ' + word);
      if (first.left < 0 || last.right > Math.min(right, box.right) + 1) report('out of view: ' + word);
    }
  }
  return problems;
})()`;

/** All pages have the same frame. So the test puts their tables into one page, and resizes the window only once for each width. */
const TABLES = pages
  .flatMap((path) => {
    const tables =
      readFileSync(fileOf(path), 'utf8').match(
        /(?:<div class="table"[^>]*>)?<table.*?<\/table>/gs,
      ) ?? [];
    return tables.map((table) => `<section title="${path}">${table}</section>`);
  })
  .join('');

const { page: sheet } = await windowOf(1280, false);
await sheet.goto('/docs/reference/configuration.html');
await sheet.locator('.vp-doc').evaluate((text, tables) => {
  text.innerHTML = tables;
}, TABLES);

for (const width of WIDTHS) {
  test(`at ${width} px, no table splits a name or a quantity, or has a cell that is hidden, covered or without its heading`, async () => {
    assert.ok(TABLES.includes('title="bench/README.html"'));
    await sheet.setViewportSize({ width, height: 800 });
    await sheet.evaluate('document.body.offsetWidth && document.fonts.ready');
    const problems = await sheet.evaluate<string[]>(PROBLEMS);
    assert.equal(
      problems.length,
      0,
      [`${problems.length} problems`, ...problems.slice(0, 20)].join('\n'),
    );
  });
}

for (const [path, width] of [
  ['docs/reference/sizing.html', 1280],
  ['docs/reference/configuration.html', 1440],
  ['docs/explanation/benchmarks.html', 1440],
] as const) {
  test(`at ${width} px, the tables of ${path} keep their columns`, async () => {
    const { page } = await windowOf(width, false);
    await page.goto(path);
    assert.equal(
      await page.locator('main thead:visible').count(),
      await page.locator('main table').count(),
    );
  });
}
