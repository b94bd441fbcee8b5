/** The steps from an empty cluster to two apps with their secrets. */
import { applyInstallation } from './apply.ts';
import { type Abilities, MARK, NAMESPACES } from './cluster.ts';
import type { Options } from './command-line.ts';
import { kustomizeInstallation } from './older-clusters.ts';
import { metricsCertificates, vaultCertificate } from './secured.ts';
import { commandsFor, type Step } from './shell.ts';

/** The role_id in the sample app's pods. It is not a secret. */
const ROLE_ID = '313b0821-4ff6-1df8-54dd-c3eea5d3b8b1';

export function* up(options: Options, cluster: Abilities): Iterable<Step> {
  const { kubectl, bao, baoWithInput, applyFolder, waitFor } = commandsFor(options);
  const isSecured = options.kind === 'secured';
  const example = isSecured ? 'deploy/secured-external-ca' : 'deploy/quick-start';
  /** The secured example only patches these parts, so they are selected from it by their label. */
  const applyPart = (app: string) =>
    isSecured ? `${applyFolder(example)} -l app=${app}` : applyFolder(`${example}/${app}`);

  // The empty annotation keeps a later `kubectl apply` of a namespace from warning, and from removing these labels.
  yield {
    title: 'Create the namespaces, with a label that allows `down` to remove them',
    commands: `for name in ${NAMESPACES.join(' ')}; do
  ${kubectl} get namespace $name > /dev/null 2>&1 && continue
  ${kubectl} create -f - <<END
apiVersion: v1
kind: Namespace
metadata:
  name: $name
  labels: {${MARK}: ${options.kind}, pod-security.kubernetes.io/enforce: restricted}
END
  ${kubectl} annotate namespace $name kubectl.kubernetes.io/last-applied-configuration='{}' > /dev/null
done`,
  };

  if (isSecured) yield vaultCertificate(options);
  // A pod can count as ready while the server in it restarts.
  yield {
    title: 'Start Vault in development mode, in which it is unsealed, and keeps its data in memory',
    commands: `${applyPart('vault')}
${waitFor('vault', 'vault')}
for attempt in $(seq 60); do ${bao} read secret/config > /dev/null 2>&1 && break; sleep 1; done
${bao} read secret/config > /dev/null`,
    advice: [
      "Vault's log: kubectl logs -n vault deploy/vault",
      "if the image's CLI has another name: --vault-cli bao|vault",
      'on OpenShift: oc adm policy add-scc-to-user nonroot-v2 -n vault -z default -z vault',
    ],
  };

  yield {
    title:
      'If Vault is empty, remove any pods with tokens from before its restart, and write two secrets',
    commands: `if ! ${bao} kv get secret/sample-app > /dev/null 2>&1; then
  ${kubectl} delete -n sample-app deployments sample-app annotated-app --ignore-not-found --cascade=foreground
  ${kubectl} delete -n kubernetes-vault deployment kubernetes-vault --ignore-not-found --cascade=foreground
  ${bao} kv put secret/sample-app greeting=hello > /dev/null
fi
${bao} kv get secret/apps/sample-app/web > /dev/null 2>&1 ||
  ${bao} kv put secret/apps/sample-app/web greeting=hello > /dev/null`,
  };

  yield {
    title: "Create the sample app's AppRole, and a policy that lets the controllers deliver it",
    commands: `${bao} read sys/auth/approle > /dev/null 2>&1 || ${bao} auth enable approle
${baoWithInput} policy write sample-app - < ${example}/policies/sample-app.hcl
${bao} write auth/approle/role/sample-app token_policies=sample-app token_period=24h secret_id_num_uses=1 secret_id_ttl=10m
${bao} write auth/approle/role/sample-app/role-id role_id=${ROLE_ID}
${baoWithInput} policy write kubernetes-vault - < ${example}/policies/controller.hcl`,
  };
  if (isSecured) yield metricsCertificates(options);

  yield* cluster.supportsApply
    ? applyInstallation(options)
    : kustomizeInstallation(options, example);

  yield {
    title: 'Start the sample app, whose five pods each get a Vault token',
    commands: `${applyPart('sample-app')}
${waitFor('sample-app', 'sample-app')}
${kubectl} logs -n sample-app deploy/sample-app`,
  };
  if (isSecured || !cluster.supportsApply || !cluster.hasAdmissionPolicies) return;
  yield {
    title: 'Start an app that requests a secret with one annotation (Kubernetes 1.36 or later)',
    commands: `${applyFolder(`${example}/annotated-app`)}
${waitFor('sample-app', 'annotated-app')}
${kubectl} logs -n sample-app deploy/annotated-app -c app`,
  };
}
