import { decodeLease, type KubeLease } from '../../../src/shared/kube/leader-lease.ts';
import type { ApiServer } from '../../embedded/api-server/api-server.ts';
import { apiHandler } from '../../embedded/api-server/handler.ts';
import { KINDS } from '../../embedded/api-server/kinds.ts';
import type { WatchEvent } from '../../embedded/api-server/watch.ts';
import type { Handler } from '../../embedded/exchange.ts';

export const BY_HAND = 'by hand';

/** A change of the Lease. Times are those of the world's clock. */
export interface Commit {
  readonly at: number;
  readonly startedAt: number;
  /** The identity of the writer, or `BY_HAND`. */
  readonly by: string;
  readonly before: KubeLease | undefined;
  readonly after: KubeLease | undefined;
}

/** The writer of each version of the Lease, and when the write began. */
export function leaseHistory(api: ApiServer, now: () => number) {
  const commits: Commit[] = [];
  let lease: KubeLease | undefined;
  let asking: { readonly by: string; readonly startedAt: number } | undefined;
  const handler = apiHandler(api);
  const note = ({ type, object }: WatchEvent) => {
    if (type === 'ERROR' || type === 'BOOKMARK') return;
    const before = lease;
    lease = type === 'DELETED' ? undefined : decodeLease(object);
    const { by, startedAt } = asking ?? { by: BY_HAND, startedAt: now() };
    commits.push({ at: now(), startedAt, by, before, after: lease });
  };
  const watch = () => {
    // A restored backup changes the Lease without an event.
    [lease] = api.list(KINDS.leases).items.map(decodeLease);
    const resourceVersion = String(api.version());
    api.watch(KINDS.leases, { resourceVersion }, { event: note, end: watch });
  };
  watch();
  return {
    commits,
    get lease() {
      return lease;
    },
    /** The API server for the requests of this controller, from that time. */
    handlerFor(by: string, startedAt: number): Handler {
      return (request, responder) => {
        asking = { by, startedAt };
        handler(request, responder);
        asking = undefined;
      };
    },
  };
}
