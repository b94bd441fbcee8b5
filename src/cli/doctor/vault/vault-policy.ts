/** Whether the controller's token may do all that it needs to. Nothing is minted or issued. */

import { ACCESSOR_PATHS } from '../../../controller/tokens/accessors.ts';
import type { Remedy } from '../../../shared/base/advice.ts';
import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { VaultClient } from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { readCaCertificate } from '../../../shared/vault/pki.ts';
import { allows, readCapabilities } from '../../../shared/vault/token.ts';
import { type RoleName, secretIdPath } from '../../../shared/wire/role-name.ts';
import { setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import { about, type Finding, type FindingBuilder } from '../finding.ts';
import { skipIfGivenUp } from './pace.ts';
import { type NamespaceRoleSettings, readInVault, withSetupCommand } from './vault-settings.ts';

/** @param roles only for a role of a namespace */
export async function examineAppRole(
  client: VaultClient | undefined,
  mount: string,
  role: RoleName,
  roles?: NamespaceRoleSettings,
): Promise<Finding> {
  const it = about('vault.role', role);
  if (client === undefined) return it.skipped('cannot query Vault');
  return await examineRoleAccess(it, client, mount, role, roles).catch(skipIfGivenUp(it));
}

async function examineRoleAccess(
  it: FindingBuilder,
  client: VaultClient,
  mount: string,
  role: RoleName,
  roles: NamespaceRoleSettings | undefined,
): Promise<Finding> {
  const path = `auth/${mount}/role/${role}`;
  const mint = secretIdPath(mount, role);
  const destroy = `${mint}-accessor/destroy`;
  const access = await accessTo(client, path, [mint, destroy]).catch(vaultFailure);
  if (isVaultError(access)) {
    const reason = `cannot check what the controller's token may do: ${access.detail}`;
    return it.failed(reason, "check Vault and the controller's token");
  }
  if (access.exists === false) {
    return it.failed('Vault has no such AppRole', `create it: vault write ${path} …`);
  }
  if (access.denied.includes(mint)) {
    const reason = "the controller's token is not allowed to mint secret_ids for it";
    return it.failed(reason, await restore(client, roles, mint));
  }
  if (access.denied.includes(destroy)) {
    const reason =
      'unused secret_ids stay valid until their TTL expires, because the token has no permission to destroy them';
    return it.warning(reason, await restore(client, roles, destroy));
  }
  if (access.exists)
    return it.ok("it exists, and the token's policies allow its path for secret_ids");
  return it.ok(
    "the token's policies allow its path for secret_ids. The token is not allowed to check that the role exists",
  );
}

/** Checks that the controller's policy has what `tokens.keepAlive` needs. */
export async function examineKeepAlive(
  client: VaultClient | undefined,
  roles: NamespaceRoleSettings | undefined,
): Promise<Finding> {
  const it = about('vault.keep-alive');
  if (client === undefined) return it.skipped('cannot query Vault');
  return await examineAccessorRights(it, client, roles).catch(skipIfGivenUp(it));
}

async function examineAccessorRights(
  it: FindingBuilder,
  client: VaultClient,
  roles: NamespaceRoleSettings | undefined,
): Promise<Finding> {
  const granted = await readCapabilities(client, ACCESSOR_PATHS).catch(vaultFailure);
  if (isVaultError(granted)) return cannotCheck(it, granted);
  const denied = ACCESSOR_PATHS.filter((_, at) => !allows(granted[at] ?? [], 'update'));
  if (denied.length === 0)
    return it.ok("the token's policies allow the paths that renew and revoke pod tokens");
  const reason = "the controller's token is missing permissions that tokens.keepAlive requires";
  return it.failed(reason, await restore(client, roles, ...denied));
}

/** Checks what the metrics server needs from Vault's PKI. */
export async function examinePki(
  client: VaultClient | undefined,
  { certificate, clients }: ControllerSettings['prometheus'],
): Promise<Finding[]> {
  const examine = (
    path: string,
    check: (it: FindingBuilder, vault: VaultClient) => Promise<Finding>,
  ) => {
    const it = about('vault.pki', path);
    return client ? check(it, client).catch(skipIfGivenUp(it)) : it.skipped('cannot query Vault');
  };
  const issuers = certificate.kind === 'vault' ? [certificate] : [];
  const mounts = clients.kind === 'signed-by-mounts' ? clients.mounts : [];
  return await Promise.all([
    ...issuers.map(({ mount, role }) =>
      examine(`${mount}/issue/${role}`, (it, vault) => examineIssuer(it, vault, mount, role)),
    ),
    ...mounts.map((mount) =>
      examine(`${mount}/cert/ca`, (it, vault) => examineClientCa(it, vault, mount)),
    ),
  ]);
}

async function examineIssuer(
  it: FindingBuilder,
  client: VaultClient,
  mount: string,
  role: string,
): Promise<Finding> {
  const path = `${mount}/roles/${role}`;
  const issue = `${mount}/issue/${role}`;
  const access = await accessTo(client, path, [issue]).catch(vaultFailure);
  if (isVaultError(access)) return cannotCheck(it, access);
  if (access.exists === false) {
    const remedy = `create it (vault write ${path} …), or correct prometheus.tls.vaultCertRole`;
    return it.failed('Vault has no such PKI role', remedy);
  }
  if (access.denied.length === 0)
    return it.ok(
      "the token's policies allow this path, which issues the certificate for the metrics",
    );
  return it.failed("the controller's token has no permission to issue a certificate", allow(issue));
}

async function examineClientCa(
  it: FindingBuilder,
  client: VaultClient,
  mount: string,
): Promise<Finding> {
  const ca = await readCaCertificate(client, mount).catch(vaultFailure);
  if (!isVaultError(ca)) return it.ok('it returns a CA for client certificates');
  const remedy = 'correct prometheus.tls.vaultCABackends, or check that mount';
  return it.failed(`the CA for client certificates cannot be read: ${ca.detail}`, remedy);
}

interface Access {
  /** The paths that the token may not update. */
  readonly denied: readonly string[];
  /** Undefined where the token may not read the role. */
  readonly exists: boolean | undefined;
}

/** @throws VaultError */
async function accessTo(client: VaultClient, role: string, paths: string[]): Promise<Access> {
  const [onRole = [], ...onPaths] = await readCapabilities(client, [role, ...paths]);
  const denied = paths.filter((_, at) => !allows(onPaths[at] ?? [], 'update'));
  if (!allows(onRole, 'read')) return { denied, exists: undefined };
  const found = await readInVault(client, role);
  if (isVaultError(found) && found.kind !== 'missing') throw found;
  return { denied, exists: !isVaultError(found) };
}

function cannotCheck(it: FindingBuilder, { detail }: VaultError): Finding {
  return it.failed(`cannot check what the token may do: ${detail}`, 'check that Vault is healthy');
}

/** The remedy for permissions that the controllers get with namespace roles. Otherwise, their policy is the user's own. */
async function restore(
  client: VaultClient,
  roles: NamespaceRoleSettings | undefined,
  ...paths: string[]
): Promise<Remedy> {
  return roles ? setUpAgain(await withSetupCommand(client, roles)) : allow(...paths);
}

function allow(...paths: string[]): string {
  const rules = paths.map((path) => `path "${path}" { capabilities = ["update"] }`);
  return `add this to one of the token's policies: ${rules.join(' ')}`;
}
