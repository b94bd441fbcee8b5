/** An installation whose Vault the script of `setup` has prepared, so that the doctor has many requests to make. */
import { setupValues } from '../../../src/cli/common/access/values.ts';
import type { ConfigChange } from '../installation/config.ts';
import {
  type Installation,
  type InstallationOptions,
  sharedInstallation,
} from '../installation/installation.ts';
import { Administrator, kvOn, planFor } from '../setup.ts';
import { type TokenIssuer, tokenIssuer } from '../vault/service-accounts.ts';

export interface SetUpInstallation {
  readonly home: Installation;
  readonly cluster: TokenIssuer;
  /** Runs the script again. */
  readonly setsUp: () => Promise<string>;
  /** The controllers' configuration, for an address of its Vault. */
  readonly configFor: (addr: string) => ConfigChange;
}

/** One for all tests of a file, with a grant for each of `namespaces`. */
export async function setUpInstallation(
  namespaces: readonly string[],
  options?: InstallationOptions,
): Promise<SetUpInstallation> {
  const home = await sharedInstallation(options);
  const { vault } = home.servers;
  const cluster = tokenIssuer();
  const grants = [{ namespaces: [...namespaces], read: ['teams/shared/mail'], write: [] }];
  const plan = { ...planFor(vault, cluster), kv: 'teams', grants };
  await kvOn(vault, plan.kv);
  const setsUp = () => new Administrator(vault).setsUp(plan);
  await setsUp();
  const values = setupValues(plan, true);
  const { audience, ...login } = values.vault.auth.kubernetes;
  const { enabled: _, ...namespaceRoles } = values.namespaceRoles;
  const jwt = cluster.token({ namespace: plan.namespace, name: 'kubernetes-vault', audience });
  const auth = { kubernetes: { ...login, tokenFile: home.write('login-token', jwt) } };
  const configFor = (addr: string) => ({
    vault: { addr, token: undefined, auth },
    namespaceRoles,
    tokens: { keepAlive: true },
  });
  return { home, cluster, setsUp, configFor };
}
