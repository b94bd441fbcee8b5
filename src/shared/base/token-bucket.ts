/** Allows `burst` at once, then `perSecond`. */
export class TokenBucket {
  readonly #perMs: number;
  readonly #burst: number;
  #level: number;
  #at = 0;

  constructor(perSecond: number, burst: number) {
    this.#perMs = perSecond / 1_000;
    this.#burst = burst;
    this.#level = burst;
  }

  /** When the next one is allowed (monotonic ms): `now` or later. */
  allowsAt(now: number): number {
    const level = this.#levelAt(now);
    return level >= 1 ? now : now + (1 - level) / this.#perMs;
  }

  take(now: number, count = 1): void {
    this.#level = this.#levelAt(now) - count;
    this.#at = now;
  }

  #levelAt(now: number): number {
    return Math.min(this.#burst, this.#level + (now - this.#at) * this.#perMs);
  }
}
