import type { Cancel, Clock } from '../../shared/base/clock.ts';
import type { Urgency } from './deps.ts';

/** What a loop does. */
export interface Refreshed {
  /** Runs the work when the queues allow it. It rejects only when the writer stops. */
  inTurn(urgency: Urgency, work: () => Promise<void>): Promise<void>;
  /** Resolves with the time of the next refresh, on the monotonic clock. Infinity waits for `start`. */
  refresh(): Promise<number>;
}

/** Runs one refresh at a time. Between two it holds only a timer, because a cluster can have thousands of these. */
export class RefreshLoop {
  readonly #clock: Clock;
  readonly #subject: Refreshed;
  #state: 'waiting' | Urgency | 'running' | 'running-outdated' | 'stopped' = 'waiting';
  /** An urgent turn overtakes a routine one, which then does nothing. */
  #turn = 0;
  #cancel: Cancel | undefined;
  #running: Promise<void> | undefined;

  constructor(clock: Clock, subject: Refreshed) {
    this.#clock = clock;
    this.#subject = subject;
  }

  /** Asks for a refresh that begins after this call. */
  start(urgency: Urgency): void {
    if (this.#state === 'running') this.#state = 'running-outdated';
    const overtakes = this.#state === 'routine' && urgency === 'urgent';
    if (this.#state !== 'waiting' && !overtakes) return;
    this.#cancel?.();
    this.#state = urgency;
    const turn = ++this.#turn;
    const work = async () => {
      if (turn !== this.#turn) return;
      this.#running = this.#run();
      await this.#running;
    };
    this.#subject.inTurn(urgency, work).catch(() => this.stop());
  }

  /** Resolves when a refresh that has begun is over. */
  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#turn += 1;
    this.#cancel?.();
    await this.#running;
  }

  async #run(): Promise<void> {
    this.#state = 'running';
    this.#plan(await this.#subject.refresh());
  }

  #plan(nextAt: number): void {
    if (this.#state === 'stopped') return;
    const isOutdated = this.#state === 'running-outdated';
    this.#state = 'waiting';
    if (isOutdated) this.start('urgent');
    else if (nextAt < Infinity)
      this.#cancel = this.#clock.callAt(nextAt, () => this.start('routine'));
  }
}
