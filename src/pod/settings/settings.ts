import { isIP } from 'node:net';
import { basename, dirname, join } from 'node:path';
import type { HostPort } from '../../shared/base/ip.ts';
import { LOG_LEVELS, type LogLevel } from '../../shared/base/logger.ts';
import type { ClientCertificateFiles } from '../../shared/base/pem.ts';
import { type Environment, parseBoolean, type ReadFile } from '../../shared/base/user-text.ts';
import { DEFAULT_CREDENTIALS_PATH } from '../../shared/wire/credentials-path.ts';
import { DEFAULT_INIT_PORT } from '../../shared/wire/push.ts';
import type { Files } from '../base/files.ts';
import { readClientCertificate } from './fixed-vault.ts';
import { type LoginSettings, readLogin } from './login-settings.ts';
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
  /** Whether each volume gets a copy of its files in a folder that the apps mount by `subPath`. */
  readonly subPathCopy: boolean;
  /** The path of an additional file that holds only the token, without JSON around it. */
  readonly tokenFile: string | undefined;
  /** Whether to write the credential's JSON file. Anyone who can read that file has all permissions of the role. */
  readonly writeToken: boolean;
  /** Whether to write `ca.crt`. A pod that requests secrets by annotations gets only the files that it names. */
  readonly writeCa: boolean;
  /** Whether to keep running as a native sidecar and renew the token. */
  readonly keepRenewing: boolean;
  /** Whether a sidecar that is stopped revokes its token and leases, and an init container a token that nothing uses. */
  readonly revokeOnExit: boolean;
  /** The period of the sidecar's own liveness probe, if it has one. */
  readonly livenessPeriodMs: number | undefined;
  /** The terminationGracePeriodSeconds of the sidecar's startup probe, if that has one of its own. */
  readonly startupGraceMs: number | undefined;
  /** Whether to name the versions of the secrets in the termination message, for rollouts. */
  readonly reportVersions: boolean;
  /** Where to look up the versions of secrets that the pod's revision keeps. If undefined, the latest are read. */
  readonly revision: RevisionSettings | undefined;
  /** How often the sidecar reads secrets again, and checks that its token and leases are not revoked. */
  readonly refreshMs: number;
  /** In the long run, the annotation `vault-refresh-at` causes at most one refresh in this time. */
  readonly minRefreshMs: number;
  /** A directory that the app does not mount. A sidecar saves its token and leases there, to resume after a restart. */
  readonly statePath: string | undefined;
  /** Whether a secret or field that doesn't exist is waited for until the timeout, instead of ending the container. */
  readonly waitForSecrets: boolean;
  readonly timeoutMs: number;
  readonly logLevel: LogLevel;
  /** If this is undefined, the server listens on all addresses. */
  readonly listenAddress: string | undefined;
  readonly listenPort: number;
  /** The names or addresses to which this container opens reverse connections. */
  readonly controllers: readonly HostPort[];
  /** The client certificate to present, if Vault requires one. */
  readonly clientCertificate: ClientCertificateFiles | undefined;
}

interface RevisionSettings {
  /** The directory at which the ConfigMap `kubernetes-vault-versions` is mounted. */
  readonly versionsPath: string;
  /** The hash of the pod's template, from the label that its workload has set. */
  readonly hash: string;
}

interface SettingsResult {
  /** The settings are only valid if `problems` is empty. */
  readonly settings: Settings;
  readonly problems: readonly Problem[];
  readonly warnings: readonly string[];
}

const DEFAULT_CREDENTIALS_MODE = 0o444;
const DEFAULT_TIMEOUT_MS = 5 * 60_000;
/** After a run of more than ten minutes, the kubelet restarts a container without any back-off. */
const WAITING_TIMEOUT_MS = 30 * 60_000;
const DEFAULT_REFRESH_MS = 5 * 60_000;
/** The admission policy sets SECRETS_MIN_REFRESH only if `injection.minRefresh` differs from this. */
const DEFAULT_MIN_REFRESH_MS = 30_000;
const NO_TOKEN = 'no token is retrieved (RETRIEVE_TOKEN is false)';
const NO_VAULT_ADDR_WARNING =
  'VAULT_ADDR is not set: anyone who can reach this port can choose the Vault that gets the role_id and gives the app its secrets';

/**
 * Accepts only recognized boolean values, unlike `isNotFalse`. Otherwise a typo in KEEP_RENEWING, for example, would go
 * unnoticed until the token expired.
 */
const strictBoolean = parser(parseBoolean, 'is neither true nor false: use one of the two');

/** Reads the settings from the environment, and reports all problems at once. */
export function readSettings(
  environment: Environment,
  readFile: ReadFile,
  directories: DirectoryChecks,
): SettingsResult {
  const reader = new EnvironmentReader(environment);
  const login = readLogin(reader, readFile);
  const mode = readMode(reader);
  if (login.serviceAccountLogin !== undefined && mode !== 'token') {
    reader.addProblem('RETRIEVE_TOKEN', 'is false, but an app can log in only with VAULT_ROLE_ID');
  }
  const credentialsPath = reader.text('CREDENTIALS_PATH') ?? DEFAULT_CREDENTIALS_PATH;
  const tokenFile = readTokenFile(reader, mode, credentialsPath, directories);
  const hasSecrets = asksForSecrets(environment);
  const reportVersions = reader.parsed('REPORT_VERSIONS', strictBoolean) ?? false;
  const waitForSecrets = reader.parsed('WAIT_FOR_SECRETS', strictBoolean) ?? false;
  const general: Omit<Settings, 'revision'> = {
    ...login,
    mode,
    credentialsPath,
    credentialsMode: readFileMode(reader),
    subPathCopy: reader.parsed('SUBPATH_COPY', strictBoolean) ?? false,
    tokenFile,
    writeToken: readWriteToken(reader, hasSecrets || tokenFile !== undefined) ?? !hasSecrets,
    writeCa: reader.text('ANNOTATIONS_PATH') === undefined,
    keepRenewing: readKeepRenewing(reader, mode),
    revokeOnExit: reader.parsed('REVOKE_ON_EXIT', strictBoolean) ?? true,
    livenessPeriodMs: reader.parsed('LIVENESS_PERIOD', parseTimeout),
    startupGraceMs: reader.parsed('STARTUP_GRACE_PERIOD', parseTimeout),
    reportVersions,
    waitForSecrets,
    refreshMs: readRefreshMs(environment),
    minRefreshMs: reader.parsed('SECRETS_MIN_REFRESH', parseTimeout) ?? DEFAULT_MIN_REFRESH_MS,
    statePath: reader.text('STATE_PATH'),
    timeoutMs:
      reader.parsed('TIMEOUT', parseTimeout) ??
      (waitForSecrets ? WAITING_TIMEOUT_MS : DEFAULT_TIMEOUT_MS),
    logLevel: reader.parsed('LOG_LEVEL', parseLogLevel) ?? 'debug',
    listenAddress: reader.parsed('LISTEN_ADDRESS', parseIpAddress),
    listenPort: reader.parsed('LISTEN_PORT', parsePort) ?? DEFAULT_INIT_PORT,
    controllers: readControllers(reader, login),
    clientCertificate: readClientCertificate(reader, readFile),
  };
  const settings: Settings = { ...general, revision: readRevision(reader, general) };
  checkStatePath(reader, settings, directories);
  reader.warnAboutUnknown([
    'VAULT_SECRETS',
    'TEMPLATES_PATH',
    'VAULT_PROXY_ADDR',
    'VAULT_KV_FOLDER',
  ]);
  const { problems, warnings } = reader;
  if (problems.length === 0) warnings.push(...securityWarnings(settings));
  return { settings, problems, warnings };
}

/** Returns whether the pod asks for secrets, and not just for a credential. */
export function asksForSecrets(environment: Environment): boolean {
  const variables = ['VAULT_SECRETS', 'TEMPLATES_PATH', 'ANNOTATIONS_PATH'];
  return variables.some((variable) => environment[variable]?.trim());
}

/**
 * Returns whether a sidecar keeps the token and the files fresh. That can be this container or, as in a Job, a later
 * one.
 */
export function hasSidecar(settings: Pick<Settings, 'keepRenewing' | 'statePath'>): boolean {
  return settings.keepRenewing || settings.statePath !== undefined;
}

export function appHasToken({ writeToken, tokenFile }: Settings): boolean {
  return writeToken || tokenFile !== undefined;
}

function readMode(reader: EnvironmentReader): Mode {
  const retrieveToken = isNotFalse(reader, 'RETRIEVE_TOKEN');
  const unwrapSecret = isNotFalse(reader, 'UNWRAP_SECRET');
  if (unwrapSecret) return retrieveToken ? 'token' : 'secret-id';
  if (retrieveToken) {
    reader.addProblem('UNWRAP_SECRET', 'is false, so RETRIEVE_TOKEN must be false too');
  }
  return 'wrapped-secret-id';
}

/** Treats any value but `false` as true, even `no` and `0`, as the original Go version of kubernetes-vault does. */
function isNotFalse(reader: EnvironmentReader, variable: string): boolean {
  const text = reader.text(variable)?.toLowerCase() ?? 'true';
  if (text !== 'true' && text !== 'false') {
    const advice = parseBoolean(text) === false ? 'write false to switch it off' : 'write true';
    reader.warn(variable, `is neither true nor false, and counts as true: ${advice}`);
  }
  return text !== 'false';
}

/** The file system checks that are needed to validate the paths in the variables. */
type DirectoryChecks = Pick<Files, 'isDirectory' | 'isSameDirectory'>;

function readTokenFile(
  reader: EnvironmentReader,
  mode: Mode,
  credentialsPath: string,
  { isDirectory, isSameDirectory }: DirectoryChecks,
): string | undefined {
  const path = reader.text('TOKEN_FILE');
  if (path === undefined) return undefined;
  const isFolder = path.endsWith('/') || isDirectory(path);
  const example = join(isFolder ? path : dirname(path), 'token');
  const name = isSameDirectory(dirname(path), credentialsPath) ? basename(path) : undefined;
  if (mode !== 'token') {
    reader.addProblem('TOKEN_FILE', `is set, but ${NO_TOKEN}`);
  } else if (isFolder) {
    reader.addProblem(
      'TOKEN_FILE',
      `names a directory: set it to a file's path, such as ${example}`,
    );
  } else if (name === 'ca.crt') {
    reader.addProblem('TOKEN_FILE', `names the file of the CA certificates: write ${example}`);
  } else if (name === 'vault-token') {
    reader.warn(
      'TOKEN_FILE',
      `names vault-token, which holds JSON: no file with the bare token is written; write ${example}`,
    );
    // An error would stop pods that start today, and the bare token would overwrite the contract's file.
    return undefined;
  }
  return path;
}

function readFileMode(reader: EnvironmentReader): number {
  if (reader.text('CREDENTIALS_MODE') === '420') {
    // Kubernetes shows 0644 as 420. That is the only common mode whose decimal form is also an allowed octal mode.
    const advice = 'write 0644 if you mean the mode that Kubernetes shows as 420';
    reader.warn(
      'CREDENTIALS_MODE',
      `is read as octal, so other users cannot read the files: ${advice}`,
    );
  }
  return reader.parsed('CREDENTIALS_MODE', parseFileMode) ?? DEFAULT_CREDENTIALS_MODE;
}

function readWriteToken(reader: EnvironmentReader, writesOtherFiles: boolean): boolean | undefined {
  const writeToken = reader.parsed('WRITE_TOKEN', strictBoolean);
  if (writeToken === false && !writesOtherFiles) {
    reader.addProblem('WRITE_TOKEN', 'is false, so nothing is left to write');
  }
  return writeToken;
}

function readKeepRenewing(reader: EnvironmentReader, mode: Mode): boolean {
  const keepRenewing = reader.parsed('KEEP_RENEWING', strictBoolean) ?? false;
  if (keepRenewing && mode !== 'token') {
    reader.addProblem('KEEP_RENEWING', `is true, but ${NO_TOKEN}`);
  }
  return keepRenewing;
}

function readControllers(
  reader: EnvironmentReader,
  { serviceAccountLogin }: LoginSettings,
): HostPort[] {
  const controllers = reader.parsed('CONTROLLERS_ADDRESS', parseControllers) ?? [];
  if (controllers.length === 0 || serviceAccountLogin?.gets === 'role-id') return controllers;
  reader.warn(
    'CONTROLLERS_ADDRESS',
    'has no effect without a namespace role (VAULT_ROLE_ID_LOGIN)',
  );
  return [];
}

/** A mistake here is only a warning, because the pod can still start with the latest versions. */
function readRevision(
  reader: EnvironmentReader,
  settings: Omit<Settings, 'revision'>,
): RevisionSettings | undefined {
  const versionsPath = reader.text('VERSIONS_PATH');
  if (versionsPath === undefined) return undefined;
  const hash = reader.text('POD_TEMPLATE_HASH') ?? reader.text('CONTROLLER_REVISION_HASH');
  const ignore = (reason: string): undefined => {
    reader.warn('VERSIONS_PATH', `has no effect ${reason}`);
  };
  if (hasSidecar(settings)) return ignore('with a sidecar, which follows the latest versions');
  if (!settings.reportVersions) return ignore('without REPORT_VERSIONS: set that to true');
  if (hash !== undefined) return { versionsPath, hash };
  return ignore(
    'while POD_TEMPLATE_HASH and CONTROLLER_REVISION_HASH are empty: only the pods of a Deployment, StatefulSet or DaemonSet have these labels. In an Argo Rollout, take POD_TEMPLATE_HASH from the label rollouts-pod-template-hash',
  );
}

/** Ignores an invalid value, by using a separate reader. `src/pod/secrets` reports it if the pod asks for secrets. */
function readRefreshMs(environment: Environment): number {
  const ms = new EnvironmentReader(environment).parsed('SECRETS_REFRESH', parseTimeout);
  return Math.max(1_000, ms ?? DEFAULT_REFRESH_MS);
}

function checkStatePath(
  reader: EnvironmentReader,
  settings: Settings,
  directories: DirectoryChecks,
): void {
  const { statePath, mode, fixedVault, credentialsPath } = settings;
  if (statePath === undefined) return;
  const addProblem = (problem: string) => reader.addProblem('STATE_PATH', problem);
  if (mode !== 'token') addProblem(`is set, but ${NO_TOKEN}`);
  if (fixedVault === undefined) {
    addProblem('needs VAULT_ADDR, since a restarted sidecar gets no push that names Vault');
  }
  const isShared = `${join(statePath)}/`.startsWith(join(credentialsPath, '/'));
  if (isShared || directories.isSameDirectory(statePath, credentialsPath)) {
    addProblem(
      'is in CREDENTIALS_PATH, where the app could read the token: mount a volume of its own',
    );
  }
}

function securityWarnings({ fixedVault }: Settings): string[] {
  if (fixedVault === undefined) return [NO_VAULT_ADDR_WARNING];
  if (!/^http:/i.test(fixedVault.address)) return [];
  return ['VAULT_ADDR is http: anyone between this pod and Vault can read the credential'];
}

/** Parses an octal mode, as chmod does. It falls back to decimal, because Kubernetes shows 0440 as 288. */
function parseFileMode(text: string): number {
  const octal = /^(?:0o?)?([0-7]{3})$/.exec(text)?.[1] ?? '';
  const decimal = /^[1-9]\d\d$/.test(text) ? Number(text) : Number.NaN;
  const mode = [Number.parseInt(octal, 8), decimal].find(isAllowedMode);
  if (mode !== undefined) return mode;
  throw new Error(
    'is not an octal mode within 0664 that gives the owner read access, such as 0440',
  );
}

function parseLogLevel(text: string): LogLevel {
  const level = LOG_LEVELS.find((known) => known === text.toLowerCase());
  if (level !== undefined) return level;
  throw new Error(`is not one of ${LOG_LEVELS.join(', ')}`);
}

function parseIpAddress(text: string): string {
  const address = text.replace(/^\[(.*)\]$/, '$1');
  if (isIP(address) !== 0 && !address.includes('%')) return address;
  throw new Error('is not an IP address');
}

function parsePort(text: string): number {
  const number = /^\d{1,5}$/.test(text) ? Number(text) : 0;
  if (number >= 1 && number <= 65_535) return number;
  throw new Error('is not a port from 1 to 65535');
}

function parseControllers(text: string): HostPort[] {
  return text.split(',').map((entry) => {
    const [, host, port = ''] = /^([\w.-]+|\[.*\]):(\d+)$/.exec(entry.trim()) ?? [];
    if (host === undefined) {
      throw new Error('is not HOST:PORT, such as kubernetes-vault.kubernetes-vault.svc:28200');
    }
    return { host: host.startsWith('[') ? parseIpAddress(host) : host, port: parsePort(port) };
  });
}
