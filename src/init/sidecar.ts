import { basename } from 'node:path';
import { pause } from '../base/clock.ts';
import type { ClientToken } from '../vault/token.ts';
import { rewriteOrWarn, writeCredential } from './credential-files.ts';
import { Denials, type TryLogin, trialLogins } from './denials.ts';
import { FormerTokens } from './former-tokens.ts';
import { type Login, loginWithToken } from './login.ts';
import type { AccountLogin } from './login-settings.ts';
import type { OwnPod } from './pod.ts';
import type { SecretRotation, WrittenSecrets } from './pod-secrets.ts';
import type { SidecarHealth } from './probes.ts';
import { Renewal, tokenRestriction } from './renewal.ts';
import { forgetToken, saveToken } from './resume.ts';
import { revoke } from './retry.ts';
import { logInAgain } from './service-account.ts';

/** What becomes of a token: it expires soon, is revoked now, or stays good for the next run of the sidecar. */
type TokenFate = 'spent' | 'revoked' | 'kept';

/** The init container after it has written its files, if it stays as a native sidecar. */
export interface Sidecar extends SidecarHealth {
  /**
   * Resolves when only a new push can help: the token is `spent`, because it is revoked or close to its max TTL,
   * or Vault has `denied` what a new token may be allowed.
   * Rejects with an InitError if the files cannot be written after a new login.
   */
  readonly needsPush: Promise<'spent' | 'denied'>;
  /** Stops renewing, and leaves word for the next run. */
  stop(fate: TokenFate): void;
  /** Revokes the token, and those before it. Resolves with false if the latest one stays valid. */
  revoke(): Promise<boolean>;
}

/** What lasts from one token to the next. */
interface SidecarParts extends OwnPod {
  readonly former: FormerTokens;
  /** Undefined for a pod that gets its tokens by push. */
  readonly tryLogin: TryLogin | undefined;
}

/** The pause between logins doubles up to this, while each new token is lost at once. */
const LONGEST_PAUSE_MS = 5 * 60_000;

/**
 * Renews the token and the secrets in the background, and replaces the app's files when they change. A pod that logs in
 * by itself also gets its next tokens here, since the kubelet delays each restart longer than the last.
 */
export function startSidecar(
  pod: OwnPod,
  first: Login,
  firstToken: ClientToken,
  secrets: WrittenSecrets | undefined,
): Sidecar {
  const { clock, files, settings, log, until } = pod;
  const { vault, role } = first;
  const running = new AbortController();
  const { signal } = running;
  const account = settings.account?.gets === 'token' ? settings.account : undefined;
  const former = new FormerTokens(pod);
  const parts = { ...pod, former, tryLogin: account && trialLogins(pod, vault, account) };
  let [login, token] = [first, firstToken];
  let current = keepToken(parts, login, token, secrets);

  const logInForever = async (own: AccountLogin): Promise<never> => {
    for (const replaceSpent = pacedLogins(pod, own, signal); ; ) {
      const cause = await Promise.race([current.spent, current.denials.betterToken]);
      // The old token serves until there is a new one. Its leases end with it, so the new rotation replaces them.
      token = cause === 'spent' ? await replaceSpent(login, token) : cause;
      login = loginWithToken(first, token, role, clock.now());
      current.stop('spent');
      saveToken(pod, token, role, login.loggedInAt);
      const written = await pod.secrets?.write({ vault, login: token, role }, until);
      signal.throwIfAborted();
      writeCredential(files, settings, login.credential, login);
      current = keepToken(parts, login, token, written);
      const why = cause === 'spent' ? 'was spent' : 'had lost its rights';
      log.info(login.accessors, `logged in again, because the last token ${why}`);
    }
  };
  const limit = account ? undefined : tokenRestriction(token);
  if (limit !== undefined) log.warn({}, `the sidecar will keep restarting, because ${limit}`);
  const { spent, denials } = current;
  return {
    needsPush: account ? logInForever(account) : Promise.race([spent, denials.needsPush]),
    problems: () => current.problems(),
    expiry: () => current.expiry(),
    stop(fate) {
      running.abort();
      current.stop(fate);
    },
    revoke: async () =>
      (await Promise.all([revoke(pod, vault, token), former.revoke(vault, 'all')]))[0],
  };
}

/** Returns a function that gets the successor of a spent token. */
function pacedLogins(pod: OwnPod, account: AccountLogin, signal: AbortSignal) {
  const { clock } = pod;
  let pauseMs = 1_000;
  return async ({ vault, loggedInAt }: Login, spent: ClientToken): Promise<ClientToken> => {
    const halfTtlMs = Math.max(1_000, spent.leaseDurationSeconds * 500);
    const ageMs = clock.now() - loggedInAt;
    if (ageMs >= Math.min(halfTtlMs, 2 * LONGEST_PAUSE_MS)) pauseMs = 1_000;
    await pause(clock, Math.min(pauseMs, halfTtlMs) - ageMs, signal);
    pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
    return await logInAgain(pod, vault, account, signal);
  };
}

/** Keeps one token fresh, and the secrets that it reads. */
function keepToken(pod: SidecarParts, login: Login, token: ClientToken, secrets?: WrittenSecrets) {
  const { clock, files, settings, log, former } = pod;
  const { vault, role, loggedInAt } = login;
  const running = new AbortController();
  const { signal } = running;
  const onRenewal = (renewed: ClientToken, hasChanged: boolean) => {
    saveToken(pod, renewed, role, clock.now());
    if (!hasChanged) return;
    rewriteOrWarn(log, 'could not write the new TTL of the token to its file', () =>
      writeCredential(files, settings, { kind: 'token', token: renewed }, login),
    );
  };
  const tokenFiles = [
    ...(settings.writeToken ? ['vault-token'] : []),
    ...(settings.tokenFile === undefined ? [] : [basename(settings.tokenFile)]),
  ];
  const isInUse = () => tokenFiles.length > 0 || rotation?.dependsOnToken() === true;
  const trial = () => ({ needs: rotation?.requiredCapabilities() ?? [], isInUse: isInUse() });
  const renewal = new Renewal({ ...pod, vault, token, loggedInAt, onRenewal, signal });
  const denials: Denials = new Denials({ ...pod, vault, token, renewal, trial, signal });
  const rotation: SecretRotation | undefined = secrets?.keepFresh(denials, signal);
  void former.revoke(vault, 'unused');
  return {
    spent: renewal.spent.then(() => 'spent' as const),
    denials,
    problems: () => [
      ...tokenFiles.flatMap((name) => renewal.problems(name)),
      ...(rotation?.problems() ?? []),
    ],
    expiry: () => ({ tokenMs: renewal.expiringInMs(), secretMs: rotation?.expiringInMs() }),
    stop(fate: TokenFate): void {
      running.abort();
      if (fate === 'spent') former.add(token, renewal.endsAt, isInUse());
      if (fate !== 'kept') forgetToken(pod);
      rotation?.save(fate === 'revoked' ? clock.now() : renewal.endsAt);
    },
  };
}
