import { sanitize } from '../base/sanitize.ts';
import { Secret } from '../base/secret.ts';
import { vaultFailure } from '../vault/client/vault-error.ts';
import type { ClientToken } from '../vault/token.ts';
import type { LogIn, Login } from './login.ts';
import type { OwnPod } from './pod.ts';
import { DONE, refusal } from './push/intake.ts';
import { declinePushes } from './push/push-endpoint.ts';
import { refusalOfToken } from './renewal.ts';
import { restoredTime, type StateFile, savedTime, stateFile } from './state-file.ts';
import { pinnedVault } from './vault-connection.ts';

/** If Vault takes longer, the sidecar goes on without its answer: the app is running, and its pod is unready. */
const VERIFY_MS = 2_000;

const CHECKING = refusal('busy', 'the token of the last run is being checked');

/** What the file holds. */
interface SavedToken extends Omit<ClientToken, 'token'> {
  readonly token: string;
  readonly role: string;
  /** In Unix time. The TTL counts from then. */
  readonly renewedAt: number;
}

/**
 * Lets a restarted sidecar go on with the token of its last run, so that the leases which the app uses stay valid.
 * @param logIn for the first run, and when that token is no longer valid
 */
export function resumeOr(logIn: LogIn): LogIn {
  return async (pod, port) => {
    declinePushes(port, CHECKING, pod.log);
    const resumed = await resume(pod);
    if (resumed !== undefined) {
      declinePushes(port, DONE, pod.log);
      return resumed;
    }
    const login = await logIn(pod, port);
    const { credential, role, loggedInAt } = login;
    if (credential.kind === 'token') saveToken(pod, credential.token, role, loggedInAt);
    return login;
  };
}

export function saveToken(pod: OwnPod, token: ClientToken, role: string, renewedAt: number): void {
  tokenFileOf(pod).write(() => ({
    ...token,
    token: token.token.reveal(),
    role,
    renewedAt: savedTime(pod.clock, renewedAt),
  }));
}

/** The next run of the sidecar will log in again. */
export function forgetToken(pod: OwnPod): void {
  tokenFileOf(pod).remove();
}

function tokenFileOf(pod: OwnPod): StateFile {
  return stateFile(pod, 'token.json');
}

async function resume(pod: OwnPod): Promise<Login | undefined> {
  const { clock, log, settings } = pod;
  const saved = tokenFileOf(pod).read() as SavedToken | undefined;
  if (saved === undefined || settings.pins === undefined) return undefined;
  const { role, renewedAt, ...rest } = saved;
  const token = { ...rest, token: new Secret(saved.token) };
  const accessors = { tokenAccessor: sanitize(token.accessor, [token.token]) };
  const connection = pinnedVault(pod, settings.pins);
  const refused = await refusalOfToken(connection.vault, token.token, {
    deadlineMs: VERIFY_MS,
  }).catch(vaultFailure);
  if (refused !== undefined && !refused.retryable) {
    log.info(accessors, 'Vault no longer accepts the token of the last run: getting a new one');
    connection.vault.close();
    return undefined;
  }
  log.info(accessors, 'the sidecar has restarted, and goes on with its token and leases');
  return {
    ...connection,
    credential: { kind: 'token', token },
    role,
    accessors,
    isResumed: true,
    loggedInAt: restoredTime(clock, renewedAt),
    reportSuccess: async () => {},
    reportFailure: async () => {},
    [Symbol.dispose]: () => connection.vault.close(),
  };
}
