import type { Clock } from '../base/clock.ts';
import type { KubeClient, KubeRequest } from './api/kube-client.ts';

/** Kubernetes answers 99 % of such requests within a second, and a leader has time to repeat one that hangs. */
export const LEASE_DEADLINE_MS = 1_250;
/** Renewals that take up to 2 s each keep a leader, who stops 4 s after the start of the last successful one. */
const OVERLOADED_DEADLINE_MS = 2_500;
const SLOW_MS = LEASE_DEADLINE_MS / 2;
/** One slow request may be a dead connection. This many in a row mean that the server is slow. */
const SLOW_REQUESTS_OF_OVERLOAD = 2;

/**
 * A client that sets the deadline of each request for a Lease, except watches. A fixed short deadline would leave
 * the controllers without a leader for as long as the server needs a little more.
 */
export function withLeaseDeadlines(client: KubeClient, clock: Clock) {
  /** By the name of the request, because a slow disk of etcd delays writes but not reads. */
  const slowInARow = new Map<string, number>();
  const start = ({ name }: KubeRequest) => {
    const sentAt = clock.now();
    const slowBefore = slowInARow.get(name) ?? 0;
    const isOverloaded = slowBefore >= SLOW_REQUESTS_OF_OVERLOAD;
    return {
      deadlineMs: isOverloaded ? OVERLOADED_DEADLINE_MS : LEASE_DEADLINE_MS,
      succeeded: () => slowInARow.delete(name),
      [Symbol.dispose]() {
        if (clock.now() - sentAt > SLOW_MS) slowInARow.set(name, slowBefore + 1);
      },
    };
  };
  return {
    async json(request: KubeRequest): Promise<unknown> {
      using attempt = start(request);
      const answer = await client.json({ ...request, deadlineMs: attempt.deadlineMs });
      attempt.succeeded();
      return answer;
    },
    async *stream(request: KubeRequest): AsyncGenerator<Buffer, void> {
      if (request.deadlineMs === undefined) return yield* client.stream(request);
      using attempt = start(request);
      yield* client.stream({ ...request, deadlineMs: attempt.deadlineMs });
      attempt.succeeded();
    },
  };
}
