import { pause } from '../base/clock.ts';
import type { VaultClient } from '../vault/client/vault-client.ts';
import type { ClientToken } from '../vault/login.ts';
import type { Expiry } from '../wire/expiry.ts';
import { EndError } from '../wire/termination.ts';
import { type Credential, CredentialFileError, writeCredential } from './credential-files.ts';
import type { Files } from './files.ts';
import { limitOf, REVOKE_MS, Renewal } from './renewal.ts';
import { type RetryParts, revoke } from './retry.ts';
import type { SecretFiles, SecretRotation } from './secret-files.ts';
import type { Settings } from './settings.ts';
import type { Target } from './target.ts';

export interface SidecarParts extends RetryParts {
  readonly settings: Settings;
  readonly files: Files;
  /** The files with secrets, if the pod asks for any. */
  readonly secrets?: SecretFiles | undefined;
  /** Once this is called, SIGTERM resolves its promise instead of ending the process. */
  readonly takeStop: () => Promise<unknown>;
}

/** Less than the second that probes wait by default. */
const PROBE_WAIT_MS = 800;

/** The pod ends, and the token was revoked or not; or only another push can help (`spent`). */
export type SidecarEnd = 'revoked' | 'not-revoked' | 'spent';

/** The init container as a native sidecar: what it does after it has written the token. */
export interface Sidecar {
  /**
   * Why the app has no valid credential; undefined if it has all. Waits for the first token for a moment, since kubelet
   * would repeat a failed probe only after a second. A token that expires while Vault is away does not count, unless
   * leases end with it: no other token would be of more use to the app.
   */
  unready(userAgent?: string): Promise<string | undefined>;
  expiry(): Expiry;
  /** The credential is written: starts to renew it. */
  begin(credential: Credential, target: Target, loggedInAt: number): void;
  /** Resolves when the sidecar is to exit. Rejects with an EndError if the app must not start. */
  readonly ended: Promise<SidecarEnd>;
}

export function createSidecar(parts: SidecarParts): Sidecar {
  const { promise: ended, resolve: end } = Promise.withResolvers<SidecarEnd>();
  const { promise: begun, resolve: noteBegun } = Promise.withResolvers<void>();
  const { promise: refused, resolve: refuse } = Promise.withResolvers<EndError>();
  let kubelet: string | undefined;
  let renewal: Renewal | undefined;
  let rotation: SecretRotation | undefined;

  async function keepValid(token: ClientToken, target: Target, loggedInAt: number) {
    const { log, secrets, takeStop } = parts;
    const limit = limitOf(token);
    if (limit !== undefined) log.warn({}, `the sidecar will keep restarting, because ${limit}`);
    const stop = new AbortController();
    const { signal } = stop;
    const vault = target.lasting();
    const write = (token: ClientToken) => rewrite(parts, { kind: 'token', token }, target);
    renewal = new Renewal({ ...parts, vault, token, loggedInAt, write, signal });
    rotation = secrets?.keepFresh({ vault, renewal, signal });
    noteBegun();
    const cause = await Promise.race([renewal.spent.then(() => 'spent'), takeStop(), refused]);
    stop.abort();
    return await finish(parts, vault, token, cause);
  }

  return {
    ended,
    async unready(userAgent) {
      // Only the first probe counts, or anyone who reaches the port could end a running sidecar.
      kubelet ??= userAgent;
      const problem = parts.secrets?.kubeletProblem(kubelet);
      if (problem !== undefined) {
        refuse(problem);
        return problem.message;
      }
      if (renewal === undefined) await Promise.race([begun, pause(parts.clock, PROBE_WAIT_MS)]);
      return renewal === undefined ? 'waiting for a push' : rotation?.unready();
    },
    expiry: () => ({ tokenMs: renewal?.expiringInMs(), secretMs: rotation?.expiringInMs() }),
    begin(credential, target, loggedInAt) {
      if (credential.kind === 'token') end(keepValid(credential.token, target, loggedInAt));
    },
  };
}

/** @throws the cause, if it is an EndError */
async function finish(
  parts: SidecarParts,
  vault: VaultClient,
  { token }: ClientToken,
  cause: unknown,
): Promise<SidecarEnd> {
  if (cause === 'spent') {
    parts.log.warn({}, 'the token cannot be renewed: exiting to get a new one on restart');
    return 'spent';
  }
  const isRevoked = await revoke(parts, vault, { token, about: {}, withinMs: REVOKE_MS });
  if (cause instanceof EndError) throw cause;
  return isRevoked ? 'revoked' : 'not-revoked';
}

/** A failure does little harm: the existing file contains the same token. */
function rewrite({ files, settings, log }: SidecarParts, credential: Credential, target: Target) {
  try {
    writeCredential(files, settings, credential, target);
  } catch (error) {
    if (!(error instanceof CredentialFileError)) throw error;
    log.warn({ reason: error.message }, 'could not write the new TTL of the token to its file');
  }
}
