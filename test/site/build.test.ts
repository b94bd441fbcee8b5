/** `make docs` itself. The builds share a temporary directory, so they are in one file. */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { repositoryOf } from '../../tools/site/repository.ts';
import { execute } from '../support/execute.ts';
import { quoting } from '../support/quoting.ts';

const ROOT = join(import.meta.dirname, '../..');
const ON_GITHUB = { GITHUB_SERVER_URL: 'https://git.example', GITHUB_REPOSITORY: 'team/fork' };

test('the pages that require a clone link to the repository that built the site', async () => {
  using site = mkdtempDisposableSync(join(tmpdir(), 'site-'));
  const build = ['tools/site/node_modules/.bin/vitepress', 'build', 'tools/site'];
  await execute('tools/node', [...build, '--outDir', site.path], {
    cwd: ROOT,
    env: { ...process.env, ...ON_GITHUB, SOURCE: '' },
  });
  for (const page of ['index', 'docs/start/quick-start', 'docs/start/install']) {
    const html = readFileSync(join(site.path, `${page}.html`), 'utf8');
    const [navigation = '', main = ''] = html.split('<main');
    const link = 'href="https://git.example/team/fork"';
    assert.ok(navigation.includes(link) && main.includes(link), page);
    assert.ok(main.includes('git clone https://git.example/team/fork'), page);
  }
});

test('SOURCE overrides the repository, no address is invented, and none with a password is published', () => {
  const SOURCE = 'https://mirror.example/group/kubernetes-vault.git';
  assert.equal(repositoryOf({ ...ON_GITHUB, SOURCE }), SOURCE);
  assert.equal(repositoryOf({}), undefined);
  assert.throws(
    () => repositoryOf({ SOURCE: 'https://ci:hunter2@mirror.example/repository' }),
    (error: Error) => error.message.includes('SOURCE') && !error.message.includes('hunter2'),
  );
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
