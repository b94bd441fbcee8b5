import type { InCpuTurn } from '../../pod/secrets/template/template.ts';
import { type Clock, pause } from '../../shared/base/clock.ts';
import { TokenBucket } from '../../shared/base/token-bucket.ts';

/** In milliseconds of CPU time: a fifth of the process. */
const MS_PER_SECOND = 200;
const BURST_MS = 250;
/** The parsing of what Vault returns can't be timed, so it is estimated. */
const MS_PER_BYTE = 100 / 2 ** 20;

/** Counts the time between a refresh's waits, in which it has the thread to itself. */
export interface Meter {
  /** Runs something that may wait, and that counts its own work. */
  without<T>(wait: () => Promise<T>): Promise<T>;
  /** Counts nothing until the next wait is over. */
  reset(): void;
}

/** Limits how much of the writer's one thread a team can use, so that its templates and large secrets delay only itself. */
export class CpuShare {
  readonly #clock: Clock;
  readonly #bucket = new TokenBucket(MS_PER_SECOND, BURST_MS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly inTurn: InCpuTurn = async (compute) => {
    const clock = this.#clock;
    // Nothing may be awaited between the last look and the work, or all who have waited would run in a row.
    while (this.#bucket.allowsAt(clock.now()) > clock.now())
      await pause(clock, Math.ceil(this.#bucket.allowsAt(clock.now()) - clock.now()));
    const startedAt = clock.now();
    try {
      return compute();
    } finally {
      this.#bucket.take(startedAt, clock.now() - startedAt);
    }
  };

  newMeter(): Meter {
    const clock = this.#clock;
    let since: number | undefined;
    return {
      without: (wait) => {
        if (since !== undefined) this.#bucket.take(clock.now(), clock.now() - since);
        return wait().finally(() => {
          since = clock.now();
        });
      },
      reset() {
        since = undefined;
      },
    };
  }

  countAnswer(bytes: number): void {
    this.#bucket.take(this.#clock.now(), bytes * MS_PER_BYTE);
  }
}
