import type { ClientToken } from '../vault/token.ts';
import { rewriteOrWarn, writeCredential } from './credential-files.ts';
import type { Login } from './login.ts';
import type { OwnPod } from './pod.ts';
import type { WrittenSecrets } from './pod-secrets.ts';
import type { SidecarHealth } from './probes.ts';
import { limitOf, Renewal } from './renewal.ts';

/** The init container after it has written its files, if it stays as a native sidecar. */
export interface Sidecar extends SidecarHealth {
  /** Resolves when only a new login can help: the token is revoked, or close to its max TTL. */
  readonly spent: Promise<'spent'>;
  stop(): void;
}

/** Renews the token and the secrets in the background, and replaces the app's files when they change. */
export function startSidecar(
  pod: OwnPod,
  login: Login,
  token: ClientToken,
  secrets: WrittenSecrets | undefined,
): Sidecar {
  const { files, settings, log } = pod;
  const { vault, loggedInAt } = login;
  const limit = limitOf(token);
  if (limit !== undefined) log.warn({}, `the sidecar will keep restarting, because ${limit}`);
  const running = new AbortController();
  const { signal } = running;
  const write = (token: ClientToken) =>
    rewriteOrWarn(log, 'could not write the new TTL of the token to its file', () =>
      writeCredential(files, settings, { kind: 'token', token }, login),
    );
  const renewal = new Renewal({ ...pod, vault, token, loggedInAt, write, signal });
  const rotation = secrets?.keepFresh(renewal, signal);
  return {
    spent: renewal.spent.then(() => 'spent'),
    // A token that expires while Vault is away does not count, unless leases end with it: no other token would be of
    // more use to the app.
    unready: () => rotation?.unready(),
    expiry: () => ({ tokenMs: renewal.expiringInMs(), secretMs: rotation?.expiringInMs() }),
    stop: () => running.abort(),
  };
}
