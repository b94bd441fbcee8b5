/** What one team may use of the writer. A team is a namespace, or a whole group, because its owners can add namespaces. */
import { concurrencyLimit } from '../../shared/base/concurrency-limit.ts';
import type { TokenBucket } from '../../shared/base/token-bucket.ts';
import { MAX_SPEC_BYTES } from '../entry-spec.ts';
import { MAX_RUNNING_IN_LANE, retryBudget } from '../schedule.ts';
import { CpuShare } from './cpu-share.ts';
import type { Urgency, WorkDeps } from './deps.ts';

/** Further Secrets follow Vault all the same, but can't be restored while it is unavailable. */
const MAX_REMEMBERED_BYTES = 4 * 2 ** 20;
const RETRIES_PER_SECOND = 0.2;

export class Team {
  readonly specs: Allowance = new Allowance(MAX_SPEC_BYTES);
  readonly remembered: Allowance = new Allowance(MAX_REMEMBERED_BYTES);
  readonly retries: TokenBucket = retryBudget(RETRIES_PER_SECOND);
  readonly cpu: CpuShare;
  readonly #deps: WorkDeps;
  readonly #lanes = {
    routine: concurrencyLimit(MAX_RUNNING_IN_LANE),
    urgent: concurrencyLimit(MAX_RUNNING_IN_LANE),
  };

  constructor(deps: WorkDeps) {
    this.#deps = deps;
    this.cpu = new CpuShare(deps.clock);
  }

  inTurn(urgency: Urgency, work: () => Promise<void>): Promise<void> {
    const { schedules, signal } = this.#deps;
    return this.#lanes[urgency](async () => {
      // A team that has used up its share waits here, where it holds no place in the queue of all teams.
      await this.cpu.inTurn(() => {});
      await schedules[urgency].inTurn(work, signal);
    });
  }
}

/** An amount of memory, of which each object holds a part. */
export class Allowance {
  #left: number;

  constructor(bytes: number) {
    this.#left = bytes;
  }

  /** Returns what the caller holds afterwards: `wanted`, or 0 if that doesn't fit. */
  exchange(held: number, wanted: number): number {
    const granted = wanted <= this.#left + held ? wanted : 0;
    this.#left += held - granted;
    return granted;
  }
}
