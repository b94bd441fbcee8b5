import type { OpenBao } from '../../../support/real/openbao.ts';
import { startIntermediateCa } from '../../../support/real/pki.ts';
import { makeRole, roleToken } from '../../../support/real/provision-vault.ts';
import type { SetUp } from './manifest.ts';

type Admin = Pick<OpenBao, 'request'>;

/** The content of a Vault that was set up for the original. */
export interface OldVault extends SetUp {
  /** PEM of the root CA, whose intermediate CA issues certificates for the metrics. */
  readonly rootCaPem: string;
}

/** The controller's rights, without additions for ours, such as destroying secret_ids. */
const POLICY = `
path "intermediate-ca/issue/kubernetes-vault" { capabilities = ["update"] }
path "auth/token/roles/kubernetes-vault" { capabilities = ["read"] }
path "auth/approle/role/sample-app/secret-id" { capabilities = ["update"] }
`;

/** Sets up a Vault as the original's quick start does. */
export async function setUpVault(vault: Admin): Promise<OldVault> {
  const { root: rootCaPem } = await startIntermediateCa(vault, 'kubernetes-vault');
  await vault.request('POST', 'sys/auth/approle', { type: 'approle' });
  await vault.request('PUT', 'sys/policies/acl/kubernetes-vault', { policy: POLICY });
  const token = await roleToken(vault, 'kubernetes-vault', { period: '6h' });
  const role = { secret_id_ttl: '90s', period: '6h', secret_id_num_uses: 1 };
  return { rootCaPem, token, roleId: await makeRole(vault, 'sample-app', role) };
}
