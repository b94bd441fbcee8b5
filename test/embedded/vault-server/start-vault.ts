import type { Clock, Random } from '../../../src/shared/base/clock.ts';
import { type HttpOptions, type SimServer, serveHttp } from '../http-server.ts';
import { vaultHandler } from './handler.ts';
import { createVaultServer, type VaultServer } from './vault-server.ts';

interface VaultOptions extends HttpOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly rootToken: string;
}

/** A Vault on a port, with nothing mounted. */
export async function startVault(
  options: VaultOptions,
): Promise<{ readonly core: VaultServer; readonly http: SimServer }> {
  const core = createVaultServer(options.clock, options.random, options.rootToken);
  return { core, http: await serveHttp(vaultHandler(core), options) };
}
