/** Quotas count by the second, unless their `interval` is set. */
export const WINDOW_MS = 1_000;
/** As long as a request can take. */
const KEEP_MS = 10_000;
/** The prefix of a quota that has no path. */
export const GLOBAL = '';

export interface LoggedRequest {
  /** The result of `prefixesOf` for its path. */
  readonly prefixes: readonly string[];
  readonly sentAt: number;
  /** Whether the quota let it through. Undefined without an answer that shows it. */
  outcome?: 'admitted' | 'refused';
}

/** Returns where a quota on the path may be set, the widest first: globally, on its mount, on each folder, and on itself. */
export function prefixesOf(path: string): string[] {
  const prefixes = [GLOBAL];
  for (const [part] of path.matchAll(/(?:^auth\/|^sys\/)?[^/]+\/?/g)) {
    prefixes.push(prefixes.at(-1) + part);
  }
  return prefixes;
}

/** The controller's latest requests to Vault, the oldest first. */
export class RequestLog {
  readonly #requests: LoggedRequest[] = [];

  add(prefixes: readonly string[], now: number): LoggedRequest {
    while ((this.#requests[0]?.sentAt ?? now) < now - KEEP_MS) this.#requests.shift();
    const request = { prefixes, sentAt: now };
    this.#requests.push(request);
    return request;
  }

  /**
   * Returns how many requests a second Vault admitted before this time. It is the median, so that neither a burst nor a
   * rest between two rounds of checks counts.
   */
  usualRate(before: number, prefix: string): number {
    const rates = new Array<number>(KEEP_MS / WINDOW_MS - 1).fill(0);
    for (const { sentAt, outcome, prefixes } of this.#requests) {
      const second = Math.floor((before - sentAt) / WINDOW_MS);
      if (rates[second] !== undefined && outcome === 'admitted' && prefixes.includes(prefix))
        rates[second] += 1;
    }
    return rates.sort((a, b) => a - b)[Math.floor(rates.length / 2)] ?? 0;
  }

  sentAfter(time: number, prefix = GLOBAL): LoggedRequest[] {
    const first = this.#requests.findLastIndex(({ sentAt }) => sentAt <= time) + 1;
    return this.#requests.slice(first).filter(({ prefixes }) => prefixes.includes(prefix));
  }
}
