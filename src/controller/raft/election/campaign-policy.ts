import type { RaftStatus } from '../consensus/core/raft-io.ts';
import type { ClusterName } from '../consensus/raft-messages.ts';
import type { Claim } from './claim.ts';

/** What decides whether this controller campaigns for the Lease. Times are ms, monotonic. */
export interface CampaignFacts {
  readonly canServe: boolean;
  readonly cluster: ClusterName | undefined;
  readonly status: RaftStatus | undefined;
  /** When it last took or renewed the Lease. */
  readonly heldAt: number | undefined;
  /** The other voters that could serve pods. */
  readonly candidates: readonly string[];
  /** One of them that has asked to replace this server, which is unfit to lead. */
  readonly successor?: string | undefined;
}

export type CampaignDecision =
  | { readonly kind: 'step-down' }
  | { readonly kind: 'campaign'; readonly claim: Claim }
  /** This server cannot serve pods or hold the Lease, so another one should lead. */
  | { readonly kind: 'transfer'; readonly to: string };

/** Remembers only how long this server has led without the Lease. */
export interface CampaignPolicy {
  decide(situation: CampaignFacts, now: number): CampaignDecision;
  /** When to decide again, if nothing comes before. */
  nextWake(): number | undefined;
}

/**
 * A leader that cannot hold the Lease hands over after this time, and after twice that the next time. So leaders do not
 * change all the time while no controller reaches the API server.
 */
const PATIENCE_MS = 2_500;
const MAX_PATIENCE_MS = 40_000;

/**
 * A Raft leader campaigns for the Lease. If it cannot serve pods or write the Lease, it hands the lead to
 * another voter. Otherwise a leader without access to the API server would keep the lead for ever, and no
 * controller would serve pods (S43).
 */
export function campaignPolicy(): CampaignPolicy {
  let leading: { readonly term: number; readonly since: number } | undefined;
  let patienceMs = PATIENCE_MS;
  let wakeAt: number | undefined;
  return {
    decide(situation, now) {
      const { status, cluster, canServe, heldAt, successor } = situation;
      wakeAt = undefined;
      if (status?.leadsUntil === undefined || cluster === undefined || status.leadsUntil <= now) {
        leading = undefined;
        return { kind: 'step-down' };
      }
      if (leading?.term !== status.term) leading = { term: status.term, since: now };
      if (successor !== undefined) {
        const isUnderWay = status.transferTo !== undefined;
        return isUnderWay ? { kind: 'step-down' } : { kind: 'transfer', to: successor };
      }
      const candidate = bestCandidate(situation, status);
      if (!canServe)
        return candidate === undefined
          ? { kind: 'step-down' }
          : { kind: 'transfer', to: candidate };
      if (heldAt !== undefined && heldAt > leading.since) patienceMs = PATIENCE_MS;
      const until = Math.max(leading.since, heldAt ?? 0) + patienceMs;
      if (now >= until && candidate !== undefined) {
        patienceMs = Math.min(2 * patienceMs, MAX_PATIENCE_MS);
        leading = { term: status.term, since: now };
        return { kind: 'transfer', to: candidate };
      }
      wakeAt = until > now ? until : now + PATIENCE_MS;
      const { id, epoch } = cluster;
      return { kind: 'campaign', claim: { cluster: id, epoch, term: status.term } };
    },
    nextWake: () => wakeAt,
  };
}

/** The one with the longest log, of those that could serve pods. */
function bestCandidate({ candidates }: CampaignFacts, { peers }: RaftStatus): string | undefined {
  const able = peers.filter(({ id }) => candidates.includes(id));
  return able.sort((one, other) => other.match - one.match || other.contactAt - one.contactAt)[0]
    ?.id;
}
