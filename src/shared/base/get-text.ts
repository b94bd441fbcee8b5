import type { Clock } from './clock.ts';
import { failedConnection } from './connection-problem.ts';
import { requestText } from './http-request.ts';

const DEADLINE_MS = 5_000;

export interface GetTextOptions {
  readonly clock: Clock;
  readonly signal?: AbortSignal;
}

/**
 * One GET on a connection of its own, without a proxy. The text is cut after `mostBytes`.
 * @throws Error that says why there is no answer
 */
export async function getText(
  url: string,
  { clock, signal, mostBytes }: GetTextOptions & { mostBytes: number },
): Promise<{ readonly status: number; readonly text: string }> {
  const deadlineAt = clock.now() + DEADLINE_MS;
  const call = { deadlineAt, signal, maxBytes: mostBytes, cuts: true } as const;
  try {
    const options = { agent: false } as const;
    const { status, body } = await requestText(clock, { ...call, url: new URL(url), options });
    return { status, text: body };
  } catch (cause) {
    throw new Error(failedConnection(cause).detail, { cause });
  }
}
