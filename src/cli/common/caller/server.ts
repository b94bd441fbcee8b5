/** Reads the environment variables of Vault's and OpenBao's CLIs. If they name two servers, only one server's variables count. */
import type { Environment } from '../../../shared/base/user-text.ts';
import { readVaultAddress } from '../../../shared/wire/vault-address.ts';

type Prefix = 'VAULT' | 'BAO';

/** The settings that belong to the address with the same prefix. Each is a variable's name without that prefix. */
export const CLIENT_SETTINGS = [
  'TOKEN',
  'TOKEN_PATH',
  'CACERT',
  'CACERT_BYTES',
  'CAPATH',
  'CLIENT_CERT',
  'CLIENT_KEY',
  'TLS_SERVER_NAME',
  'SKIP_VERIFY',
] as const;

/** Unlike the client's settings, these two are written into the script of `setup`. */
const LOCATION = ['ADDR', 'NAMESPACE'] as const;

type Setting = (typeof LOCATION | typeof CLIENT_SETTINGS)[number];

export interface Server {
  /** The prefixes of the variables that count, in the order of precedence. */
  readonly prefixes: readonly Prefix[];
  /** The CLI that reads the chosen address, for commands in advice. */
  readonly program: 'vault' | 'bao';
  /** The environment without the other server's variables, for a program that should reach the same server. */
  readonly variables: Environment;
  /** Undefined unless the environment names two servers. It has no value of a variable, because any may hold a secret. */
  readonly warning: string | undefined;
  /** The variable that has this setting, or else the one that the user should set. */
  nameOf(setting: Setting): string;
  get(setting: Setting): string | undefined;
}

/**
 * Chooses VAULT_ADDR if it is set, except that a command that needs a token follows BAO_TOKEN to BAO_ADDR.
 * `setup` needs no token, and its output must not depend on which server the user has logged in to.
 */
export function findServer(all: Environment, { needsToken }: { needsToken: boolean }): Server {
  const { VAULT_ADDR, BAO_ADDR, BAO_TOKEN } = all;
  const isBao = BAO_ADDR && (!VAULT_ADDR || (needsToken && BAO_TOKEN));
  const [own, other]: [Prefix, Prefix] = isBao ? ['BAO', 'VAULT'] : ['VAULT', 'BAO'];
  const hasTwo = VAULT_ADDR && BAO_ADDR && normalized(VAULT_ADDR) !== normalized(BAO_ADDR);
  const prefixes = hasTwo ? [own] : [own, other];
  const ignored = hasTwo ? namesIn(all, other) : [];
  const nameOf = (setting: Setting): string =>
    prefixes.map((prefix) => `${prefix}_${setting}`).find((name) => all[name]) ??
    `${own}_${setting}`;
  return {
    prefixes,
    program: isBao ? 'bao' : 'vault',
    variables: Object.fromEntries(Object.entries(all).filter(([name]) => !ignored.includes(name))),
    // With only its address unset, a server's token and namespace would apply to the other server.
    warning: hasTwo
      ? `VAULT_ADDR and BAO_ADDR differ. This command uses ${own}_ADDR${isBao ? ', because BAO_TOKEN is set' : ''}, and ignores ${ignored.join(', ')}. To use the other server, unset ${namesIn(all, own).join(', ')}`
      : undefined,
    nameOf,
    get: (setting) => all[nameOf(setting)] || undefined,
  };
}

function namesIn(variables: Environment, prefix: Prefix): string[] {
  return [...LOCATION, ...CLIENT_SETTINGS]
    .map((setting) => `${prefix}_${setting}`)
    .filter((name) => variables[name]);
}

/** A final slash, the default port or a capital letter in the host doesn't make it another server. */
function normalized(written: string): string {
  const address = readVaultAddress(written);
  return 'message' in address ? written : new URL(address.text).href;
}

export function sameAddress(one: string, other: string): boolean {
  return normalized(one) === normalized(other);
}
