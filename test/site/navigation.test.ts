/** The site's links and addresses. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileOf, manual, ORIGIN, pages, SITE, windowOf } from './site.ts';

test('every link of every page leads to a file of the site, and to a heading in it', () => {
  assert.ok(pages.length > manual.length);
  const dead = pages.flatMap((page) =>
    [...readFileSync(join(SITE, page), 'utf8').matchAll(/<a [^>]*href="([^"]+)"/g)]
      .map(([, href = '']) => new URL(href, `${ORIGIN}/${page}`))
      .filter(({ origin }) => origin === ORIGIN)
      .filter(({ pathname, hash }) => {
        if (!existsSync(fileOf(pathname))) return true;
        const id = `id="${decodeURIComponent(hash.slice(1))}"`;
        return hash !== '' && !readFileSync(fileOf(pathname), 'utf8').includes(id);
      })
      .map(({ href }) => `${page}: ${href}`),
  );
  assert.deepEqual(dead, []);
});

test('the navigation has every page of the manual, and none for contributors', async () => {
  const { page } = await windowOf(1400);
  await page.goto('/');
  assert.equal(await page.locator('.VPSidebar a[href^="/docs/"]').count(), manual.length);
});

test('the page after the installation is the first app', async () => {
  const { page } = await windowOf(1400);
  await page.goto('/docs/start/install.html');
  assert.equal(await page.locator('a.next').getAttribute('href'), '/docs/start/first-app.html');
});

test('a page outside the navigation has no next or previous page', () => {
  const htmlOf = (page: string) => readFileSync(join(SITE, page), 'utf8');
  const [, sidebar = ''] =
    /<aside class="VPSidebar"(.*?)<\/aside>/s.exec(htmlOf('index.html')) ?? [];
  const outside = pages.filter((page) => !sidebar.includes(`href="/${page}"`));
  assert.ok(outside.includes('CHANGELOG.html') && !outside.includes('docs/start/install.html'));
  assert.deepEqual(
    outside.filter((page) => htmlOf(page).includes('pager-link')),
    [],
  );
});

for (const ending of ['.md', '.md/']) {
  test(`a printed path that ends in ${ending} shows its page, whose links work`, async () => {
    const { page, problems } = await windowOf(1400);
    await page.goto(`/docs/reference/commands${ending}#exit-codes`);
    // The page changes its address while it loads, which ends the navigation early.
    await page.waitForFunction("document.querySelector('#app')?.__vue_app__ !== undefined");
    assert.equal(page.url(), `${ORIGIN}/docs/reference/commands.html#exit-codes`);
    assert.equal(await page.locator('h2#exit-codes').count(), 1);
    await page.locator('main a[href*="setup.html"]').first().click();
    await page.waitForURL(/\/docs\/reference\/setup\.html/);
    assert.deepEqual(problems, []);
  });
}

test('a linked file is read as UTF-8 without a charset', async () => {
  const { page } = await windowOf(1400);
  await page.goto('/deploy/helm/kubernetes-vault/values.yaml.txt');
  assert.equal(await page.evaluate('document.characterSet'), 'UTF-8');
});
