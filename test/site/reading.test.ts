/** The site's text, examples and pictures can be read on any screen. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fileOf, manual, pages, windowOf } from './site.ts';

const pagesWith = (html: RegExp) =>
  pages.filter((page) => html.test(readFileSync(fileOf(page), 'utf8')));
const overflowing = (all: { scrollWidth: number; clientWidth: number }[]) =>
  all.filter((one) => one.scrollWidth > one.clientWidth + 1).length;

test('on a phone, no page of the manual is wider than the screen, and none loads anything from elsewhere', async () => {
  const { page, problems } = await windowOf(390);
  for (const path of ['index.md', ...manual]) {
    await page.goto(path.replace(/md$/, 'html'));
    const width = await page.evaluate('document.documentElement.scrollWidth');
    if (Number(width) > 390) problems.push(`${path} is ${String(width)} pixels wide`);
  }
  assert.deepEqual(problems, []);
});

test('the first example is whole', async () => {
  const { page } = await windowOf(1280, false);
  await page.goto('/');
  assert.equal(await page.locator('main pre').first().evaluateAll(overflowing), 0);
});

for (const width of [320, 1280]) {
  test(`at ${width} px, all of a program's output is in view, such as an Event's remedy`, async () => {
    const { page } = await windowOf(width, false);
    const withOutput = pagesWith(/class="language-text/);
    assert.ok(withOutput.includes('index.html'));
    for (const path of withOutput) {
      await page.goto(path);
      assert.equal(await page.locator('.language-text pre').evaluateAll(overflowing), 0, path);
    }
  });
}

test('on a phone, each picture has at least 70% of its size', async () => {
  const { page } = await windowOf(320, false);
  const withPictures = pagesWith(/<img /);
  assert.ok(withPictures.includes('index.html'));
  for (const path of withPictures) {
    await page.goto(path);
    const scales = await page
      .locator('main img')
      .evaluateAll((all) => all.map((one) => one.getBoundingClientRect().width / one.naturalWidth));
    assert.ok(Math.min(...scales) >= 0.7, `${path}: ${scales.join(' ')}`);
  }
});

test('a phone shows the copy buttons', async () => {
  const { page } = await windowOf(390);
  await page.goto('/', { waitUntil: 'networkidle' });
  const opacity = "getComputedStyle(document.querySelector('button.copy')).opacity";
  assert.equal(await page.evaluate(opacity), '1');
});

test('a template in a line of text is shown as it is written', async () => {
  const { page } = await windowOf(1400);
  await page.goto('/docs/reference/lines-and-templates.html');
  assert.ok((await page.locator('main :not(pre) > code', { hasText: '{{' }).count()) > 0);
});
