/** The site that `make docs` has built, in a browser. */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { execute } from '../support/execute.ts';
import { quoting } from '../support/quoting.ts';
import { startBrowser } from '../support/real/browser.ts';

const ROOT = join(import.meta.dirname, '../..');
const SITE = join(ROOT, 'dist/site');
const ORIGIN = 'http://127.0.0.1';
const manual = globSync('docs/{start,how-to,reference,explanation}/*.md', { cwd: ROOT });
const fileOf = (path: string) =>
  join(SITE, path.replace(/\/$/, '/index.html').replace(/\.md$/, '.md.html'));

const browser = await startBrowser();
after(() => browser.close());

/** Opens a window that gets the site's files without a server. A narrow one is a phone. */
async function windowOf(width: number, javaScriptEnabled = true) {
  const viewport = { width, height: 800 };
  const page = await browser.newPage({
    baseURL: ORIGIN,
    viewport,
    hasTouch: width < 640,
    javaScriptEnabled,
  });
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(error.message));
  await page.route('**', (route) => {
    const { origin, pathname, href } = new URL(route.request().url());
    const file = fileOf(pathname);
    if (origin === ORIGIN && existsSync(file)) {
      return route.fulfill({ path: file });
    }
    problems.push(`not on the site: ${href}`);
    return route.abort();
  });
  return { page, problems };
}

const { page: searchPage } = await windowOf(1400);
await searchPage.goto('/', { waitUntil: 'networkidle' });
await searchPage.getByRole('button', { name: 'Search' }).click();

test('every link of every page leads to a file of the site, and to a heading in it', () => {
  const pages = globSync('**/*.html', { cwd: SITE }).filter((page) => !page.includes('.md'));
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

test('on a phone, no page of the manual is wider than the screen, and none loads anything from elsewhere', async () => {
  const { page, problems } = await windowOf(390);
  for (const path of ['index.md', ...manual]) {
    await page.goto(path.replace(/md$/, 'html'));
    const width = await page.evaluate('document.documentElement.scrollWidth');
    if (Number(width) > 390) problems.push(`${path} is ${String(width)} pixels wide`);
  }
  assert.deepEqual(problems, []);
});

test('no table hides a column, and the first example is whole', async () => {
  const hidden: string[] = [];
  const overflowing = (
    all: { scrollWidth: number; parentElement: { clientWidth: number } | null }[],
  ) => all.filter((one) => one.scrollWidth > (one.parentElement?.clientWidth ?? 0) + 1).length;
  for (const width of [390, 1280]) {
    const { page } = await windowOf(width, false);
    for (const path of ['CHANGELOG.md', ...manual, 'index.md']) {
      await page.goto(path.replace(/md$/, 'html'));
      if ((await page.locator('main table').evaluateAll(overflowing)) > 0)
        hidden.push(`a table in ${path} at ${width} px`);
    }
    if (width > 390 && (await page.locator('main pre').first().evaluateAll(overflowing)) > 0)
      hidden.push('the first example');
  }
  assert.deepEqual(hidden, []);
});

test('a phone shows the copy buttons', async () => {
  const { page } = await windowOf(390);
  await page.goto('/', { waitUntil: 'networkidle' });
  const opacity = "getComputedStyle(document.querySelector('button.copy')).opacity";
  assert.equal(await page.evaluate(opacity), '1');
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

for (const ending of ['.md', '.md/']) {
  test(`a printed path that ends in ${ending} shows its page, whose links work`, async () => {
    const { page, problems } = await windowOf(1400);
    await page.goto(`/docs/reference/commands${ending}#exit-codes`, { waitUntil: 'networkidle' });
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

for (const [query, wanted] of [
  ['docs/how-to/rollouts.md', '/docs/how-to/rollouts.html'],
  ['docs/reference/commands.md#exit-codes', '/docs/reference/commands.html#exit-codes'],
] as const) {
  test(`a search for the printed path ${query} finds it first`, async () => {
    const [first] = await search(query);
    assert.ok(first?.startsWith(wanted), first);
  });
}

for (const [query, wanted] of [
  ['install', 'start/install'],
  ['vault-env', 'start/first-app'],
  ['Init:0/1', 'troubleshooting'],
  ['examples', 'examples/README'],
  ['VaultSecretFailed', 'troubleshooting'],
  ['vault-on-change', 'annotations'],
  ['istio', 'network-policies'],
  ['CronJob', 'jobs'],
  ['config file', 'config-file'],
  ['TLS certificate', 'certificates'],
  ['Java keystore', 'certificates'],
  ['AWS credentials', 'aws'],
  ['call Vault token', 'vault-token'],
  ['check CI', 'check-in-ci'],
  ['second cluster', 'access'],
  ['preview environment', 'access'],
  ['Enterprise namespace', 'vault-connection'],
  ['environment variable', 'start/first-app'],
  ['permission denied', 'troubleshooting'],
  ['authentication', 'named-approles'],
  ['RBAC', 'reference/chart'],
  ['rotate credentials', 'database'],
  ['imagePullSecrets', 'start/install'],
  ['high availability', 'elections'],
  ['audit log', 'audit-log'],
  ['Vault outage', 'vault-outage'],
  ['install CLI', 'install-cli'],
  ['resource requests', 'sizing'],
  ['disable pod deletion', 'healing'],
] as const) {
  test(`a search for ${query} has ${wanted} among its first three results, and finds only the manual`, async () => {
    const results = await search(query);
    const first = results.slice(0, 3);
    assert.ok(
      first.some((link) => link.includes(`/${wanted}.html`)),
      first.join(' '),
    );
    assert.ok(results.every((link) => /^\/(docs\/(?!adr)|deploy\/examples)/.test(link)));
  });
}

/** Returns the results' addresses, in their order. */
async function search(query: string): Promise<string[]> {
  await searchPage.getByRole('searchbox').fill('');
  const results = searchPage.locator('a.result');
  await results.first().waitFor({ state: 'detached' });
  await searchPage.getByRole('searchbox').fill(query);
  await results.first().waitFor();
  return await results.evaluateAll((all) => all.map((one) => one.getAttribute('href') ?? ''));
}

test('a template in a line of text is shown as it is written', async () => {
  const { page } = await windowOf(1400);
  await page.goto('/docs/reference/lines-and-templates.html');
  assert.ok((await page.locator('main :not(pre) > code', { hasText: '{{' }).count()) > 0);
});

test('a link to a missing heading fails the build', async (t) => {
  const planted = join(ROOT, 'docs/a-planted-page.md');
  writeFileSync(planted, '# Planted\n\n[Install](start/install.md#no-such-heading)\n');
  t.after(() => rmSync(planted));
  await assert.rejects(execute('make', ['docs'], { cwd: ROOT }), {
    stderr: quoting(
      'tools/site/markdown.ts',
      /a-planted-page\.md /,
      'has a dead link to',
      / \S+#no-such-heading: there is no such heading/,
    ),
  });
});

test('the site is served only to this machine, below a base that begins with a slash', async () => {
  const { stdout } = await execute('make', ['-n', 'docs', 'SERVE=1', 'SITE_BASE=kv'], {
    cwd: ROOT,
  });
  assert.match(stdout, /SITE_BASE="\/kv" .* build /);
  assert.match(stdout, /--base "\/kv" --host 127\.0\.0\.1/);
});
