import { basename } from 'node:path';
import type { ClientToken } from '../vault/token.ts';
import { rewriteOrWarn, writeCredential } from './credential-files.ts';
import type { Login } from './login.ts';
import type { OwnPod } from './pod.ts';
import type { WrittenSecrets } from './pod-secrets.ts';
import type { SidecarHealth } from './probes.ts';
import { limitOf, Renewal } from './renewal.ts';
import { forgetToken, saveToken } from './resume.ts';

/** The init container after it has written its files, if it stays as a native sidecar. */
export interface Sidecar extends SidecarHealth {
  /** Resolves when only a new login can help: the token is revoked, or close to its max TTL. */
  readonly spent: Promise<'spent'>;
  /** Stops renewing, and leaves word for the next run that the token will expire, or is revoked now. */
  stop(token: 'expires' | 'revoked'): void;
}

/** Renews the token and the secrets in the background, and replaces the app's files when they change. */
export function startSidecar(
  pod: OwnPod,
  login: Login,
  token: ClientToken,
  secrets: WrittenSecrets | undefined,
): Sidecar {
  const { clock, files, settings, log } = pod;
  const { vault, role, loggedInAt } = login;
  const limit = limitOf(token);
  if (limit !== undefined) log.warn({}, `the sidecar will keep restarting, because ${limit}`);
  const running = new AbortController();
  const { signal } = running;
  const onRenewal = (renewed: ClientToken, hasChanged: boolean) => {
    saveToken(pod, renewed, role, clock.now());
    if (!hasChanged) return;
    rewriteOrWarn(log, 'could not write the new TTL of the token to its file', () =>
      writeCredential(files, settings, { kind: 'token', token: renewed }, login),
    );
  };
  const renewal = new Renewal({ ...pod, vault, token, loggedInAt, onRenewal, signal });
  const rotation = secrets?.keepFresh(renewal, signal);
  const tokenFiles = [
    ...(settings.writeToken ? ['vault-token'] : []),
    ...(settings.tokenFile === undefined ? [] : [basename(settings.tokenFile)]),
  ];
  return {
    spent: renewal.spent.then(() => 'spent'),
    problems: () => [
      ...tokenFiles.flatMap((name) => renewal.problems(name)),
      ...(rotation?.problems() ?? []),
    ],
    expiry: () => ({ tokenMs: renewal.expiringInMs(), secretMs: rotation?.expiringInMs() }),
    stop(end) {
      running.abort();
      forgetToken(pod);
      rotation?.save(end === 'revoked' ? clock.now() : renewal.endsAt);
    },
  };
}
