/** Every address of a page that something outside the manual names must lead somewhere. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { deadLink, linksOf } from '../../../tools/docs/links.ts';
import { REDIRECTS } from '../../../tools/site/redirects.ts';
import { sectionOf } from '../../support/docs/markdown.ts';

const ROOT = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, ROOT), 'utf8');
const filesIn = (...patterns: string[]) => globSync(patterns, { cwd: ROOT });
const deadAmong = (addresses: readonly string[]) =>
  addresses.flatMap((address) => deadLink(ROOT, address) ?? []);

/** What the programs, the chart, the manifests and the changelog of released versions name. The list never shrinks. */
const RELEASED = `
  adr/0003-delivery.md adr/0006-init-container.md adr/0011-images.md adr/0012-deployment.md adr/0018-native-sidecar.md
  adr/0021-secrets-as-files.md adr/0025-stale-secrets.md adr/0027-rollouts.md adr/0030-revisions.md
  adr/0031-real-secrets.md adr/0033-waiting-pods.md adr/0035-dead-secrets.md explanation/elections.md
  explanation/elections.md#a-leader-steps-aside explanation/logins.md explanation/logins.md#a-role-for-one-app
  explanation/rollouts.md explanation/rollouts.md#leases explanation/rollouts.md#the-guard explanation/tokens.md
  explanation/tokens.md#how-many-leases-a-pod-holds explanation/tokens.md#when-containers-restart
  guide/agent-injector.md guide/annotations.md guide/clusters.md guide/configuration.md#authorization guide/helm.md
  guide/high-availability.md guide/init-container.md guide/logins.md guide/metrics.md guide/raft.md guide/rollouts.md
  guide/secrets.md guide/status.md guide/token-life.md guide/vault-access.md guide/vault-connection.md how-to/access.md
  how-to/charts.md how-to/charts.md#check-a-chart how-to/from-agent-injector.md how-to/from-external-secrets.md
  how-to/gitops.md how-to/leaked-secret.md how-to/leaked-secret.md#after-a-stolen-node how-to/meshes.md
  how-to/monitoring.md how-to/named-approles.md how-to/named-approles.md#add-namespace-roles how-to/network-policies.md
  how-to/network-policies.md#limit-outgoing-connections how-to/network-policies.md#what-a-pod-needs
  how-to/older-clusters.md how-to/older-clusters.md#upgrade-the-cluster
  how-to/older-clusters.md#without-access-to-the-cluster how-to/own-init-container.md how-to/raft.md
  how-to/real-secrets.md how-to/real-secrets.md#as-a-subchart how-to/real-secrets.md#find-frozen-secrets
  how-to/real-secrets.md#roll-out-a-change how-to/real-secrets.md#take-a-secret-over
  how-to/real-secrets.md#what-an-entry-can-say how-to/rollouts.md how-to/rollouts.md#install-the-guard
  how-to/setup-script.md how-to/shared-secrets.md how-to/special-clusters.md how-to/status.md
  how-to/status.md#writers-of-real-secrets how-to/terraform.md how-to/troubleshooting.md#a-pod-runs-without-its-secrets
  how-to/troubleshooting.md#interception how-to/upgrading.md how-to/upgrading.md#correct-the-controllers-policy
  how-to/upgrading.md#find-and-remove-roles-of-the-wrong-shape how-to/upgrading.md#from-earlier-versions
  how-to/upgrading.md#remove-a-role how-to/upgrading.md#the-writers-of-real-secrets
  how-to/upgrading.md#upgrade-from-a-single-policy how-to/vault-connection.md reference/admission-policy.md
  reference/annotations.md reference/annotations.md#refresh-now reference/annotations.md#resources
  reference/argo-rollouts.md reference/chart.md reference/chart.md#rbac reference/commands.md reference/configuration.md
  reference/configuration.md#authorization reference/events.md reference/events.md#reasons-for-stale-secrets
  reference/from-vault.md#a-bare-pod-under-argo-cd reference/from-vault.md#database-credentials
  reference/from-vault.md#owners-and-modes reference/healing.md reference/healing.md#the-guard
  reference/init-container.md reference/init-container.md#waiting-for-a-secret reference/lines-and-templates.md
  reference/lines-and-templates.md#check-your-lines reference/lines-and-templates.md#symlinks-and-hard-links
  reference/lines-and-templates.md#who-can-read-a-file reference/metrics.md reference/setup.md
  reference/versions-and-limits.md start/install.md`;

test('the addresses that released versions print still lead somewhere on the site', () => {
  const addresses = RELEASED.trim()
    .split(/\s+/)
    .map((address) => address.replace(/^[^#]+/, (page) => `docs/${REDIRECTS[page] ?? page}`));
  assert.deepEqual(deadAmong(addresses), []);
});

test('no redirect hides a page', () => {
  assert.deepEqual(filesIn(...Object.keys(REDIRECTS).map((page) => `docs/${page}`)), []);
});

test('the programs, the chart and the manifests name current pages and headings', () => {
  const addresses = filesIn('{src,tools,quick-start}/**/*.ts', 'deploy/**/*.{yaml,yml,tpl,txt,hcl}')
    .filter((file) => !file.includes('node_modules'))
    .flatMap((file) => read(file).match(/\bdocs\/[\w/-]+\.md(?:#[\w-]+)?/g) ?? []);
  assert.ok(addresses.length > 50);
  assert.deepEqual(deadAmong(addresses), []);
});

test('the contents list every page once', () => {
  const pages = filesIn('docs/{start,how-to,reference,explanation}/*.md');
  const listed = linksOf(read('docs/README.md')).map((link) => `docs/${link}`);
  assert.deepEqual(listed.toSorted(), pages.toSorted());
});

// Most of those tests run only at night, so a renamed heading would otherwise go unnoticed until then.
test('the sections that the end-to-end tests type exist', () => {
  const named = filesIn('e2e/**/*.ts').flatMap((file) => [
    ...read(file).matchAll(/\bguide\(\s*'([\w/-]+)',\s*(['"])(.*?)\2/g),
  ]);
  assert.ok(named.length > 20);
  for (const [, page, , heading = ''] of named) sectionOf(read(`docs/${page}.md`), heading);
});
