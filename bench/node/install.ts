import { API_SERVER, files } from '../../e2e/cluster/layout.ts';
import { INJECTED, installInjector } from '../../e2e/support/injector.ts';
import { kubectl } from '../../e2e/support/kubectl.ts';
import { Reader } from '../../e2e/support/reader.ts';
import { administer, installBySetup } from '../../e2e/support/shop.ts';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import { FOLDER, LOGIN_ROLE, NAMESPACE, SECRET } from './pod-kinds.ts';

/** Installs kubernetes-vault as the manual says, and the Vault Agent Injector beside it, and stores the apps' secret. */
export async function installBoth(vault: OpenBao): Promise<void> {
  const reader = new Reader();
  await administer(reader, vault);
  await kubectl('create', 'namespace', NAMESPACE);
  await installBySetup(reader);
  await addInjector(reader, vault);
  await vault.request('POST', SECRET, { data: { greeting: 'hello' } });
}

/**
 * Installs the Injector beside kubernetes-vault.
 * @param paths what its agents may read besides the apps' folder
 */
export async function addInjector(reader: Reader, vault: OpenBao, paths: readonly string[] = []) {
  const rules = [`${FOLDER}/*`, ...paths].map(
    (path) => `path "${path}" { capabilities = ["read"] }`,
  );
  await exemptInjectedPods();
  await installInjector(vault.caPem ?? '', vault.addr);
  await reader.typed(`kubectl -n ${NAMESPACE} create serviceaccount reviewer
    kubectl create clusterrolebinding reviewer --clusterrole=system:auth-delegator --serviceaccount=${NAMESPACE}:reviewer
    vault auth enable kubernetes
    kubectl -n ${NAMESPACE} create token reviewer --duration=24h | vault write auth/kubernetes/config \
      token_reviewer_jwt=- kubernetes_host=${API_SERVER} kubernetes_ca_cert=@${files.pki('ca.crt')}
    echo '${rules.join('\n')}' | vault policy write ${LOGIN_ROLE} -
    vault write auth/kubernetes/role/${LOGIN_ROLE} token_policies=${LOGIN_ROLE} token_period=24h \
      bound_service_account_names=default bound_service_account_namespaces=${NAMESPACE}`);
}

/** The Injector's pods must not pay for admission policies that its users don't have. */
async function exemptInjectedPods(): Promise<void> {
  const matchExpressions = Object.keys(INJECTED).map((key) => ({ key, operator: 'DoesNotExist' }));
  const patch = JSON.stringify({
    spec: { matchResources: { objectSelector: { matchExpressions } } },
  });
  const kinds = 'mutatingadmissionpolicybindings,validatingadmissionpolicybindings';
  const bindings = (await kubectl('get', kinds, '--output=name')).trim().split('\n');
  for (const binding of bindings)
    await kubectl('patch', binding, '--type=merge', `--patch=${patch}`);
}
