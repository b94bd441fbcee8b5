/** Every address of a page that something outside the manual names must lead somewhere. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { deadLink, linksOf } from '../../../tools/docs/links.ts';
import { REDIRECTS } from '../../../tools/site/redirects.ts';

const ROOT = new URL('../../../', import.meta.url);
const read = (path: string) => readFileSync(new URL(path, ROOT), 'utf8');
const filesIn = (...patterns: string[]) => globSync(patterns, { cwd: ROOT });
const deadAmong = (addresses: readonly string[]) =>
  addresses.flatMap((address) => deadLink(ROOT, address) ?? []);

/** What the programs, the charts and the manifests of released versions name. The list never shrinks. */
const RELEASED = `
  adr/0003-delivery.md adr/0006-init-container.md adr/0011-images.md adr/0012-deployment.md adr/0018-native-sidecar.md
  adr/0021-secrets-as-files.md adr/0025-stale-secrets.md adr/0027-rollouts.md adr/0030-revisions.md
  adr/0031-real-secrets.md adr/0033-waiting-pods.md adr/0035-dead-secrets.md adr/0037-one-schedule.md
  adr/0039-rate-limits.md explanation/elections.md explanation/elections.md#a-leader-steps-aside explanation/logins.md
  explanation/logins.md#a-role-for-one-app explanation/rollouts.md#the-guard explanation/tokens.md
  guide/agent-injector.md guide/annotations.md guide/clusters.md guide/configuration.md
  guide/configuration.md#authorization guide/helm.md guide/high-availability.md guide/init-container.md guide/logins.md
  guide/metrics.md guide/raft.md guide/rollouts.md guide/secrets.md guide/status.md guide/token-life.md
  guide/vault-access.md guide/vault-connection.md how-to/access.md how-to/charts.md how-to/cluster-keys.md
  how-to/config-file.md#use-kustomizes-configmapgenerator how-to/database-roles.md
  how-to/folder-layout.md#choose-the-folder how-to/from-agent-injector.md how-to/from-external-secrets.md
  how-to/from-leased-secrets.md how-to/inject.md#take-the-policies-from-a-file how-to/interception.md
  how-to/leaked-secret.md how-to/limit-egress.md how-to/meshes.md how-to/monitoring.md how-to/named-approles.md
  how-to/network-policies.md how-to/network-policies.md#what-a-pod-needs how-to/old-secret.md how-to/older-clusters.md
  how-to/older-clusters.md#before-133 how-to/older-clusters.md#upgrade-the-cluster
  how-to/older-clusters.md#without-access-to-the-cluster how-to/own-init-container.md how-to/private-registry.md
  how-to/raft.md how-to/real-secrets.md how-to/real-secrets.md#find-frozen-secrets
  how-to/real-secrets.md#take-a-secret-over how-to/real-secrets.md#what-an-entry-can-say how-to/remove-role.md
  how-to/remove-role.md#remove-a-role how-to/restore.md how-to/rollouts.md how-to/second-cluster.md
  how-to/setup-script.md how-to/shared-secrets.md how-to/special-clusters.md how-to/status.md how-to/stuck-in-init.md
  how-to/take-over.md how-to/terraform.md how-to/troubleshooting.md#interception how-to/upgrade-cluster.md
  how-to/upgrading.md how-to/upgrading.md#find-and-remove-roles-of-the-wrong-shape how-to/upgrading.md#remove-a-role
  how-to/upgrading.md#upgrade-from-a-single-policy how-to/vault-connection.md how-to/wrong-value.md
  reference/admission-policy.md reference/agent-injector.md reference/annotations.md reference/annotations.md#resources
  reference/argo-rollouts.md reference/chart.md reference/check.md reference/commands.md reference/configuration.md
  reference/configuration.md#authorization reference/connection.md reference/controller-logins.md
  reference/convert.md#another-release reference/events.md reference/from-vault.md#database-credentials
  reference/from-vault.md#owners-and-modes reference/healing.md reference/healing.md#rollouts-that-stop-a-pod-first
  reference/healing.md#the-guard reference/init-container.md reference/lines-and-templates.md
  reference/lines-and-templates.md#symlinks-and-hard-links reference/meshes.md reference/metrics.md reference/network.md
  reference/real-secrets.md reference/real-secrets.md#find-frozen-secrets
  reference/real-secrets.md#what-an-entry-can-say reference/revocation.md#revoke-only-leases
  reference/revocation.md#which-leases-the-leader-watches reference/rollouts.md#install-the-guard reference/setup.md
  reference/terraform.md reference/terraform.md#remove-everything reference/versions-and-limits.md`;

/** The changelog's former sections, which now lead to the page for earlier versions. Released manifests name the first one. */
const IN_CHANGELOG = [
  'upgrade-from-a-single-policy',
  'upgrade-steps',
  'which-versions-work-together',
  'remove-leftover-database-users',
].map((heading) => `CHANGELOG.md#${heading}`);

/** Where the site sends a reader. As in the browser, a heading in the address wins over that of the redirect. */
function followed(address: string): string {
  const [page = '', heading] = address.split('#');
  const target = `docs/${REDIRECTS[page] ?? page}`;
  return heading === undefined ? target : target.replace(/(#.*)?$/, `#${heading}`);
}

const printed = [...RELEASED.trim().split(/\s+/).map(followed), ...IN_CHANGELOG];

test('the addresses that released versions print still lead somewhere on the site', () => {
  assert.deepEqual(deadAmong(printed), []);
});

test('a page has an empty anchor only for an address that a released version prints', () => {
  const anchors = filesIn('*.md', '{bench,deploy,docs,e2e,test}/**/*.md').flatMap((page) =>
    [...read(page).matchAll(/<a (?:id|name)="(.*?)"/g)].map(([, id]) => `${page}#${id}`),
  );
  assert.deepEqual(
    anchors.filter((anchor) => !printed.includes(anchor)),
    [],
  );
});

test('every redirect leads to a current page and heading', () => {
  assert.deepEqual(deadAmong(Object.keys(REDIRECTS).map(followed)), []);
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
  const pages = filesIn('docs/{start,how-to,reference,explanation}/*.md', 'docs/adr/README.md');
  const listed = linksOf(read('docs/README.md'))
    .filter((link) => !link.includes('#') && !link.startsWith('../'))
    .map((link) => `docs/${link}`);
  assert.deepEqual(listed.toSorted(), pages.toSorted());
});

test('the index lists every decision record once, with its title', () => {
  const records = filesIn('docs/adr/[0-9]*.md').map(
    (page) => `- [${/^# (.*)/.exec(read(page))?.[1]}](${page.replace('docs/adr/', '')})`,
  );
  const listed = read('docs/adr/README.md').match(/^- .*/gm) ?? [];
  assert.deepEqual(listed.toSorted(), records.toSorted());
});
