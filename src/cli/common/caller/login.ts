/** Connects to Vault as the person who typed the command, with the variables and the token file of Vault's own CLI. */
import { join } from 'node:path';
import type { SecretReader } from '../../../pod/secrets/read/reader.ts';
import type { Clock } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { fields } from '../../../shared/base/json.ts';
import { Secret } from '../../../shared/base/secret.ts';
import type { Environment, ReadFile } from '../../../shared/base/user-text.ts';
import { routesOf } from '../../../shared/vault/client/http-agents.ts';
import { ask, createVaultClient } from '../../../shared/vault/client/vault-client.ts';
import { isVaultError, vaultFailure } from '../../../shared/vault/client/vault-error.ts';
import { readVaultAddress } from '../../../shared/wire/vault-address.ts';
import { InputError } from '../manifests/input-error.ts';

export interface VaultDeps {
  readonly variables: Environment;
  readonly readFile: ReadFile;
  readonly clock: Clock;
}

export interface Caller extends Disposable {
  readonly access: SecretReader['access'];
  readonly clock: Clock;
  /** The mounts in which the token has any right, such as `secret/`. */
  readonly visibleMounts: readonly string[];
}

type Prefix = 'VAULT' | 'BAO';

/** @throws InputError */
export async function logInAsCaller(deps: VaultDeps): Promise<Caller> {
  const prefixes = prefixesOf(deps.variables);
  const access = connect(deps, prefixes);
  const close = () => access.vault.close();
  try {
    const visibleMounts = await listVisibleMounts(access, prefixes[0]);
    return { access, clock: deps.clock, visibleMounts, [Symbol.dispose]: close };
  } catch (error) {
    close();
    throw error;
  }
}

/** Says which variables count, in order. With two servers, neither may get the token or the settings of the other. */
function prefixesOf({
  VAULT_ADDR,
  BAO_ADDR,
  BAO_TOKEN,
}: Environment): readonly [Prefix, ...Prefix[]] {
  const hasTwoServers = VAULT_ADDR && BAO_ADDR && VAULT_ADDR !== BAO_ADDR;
  if (BAO_ADDR && BAO_TOKEN) return hasTwoServers ? ['BAO'] : ['BAO', 'VAULT'];
  return hasTwoServers ? ['VAULT'] : ['VAULT', 'BAO'];
}

function connect(
  { variables, readFile, clock }: VaultDeps,
  prefixes: readonly Prefix[],
): Caller['access'] {
  const variable = (name: string) =>
    prefixes.map((prefix) => variables[`${prefix}_${name}`]).find(Boolean);
  try {
    const address = readVaultAddress(variable('ADDR') ?? '');
    if ('message' in address) throw new Error(`${prefixes[0]}_ADDR ${address.message}`);
    const home = variables['HOME'] ?? variables['USERPROFILE'] ?? '';
    const token = new Secret((variable('TOKEN') ?? readFile(join(home, '.vault-token'))).trim());
    if (token.reveal() === '') throw new Error('your token is empty');
    const [ca, chain, key] = ['CACERT', 'CLIENT_CERT', 'CLIENT_KEY']
      .map(variable)
      .map((file) => file && readFile(file));
    const options = {
      address: address.text,
      namespace: variable('NAMESPACE'),
      ca: ca ?? variable('CACERT_BYTES'),
      clientCertificate: chain && key ? { chain, key: new Secret(key) } : undefined,
      serverName: variable('TLS_SERVER_NAME'),
      routes: routesOf(variables),
    };
    // For a token with limited uses, the reader doesn't search for Vault namespaces below a mount that is denied.
    const login = {
      token,
      accessor: '',
      leaseDurationSeconds: 0,
      renewable: false,
      uses: Infinity,
    };
    const issuer = { address: address.text, ca: () => options.ca };
    return { vault: createVaultClient(options, clock), login, role: 'you', issuer };
  } catch (error) {
    throw new InputError(
      `${messageOf(error)}\nreading from Vault needs VAULT_ADDR, and VAULT_TOKEN or a \`vault login\``,
    );
  }
}

/** Unlike `lookup-self`, this request needs no policy. */
const LIST_ENGINES = {
  name: 'list the engines',
  method: 'GET',
  path: 'sys/internal/ui/mounts',
} as const;

export async function isLoggedOut({ vault, login: { token } }: Caller['access']): Promise<boolean> {
  const result = await ask(vault, { ...LIST_ENGINES, token }).catch(vaultFailure);
  return isVaultError(result) && result.kind === 'denied';
}

/** Without this, a bad token or address would look like paths that the caller may not read. */
async function listVisibleMounts(
  { vault, login: { token } }: Caller['access'],
  prefix: Prefix,
): Promise<string[]> {
  try {
    const { values } = await ask(vault, { ...LIST_ENGINES, token });
    return Object.keys(fields(fields(values['data'])['secret']));
  } catch (error) {
    if (!isVaultError(error)) throw error;
    if (error.kind === 'denied')
      throw new InputError(
        `Vault refuses your token: log in to Vault again, and unset or replace ${prefix}_TOKEN`,
      );
    const remedy =
      error.kind === 'unavailable' || error.kind === 'throttled'
        ? 'try again later'
        : `check ${prefix}_ADDR, ${prefix}_CACERT and the other variables in docs/reference/check.md`;
    throw new InputError(`${error.detail}\n${remedy}`);
  }
}
