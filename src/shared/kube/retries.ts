import { type Backoff, backoffDelay } from '../base/backoff.ts';
import { pause, type Timing } from '../base/clock.ts';
import type { KubeError, KubeErrorKind } from './api/kube-error.ts';

export interface RetryPolicy {
  readonly backoff: Backoff;
  /** After errors that a person has to fix, such as missing permissions. */
  readonly slowBackoff?: Backoff;
  /** The longest pause, even if the server's Retry-After asks for more. */
  readonly longestMs?: number;
  readonly givesUpOn?: (error: KubeError) => boolean;
}

/** `failing` is reported once for each new kind of error. */
export type RetryReport =
  | { readonly kind: 'failing'; readonly error: KubeError; readonly retryInMs: number }
  | { readonly kind: 'recovered' };

/** The pauses between the attempts of one kind of request, and the reports about its failures. */
export class Retries {
  readonly #policy: RetryPolicy;
  readonly #timing: Timing;
  readonly #report: (report: RetryReport) => void;
  #failures = 0;
  #reported: KubeErrorKind | undefined;

  constructor(policy: RetryPolicy, timing: Timing, report: (report: RetryReport) => void) {
    this.#policy = policy;
    this.#timing = timing;
    this.#report = report;
  }

  /**
   * Waits for the next attempt.
   * @param error undefined to back off without a report
   * @throws the error if the policy gives up on it; the signal's reason
   */
  async pauseAfter(error: KubeError | undefined, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const { backoff, slowBackoff, longestMs = Infinity, givesUpOn } = this.#policy;
    if (error !== undefined && givesUpOn?.(error)) throw error;
    const isNew = error !== undefined && error.kind !== this.#reported;
    // An expired version needs no person: the caller asks for another one.
    const isSlow = slowBackoff !== undefined && error?.retryable === false && error.kind !== 'gone';
    // An API server that has just restarted refuses permitted requests for a moment. They must not
    // inherit the long backoff of the outage.
    this.#failures = isNew && isSlow ? 1 : this.#failures + 1;
    const { clock, random } = this.#timing;
    const delay = backoffDelay(isSlow ? slowBackoff : backoff, this.#failures, random());
    const retryInMs = Math.min(longestMs, delay + (error?.retryable ? error.retryAfterMs : 0));
    if (isNew) {
      this.#reported = error.kind;
      this.#report({ kind: 'failing', error, retryInMs });
    }
    await pause(clock, retryInMs, signal);
  }

  succeeded(): void {
    this.resetBackoff();
    this.reportRecovery();
  }

  resetBackoff(): void {
    this.#failures = 0;
  }

  reportRecovery(): void {
    if (this.#reported === undefined) return;
    this.#reported = undefined;
    this.#report({ kind: 'recovered' });
  }
}
