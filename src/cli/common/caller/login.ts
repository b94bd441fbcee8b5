/** Connects to Vault as the person who typed the command, with the variables and the stored token of Vault's own CLI. */
import type { SecretReader } from '../../../pod/secrets/read/reader.ts';
import type { Clock } from '../../../shared/base/clock.ts';
import { messageOf } from '../../../shared/base/errors.ts';
import { type Fields, fields } from '../../../shared/base/json.ts';
import { rateLimitQueue, waitForStandby } from '../../../shared/base/patience.ts';
import { Secret } from '../../../shared/base/secret.ts';
import type { Environment, ReadFile } from '../../../shared/base/user-text.ts';
import { routesOf } from '../../../shared/vault/client/http-agents.ts';
import { isTemporary } from '../../../shared/vault/client/outage.ts';
import {
  ask,
  createVaultClient,
  type VaultClient,
} from '../../../shared/vault/client/vault-client.ts';
import {
  isVaultError,
  type VaultError,
  vaultFailure,
} from '../../../shared/vault/client/vault-error.ts';
import { readVaultAddress } from '../../../shared/wire/vault-address.ts';
import { InputError } from '../manifests/input-error.ts';
import { readCaPath } from './ca-path.ts';
import { fewerReadsIfTurnedAway } from './fewer-reads.ts';
import { HEADERS_EXAMPLE, readHeaders } from './headers.ts';
import { findServer, type Server } from './server.ts';
import { storedTokens, type TokenSource, tokenIn } from './token-sources.ts';

export interface VaultDeps {
  readonly variables: Environment;
  readonly readFile: ReadFile;
  readonly clock: Clock;
  readonly complain: (text: string) => void;
}

export interface Caller extends Disposable {
  readonly access: SecretReader['access'];
  readonly server: Server;
  readonly clock: Clock;
  /** Vault's descriptions of the mounts in which the token has any right, by paths such as `secret/`. */
  readonly visibleMounts: Fields;
}

type Connection = Omit<Caller['access'], 'login'>;

/** Sends further requests beside the one that tries a token. Its last call is with the token that Vault accepts. */
export type Alongside = (vault: VaultClient, token: Secret) => void;

interface LoginOptions {
  /** Wraps the client for the first request, which a standby rejects until it knows a new token. */
  readonly patient: (vault: VaultClient) => VaultClient;
  readonly alongside?: Alongside | undefined;
}

/**
 * For a command that reads secrets. Its requests wait for a rate limit and for a standby that lags. Only reads of KV
 * secrets are repeated for another reason, because the others may create leases.
 * @throws InputError
 */
export async function logInToRead(deps: VaultDeps, alongside?: Alongside): Promise<Caller> {
  const progress = (line: string) => deps.complain(`kubernetes-vault: ${line}\n`);
  const waitForLimit = rateLimitQueue('Vault', deps.clock, progress, 'each');
  const patient = (vault: VaultClient): VaultClient => ({
    send: (request, options) =>
      waitForLimit(() => waitForStandby(deps.clock, () => vault.send(request, options))),
    close: () => vault.close(),
  });
  const caller = await logIn(deps, { patient, alongside });
  const vault = patient(caller.access.vault);
  return { ...caller, access: { ...caller.access, vault, inKvTurn: fewerReadsIfTurnedAway() } };
}

/**
 * For a command that repeats its requests by itself.
 * @throws InputError
 */
export function logInAsCaller(deps: VaultDeps): Promise<Caller> {
  const patient = (vault: VaultClient): VaultClient => ({
    send: (request, options) => waitForStandby(deps.clock, () => vault.send(request, options)),
    close: () => vault.close(),
  });
  return logIn(deps, { patient });
}

async function logIn(deps: VaultDeps, options: LoginOptions): Promise<Caller> {
  const server = findServer(deps.variables);
  const connection = connect(deps, server);
  const close = () => connection.vault.close();
  try {
    const vault = options.patient(connection.vault);
    const { token, visibleMounts } = await findToken(vault, deps, server, options);
    // For a token with limited uses, the reader doesn't search for Vault namespaces below a mount that is denied.
    const login = {
      token,
      accessor: '',
      leaseDurationSeconds: 0,
      renewable: false,
      uses: Infinity,
    };
    const access = { ...connection, login };
    return { access, server, clock: deps.clock, visibleMounts, [Symbol.dispose]: close };
  } catch (error) {
    close();
    throw error;
  }
}

/** Returns the first token that Vault accepts. A token in an environment variable is the only one that is tried. */
async function findToken(
  vault: VaultClient,
  { variables, readFile, complain }: VaultDeps,
  server: Server,
  { alongside }: LoginOptions,
): Promise<{ token: Secret; visibleMounts: Fields }> {
  const [variable, given] = [server.nameOf('TOKEN'), server.get('TOKEN')];
  const sources: TokenSource[] = given
    ? [{ name: variable, read: async () => tokenIn(given) }]
    : storedTokens(variables, readFile);
  const problems: string[] = [];
  for (const source of sources) {
    const token = await source.read();
    if (typeof token === 'string') {
      problems.push(`${source.name} ${token}`);
      continue;
    }
    const listing = listVisibleMounts(vault, token, server);
    alongside?.(vault, token);
    const visibleMounts = await listing;
    if (visibleMounts) {
      for (const problem of problems)
        complain(`kubernetes-vault: using ${source.name}, because ${problem}\n`);
      return { token, visibleMounts };
    }
    problems.push(`Vault rejects the token from ${source.name}`);
  }
  const remedy = given
    ? `log in to Vault again, and unset or replace ${variable}`
    : `log in with \`vault login\` or \`bao login\`, or set ${variable}`;
  throw new InputError([...problems, remedy].join('\n'));
}

function connect({ variables, readFile, clock }: VaultDeps, server: Server): Connection {
  const headers = readHeaders(server);
  try {
    const address = readVaultAddress(server.get('ADDR') ?? '');
    if ('message' in address) throw new Error(`${server.nameOf('ADDR')} ${address.message}`);
    const [ca, chain, key] = (['CACERT', 'CLIENT_CERT', 'CLIENT_KEY'] as const)
      .map(server.get)
      .map((file) => file && readFile(file));
    const options = {
      address: address.text,
      namespace: server.get('NAMESPACE'),
      ca: ca ?? server.get('CACERT_BYTES') ?? readCaPath(server, readFile),
      clientCertificate: chain && key ? { chain, key: new Secret(key) } : undefined,
      serverName: server.get('TLS_SERVER_NAME'),
      routes: routesOf(variables),
      headers,
    };
    const issuer = { address: address.text, ca: () => options.ca };
    return { vault: createVaultClient(options, clock), role: 'you', issuer };
  } catch (error) {
    throw new InputError(
      `${messageOf(error)}\nreading from Vault needs ${server.nameOf('ADDR')}, and ${server.nameOf('TOKEN')} or a \`vault login\``,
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

/**
 * Returns undefined if Vault rejects the token. Without this request, a bad token or address would look like paths that
 * the caller may not read.
 */
async function listVisibleMounts(
  vault: VaultClient,
  token: Secret,
  server: Server,
): Promise<Fields | undefined> {
  try {
    const { values } = await ask(vault, { ...LIST_ENGINES, token });
    return fields(fields(values['data'])['secret']);
  } catch (error) {
    if (!isVaultError(error)) throw error;
    if (error.kind === 'denied') return undefined;
    throw new InputError(`${error.detail}\n${remedyFor(error, server)}`);
  }
}

function remedyFor(error: VaultError, { nameOf, get }: Server): string {
  const { kind, reason, status } = error;
  if (reason === 'sealed') return 'have a Vault administrator unseal it';
  if (reason === 'namespace-missing') return `correct ${nameOf('NAMESPACE')}`;
  if (reason === 'bad-certificate' && get('SKIP_VERIFY')) {
    return `this command ignores ${nameOf('SKIP_VERIFY')}, because it sends your token to the server. Set ${nameOf('CACERT')} to a file with the certificate of Vault's CA. If Vault's certificate is for another host name, as with a port forward, set ${nameOf('TLS_SERVER_NAME')} to that name`;
  }
  if (kind === 'malformed' && (status === 401 || status === 403)) {
    return get('HEADERS')
      ? `a gateway in front of Vault seems to reject the request: check the credentials in ${nameOf('HEADERS')}`
      : `a gateway in front of Vault seems to reject the request. If it requires a header, set ${nameOf('HEADERS')} to ${HEADERS_EXAMPLE}`;
  }
  // On a workstation, a Vault that can't be reached is most likely a wrong address or CA.
  return isTemporary(error) && kind !== 'unreachable'
    ? 'try again later'
    : `check ${nameOf('ADDR')}, ${nameOf('CACERT')} and the other variables in docs/how-to/check-in-ci.md#your-vault-token`;
}
