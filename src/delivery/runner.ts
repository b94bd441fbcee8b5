import type { Clock } from '../base/clock.ts';
import { type Driver, drive } from '../base/driver.ts';
import type { Random } from '../base/random.ts';
import type { Term } from '../base/term.ts';
import type { PodEvent } from '../kube/pod-events.ts';
import type { DeliveryCore } from './core/delivery-core.ts';
import type { Action, Input } from './core/inputs-and-actions.ts';
import { type CredentialSource, vaultFailure } from './credential-source.ts';
import type { Pusher } from './pusher.ts';
import type { Report } from './report.ts';

interface RunnerParts {
  readonly core: DeliveryCore;
  readonly vault: CredentialSource;
  readonly pusher: Pusher;
  readonly report: (report: Report) => void;
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Carries out the core's actions and gives it their results. Its parts do not throw what their contracts
 * exclude: if one does, that is a bug, and the unhandled rejection ends the process.
 */
export class DeliveryRunner {
  readonly #parts: RunnerParts;
  readonly #aborts = new Map<number, AbortController>();
  readonly #driver: Driver<Input>;
  #onIdle: () => void = () => {};
  #isStopping = false;
  /** While leading, or while stopping; otherwise undefined. */
  #term: Pick<Term, 'isValid'> | undefined;

  constructor(parts: RunnerParts) {
    this.#parts = parts;
    this.#driver = drive({
      core: parts.core,
      clock: parts.clock,
      random: parts.random,
      perform: (action) => this.#perform(action),
      beforeWake: () => this.#checkTerm(),
      afterStep: () => {
        if (!parts.core.isBusy()) this.#onIdle();
      },
    });
  }

  take(event: PodEvent): void {
    this.#step({ kind: 'pods', event });
  }

  /** Leads until the term is over or another one starts. Has no effect after `stop`. */
  lead(term: Term): void {
    if (this.#isStopping) return;
    if (this.#term !== undefined) this.#stopLeading(false);
    if (term.signal.aborted || !term.isValid(this.#parts.clock.now())) return;
    this.#term = term;
    const end = () => {
      if (this.#term === term) this.#stopLeading(false);
    };
    term.signal.addEventListener('abort', end, { once: true });
    this.#driver.feed({ kind: 'start-leading' });
  }

  /**
   * Starts nothing more. Resolves when everything in flight has ended and its secret_ids are destroyed,
   * or aborts the rest after `withinMs`. Call it before giving up the leadership: afterwards, the end
   * of the term has no effect.
   */
  async stop(withinMs: number): Promise<void> {
    const { core, clock } = this.#parts;
    this.#isStopping = true;
    const endsAt = clock.now() + withinMs;
    this.#checkTerm();
    this.#stopLeading(true);
    this.#term = { isValid: (now) => now <= endsAt };
    if (core.isBusy()) {
      await new Promise<void>((resolve) => {
        const cancel = clock.callAt(endsAt, resolve);
        this.#onIdle = () => {
          cancel();
          resolve();
        };
      });
    }
    this.#driver.stopTimer();
    for (const abort of this.#aborts.values()) abort.abort();
  }

  #step(input: Input): void {
    this.#checkTerm();
    this.#driver.feed(input);
  }

  /** A process that was paused may no longer be the leader, whatever wakes it first (S44). */
  #checkTerm(): void {
    if (this.#term?.isValid(this.#parts.clock.now()) === false) this.#stopLeading(false);
  }

  #stopLeading(finishPushes: boolean): void {
    this.#term = undefined;
    this.#driver.feed({ kind: 'stop-leading', finishPushes });
  }

  #perform(action: Action): void {
    switch (action.kind) {
      case 'mint':
        return this.#mint(action);
      case 'push':
        return this.#push(action);
      case 'probe':
        return this.#probe(action);
      case 'abort':
        return this.#aborts.get(action.attempt)?.abort();
      case 'look-up-self':
        return this.#lookUpSelf();
      case 'look-up-token':
        return this.#lookUpToken(action);
      case 'destroy':
        return this.#destroy(action);
      case 'report':
        return this.#parts.report(action.report);
    }
  }

  #mint({ attempt, role, pod }: Extract<Action, { kind: 'mint' }>): void {
    void this.#parts.vault.mint(role, pod).then(
      (token) => this.#step({ kind: 'minted', attempt, token }),
      (error) => this.#step({ kind: 'mint-failed', attempt, failure: vaultFailure(error) }),
    );
  }

  #push({ attempt, token, ip, port }: Extract<Action, { kind: 'push' }>): void {
    const { signal } = this.#abortable(attempt);
    const onConnected = () => {
      this.#checkTerm();
      if (!signal.aborted) this.#driver.feed({ kind: 'connected', attempt });
    };
    void this.#parts.pusher.push({ ip, port }, token, { signal, onConnected }).then((outcome) => {
      this.#aborts.delete(attempt);
      this.#step({ kind: 'pushed', attempt, outcome });
    });
  }

  #probe({ attempt, ip, port }: Extract<Action, { kind: 'probe' }>): void {
    const { signal } = this.#abortable(attempt);
    void this.#parts.pusher.probe({ ip, port }, signal).then((outcome) => {
      this.#aborts.delete(attempt);
      this.#step({ kind: 'probed', attempt, outcome });
    });
  }

  #abortable(attempt: number): AbortController {
    const abort = new AbortController();
    this.#aborts.set(attempt, abort);
    return abort;
  }

  #lookUpSelf(): void {
    void this.#parts.vault
      .lookUpSelf()
      .then((answer) => this.#step({ kind: 'self-looked-up', answer }));
  }

  #lookUpToken({ suspect, token }: Extract<Action, { kind: 'look-up-token' }>): void {
    void this.#parts.vault
      .isGone(token)
      .then((gone) => this.#step({ kind: 'token-looked-up', suspect, gone }));
  }

  #destroy({ cleanup, token }: Extract<Action, { kind: 'destroy' }>): void {
    void this.#parts.vault.destroy(token).then(
      () => this.#step({ kind: 'destroyed', cleanup, failure: undefined }),
      (error) => this.#step({ kind: 'destroyed', cleanup, failure: vaultFailure(error) }),
    );
  }
}
