/** Retries for work that has no loop of its own, such as a command that a person waits for. */
import { type Clock, pause } from './clock.ts';
import { formatDuration } from './duration.ts';
import { type Attempt, onAnyNode } from './other-node.ts';

/** If one of three nodes is bad and a load balancer chooses at random, all attempts fail once in 700 times. */
const MAX_ATTEMPTS = 6;
/** No attempt begins later, so a server that never answers costs two deadlines of 10 s. */
const ATTEMPTS_MS = 15_000;
/** For the rate limits of all requests together. */
const MAX_WAIT_MS = 60_000;
/** Vault sends Retry-After only if it is configured to, and rounds it down. Its quotas count by the second by default. */
const MIN_PAUSE_MS = 1_000;
const PROGRESS_EVERY_MS = 5_000;
/** A standby usually lags for milliseconds. The pauses add up to 10 s, for one that is under load. */
const LAG_PAUSES_MS = [0, 50, 100, 200, 400, 750, 1_500, 2_000, 2_000, 3_000];

/** What the errors of requests to Vault and to the API server have in common. */
interface Failure extends Error {
  /** `throttled` for a rate limit. */
  readonly kind?: string | undefined;
  readonly status?: number | undefined;
  readonly retryAfterMs?: number;
}

/**
 * Runs a request that is safe to repeat.
 * @throws the error of the last attempt
 */
export type Patience = <T>(attempt: Attempt<T>) => Promise<T>;

/**
 * Repeats a request at once after a failure that another node may not have, and waits for a rate limit or for a
 * standby that lags.
 * @param server such as `Vault`
 * @param progress gets a line now and then, while requests wait
 */
export function patience(server: string, clock: Clock, progress: (line: string) => void): Patience {
  const waitForLimit = rateLimitQueue(server, clock, progress);
  const isLast = (attempts: number) => attempts === MAX_ATTEMPTS;
  const mayRepeat = (error: unknown) => isRetryable(error) && !isThrottled(error) && !isLag(error);
  return (attempt) =>
    waitForLimit(() =>
      waitForStandby(clock, () =>
        onAnyNode(clock, { isLast, mayRepeat, until: clock.now() + ATTEMPTS_MS }, attempt),
      ),
    );
}

/**
 * Repeats a request while a performance standby of Vault lacks the token or an earlier write. Such a standby has not
 * run the request, so this is safe for any request.
 * @throws the error of the last attempt
 */
export async function waitForStandby<T>(clock: Clock, attempt: () => Promise<T>): Promise<T> {
  for (const pauseMs of LAG_PAUSES_MS) {
    try {
      return await attempt();
    } catch (error) {
      if (!isLag(error)) throw error;
    }
    await pause(clock, pauseMs);
  }
  return await attempt();
}

function isLag(error: unknown): boolean {
  return isRetryable(error) && error.kind === 'unavailable' && error.status === 412;
}

type Throttled = Failure & { readonly kind: 'throttled' };

function isRetryable(error: unknown): error is Failure {
  return error instanceof Error && 'retryable' in error && error.retryable === true;
}

function isThrottled(error: unknown): error is Throttled {
  return isRetryable(error) && error.kind === 'throttled';
}

/**
 * Returns a function that sends a request, and repeats it only after a rate limit, which has kept it from taking effect.
 * Throttled requests are repeated one at a time: together they would use up the quota again, which pods may share.
 * @param maxWaitFor whether the longest wait applies to all requests together
 */
export function rateLimitQueue(
  server: string,
  clock: Clock,
  progress: (line: string) => void,
  maxWaitFor: 'all' | 'each' = 'all',
): <T>(attempt: () => Promise<T>) => Promise<T> {
  const longest = formatDuration(MAX_WAIT_MS);
  let queue: Promise<unknown> = Promise.resolve();
  let waitedMs = 0;
  let reportAtMs = 0;
  let notBefore = 0;
  const note = ({ retryAfterMs = 0 }: Throttled) => {
    notBefore = Math.max(notBefore, clock.now() + Math.max(MIN_PAUSE_MS, retryAfterMs));
  };
  const wait = async (error: Throttled) => {
    const ms = notBefore - clock.now();
    if (ms <= 0) return;
    if (waitedMs + ms > MAX_WAIT_MS) {
      const remedy = 'raise the limit, or try again later';
      if (reportAtMs !== Infinity)
        progress(`${server}'s rate limit lasts over ${longest}: ${remedy}`);
      reportAtMs = Infinity;
      throw error;
    }
    if (waitedMs >= reportAtMs) {
      const time = waitedMs === 0 ? 'up to' : `${formatDuration(waitedMs)} of at most`;
      progress(`waiting for ${server}'s rate limit, ${time} ${longest} (${error.message})`);
      reportAtMs = waitedMs + PROGRESS_EVERY_MS;
    }
    waitedMs += ms;
    await pause(clock, ms);
  };
  const repeat = async <T>(first: Throttled, attempt: () => Promise<T>): Promise<T> => {
    if (maxWaitFor === 'each' && reportAtMs !== Infinity) waitedMs = 0;
    for (let last = first; ;) {
      await wait(last);
      try {
        return await attempt();
      } catch (error) {
        if (!isThrottled(error)) throw error;
        note(error);
        last = error;
      }
    }
  };
  return (attempt) =>
    attempt().catch((error: unknown) => {
      if (!isThrottled(error)) throw error;
      note(error);
      const result = queue.then(() => repeat(error, attempt));
      queue = result.catch(() => {});
      return result;
    });
}
