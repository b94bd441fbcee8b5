import { APPS } from '../../../e2e/support/apps.ts';
import { installInjector } from '../../../e2e/support/injector.ts';
import { kubectl } from '../../../e2e/support/kubectl.ts';
import { vaultCli } from '../../../e2e/support/vault-cli.ts';
import { LOGIN_ROLE } from './pods.ts';

/** Installs the Vault Agent Injector, and lets the sample app's pods log in by their service account. */
export async function installPeers(): Promise<void> {
  await vaultCli(
    'write',
    `auth/kubernetes/role/${LOGIN_ROLE}`,
    `bound_service_account_names=${APPS}`,
    `bound_service_account_namespaces=${APPS}`,
    'token_policies=sample-app',
    'token_period=24h',
  );
  const where = [`--namespace=${APPS}`, 'configmap', 'vault-ca'];
  const ca = await kubectl('get', ...where, '--output=jsonpath={.data.ca\\.crt}');
  await installInjector(ca);
}
