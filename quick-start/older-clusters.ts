/**
 * `apply` requires Kubernetes 1.33, and an API server that publishes its signing keys. Other clusters get the example's
 * kustomize overlay, whose controllers deliver only named AppRoles.
 */
import type { Options } from './command-line.ts';
import { commandsFor, type Step } from './shell.ts';

export function* kustomizeInstallation(options: Options, example: string): Iterable<Step> {
  const { kubectl, bao, applyFolder, waitFor } = commandsFor(options);
  if (options.kind === 'secured') {
    yield {
      title: 'Let the controllers authenticate with their service account',
      commands: `${bao} read sys/auth/kubernetes > /dev/null 2>&1 || ${bao} auth enable kubernetes
${bao} write auth/kubernetes/config kubernetes_host=https://kubernetes.default.svc
${bao} write auth/kubernetes/role/kubernetes-vault bound_service_account_names=kubernetes-vault bound_service_account_namespaces=kubernetes-vault audience=vault token_policies=kubernetes-vault token_period=1h`,
    };
  } else {
    yield {
      title: 'Store a periodic Vault token for the controllers in a Secret',
      commands: `${bao} write auth/token/roles/kubernetes-vault allowed_policies=kubernetes-vault orphan=true token_period=24h
${bao} token create -role=kubernetes-vault -field=token |
  ${kubectl} create secret generic kubernetes-vault-token -n kubernetes-vault --from-file=token=/dev/stdin --dry-run=client -o yaml |
  ${kubectl} apply --server-side -f -`,
    };
  }
  yield {
    title: "Install the controllers with kustomize, because this cluster doesn't support `apply`",
    commands: `${applyFolder(example)}
${waitFor('kubernetes-vault', 'kubernetes-vault')}`,
  };
}
