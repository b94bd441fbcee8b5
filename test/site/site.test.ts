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
const fileOf = (path: string) => join(SITE, path.replace(/\/$/, '/index.html'));

const browser = await startBrowser();
after(() => browser.close());

/** Opens a window that gets the site's files without a server, from the root or from below `base`. */
async function windowOf(width: number, base = '') {
  const page = await browser.newPage({ baseURL: ORIGIN, viewport: { width, height: 800 } });
  const problems: string[] = [];
  page.on('pageerror', (error) => problems.push(error.message));
  await page.route('**', (route) => {
    const { origin, pathname, href } = new URL(route.request().url());
    const file = fileOf(pathname.slice(base.length));
    if (origin === ORIGIN && pathname.startsWith(base) && existsSync(file)) {
      return route.fulfill({ path: file });
    }
    problems.push(`not on the site: ${href}`);
    return route.abort();
  });
  return { page, problems };
}

test('every link of every page leads to a file of the site, and to a heading in it', () => {
  const pages = globSync('**/*.html', { cwd: SITE });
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

test('the navigation has every page of the manual', async () => {
  const { page } = await windowOf(1400);
  await page.goto('/');
  assert.equal(
    await page.locator('.VPSidebar a[href^="/docs/"]').count(),
    [...manual, 'docs/adr/README.md'].length,
  );
});

for (const base of ['', '/a/folder']) {
  test(`a former address leads to the same heading of the current page, on a site at ${base}/`, async () => {
    const { page } = await windowOf(1400, base);
    await page.goto(`${base}/docs/guide/configuration.html#authorization`, { waitUntil: 'commit' });
    await page.waitForURL(`${ORIGIN}${base}/docs/reference/configuration.html#authorization`);
    assert.equal(await page.locator('h3#authorization').count(), 1);
  });
}

test('a merged page leads to its section of the current page', async () => {
  const { page } = await windowOf(1400);
  await page.goto('/docs/how-to/raft-key.html', { waitUntil: 'commit' });
  await page.waitForURL(`${ORIGIN}/docs/how-to/raft.html#rotate-the-raft-key`);
});

for (const [query, wanted] of [
  ['VaultSecretFailed', 'troubleshooting'],
  ['vault-on-change', 'annotations'],
  ['istio', 'meshes'],
  ['CronJob', 'jobs'],
  ['config file', 'config-file'],
  ['TLS certificate', 'certificates'],
  ['Java keystore', 'certificates'],
  ['AWS credentials', 'aws'],
  ['call Vault token', 'vault-token'],
  ['check CI', 'check-in-ci'],
  ['second cluster', 'second-cluster'],
  ['preview environment', 'preview-namespaces'],
] as const) {
  test(`a search for ${query} finds ${wanted}, and only pages of the manual`, async () => {
    const results = await search(query);
    assert.ok(
      results.some((link) => link.includes(`/${wanted}.html`)),
      results.join(' '),
    );
    assert.ok(results.every((link) => link.startsWith('/docs/')));
  });
}

for (const [query, wanted] of [
  ['environment variable', 'start/first-app'],
  ['permission denied', 'how-to/troubleshooting'],
  ['authentication', 'explanation/logins'],
  ['RBAC', 'reference/chart'],
  ['rotate credentials', 'how-to/database'],
  ['imagePullSecrets', 'how-to/private-registry'],
  ['high availability', 'explanation/elections'],
  ['audit log', 'how-to/audit-log'],
  ['Vault outage', 'how-to/vault-outage'],
  ['install CLI', 'how-to/install-cli'],
  ['resource requests', 'reference/sizing'],
  ['disable pod deletion', 'reference/healing'],
] as const) {
  test(`a search for ${query} has ${wanted} among its first three results`, async () => {
    const first = (await search(query)).slice(0, 3);
    assert.ok(
      first.some((link) => link.includes(`/${wanted}.html`)),
      first.join(' '),
    );
  });
}

/** Returns the results' addresses, in their order. */
async function search(query: string): Promise<string[]> {
  const { page } = await windowOf(1400);
  await page.goto('/', { waitUntil: 'networkidle' });
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill(query);
  const results = page.locator('a.result');
  await results.first().waitFor();
  return await results.evaluateAll((links) => links.map((link) => link.getAttribute('href') ?? ''));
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
