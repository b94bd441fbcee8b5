import assert from 'node:assert/strict';
import { Secret } from '../../../src/shared/base/secret.ts';
import { createMetrics } from '../../../src/shared/telemetry/metrics/metrics.ts';
import { TokenKeeper } from '../../../src/shared/vault/own-token/keeper.ts';
import { seededRandom } from '../seeded-random.ts';
import { recordedLog } from '../telemetry/recorded-log.ts';
import { microtasksDone, type VirtualClock, virtualClock } from '../virtual-clock.ts';
import { type InMemoryVault, inMemoryVault } from './in-memory-vault.ts';

const OWN = 'kubernetes-vault';
const TOKEN_FILE = '/run/token';
const SECRET_ID_FILE = '/run/secret-id';

const USAGE = { residentBytes: () => 1, cpuSeconds: () => 1, openFiles: () => 1, startedAt: 1 };

const PATHS = {
  'look-up': 'auth/token/lookup-self',
  renew: 'auth/token/renew-self',
  'log-in': 'auth/approle/login',
} as const;

export type OwnTokenRig = ReturnType<typeof ownTokenRig>;

interface RigOptions {
  readonly source: 'fixed' | 'file' | 'approle' | 'kubernetes';
  readonly skipRoleCheck?: boolean;
  /** The period of created tokens, or the TTL of those from a login. */
  readonly seconds?: number;
  /** Replaces the new token. */
  readonly firstToken?: (vault: InMemoryVault) => string;
  /** Replaces the secret_id in its file. */
  readonly firstSecretId?: string;
  /** Runs before the keeper starts. */
  readonly before?: (vault: InMemoryVault, clock: VirtualClock) => void;
}

/** A keeper, the embedded Vault and files, all on virtual time. */
export function ownTokenRig(options: RigOptions) {
  const clock = virtualClock(1_000_000, microtasksDone);
  const vault = inMemoryVault(clock);
  const files = new Map<string, string | undefined>();
  const { logger, lines, written } = recordedLog(clock);
  const metrics = createMetrics({ version: '', runtime: '' }, USAGE);
  const { seconds = 20 } = options;
  setUp(vault, seconds);
  const newToken = (but: object = {}) => tokenOf(vault, `auth/token/create/${OWN}`, but);
  const newSecretId = () => {
    const made = vault.asRoot('POST', `auth/approle/role/${OWN}/secret-id`);
    return (made as { data: { secret_id: string } }).data.secret_id;
  };
  const first = options.firstToken?.(vault) ?? newToken();
  files.set(TOKEN_FILE, `${first}\n`);
  files.set(SECRET_ID_FILE, options.firstSecretId ?? newSecretId());
  options.before?.(vault, clock);
  const read = async (path: string) =>
    files.get(path) ?? assert.fail(`ENOENT: no such file, open '${path}'`);
  const sources = {
    fixed: { kind: 'token', token: new Secret(first) },
    file: { kind: 'file', path: TOKEN_FILE },
    kubernetes: { kind: 'kubernetes', mount: 'kubernetes', role: OWN, jwtFile: TOKEN_FILE },
    approle: {
      kind: 'approle',
      mount: 'approle',
      roleId: 'own-role-id',
      secretIdFile: SECRET_ID_FILE,
    },
  } as const;
  const keeper = new TokenKeeper({
    client: vault.client,
    source: sources[options.source],
    skipRoleCheck: options.skipRoleCheck ?? false,
    clock,
    random: seededRandom(7),
    read,
    serviceAccountDir: '',
    logger,
    metrics: metrics.credentials,
  });
  keeper.start();
  const start: { outcome?: 'ready' | Error } = {};
  void keeper.ready.then(
    () => Object.assign(start, { outcome: 'ready' }),
    (outcome: Error) => Object.assign(start, { outcome }),
  );
  const token = () => keeper.token()?.reveal() ?? '';
  return {
    clock,
    vault,
    lines,
    written,
    metrics,
    keeper,
    /** The result of `ready`, once it is settled. */
    start,
    isGood: () => vault.accepts(token()),
    askedAt: (what: keyof typeof PATHS) => vault.askedAt(PATHS[what]),
    /** Creates a valid token for the controller, with the changes in `but`. */
    newToken,
    /** Revokes the keeper's token. */
    revoke: () => vault.revoke(token()),
    writeToken: (text: string | undefined) => files.set(TOKEN_FILE, text),
    writeSecretId: (text: string | undefined) => files.set(SECRET_ID_FILE, text),
    newSecretId,
    advanceMs: (ms: number) => clock.advanceAsync(ms),
  };
}

function setUp({ asRoot }: InMemoryVault, seconds: number): void {
  const policy = `path "auth/token/roles/${OWN}" { capabilities = ["read"] }`;
  asRoot('POST', `sys/policies/acl/${OWN}`, { policy });
  const role = { allowed_policies: [OWN], orphan: true, token_period: `${seconds}s` };
  asRoot('POST', `auth/token/roles/${OWN}`, role);
  asRoot('POST', 'sys/auth/approle', { type: 'approle' });
  const appRole = { token_policies: [OWN], token_ttl: `${seconds}s`, role_id: 'own-role-id' };
  asRoot('POST', `auth/approle/role/${OWN}`, appRole);
}

export function tokenOf({ asRoot }: InMemoryVault, path: string, but: object): string {
  const made = asRoot('POST', path, { policies: [OWN], ...but });
  return (made as { auth: { client_token: string } }).auth.client_token;
}

const LINES = {
  accepted: /^info: .* valid for /,
  broken: /^error: the controller's token (?!has expired)/,
  'not-obtained': /^\w+: (cannot (read|check) the controller's token|the controller cannot log in)/,
  'renewal-failed': /^error: cannot renew /,
  lost: /; pods get no credentials until there is a new one$/,
};

/** What each line of the log is about, in order. */
export function kinds({ lines }: OwnTokenRig): string[] {
  return lines.map((line) => Object.entries(LINES).find(([, is]) => is.test(line))?.[0] ?? line);
}

/** The keeper's state of the token, as a word. */
export function statusOf({ keeper }: OwnTokenRig): string {
  return keeper.status().kind;
}

/** The number of log lines of a kind. */
export function count({ lines }: OwnTokenRig, kind: keyof typeof LINES): number {
  return lines.filter((line) => LINES[kind].test(line)).length;
}

/** Makes a Vault answer the next requests for `url` with this. */
export function answering(url: RegExp, status: number, body: object, times = 1) {
  const fault = { kind: 'answer', status, body: JSON.stringify(body) } as const;
  return ({ faults }: InMemoryVault) => faults.order({ url, times, fault });
}
