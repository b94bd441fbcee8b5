/** The logins of a pod in the namespace `shop`, for our init container and for the agent as plain processes. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { appRoleOn } from '../../test/support/init/app-role.ts';
import type { OpenBao } from '../../test/support/real/openbao.ts';
import { jwtMountOn } from '../../test/support/vault/service-accounts.ts';

const ROLE = 'shop';

export type PodLogin = Awaited<ReturnType<typeof podLoginOn>>;

/** Both logins can read the secrets in `secret/apps/shop`. The token of the service account goes into `folder`. */
export async function podLoginOn(vault: OpenBao, folder: string) {
  const issuer = await jwtMountOn(vault);
  const approle = await appRoleOn(vault, { roles: [ROLE] });
  const paths = [`secret/data/apps/${ROLE}/*`, `auth/approle/role/${ROLE}/role-id`];
  const policy = paths.map((path) => `path "${path}" { capabilities = ["read"] }`).join('\n');
  await vault.request('POST', `sys/policies/acl/${ROLE}`, { policy });
  await vault.request('POST', `auth/approle/role/${ROLE}`, { token_policies: ROLE });
  await vault.request('POST', `auth/accounts/role/${ROLE}`, {
    role_type: 'jwt',
    bound_audiences: 'kubernetes-vault',
    user_claim: 'sub',
    token_policies: ROLE,
  });
  const tokenFile = join(folder, 'token');
  writeFileSync(tokenFile, issuer.token({ namespace: ROLE }));
  return {
    push: (vaultAddr = vault.addr) => approle.push(ROLE, { vaultAddr }),
    /** Those of a default pod's init container. */
    variables: {
      VAULT_ROLE_ID_LOGIN: ROLE,
      VAULT_LOGIN_MOUNT: 'accounts',
      VAULT_LOGIN_TOKEN_FILE: tokenFile,
      POD_NAMESPACE: ROLE,
      POD_UID: 'bench',
      SUBPATH_COPY: 'true',
      WAIT_FOR_SECRETS: 'true',
      LOG_LEVEL: 'info',
    },
    agentMethod: {
      type: 'kubernetes',
      mount_path: 'auth/accounts',
      config: { role: ROLE, token_path: tokenFile },
    },
  };
}
