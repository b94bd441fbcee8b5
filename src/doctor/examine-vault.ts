import type { Secret } from '../base/secret.ts';
import { createVaultClient, type VaultClient } from '../vault/client/vault-client.ts';
import { routesOf } from '../vault/client/vault-route.ts';
import { about, type Finding, hasFailed } from './finding.ts';
import type { VaultParts } from './parts.ts';
import { examineHealth } from './vault/health.ts';
import { examineOwnToken } from './vault/own-token.ts';

/** The findings about Vault, and a client for further checks. */
interface Vault {
  readonly findings: readonly Finding[];
  /** Uses the controller's token. Undefined if no further requests are possible. */
  readonly client: VaultClient | undefined;
}

/** Checks that Vault works and accepts the controller's token. */
export async function examineVault(parts: VaultParts): Promise<Vault> {
  const { settings, variables, clock, atEnd } = parts;
  const { address, namespace, clientCertificate } = settings.vault;
  const connection = { routes: routesOf(variables), clientCertificate: clientCertificate?.first };
  const { findings, ca } = await examineHealth(settings.vault, connection, clock);
  // The other checks are still useful with a wrong clock.
  if (hasFailed(findings.filter(({ check }) => check !== 'vault.clock'))) {
    const skipped = about('vault.token').skipped('cannot query Vault');
    return { findings: [...findings, skipped], client: undefined };
  }
  let token: Secret | undefined;
  const options = { ...connection, ca, address, namespace, token: () => token };
  const client = atEnd.adopt(createVaultClient(options, clock), (one) => one.close());
  const own = await examineOwnToken(client, parts);
  token = own.token;
  return { findings: [...findings, ...own.findings], client: token && client };
}
