import type { InCpuTurn } from '../../pod/secrets/template/template.ts';
import { type Clock, pause } from '../../shared/base/clock.ts';
import { TokenBucket } from '../../shared/base/token-bucket.ts';

/** In milliseconds of CPU time: a fifth of the process. */
const MS_PER_SECOND = 200;
const BURST_MS = 500;
/** The parsing and encoding of what Vault returns can't be timed, so it is estimated. */
const MS_PER_BYTE = 100 / 2 ** 20;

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

  countAnswer(bytes: number): void {
    this.#bucket.take(this.#clock.now(), bytes * MS_PER_BYTE);
  }
}
