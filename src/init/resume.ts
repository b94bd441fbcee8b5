import { Secret } from '../base/secret.ts';
import { vaultFailure } from '../vault/client/vault-error.ts';
import type { ClientToken } from '../vault/token.ts';
import type { Answer } from '../wire/push-answer.ts';
import { InitError } from '../wire/termination.ts';
import { keepIfBetter, type Trial, takeTrial } from './denials.ts';
import { FormerTokens } from './former-tokens.ts';
import { type LogIn, type Login, loginWithToken, tokenOf } from './login.ts';
import { logsInItself } from './login-settings.ts';
import type { OwnPod } from './pod.ts';
import { declinePushes } from './push/push-endpoint.ts';
import { DONE, refusal } from './push/push-selector.ts';
import { refusalOfToken } from './renewal.ts';
import type { Server } from './server.ts';
import { fromUnixTime, type StateFile, stateFile, toUnixTime } from './state-file.ts';
import { pinnedVault } from './vault-connection.ts';

/** If Vault takes longer, the sidecar goes on without its answer: the app is running, and its pod is unready. */
const VERIFY_MS = 2_000;

/** How long a sidecar whose token still works waits for a push, while its pod is unready. */
const TRIAL_MS = 30_000;

const CHECKING = refusal('busy', 'the token of the last run is being checked');
const NO_PUSHES = refusal(
  'pin-mismatch',
  'VAULT_ROLE is set, so this container needs no push: remove the annotation vault-approle',
);

/** What the file holds. */
interface SavedToken extends Omit<ClientToken, 'token'> {
  readonly token: string;
  readonly role: string;
  /** In Unix time. The TTL counts from then. */
  readonly renewedAt: number;
  /** Whether an ordinary init container has left it. */
  readonly isHandedOver?: boolean;
}

/**
 * Lets a sidecar go on with the token of its last run, or of the init container before it, so that the leases which
 * the app uses stay valid.
 * @param logIn for the first run, and when that token is no longer valid
 */
export function resumeOr(logIn: LogIn): LogIn {
  return async (pod, port) => {
    const decline = (answer: Answer) =>
      declinePushes(port, logsInItself(pod.settings) ? NO_PUSHES : answer, pod.log);
    decline(CHECKING);
    const trial = takeTrial(pod);
    const resumed = pod.settings.keepRenewing ? await resume(pod) : undefined;
    if (resumed !== undefined) {
      const better = trial && (await tryNewToken(pod, port, logIn, resumed, trial));
      if (better === undefined) decline(DONE);
      return better ?? resumed;
    }
    const login = await logIn(pod, port);
    const { credential, role, loggedInAt } = login;
    if (credential.kind === 'token') saveToken(pod, credential.token, role, loggedInAt);
    return login;
  };
}

/** The login with the better of the two tokens. Undefined if no new one has come. */
async function tryNewToken(
  pod: OwnPod,
  port: Server,
  logIn: LogIn,
  old: Login,
  { needs, isInUse }: Trial,
): Promise<Login | undefined> {
  const { clock, log } = pod;
  const fresh = await logIn({ ...pod, until: clock.now() + TRIAL_MS }, port).catch((error) => {
    if (!(error instanceof InitError)) throw error;
    log.warn({}, 'no push has brought a new token in time: keeping the old one');
  });
  const [token, next] = [tokenOf(old), fresh ? tokenOf(fresh) : undefined];
  if (!fresh || token === undefined || next === undefined) return undefined;
  old[Symbol.dispose]();
  if (!(await keepIfBetter(pod, fresh.vault, [token, next], needs))) {
    const { credential, accessors, loggedInAt } = old;
    return { ...fresh, credential, accessors, loggedInAt, isResumed: true };
  }
  new FormerTokens(pod).add(token, old.loggedInAt + token.leaseDurationSeconds * 1_000, isInUse);
  saveToken(pod, next, fresh.role, fresh.loggedInAt);
  log.info(fresh.accessors, 'logged in again, because the last token had lost its rights');
  return fresh;
}

export function saveToken(pod: OwnPod, token: ClientToken, role: string, renewedAt: number): void {
  tokenFileOf(pod).write(() => ({
    ...token,
    token: token.token.reveal(),
    role,
    renewedAt: toUnixTime(pod.clock, renewedAt),
    isHandedOver: !pod.settings.keepRenewing,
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
  const { role, renewedAt, isHandedOver, ...rest } = saved;
  const token = { ...rest, token: new Secret(saved.token) };
  const connection = pinnedVault(pod, settings.pins);
  const login = loginWithToken(connection, token, role, fromUnixTime(clock, renewedAt));
  const refused = await refusalOfToken(login.vault, token.token, { deadlineMs: VERIFY_MS }).catch(
    vaultFailure,
  );
  const source = isHandedOver ? 'the init container' : 'its last run';
  if (refused !== undefined && !refused.retryable) {
    log.info(
      login.accessors,
      `Vault no longer accepts the token that the sidecar has from ${source}: getting a new one`,
    );
    login.vault.close();
    return undefined;
  }
  log.info(login.accessors, `the sidecar goes on with the token and leases of ${source}`);
  return { ...login, isResumed: true };
}
