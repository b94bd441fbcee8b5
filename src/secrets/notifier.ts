import { backoffDelay } from '../base/backoff.ts';
import { pause } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { sanitize } from '../base/sanitize.ts';
import type { NoticedProblem } from '../init/problems.ts';
import type { RetryParts } from '../init/retry.ts';
import { vaultAgents } from '../vault/client/http-agents.ts';
import { roundTrip } from '../vault/client/http-round-trip.ts';

const RETRY = { baseMs: 1_000, capMs: 30_000 };
const NOTIFY_MS = 10_000;
/** An app that is starting cannot answer yet. */
const GRACE_MS = 30_000;

/** Tells the app at NOTIFY_URL that its files have changed. */
export class Notifier {
  readonly #parts: RetryParts & { readonly signal: AbortSignal };
  readonly #url: URL;
  /** Since when, by their names. */
  readonly #untold = new Map<string, number>();
  #changes = 0;

  constructor(parts: RetryParts & { readonly signal: AbortSignal }, url: URL) {
    this.#parts = parts;
    this.#url = url;
  }

  /** The files that the app has not been told about. */
  get untold(): string[] {
    return [...this.#untold.keys()];
  }

  /** Notifies the app, until it answers with 2xx or the files change again. */
  async notify(names: readonly string[]): Promise<void> {
    const { clock, random, log, signal } = this.#parts;
    for (const name of names) this.#untold.set(name, this.#untold.get(name) ?? clock.now());
    const change = ++this.#changes;
    let reported = '';
    for (let failures = 1; change === this.#changes; failures += 1) {
      const reason = await this.#post();
      signal.throwIfAborted();
      if (reason === undefined) {
        if (change === this.#changes) this.#untold.clear();
        return log.info({}, 'notified the app of its new files');
      }
      if (reason !== reported) log.warn({ reason }, 'could not notify the app (NOTIFY_URL)');
      reported = reason;
      await pause(clock, backoffDelay(RETRY, failures, random()), signal);
    }
  }

  problems(): NoticedProblem[] {
    return [...this.#untold].map(([name, time]) => ({
      reason: 'notify-failed',
      name,
      since: time + GRACE_MS,
      time,
    }));
  }

  /** Resolves with why it has failed. */
  async #post(): Promise<string | undefined> {
    const { clock, signal } = this.#parts;
    const agents = vaultAgents({});
    const deadlineAt = clock.now() + NOTIFY_MS;
    try {
      const call = { method: 'POST', url: this.#url, headers: {}, signal, deadlineAt } as const;
      const { status } = await roundTrip(clock, agents, call);
      return status >= 200 && status <= 299 ? undefined : `HTTP ${status}`;
    } catch (error) {
      return sanitize(messageOf(error));
    } finally {
      agents.destroy();
    }
  }
}
