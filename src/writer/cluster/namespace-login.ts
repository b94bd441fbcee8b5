/** Logs in as a namespace, with the role that its pods have. From then on, Vault decides what that namespace may read. */
import { createRole } from '../../controller/delivery/namespace-roles.ts';
import { Secret } from '../../shared/base/secret.ts';
import { ask, type VaultClient } from '../../shared/vault/client/vault-client.ts';
import { isEngineError, vaultFailure } from '../../shared/vault/client/vault-error.ts';
import { readRoleSetting } from '../../shared/vault/role-settings.ts';
import { loginAppRole, readRoleId } from '../../shared/vault/token.ts';
import { type RoleName, secretIdPath } from '../../shared/wire/role-name.ts';
import { CLUSTER_WRITER } from '../../shared/wire/vault-secret.ts';
import type { HeldLogin, Login } from './held-login.ts';

const MAX_WRITE_ATTEMPTS = 3;

/** The controllers' settings `namespaceRoles.mount` and `namespaceRoles.policy`. */
export interface RoleSettings {
  readonly mount: string;
  readonly policy: string;
}

/** Returns a client that sends the writer's own token with each request that doesn't say otherwise. */
export function asWriter(vault: VaultClient, own: HeldLogin): VaultClient {
  return {
    ...vault,
    async send(request, options) {
      const token = request.token ?? (await own.get()).token;
      return await vault.send({ ...request, token }, options).catch((error: unknown) => {
        if (request.token === undefined && vaultFailure(error).kind === 'denied') own.suspect();
        throw error;
      });
    },
  };
}

/**
 * @param writer from `asWriter`
 * @throws VaultError, or what the writer's own login throws
 */
export async function logInAs(
  writer: VaultClient,
  { mount, policy }: RoleSettings,
  namespace: string,
  role: RoleName,
): Promise<Login> {
  const readPolicies = async () =>
    (await readRoleSetting(writer, mount, role, 'token_policies'))?.toString();
  let policies = await readPolicies();
  // `apply` creates a group's role. If the controllers have just created this one, Vault refuses, which does no harm.
  if (policies === undefined && role === namespace) {
    const refusal = await despiteConflicts(() =>
      createRole(writer, policy, { kind: 'namespace', mount, name: role }),
    );
    policies = refusal ? await readPolicies() : policy;
    if (policies === undefined) throw refusal;
  }
  // The audit log shows the metadata with each request, which tells a group's namespaces apart.
  const metadata = JSON.stringify({ kv_namespace: namespace, kv_client: CLUSTER_WRITER });
  const [roleId, secretId] = await Promise.all([
    readRoleId(writer, `auth/${mount}/role/${role}/role-id`),
    despiteConflicts(() =>
      ask(writer, {
        name: `create a secret_id for role ${role}`,
        method: 'POST',
        path: secretIdPath(mount, role),
        body: { metadata },
      }),
    ).then((answer) => new Secret(answer.object('data').text('secret_id'))),
  ]);
  const login = await loginAppRole(writer, { mount, roleId, secretId });
  return { ...login, isOutdated: async () => (await readPolicies()) !== policies };
}

/**
 * While many roles are created, OpenBao fails about one write in twenty with HTTP 500, "transaction commit failed". That
 * must not look like an outage to a new namespace.
 */
async function despiteConflicts<T>(write: () => Promise<T>): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await write();
    } catch (error) {
      if (!isEngineError(error) || attempt === MAX_WRITE_ATTEMPTS) throw error;
    }
  }
}
