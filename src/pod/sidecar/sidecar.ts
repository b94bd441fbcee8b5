import { basename } from 'node:path';
import { pause } from '../../shared/base/clock.ts';
import type { ClientToken } from '../../shared/vault/token.ts';
import type { LocalProblem } from '../base/problems.ts';
import type { OwnPod } from '../context/pod.ts';
import type { SecretRotation, WrittenSecrets } from '../context/pod-secrets.ts';
import { rewriteOrWarn, writeCredential } from '../credential/credential-files.ts';
import { Renewal, tokenRestriction } from '../credential/renewal.ts';
import { type Login, loginWithToken } from '../login/login.ts';
import { requestTokenWithRetries } from '../login/service-account.ts';
import type { ServiceAccountLogin } from '../settings/login-settings.ts';
import { followConnectionExpiry } from './connection-expiry.ts';
import { DenialHandler, rateLimitedLogins, type TryNewLogin } from './denials.ts';
import { lostTokenProblems, outputsWithoutToken, untilPushIsExpected } from './lost-token.ts';
import type { Probes, SidecarHealth } from './probes.ts';
import type { Tokens } from './tokens.ts';

/**
 * What happens to a token when the sidecar stops renewing it. A `spent` token is no longer usable or expires soon, and
 * a `kept` token is resumed by the sidecar's next run, unless it is revoked.
 */
type TokenOutcome = 'spent' | 'kept';

/** The init container after it has written its files, if it keeps running as a native sidecar. */
export interface Sidecar extends SidecarHealth {
  /**
   * Resolves when the sidecar needs a new token from the controller. `spent` means that the token is revoked or close
   * to its max TTL, and `denied` means that Vault has denied a secret that a new token may be able to read. It rejects
   * with an InitError if the files cannot be written after a new login.
   */
  readonly needsPush: Promise<'spent' | 'denied'>;
  /** Stops renewing, and saves the state for the sidecar's next run. */
  stop(outcome: TokenOutcome): void;
  /** Revokes the current token and those that it replaced. Resolves with false if the current token stays valid. */
  revoke(): Promise<boolean>;
}

/** The dependencies that all successive tokens of the sidecar share. */
interface SidecarDeps extends OwnPod {
  readonly tokens: Tokens;
  /** Logs in again after a denial. It is undefined if the controller pushes the pod's credentials. */
  readonly tryNewLogin: TryNewLogin | undefined;
}

/** While each new token is spent right away, the delay between logins doubles up to this limit. */
const MAX_LOGIN_DELAY_MS = 5 * 60_000;

/**
 * Renews the token and the secrets in the background, and replaces the app's files when they change. A pod with
 * VAULT_ROLE also logs in again here instead of exiting, because the kubelet's restart backoff grows with each exit.
 */
export function startSidecar(
  pod: OwnPod & { readonly tokens: Tokens; readonly probes: Probes },
  firstLogin: Login,
  firstToken: ClientToken,
  secrets: WrittenSecrets | undefined,
): Sidecar {
  const { clock, files, settings, log, timeoutAt, tokens, probes } = pod;
  const { vault, role } = firstLogin;
  const controller = new AbortController();
  const { signal } = controller;
  const serviceAccountLogin =
    settings.serviceAccountLogin?.gets === 'token' ? settings.serviceAccountLogin : undefined;
  const deps = {
    ...pod,
    tryNewLogin: serviceAccountLogin && rateLimitedLogins(pod, vault, serviceAccountLogin),
  };
  let login = firstLogin;
  let token = firstToken;
  let current = keepTokenFresh(deps, login, token, secrets);

  const logInForever = async (serviceAccount: ServiceAccountLogin): Promise<never> => {
    const replaceSpent = loginsWithBackoff(pod, serviceAccount, signal);
    for (;;) {
      const cause = await Promise.race([current.spent, current.denials.betterToken]);
      // The old token stays in use until there is a new one. Its leases expire with it, so the secrets are written
      // again with the new token.
      token = cause === 'spent' ? await replaceSpent(login, token) : cause;
      login = loginWithToken(firstLogin, token, role, clock.now());
      current.stop('spent');
      writeCredential(files, settings, login.credential, login);
      tokens.save(token, role, login.loggedInAt);
      const written = await pod.secrets?.write(
        { vault, login: token, role, issuer: login },
        timeoutAt,
      );
      signal.throwIfAborted();
      current = keepTokenFresh(deps, login, token, written);
      const reason = cause === 'spent' ? 'could no longer be renewed' : 'had lost its permissions';
      log.info(login.accessors, `logged in again, because the last token ${reason}`);
    }
  };

  const restriction = serviceAccountLogin ? undefined : tokenRestriction(token);
  if (restriction !== undefined) {
    log.warn({}, `the sidecar will keep restarting, because ${restriction}`);
  }
  const connectionProblems = followConnectionExpiry(pod, firstLogin.ca, signal);
  const untilExitIsDue = async () => {
    const cause = await Promise.race([current.spent, current.denials.needsPush]);
    if (cause === 'spent' && outputsWithoutToken(pod))
      await untilPushIsExpected(pod, probes, signal);
    return cause;
  };
  return {
    needsPush: serviceAccountLogin ? logInForever(serviceAccountLogin) : untilExitIsDue(),
    problems: () => [...current.problems(), ...connectionProblems()],
    expiry: () => current.expiry(),
    stop(outcome) {
      controller.abort();
      current.stop(outcome);
    },
    revoke: () => tokens.revokeAll(vault, token),
  };
}

/**
 * Returns a function that replaces a spent token by logging in again. It backs off while tokens keep being spent early,
 * so that a misconfigured role does not flood Vault with logins.
 */
function loginsWithBackoff(
  pod: OwnPod,
  serviceAccountLogin: ServiceAccountLogin,
  signal: AbortSignal,
) {
  const { clock } = pod;
  let delayMs = 1_000;
  return async ({ vault, loggedInAt }: Login, spent: ClientToken): Promise<ClientToken> => {
    // Half of the TTL is when the first renewal is due. A login is never delayed beyond that point.
    const halfTtlMs = Math.max(1_000, (spent.leaseDurationSeconds * 1_000) / 2);
    const ageMs = clock.now() - loggedInAt;
    // A token that lasted for a normal time resets the backoff.
    if (ageMs >= Math.min(halfTtlMs, 2 * MAX_LOGIN_DELAY_MS)) delayMs = 1_000;
    await pause(clock, Math.min(delayMs, halfTtlMs) - ageMs, signal);
    delayMs = Math.min(2 * delayMs, MAX_LOGIN_DELAY_MS);
    const untilStopped = { timeoutAt: Infinity, signal };
    return await requestTokenWithRetries(pod, vault, serviceAccountLogin, untilStopped);
  };
}

/** Renews one token and the secrets that were read with it, until `stop` is called. */
function keepTokenFresh(
  pod: SidecarDeps,
  login: Login,
  token: ClientToken,
  secrets?: WrittenSecrets,
) {
  const { clock, files, settings, log, tokens } = pod;
  const { vault, role, loggedInAt } = login;
  const controller = new AbortController();
  const { signal } = controller;
  const onRenewal = (renewed: ClientToken, hasChanged: boolean) => {
    tokens.save(renewed, role, clock.now());
    // The secrets' state says when their leases end, which depends on the token.
    rotation?.save?.();
    if (!hasChanged) return;
    rewriteOrWarn(log, 'could not write the new TTL of the token to its file', () =>
      writeCredential(files, settings, { kind: 'token', token: renewed }, login),
    );
  };
  const tokenFiles = [
    ...(settings.writeToken ? ['vault-token'] : []),
    ...(settings.tokenFile === undefined ? [] : [basename(settings.tokenFile)]),
  ];
  // The app depends on the token if it has the token in a file, or has secrets that expire with the token.
  const isInUse = () => tokenFiles.length > 0 || rotation?.dependsOnToken?.() === true;
  const tokenUsage = () => ({
    needs: rotation?.requiredCapabilities?.() ?? [],
    isInUse: isInUse(),
  });

  const renewal = new Renewal({ ...pod, vault, token, loggedInAt, onRenewal, signal });
  const denials: DenialHandler = new DenialHandler({
    ...pod,
    vault,
    token,
    renewal,
    tokenUsage,
    signal,
  });
  const rotation: SecretRotation | undefined = secrets?.keepFresh(denials, signal);
  void tokens.revokeUnused(vault);

  let lostToken: readonly LocalProblem[] | undefined;
  const onInvalid = () => {
    const outputs = !signal.aborted && outputsWithoutToken(pod);
    if (!outputs) return;
    lostToken = lostTokenProblems(outputs, clock.now());
    // Every refresh would be denied from now on, with misleading advice about the role's policies.
    controller.abort();
  };
  // If this rejects, so does `renewal.spent`.
  renewal.invalidated.then(onInvalid, () => {});
  const secretProblems = () => {
    const problems = rotation?.problems() ?? [];
    const isSymptom = ({ reason }: LocalProblem) =>
      reason === 'denied' || reason === 'vault-unavailable';
    return lostToken ? [...lostToken, ...problems.filter((one) => !isSymptom(one))] : problems;
  };
  return {
    spent: renewal.spent.then(() => {
      // A new login can take long, and until then no app may start with a revoked token or its leases.
      if (!signal.aborted) {
        tokens.endAt(renewal.endsAt);
        rotation?.save?.();
      }
      return 'spent' as const;
    }),
    denials,
    problems: () => [...tokenFiles.flatMap((name) => renewal.problems(name)), ...secretProblems()],
    expiry: () => ({
      // The leader would take the end of a token for the end of the app's secrets.
      tokenMs:
        renewal.isSpent && outputsWithoutToken(pod) ? undefined : renewal.overdueExpiresInMs(),
      secretMs: rotation?.overdueExpiresInMs(),
      secrets: rotation?.realSecrets?.(),
    }),
    stop(outcome: TokenOutcome): void {
      controller.abort();
      if (outcome === 'spent')
        tokens.setAside(token, { endsAt: renewal.endsAt, isInUse: isInUse() });
      rotation?.save?.();
    },
  };
}
