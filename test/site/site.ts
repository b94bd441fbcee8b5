/** The site that `make docs` has built, in a browser. */
import { existsSync, globSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { startBrowser } from '../support/real/browser.ts';

export const ROOT: string = join(import.meta.dirname, '../..');
export const SITE: string = join(ROOT, 'dist/site');
export const ORIGIN = 'http://127.0.0.1';

/** The Markdown files of the manual. */
export const manual: string[] = globSync('docs/{start,how-to,reference,explanation}/*.md', {
  cwd: ROOT,
});
/** All pages, without the copies at the paths that messages print. */
export const pages: string[] = globSync('**/*.html', { cwd: SITE }).filter(
  (page) => !page.includes('.md'),
);

export function fileOf(path: string): string {
  return join(SITE, path.replace(/\/$/, '/index.html').replace(/\.md$/, '.md.html'));
}

const browser = await startBrowser();
after(() => browser.close());

/** Opens a window that gets the site's files without a server. A narrow one is a phone. */
export async function windowOf(width: number, javaScriptEnabled = true) {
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
