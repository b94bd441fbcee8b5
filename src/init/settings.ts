import { isIP } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { LOG_LEVELS, type LogLevel } from '../base/logger.ts';
import type { ClientCertificateFiles } from '../base/pem.ts';
import type { Environment, ReadFile } from '../base/user-text.ts';
import { parseBoolean } from '../base/user-text.ts';
import { DEFAULT_INIT_PORT } from '../wire/push.ts';
import type { Files } from './files.ts';
import { type LoginSettings, readLogin } from './login-settings.ts';
import { readClientCertificate } from './pins.ts';
import {
  EnvironmentReader,
  isAllowedMode,
  type Problem,
  parser,
  parseTimeout,
} from './variables.ts';

/** Which credential the app gets. */
export type Mode = 'token' | 'secret-id' | 'wrapped-secret-id';

export interface Settings extends LoginSettings {
  readonly mode: Mode;
  readonly credentialsPath: string;
  readonly credentialsMode: number;
  /** A second file, for the bare token. */
  readonly tokenFile: string | undefined;
  /** Whether to write the credential's own file: anyone who can read it has the whole policy of the role. */
  readonly writeToken: boolean;
  /** Whether `ca.crt` is ours. A pod that asks by annotations gets only the files that it names. */
  readonly writeCa: boolean;
  /** Whether to keep running as a native sidecar and renew the token. */
  readonly keepRenewing: boolean;
  /** Whether the sidecar revokes its token, and with it the leases, when it is stopped. */
  readonly revokeOnExit: boolean;
  /** Whether to name the versions of the secrets in the termination message, for rollouts. */
  readonly reportVersions: boolean;
  /** How often the sidecar reads secrets again, and checks that its token and leases are not revoked. */
  readonly refreshMs: number;
  /** A folder that the app does not mount, from which a sidecar goes on with the token and leases of an earlier run. */
  readonly statePath: string | undefined;
  readonly timeoutMs: number;
  readonly logLevel: LogLevel;
  /** All addresses where undefined. */
  readonly listenAddress: string | undefined;
  readonly listenPort: number;
  /** For a Vault that requires a client certificate. */
  readonly clientCertificate: ClientCertificateFiles | undefined;
}

interface ReadSettings {
  /** Usable only if there are no problems. */
  readonly settings: Settings;
  readonly problems: readonly Problem[];
  readonly warnings: readonly string[];
}

const DEFAULT_CREDENTIALS_PATH = '/var/run/secrets/boostport.com';
const DEFAULT_CREDENTIALS_MODE = 0o444;
const DEFAULT_TIMEOUT_MS = 5 * 60_000;
const DEFAULT_REFRESH_MS = 5 * 60_000;
const NO_TOKEN = 'no token is retrieved (RETRIEVE_TOKEN is false)';
const UNPINNED =
  'VAULT_ADDR is not set: anyone who can reach this port can choose the Vault that gets the role_id and gives the app its secrets';

/** Stricter than the original's switches: a typo would otherwise show only when the token has expired. */
const boolean = parser(parseBoolean, 'is neither true nor false: use one of the two');

/** Reads the settings from the environment, and reports all problems at once. */
export function readSettings(
  environment: Environment,
  readFile: ReadFile,
  folders: Folders,
): ReadSettings {
  const reader = new EnvironmentReader(environment);
  const login = readLogin(reader, readFile);
  const mode = readMode(reader);
  if (login.account !== undefined && mode !== 'token') {
    reader.complain('RETRIEVE_TOKEN', 'is false, but an app can log in only with VAULT_ROLE_ID');
  }
  const credentialsPath = reader.text('CREDENTIALS_PATH') ?? DEFAULT_CREDENTIALS_PATH;
  const tokenFile = readTokenFile(reader, mode, credentialsPath, folders);
  const hasSecrets = asksForSecrets(environment);
  const settings: Settings = {
    ...login,
    mode,
    credentialsPath,
    credentialsMode: readFileMode(reader),
    tokenFile,
    writeToken: readWriteToken(reader, hasSecrets || tokenFile !== undefined) ?? !hasSecrets,
    writeCa: reader.text('ANNOTATIONS_PATH') === undefined,
    keepRenewing: readKeepRenewing(reader, mode),
    revokeOnExit: reader.parsed('REVOKE_ON_EXIT', boolean) ?? true,
    reportVersions: reader.parsed('REPORT_VERSIONS', boolean) ?? false,
    refreshMs: readRefresh(environment),
    statePath: reader.text('STATE_PATH'),
    timeoutMs: reader.parsed('TIMEOUT', parseTimeout) ?? DEFAULT_TIMEOUT_MS,
    logLevel: reader.parsed('LOG_LEVEL', logLevel) ?? 'debug',
    listenAddress: reader.parsed('LISTEN_ADDRESS', ipAddress),
    listenPort: reader.parsed('LISTEN_PORT', port) ?? DEFAULT_INIT_PORT,
    clientCertificate: readClientCertificate(reader, readFile),
  };
  checkStatePath(reader, settings, folders);
  reader.warnOfUnknown(['VAULT_SECRETS', 'TEMPLATES_PATH', 'VAULT_PROXY_ADDR']);
  const { problems, warnings } = reader;
  if (problems.length === 0) warnings.push(...warningsOf(settings));
  return { settings, problems, warnings };
}

/** Whether the pod wants secrets as files, which `src/secrets` reads. */
export function asksForSecrets(environment: Environment): boolean {
  const variables = ['VAULT_SECRETS', 'TEMPLATES_PATH', 'ANNOTATIONS_PATH'];
  return variables.some((variable) => environment[variable]?.trim());
}

/** Whether a sidecar keeps the token and the files fresh: this container, or one that follows it, as in a Job. */
export function hasSidecar(settings: Pick<Settings, 'keepRenewing' | 'statePath'>): boolean {
  return settings.keepRenewing || settings.statePath !== undefined;
}

function readMode(reader: EnvironmentReader): Mode {
  const retrieveToken = isNotFalse(reader, 'RETRIEVE_TOKEN');
  const unwrapSecret = isNotFalse(reader, 'UNWRAP_SECRET');
  if (unwrapSecret) return retrieveToken ? 'token' : 'secret-id';
  if (retrieveToken) {
    reader.complain('UNWRAP_SECRET', 'is false, so RETRIEVE_TOKEN must be false too');
  }
  return 'wrapped-secret-id';
}

/** As in the original: any other text counts as true, also `no` and `0`. */
function isNotFalse(reader: EnvironmentReader, variable: string): boolean {
  const text = reader.text(variable)?.toLowerCase() ?? 'true';
  if (text !== 'true' && text !== 'false') {
    const write = parseBoolean(text) === false ? 'write false to switch it off' : 'write true';
    reader.warn(variable, `is neither true nor false, and counts as true: ${write}`);
  }
  return text !== 'false';
}

/** What the disk says about the folders that the variables name. */
type Folders = Pick<Files, 'isDirectory' | 'isSameDirectory'>;

function readTokenFile(
  reader: EnvironmentReader,
  mode: Mode,
  credentialsPath: string,
  { isDirectory, isSameDirectory }: Folders,
): string | undefined {
  const path = reader.text('TOKEN_FILE');
  if (path === undefined) return undefined;
  const isFolder = path.endsWith('/') || isDirectory(path);
  const example = join(isFolder ? path : dirname(path), 'token');
  const name = isSameDirectory(dirname(path), credentialsPath) ? basename(path) : undefined;
  if (mode !== 'token') {
    reader.complain('TOKEN_FILE', `is set, but ${NO_TOKEN}`);
  } else if (isFolder) {
    reader.complain('TOKEN_FILE', `names a directory: set it to a file's path, such as ${example}`);
  } else if (name === 'ca.crt') {
    reader.complain('TOKEN_FILE', `names the file of the CA certificates: write ${example}`);
  } else if (name === 'vault-token') {
    reader.warn(
      'TOKEN_FILE',
      `names vault-token, which holds JSON: no file with the bare token is written; write ${example}`,
    );
    // Such pods have always got the JSON, so they must still start.
    return undefined;
  }
  return path;
}

function readFileMode(reader: EnvironmentReader): number {
  if (reader.text('CREDENTIALS_MODE') === '420') {
    // The only decimal form of a usual mode that is also valid as octal.
    const write = 'write 0644 if you mean the mode that Kubernetes shows as 420';
    reader.warn(
      'CREDENTIALS_MODE',
      `is read as octal, so other users cannot read the files: ${write}`,
    );
  }
  return reader.parsed('CREDENTIALS_MODE', fileMode) ?? DEFAULT_CREDENTIALS_MODE;
}

function readWriteToken(reader: EnvironmentReader, writesOthers: boolean): boolean | undefined {
  const write = reader.parsed('WRITE_TOKEN', boolean);
  if (write === false && !writesOthers) {
    reader.complain('WRITE_TOKEN', 'is false, so nothing is left to write');
  }
  return write;
}

function readKeepRenewing(reader: EnvironmentReader, mode: Mode): boolean {
  const keep = reader.parsed('KEEP_RENEWING', boolean) ?? false;
  if (keep && mode !== 'token') {
    reader.complain('KEEP_RENEWING', `is true, but ${NO_TOKEN}`);
  }
  return keep;
}

/** A wrong value counts as none here. `src/secrets` refuses it, for the pods that ask for secrets. */
function readRefresh(environment: Environment): number {
  const ms = new EnvironmentReader(environment).parsed('SECRETS_REFRESH', parseTimeout);
  return Math.max(1_000, ms ?? DEFAULT_REFRESH_MS);
}

function checkStatePath(reader: EnvironmentReader, settings: Settings, folders: Folders): void {
  const { statePath, mode, pins, credentialsPath } = settings;
  if (statePath === undefined) return;
  const complain = (problem: string) => reader.complain('STATE_PATH', problem);
  if (mode !== 'token') complain(`is set, but ${NO_TOKEN}`);
  if (pins === undefined)
    complain('needs VAULT_ADDR, since a restarted sidecar gets no push that names Vault');
  const isShared = `${join(statePath)}/`.startsWith(join(credentialsPath, '/'));
  if (isShared || folders.isSameDirectory(statePath, credentialsPath)) {
    complain(
      'is in CREDENTIALS_PATH, where the app could read the token: mount a volume of its own',
    );
  }
}

function warningsOf({ pins }: Settings): string[] {
  if (pins === undefined) return [UNPINNED];
  if (!/^http:/i.test(pins.address)) return [];
  return ['VAULT_ADDR is http: anyone between this pod and Vault can read the credential'];
}

/** Octal, as chmod takes it. Kubernetes shows modes as decimal numbers: 0440 as 288. */
function fileMode(text: string): number {
  const octal = /^(?:0o?)?([0-7]{3})$/.exec(text)?.[1] ?? '';
  const decimal = /^[1-9]\d\d$/.test(text) ? Number(text) : Number.NaN;
  const mode = [Number.parseInt(octal, 8), decimal].find(isAllowedMode);
  if (mode !== undefined) return mode;
  throw new Error('is not an octal mode within 0664 that its owner may read, such as 0440');
}

function logLevel(text: string): LogLevel {
  const level = LOG_LEVELS.find((known) => known === text.toLowerCase());
  if (level !== undefined) return level;
  throw new Error(`is not one of ${LOG_LEVELS.join(', ')}`);
}

function ipAddress(text: string): string {
  const address = text.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) !== 0 && !address.includes('%')) return address;
  throw new Error('is not an IP address');
}

function port(text: string): number {
  const number = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (number >= 1 && number <= 65_535) return number;
  throw new Error('is not a port from 1 to 65535');
}
