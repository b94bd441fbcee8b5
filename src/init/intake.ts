import type { Timing } from '../base/clock.ts';
import { type Driver, drive } from '../base/driver.ts';
import { messageOf } from '../base/errors.ts';
import type { Logger } from '../base/logger.ts';
import type { CallOptions } from '../vault/client/vault-client.ts';
import { type Answer, EXCHANGE_BUDGET_MS } from '../wire/answer.ts';
import type { Push } from '../wire/push.ts';
import {
  Admission,
  type AdmissionAction,
  type AdmissionInput,
  type LookUpOutcome,
  type PushId,
} from './admission.ts';
import type { Target } from './target.ts';

/** How long one lookup of a token may take. */
const LOOK_UP_MS = 3_000;

/** One push, and where to exchange it. */
export interface Job {
  readonly push: Push;
  readonly target: Target;
  /** On the clock: the latest time to answer it. */
  readonly deadlineAt: number;
}

export interface IntakeParts extends Timing {
  /** On the clock: no push waits longer for its exchange to begin. */
  readonly until: number;
  readonly log: Logger;
  /** @throws BadPushError */
  readonly targetOf: (push: Push) => Target;
  lookUp(job: Job, options: CallOptions): Promise<LookUpOutcome>;
  /**
   * Exchanges an accepted token and writes the credential.
   * @param answerEarly answers the push now, while the exchange goes on
   */
  exchange(job: Job, answerEarly: (answer: Answer) => void): Promise<Answer>;
}

interface Entry extends Job {
  readonly reply: (answer: Answer) => void;
  readonly lookUp: AbortController;
}

/** Takes pushes, and carries out the actions of `Admission`. */
export class Intake {
  /** Resolves with the answer that ends this container's work: `exchanged` or `write-failed`. */
  readonly ended: Promise<Answer>;
  readonly #end: (answer: Answer) => void;
  readonly #parts: IntakeParts;
  readonly #driver: Driver<AdmissionInput>;
  readonly #entries = new Map<PushId, Entry>();
  #lastId: PushId = 0;
  #exchange = Promise.resolve();

  constructor(parts: IntakeParts) {
    const { clock, random } = parts;
    const { promise, resolve } = Promise.withResolvers<Answer>();
    this.ended = promise;
    this.#end = resolve;
    this.#parts = parts;
    const perform = (action: AdmissionAction) => this.#perform(action);
    this.#driver = drive({ core: new Admission(), clock, random, perform });
  }

  /**
   * Resolves with the answer to the push, at the latest at its deadline.
   * @throws BadPushError if it names no usable Vault
   */
  async submit(push: Push): Promise<Answer> {
    const { clock, targetOf, until } = this.#parts;
    const target = targetOf(push);
    const deadlineAt = clock.now() + Math.min(EXCHANGE_BUDGET_MS, push.ttl * 1_000);
    const { promise, resolve: reply } = Promise.withResolvers<Answer>();
    const id = ++this.#lastId;
    this.#entries.set(id, { push, target, deadlineAt, reply, lookUp: new AbortController() });
    this.#driver.feed({ kind: 'pushed', id, deadlineAt: Math.min(deadlineAt, until) });
    return await promise;
  }

  /** Answers the pushes whose time is over, and resolves when no exchange is under way. */
  idle(): Promise<void> {
    this.#driver.feed({ kind: 'wake' });
    return this.#exchange;
  }

  #perform(action: AdmissionAction): void {
    const { id } = action;
    const entry = this.#entries.get(id);
    if (entry === undefined) return;
    switch (action.kind) {
      case 'look-up':
        void lookUp(this.#parts, entry).then((outcome) =>
          this.#driver.feed({ kind: 'looked-up', id, outcome }),
        );
        break;
      case 'cancel':
        entry.lookUp.abort();
        break;
      case 'exchange':
        this.#exchange = exchange(this.#parts, entry).then((answer) => {
          this.#driver.feed({ kind: 'exchange-ended', id, answer });
          if (answer.result === 'exchanged' || answer.result === 'write-failed') this.#end(answer);
        });
        break;
      case 'answer':
        this.#entries.delete(id);
        entry.target.release();
        entry.reply(action.answer);
    }
  }
}

async function lookUp(parts: IntakeParts, entry: Entry): Promise<LookUpOutcome> {
  const { clock, log } = parts;
  const { signal } = entry.lookUp;
  const deadlineMs = Math.max(0, Math.min(LOOK_UP_MS, entry.deadlineAt - clock.now()));
  try {
    const outcome = await parts.lookUp(entry, { deadlineMs, signal });
    if (outcome.kind === 'failed' && !signal.aborted)
      log.debug({ reason: outcome.reason }, 'could not look up a token');
    return outcome;
  } catch (error) {
    if (!signal.aborted) log.error({ reason: messageOf(error) }, 'a lookup failed unexpectedly');
    return { kind: 'failed', reason: 'the lookup failed unexpectedly' };
  }
}

async function exchange(parts: IntakeParts, entry: Entry): Promise<Answer> {
  try {
    return await parts.exchange(entry, entry.reply);
  } catch (error) {
    parts.log.error({ reason: messageOf(error) }, 'the exchange failed unexpectedly');
    const reason = 'the exchange failed unexpectedly';
    return { result: 'vault-unreachable', reason, tokenUsed: true };
  }
}
