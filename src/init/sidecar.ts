import { pause } from '../base/clock.ts';
import type { ClientToken } from '../vault/token.ts';
import type { Expiry } from '../wire/expiry.ts';
import { EndError } from '../wire/termination.ts';
import { writeCa, writeCredential } from './credential-files.ts';
import type { Files } from './files.ts';
import { limitOf, Renewal } from './renewal.ts';
import { type RetryParts, revoke } from './retry.ts';
import type { SecretFiles, SecretRotation } from './secret-files.ts';
import type { Settings } from './settings.ts';
import type { Target } from './target.ts';
import { EXIT } from './usage.ts';

interface SidecarParts extends RetryParts {
  readonly settings: Settings;
  readonly files: Files;
  /** The files with secrets, if the pod asks for any. */
  readonly secrets?: SecretFiles | undefined;
  /** Once this is called, SIGTERM resolves its promise instead of ending the process. */
  readonly takeStop: () => Promise<unknown>;
}

/** Less than the second that probes wait by default. */
const PROBE_WAIT_MS = 800;

/** The init container as a native sidecar: what it does after it has written the token. */
export class Sidecar {
  readonly #parts: SidecarParts;
  readonly #begun = Promise.withResolvers<void>();
  readonly #refused = Promise.withResolvers<EndError>();
  #kubelet: string | undefined;
  #renewal: Renewal | undefined;
  #rotation: SecretRotation | undefined;

  constructor(parts: SidecarParts) {
    this.#parts = parts;
  }

  /**
   * Renews the token until the pod ends, or until only another push can help. Resolves with the exit code.
   * @throws EndError if the app must not start
   */
  async keepValid(token: ClientToken, target: Target, loggedInAt: number): Promise<number> {
    const { files, settings, log, secrets, takeStop } = this.#parts;
    const limit = limitOf(token);
    if (limit !== undefined) log.warn({}, `the sidecar will keep restarting, because ${limit}`);
    const stop = new AbortController();
    const { signal } = stop;
    const vault = target.lasting();
    const write = (token: ClientToken) =>
      this.#rewrite('could not write the new TTL of the token to its file', () =>
        writeCredential(files, settings, { kind: 'token', token }, target),
      );
    const renewal = new Renewal({ ...this.#parts, vault, token, loggedInAt, write, signal });
    this.#renewal = renewal;
    this.#rotation = secrets?.keepFresh({ vault, renewal, signal });
    this.#begun.resolve();
    const spent = renewal.spent.then(() => 'spent');
    const cause = await Promise.race([spent, takeStop(), this.#refused.promise]);
    stop.abort();
    if (cause === 'spent') {
      log.warn({}, 'the token cannot be renewed: exiting to get a new one on restart');
      return EXIT.spent;
    }
    const isRevoked = await revoke(this.#parts, vault, token.token);
    if (cause instanceof EndError) throw cause;
    return isRevoked ? EXIT.written : EXIT.failed;
  }

  /**
   * Why the app has no valid credential; undefined if it has all. Waits for the first token for a moment, since kubelet
   * would repeat a failed probe only after a second. A token that expires while Vault is away does not count, unless
   * leases end with it: no other token would be of more use to the app.
   */
  async unready(userAgent?: string): Promise<string | undefined> {
    const { clock, secrets } = this.#parts;
    // Only the first probe counts, or anyone who reaches the port could end a running sidecar.
    this.#kubelet ??= userAgent;
    const problem = secrets?.kubeletProblem(this.#kubelet);
    if (problem !== undefined) {
      this.#refused.resolve(problem);
      return problem.message;
    }
    if (!this.#renewal) await Promise.race([this.#begun.promise, pause(clock, PROBE_WAIT_MS)]);
    return this.#renewal ? this.#rotation?.unready() : 'waiting for a push';
  }

  expiry(): Expiry {
    return { tokenMs: this.#renewal?.expiringInMs(), secretMs: this.#rotation?.expiringInMs() };
  }

  /** Lets the app follow a new CA, too. */
  caChanged(ca: string): void {
    const { files, settings } = this.#parts;
    this.#rewrite('could not write the new CAs for the app', () => writeCa(files, settings, ca));
  }

  /** A failure does little harm: the app still has the file from before. */
  #rewrite(warning: string, write: () => void): void {
    try {
      write();
    } catch (error) {
      if (!(error instanceof EndError)) throw error;
      this.#parts.log.warn({ reason: error.message }, warning);
    }
  }
}
