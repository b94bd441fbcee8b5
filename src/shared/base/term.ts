/** A time in which this controller is the leader. */
export interface Term {
  /** Aborts as soon as the term is known to be over. */
  readonly signal: AbortSignal;
  /**
   * Whether this controller still leads at `now` (ms, monotonic). Ask before each mint and push: after
   * a pause of the process, the term may be over before the signal aborts.
   */
  isValid(now: number): boolean;
}
