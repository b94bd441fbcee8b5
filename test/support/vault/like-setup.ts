import { namesInVault } from '../../../src/cli/common/access/plan.ts';
import { setupPolicies } from '../../../src/cli/common/access/policies.ts';
import { roleIdLogin } from '../../../src/cli/common/access/roles.ts';
import type { OpenBao } from '../real/openbao.ts';
import { jwtMountOn, type TokenIssuer } from './service-accounts.ts';

export interface PreparedVault {
  /** Signs the service account tokens that Vault accepts. */
  readonly issuer: TokenIssuer;
  /** A periodic token with the controllers' policy. It is from no token role. */
  readonly controllersToken: string;
}

/**
 * Gives a Vault the mounts, the policies and the pods' login of `kubernetes-vault setup`, without Vault's command line.
 * The folders are below `secret/apps`, in KV version 2.
 */
export async function prepareLikeSetup(
  vault: Pick<OpenBao, 'request'>,
  name: string,
): Promise<PreparedVault> {
  const { accounts, pods, controllers } = namesInVault(name);
  const issuer = await jwtMountOn(vault, accounts);
  await vault.request('POST', `auth/${accounts}/role/role-id`, roleIdLogin(name));
  await vault.request('POST', `sys/auth/${pods}`, { type: 'approle' });
  const accessorOf = async (mount: string) =>
    (await vault.request<{ data: { accessor: string } }>('GET', `sys/auth/${mount}`)).data.accessor;
  const policies = setupPolicies(
    { cluster: { name }, kv: 'secret', folder: 'apps', namespace: 'kubernetes-vault' },
    {
      accountsAccessor: await accessorOf(accounts),
      podsAccessor: await accessorOf(pods),
      dataPrefix: 'secret/data',
      onMetadata: 'read',
    },
  );
  for (const [policyName, policy] of Object.entries(policies)) {
    await vault.request('PUT', `sys/policies/acl/${policyName}`, { policy });
  }
  type Created = { auth: { client_token: string } };
  const wanted = { policies: [controllers], period: '1h', no_parent: true };
  const { auth } = await vault.request<Created>('POST', 'auth/token/create', wanted);
  return { issuer, controllersToken: auth.client_token };
}
