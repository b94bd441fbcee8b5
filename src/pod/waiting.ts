/** With WAIT_FOR_SECRETS, a pod outlasts a missing secret or an outage of Vault (docs/adr/0033-waiting-pods.md). */
import { pause } from '../shared/base/clock.ts';
import type { ClientToken } from '../shared/vault/token.ts';
import { blamesVersion } from '../shared/wire/diagnosis.ts';
import { isMissing } from '../shared/wire/mistakes.ts';
import { InitError } from '../shared/wire/termination.ts';
import type { OwnPod } from './context/pod.ts';
import { Renewal } from './credential/renewal.ts';
import type { Login } from './login/login.ts';
import type { ReverseConnector } from './server/reverse-connector.ts';
import type { Server } from './server/server.ts';
import { serveWaitReason } from './server/wait-reason.ts';
import type { Tokens } from './sidecar/tokens.ts';

/** No failure is reported before these retries, because a Vault standby may not know the token or the secret yet. */
const QUICK_RETRIES_MS = [500, 1_500];
/** With the lookups of the mount and the token, this makes at most 12 requests a minute for a missing path. */
const INTERVAL_MS = 10_000;
const SLOW_INTERVAL_MS = 30_000;
const SLOW_AFTER_MS = 10 * 60_000;
/** Each read would show a revocation too, so the token needs no frequent check. */
const TOKEN_CHECK_MS = 10 * 60_000;

export interface WaitDeps {
  readonly pod: OwnPod;
  readonly server: Server;
  readonly connector: ReverseConnector;
  readonly tokens: Tokens;
}

/** Paces the attempts to read a starting pod's secrets. In between, it says why the pod waits, and renews its token. */
export class Wait implements Disposable {
  readonly #deps: WaitDeps;
  readonly #login: Login;
  readonly #stop = new AbortController();
  readonly #quickRetries = [...QUICK_RETRIES_MS];
  #token: ClientToken;
  #renewal: Renewal | undefined;
  #triedAt: number;
  #announced: InitError | undefined;

  constructor(deps: WaitDeps, login: Login, token: ClientToken) {
    this.#deps = deps;
    this.#login = login;
    this.#token = token;
    this.#triedAt = deps.pod.clock.now();
  }

  /**
   * Resolves when the next attempt is due.
   * @throws InitError if this run of the container should give up
   */
  async after(error: InitError): Promise<void> {
    const { clock, random, settings, timeoutAt } = this.#deps.pod;
    const isDenied = ({ reason }: InitError) => reason === 'secret-denied';
    // To a token that was revoked or has expired, everything is denied. That is not why the pod has not started.
    if (error.parts.some(isDenied)) await this.#renewal?.recheck();
    if (this.#renewal?.isSpent) throw this.#announced;
    if (clock.now() >= timeoutAt) throw error;
    // The leader learns of a bad version only from this container's exit, and then halts that version's rollouts.
    if (settings.reportVersions && error.parts.some((one) => blamesVersion(one.diagnosis)))
      throw error;
    const mayBeLag = error.parts.every((one) => mayPass(one) || isDenied(one));
    let delayMs = mayBeLag ? this.#quickRetries.shift() : undefined;
    if (delayMs === undefined) {
      // A denial needs a new token, because a namespace's first grant adds a policy that this one never gets.
      if (!error.parts.every(mayPass)) throw error;
      this.#announce(error);
      const isSlow = clock.now() - this.#login.loggedInAt > SLOW_AFTER_MS;
      delayMs = (isSlow ? SLOW_INTERVAL_MS : INTERVAL_MS) * (0.8 + 0.2 * random());
    }
    const dueAt = Math.min(this.#triedAt + delayMs, timeoutAt);
    const due = pause(clock, dueAt - clock.now(), this.#stop.signal);
    await Promise.race([due, this.#renewal?.spent ?? due]);
    if (this.#renewal?.isSpent) throw error;
    this.#triedAt = clock.now();
  }

  /** Returns the login with the TTL that its token has left. */
  finish(): Login {
    if (this.#renewal === undefined) return this.#login;
    const { pod, server } = this.#deps;
    const loggedInAt = pod.clock.now();
    const leaseDurationSeconds = Math.max(
      1,
      Math.floor((this.#renewal.endsAt - loggedInAt) / 1_000),
    );
    const token = { ...this.#token, leaseDurationSeconds };
    serveWaitReason(pod, server, undefined);
    return { ...this.#login, credential: { kind: 'token', token }, loggedInAt };
  }

  [Symbol.dispose](): void {
    this.#stop.abort();
  }

  #announce(error: InitError): void {
    const { pod, server, connector } = this.#deps;
    for (const { message } of error.parts) {
      const isLogged = this.#announced?.parts.some((old) => old.message === message);
      if (!isLogged) pod.log.warn({}, `waiting, because ${message}`);
    }
    this.#announced = error;
    const waiting = new InitError(error.reason, { ...error.diagnosis, waits: true });
    this.#login.reportWait?.(waiting.diagnosis);
    serveWaitReason(pod, server, waiting);
    connector.stayConnectedFor('report');
    this.#renewal ??= this.#keepToken();
  }

  #keepToken(): Renewal {
    const { pod, tokens } = this.#deps;
    const { vault, role, loggedInAt, isResumed } = this.#login;
    return new Renewal({
      ...pod,
      settings: { refreshMs: TOKEN_CHECK_MS },
      vault,
      token: this.#token,
      loggedInAt,
      onRenewal: (renewed) => {
        this.#token = renewed;
        if (isResumed) tokens.save(renewed, role, pod.clock.now());
      },
      signal: this.#stop.signal,
    });
  }
}

/** Whether the problem can end without any change to the pod or its token. */
function mayPass({ reason, diagnosis }: InitError): boolean {
  if (reason === 'secret-missing' || reason === 'vault-unavailable') return true;
  return diagnosis.mistakes?.every(isMissing) ?? false;
}
