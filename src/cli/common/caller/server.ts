/** Reads the environment variables of Vault's and OpenBao's CLIs. Both prefixes count, so they must name the same server. */
import type { Environment } from '../../../shared/base/user-text.ts';
import { readVaultAddress } from '../../../shared/wire/vault-address.ts';
import { InputError } from '../manifests/input-error.ts';

type Prefix = 'VAULT' | 'BAO';

/** Each is a variable's name without its prefix. */
const SETTINGS = [
  'ADDR',
  'NAMESPACE',
  'TOKEN',
  'TOKEN_PATH',
  'HEADERS',
  'CACERT',
  'CACERT_BYTES',
  'CAPATH',
  'CLIENT_CERT',
  'CLIENT_KEY',
  'TLS_SERVER_NAME',
  'SKIP_VERIFY',
] as const;

type Setting = (typeof SETTINGS)[number];

export interface Server {
  /** The CLI that reads the address, for commands in advice. */
  readonly program: 'vault' | 'bao';
  /** The variable that has this setting, or else the one that the user should set. */
  nameOf(setting: Setting): string;
  get(setting: Setting): string | undefined;
}

/** Every command exits with 2 after this error. Its message has no value of a variable, because any may hold a secret. */
export class TwoServersError extends InputError {}

/** @throws TwoServersError, which is an InputError */
export function findServer(variables: Environment): Server {
  const { VAULT_ADDR, BAO_ADDR } = variables;
  // Both CLIs read VAULT_ADDR, but only OpenBao's reads BAO_ADDR.
  if (VAULT_ADDR) requireOneServer(variables);
  const isBao = BAO_ADDR && !VAULT_ADDR;
  const [own, other]: [Prefix, Prefix] = isBao ? ['BAO', 'VAULT'] : ['VAULT', 'BAO'];
  const nameOf = (setting: Setting): string =>
    [`${own}_${setting}`, `${other}_${setting}`].find((name) => variables[name]) ??
    `${own}_${setting}`;
  return {
    program: isBao ? 'bao' : 'vault',
    nameOf,
    get: (setting) => variables[nameOf(setting)] || undefined,
  };
}

function differs(setting: Setting, variables: Environment): boolean {
  const [ofVault, ofBao] = [variables[`VAULT_${setting}`], variables[`BAO_${setting}`]];
  if (!(ofVault && ofBao)) return false;
  return setting === 'ADDR' ? !sameAddress(ofVault, ofBao) : ofVault !== ofBao;
}

function requireOneServer(variables: Environment): void {
  const conflicts = SETTINGS.filter((setting) => differs(setting, variables));
  const [first] = conflicts;
  if (first === undefined) return;
  // With only its address unset, a server's token and namespace would apply to the other server.
  const namesOf = (prefix: Prefix): string =>
    (first === 'ADDR' ? SETTINGS : conflicts)
      .map((setting) => `${prefix}_${setting}`)
      .filter((name) => variables[name])
      .join(' ');
  throw new TwoServersError(
    [
      `VAULT_${first} and BAO_${first} differ, so it is unclear which one you mean`,
      `to use VAULT_${first}, run: unset ${namesOf('BAO')}`,
      `to use BAO_${first}, run: unset ${namesOf('VAULT')}`,
    ].join('\n'),
  );
}

/** A final slash, the default port or a capital letter in the host doesn't make it another server. */
function normalized(written: string): string {
  const address = readVaultAddress(written);
  return 'message' in address ? written : new URL(address.text).href;
}

export function sameAddress(one: string, other: string): boolean {
  return normalized(one) === normalized(other);
}
