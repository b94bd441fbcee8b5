/** The site's search, through its box. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT, windowOf } from './site.ts';

const { page } = await windowOf(1400);
// The excerpts don't change the order, and rendering them takes most of a search's time.
await page.addInitScript("localStorage.setItem('vitepress:local-search-detailed-list', 'false')");
await page.clock.install();
await page.goto('/', { waitUntil: 'networkidle' });
await page.getByRole('button', { name: 'Search' }).click();
await page.getByRole('searchbox').fill('vault');
await page.locator('a.result').first().waitFor();

/** Pastes the query, and returns the results' addresses in their order. */
async function search(query: string): Promise<string[]> {
  await page.keyboard.press('ControlOrMeta+A');
  await page.keyboard.insertText(query);
  // The box searches after a pause in the typing.
  await page.clock.runFor(250);
  return await page.evaluate(
    "[...document.querySelectorAll('a.result')].map((one) => one.getAttribute('href'))",
  );
}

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
  ['rotate root CA', 'vault-connection'],
  ['vault down', 'vault-outage'],
  ['multiple clusters', 'access'],
  ['VaultSecretStale', 'troubleshooting'],
  ['healing.enabled', 'healing'],
  ['troublesh', 'troubleshooting'],
  ['terrafrom', 'terraform'],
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

for (const [query, wanted] of [
  ['--skip-helm', /commands|setup|gitops|access/],
  ['needs-grant', /check-in-ci/],
] as const) {
  test(`a search for ${query} finds that name before the pages about its words`, async () => {
    const [first = ''] = await search(query);
    assert.match(first, wanted);
  });
}

/** Where an Event that names no page has its remedy. */
function pagesFor(reason: string, cause: string): RegExp {
  if (cause.includes('healing-') || reason.startsWith('VaultPod')) return /\/healing\./;
  if (reason === 'VaultSecretFailed') return /\/troubleshooting\./;
  if (/Stale|Probe/.test(reason)) return /\/(troubleshooting|real-secrets)\./;
  if (cause.includes('writer')) return /\/real-secrets\./;
  if (reason === 'VaultAnnotationIgnored') return /\/annotations\./;
  if (reason === 'VaultLeaderReplaced') return /\/elections\./;
  if (reason === 'VaultDeletionScheduled') return /\/events\./;
  return /\/rollouts\./;
}

/** These names are also topics of the manual, so they pull the search toward other pages. */
function withOtherNames(message: string): string {
  return message
    .replace(/\bshop\b/g, 'monitoring')
    .replace(/\bweb\b/g, 'aws-gateway')
    .replace(/\bdb\b/g, 'mysql-tls')
    .replace(/\bapi\b/g, 'terraform')
    .replace(/\b(?:KEY|DB_[A-Z]+)\b/g, 'JAVA_KEYSTORE')
    .replace(/\bpassword\b/g, 'token')
    .replace(/\bsecret\/apps\//g, 'kv/teams/')
    .replace(/\d+/g, (number) => String(Number(number) + 7));
}

const WARNINGS = [
  ...readFileSync(join(ROOT, 'test/messages.md'), 'utf8').matchAll(
    /^Warning (\w+) \((.*)\)\n(.*)/gm,
  ),
];

for (const [what, paste] of [
  [
    'its line from kubectl',
    (reason, message) => `Warning  ${reason}  3m (x4 over 9m)  kubernetes-vault  ${message}`,
  ],
  ['only its message', (_, message) => message],
] satisfies [string, (reason: string, message: string) => string][]) {
  test(`each warning Event has its remedy among the first three results for ${what}`, async (t) => {
    assert.ok(WARNINGS.length > 100);
    const missed: string[] = [];
    for (const [, reason = '', cause = '', message = ''] of WARNINGS) {
      const named = [...message.matchAll(/docs\/[\w/-]+(?=\.md)/g)].map(
        ([path]) => `/${path}.html`,
      );
      const isRight = (link: string) =>
        named.length > 0
          ? named.some((path) => link.startsWith(path))
          : pagesFor(reason, cause).test(link);
      const first = (await search(paste(reason, withOtherNames(message)))).slice(0, 3);
      if (!first.some(isRight)) missed.push(`${reason} (${cause}): ${first.join(' ')}`);
    }
    t.diagnostic(`${WARNINGS.length - missed.length} of ${WARNINGS.length}`);
    assert.deepEqual(missed, []);
  });
}
