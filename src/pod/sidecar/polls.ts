/** Follows the leader's polls of `/expiry`, and keeps a reverse connection open while the sidecar needs one. */
import type { Expiry } from '../../shared/wire/expiry.ts';
import type { OwnPod } from '../context/pod.ts';
import type { ReverseConnector } from '../server/reverse-connector.ts';

/** After this long without a poll, a sidecar with a problem assumes that a new NetworkPolicy keeps the leader out. */
const POLL_OVERDUE_MS = 5 * 60_000;

/** What the leader's last request for `/expiry` was told, and whether it came through a reverse connection. */
interface Poll {
  readonly at: number;
  readonly troubles: string;
  /** Whether anything was wrong at the poll before. */
  readonly hadTroubles: boolean;
  readonly wasReverse: boolean;
}

export function followPolls(
  { clock }: Pick<OwnPod, 'clock'>,
  connector: Pick<ReverseConnector, 'stayConnectedFor'>,
  currentExpiry: () => Expiry,
) {
  let last: Poll | undefined;
  let onFitLeader: (() => void) | undefined;
  const updateConnector = () => {
    const isNeeded = onFitLeader !== undefined || awaitsPoll(currentExpiry(), last, clock.now());
    connector.stayConnectedFor(isNeeded ? 'report' : undefined);
  };
  return {
    updateConnector,
    record({ wasReverse, isLeaderFit }: { wasReverse: boolean; isLeaderFit: boolean }): void {
      const troubles = troublesIn(currentExpiry());
      last = { at: clock.now(), troubles, hadTroubles: Boolean(last?.troubles), wasReverse };
      if (isLeaderFit) {
        onFitLeader?.();
        onFitLeader = undefined;
      }
      updateConnector();
    },
    nextByFitLeader: () =>
      new Promise<void>((resolve) => {
        onFitLeader = resolve;
        updateConnector();
      }),
  };
}

/**
 * Whether the leader must be able to reach this sidecar. That is so until it has heard the current state. A pod that it
 * can't reach directly also stays connected while anything is wrong, because a new leader has heard nothing.
 */
function awaitsPoll(expiry: Expiry, last: Poll | undefined, now: number): boolean {
  const troubles = troublesIn(expiry);
  if (troubles !== last?.troubles) return true;
  // A recovery is told twice. If the only answer were lost, the leader would never learn that the problem is over.
  if (troubles === '') return last.wasReverse && last.hadTroubles;
  return last.wasReverse || now - last.at > POLL_OVERDUE_MS;
}

/** Sums up a report without its times, which change all the time. It is empty if the leader needs to hear nothing. */
function troublesIn({ tokenMs, secretMs, problems = [], secrets }: Expiry): string {
  const overdue = (tokenMs ?? secretMs) === undefined ? [] : ['overdue'];
  return [
    ...overdue,
    ...problems.map(({ reason }) => reason),
    ...(secrets ? ['secrets'] : []),
  ].join();
}
