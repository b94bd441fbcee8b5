/** What `setup` says about the cluster's limits, and about the commands that follow it there. */

import type { KubeconfigChoice } from '../../../shared/kube/api/kubeconfig.ts';
import { choiceFlags, withChoiceInCommand } from '../../../shared/kube/api/kubeconfig-choice.ts';
import { FIRST_MINOR, isTooOldFor, type PolicyApi } from '../../../shared/kube/versions.ts';
import { OLDER_CLUSTERS_GUIDE } from '../../../shared/wire/old-kubelet.ts';
import type { SetupPlan } from '../access/plan.ts';

/** One sentence for each thing that works differently in this cluster than in a current one. */
export function clusterLimits(version: string, policyApi: PolicyApi | undefined): string[] {
  const limits: string[] = [];
  if (policyApi === undefined) {
    limits.push(
      `Kubernetes ${version} cannot run our admission policies (they need 1.${FIRST_MINOR.policies}, or 1.${FIRST_MINOR.betaPolicies} with their beta API), so pass each app through kubernetes-vault inject: ${OLDER_CLUSTERS_GUIDE}`,
    );
  }
  if (policyApi === 'v1beta1') {
    limits.push(
      `Kubernetes ${version} serves the admission policies as v1beta1. Keep that API on until you have run helm upgrade on 1.${FIRST_MINOR.policies}: ${OLDER_CLUSTERS_GUIDE}#switch-to-the-admission-policies-of-kubernetes-136`,
    );
  }
  if (isTooOldFor('variables', version)) {
    limits.push(
      `Variables from Vault (vault-env, or a secretKeyRef to from-vault.NAME) need Kubernetes 1.${FIRST_MINOR.variables}, and this cluster has ${version}. Ask for files, with vault-secrets or a secret volume`,
    );
  }
  return limits;
}

/** The lines that follow the command which installs the chart. A cluster with admission policies needs none. */
export function deployAdvice(
  { policyApi }: SetupPlan['cluster'],
  choice: KubeconfigChoice = {},
): string[] {
  if (policyApi !== undefined) return [];
  return [
    'Then deploy each app with:',
    `  ${withChoiceInCommand('kubernetes-vault inject -f app.yaml | kubectl apply -f -', choice)}`,
  ];
}

/** What only running controllers can show, by the doctor's check that tries it. */
export const PROOFS = {
  'namespace-roles.rights': 'that the controllers can create a role and a credential',
  'namespace-roles.authentication': "that Vault can verify the cluster's tokens",
};

export const NOT_TRIED = `Not tried yet: ${Object.values(PROOFS).join(', and ')}.`;

/** The end of a run that leaves Helm to the user. */
export function helmAdvice({ cluster, namespace }: SetupPlan, files: readonly string[]): string[] {
  const values = files.map((file) => `-f ${file}`).join(' ');
  const where = `-n ${namespace}${choiceFlags(cluster.choice ?? {}, '--kube-context')}`;
  return [
    `Vault is configured. ${NOT_TRIED}`,
    'Install or upgrade the chart, and then try that with its test:',
    `  helm upgrade --install kubernetes-vault deploy/helm/kubernetes-vault -n ${namespace} --create-namespace --wait ${values}${choiceFlags(cluster.choice ?? {}, '--kube-context')}`,
    `  helm test kubernetes-vault --logs ${where}`,
  ];
}
