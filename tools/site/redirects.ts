import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path/posix';

/** Former pages below docs/, each with the page or section that now has its subject. */
export const REDIRECTS: Readonly<Record<string, string>> = {
  'guide/agent-injector.md': 'how-to/from-agent-injector.md',
  'guide/annotations.md': 'reference/annotations.md',
  'guide/clusters.md': 'how-to/special-clusters.md',
  'guide/configuration.md': 'reference/configuration.md',
  'guide/helm.md': 'reference/chart.md',
  'guide/high-availability.md': 'explanation/elections.md',
  'guide/init-container.md': 'how-to/own-init-container.md',
  'guide/logins.md': 'explanation/logins.md',
  'guide/metrics.md': 'reference/metrics.md',
  'guide/raft.md': 'how-to/raft.md',
  'guide/rollouts.md': 'how-to/rollouts.md',
  'guide/secrets.md': 'reference/lines-and-templates.md',
  'guide/status.md': 'how-to/status.md',
  'guide/token-life.md': 'explanation/tokens.md',
  'guide/vault-access.md': 'how-to/named-approles.md',
  'guide/vault-connection.md': 'how-to/vault-connection.md',
  'how-to/add-approle.md': 'how-to/named-approles.md#add-another-app',
  'how-to/add-namespace-roles.md': 'how-to/named-approles.md#add-namespace-roles',
  'how-to/approle-rollouts.md': 'how-to/named-approles.md#enable-rollouts',
  'how-to/argo-cd.md': 'how-to/gitops.md',
  'how-to/back-to-operator.md':
    'how-to/from-external-secrets.md#give-a-namespace-back-to-its-operator',
  'how-to/close-port.md': 'how-to/hardening.md#close-the-init-containers-port-to-other-pods',
  'how-to/folder-layout.md': 'how-to/access.md#use-your-own-folder-layout',
  'how-to/from-leased-secrets.md':
    'how-to/from-external-secrets.md#move-a-database-user-or-certificate-from-an-operator',
  'how-to/from-vault-secrets-operator.md': 'how-to/from-external-secrets.md',
  'how-to/gitops-upgrade.md': 'how-to/gitops.md#upgrade',
  'how-to/inject-helm.md': 'how-to/older-clusters.md#inject-into-a-helm-chart',
  'how-to/inject.md': 'how-to/older-clusters.md#inject-into-manifests-and-helm-charts',
  'how-to/istio-ambient.md': 'how-to/meshes.md#istios-ambient-mode',
  'how-to/kustomize-rollouts.md': 'how-to/kustomize.md#enable-rollouts',
  'how-to/kustomize-upgrade.md': 'how-to/kustomize.md#upgrade',
  'how-to/limit-egress.md': 'how-to/hardening.md#limit-the-controllers-outgoing-connections',
  'how-to/metrics-https.md': 'how-to/hardening.md#serve-the-metrics-over-https',
  'how-to/no-secret.md': 'how-to/troubleshooting.md#fix-an-app-that-has-no-secret',
  'how-to/old-secret.md': 'how-to/troubleshooting.md#fix-an-app-that-has-an-old-secret',
  'how-to/raft-key.md': 'how-to/raft.md#rotate-the-raft-key',
  'how-to/remove-operator.md': 'how-to/from-external-secrets.md#remove-the-operator',
  'how-to/restore-vault.md': 'how-to/restore.md#recover-after-a-restore-of-vault',
  'how-to/setup-script.md': 'how-to/access.md#apply-a-change',
  'how-to/shared-secrets.md': 'how-to/access.md',
  'how-to/stuck-in-init.md': 'how-to/troubleshooting.md#fix-a-pod-that-is-stuck-in-init',
  'how-to/teams.md': 'how-to/access.md#add-or-remove-a-team',
  'how-to/terraform-import.md': 'how-to/terraform.md#import-the-scripts-setup',
  'how-to/upgrade-cluster.md':
    'how-to/older-clusters.md#switch-to-the-admission-policies-of-kubernetes-136',
  'how-to/upgrade-writers.md': 'how-to/upgrading.md#upgrade-a-writer',
  'how-to/without-controllers.md': 'how-to/from-agent-injector.md#install-without-controllers',
  'how-to/writers-from-git.md':
    'how-to/from-external-secrets.md#install-the-converted-writers-from-git',
};

const onSite = (page: string): string => page.replace('.md', '.html');

/** A static site can't answer with a redirect, so each former address gets a page that sends the browser on. */
export function writeRedirects(site: string): void {
  for (const [former, current] of Object.entries(REDIRECTS)) {
    const file = join(site, 'docs', onSite(former));
    mkdirSync(dirname(file), { recursive: true });
    // A relative address works below any SITE_BASE.
    writeFileSync(file, pageLeadingTo(relative(dirname(former), onSite(current))));
  }
}

/** Only the script can keep the heading in the address. The rest is for browsers that run no scripts. */
function pageLeadingTo(address: string): string {
  const [page] = address.split('#');
  return `<!doctype html>
<meta charset="utf-8">
<title>Redirect</title>
<script>location.replace(location.hash ? '${page}' + location.hash : '${address}')</script>
<noscript><meta http-equiv="refresh" content="0; url=${address}"></noscript>
<a href="${address}">${address}</a>
`;
}
