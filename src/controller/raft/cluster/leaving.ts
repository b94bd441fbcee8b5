import { findServer, isVoter, votersOf } from '../consensus/core/configuration.ts';
import type { RaftStatus } from '../consensus/core/raft-io.ts';
import {
  type Ask,
  type ClusterState,
  type ClusterStep,
  folderIfOpen,
  isSameCluster,
  type Leaving,
  leads,
  leaseSays,
  type OpenFolder,
  scheduleWake,
} from './cluster-view.ts';
import { isGoing, memberOf } from './server-changes.ts';

/** If no one has taken the lead after this time, it is offered again. */
const OFFER_MS = 600;

/** Leaves once the cluster can do without this server. A leader hands over first. */
export function leaveCluster(step: ClusterStep): void {
  const { state, settings, now, actions } = step;
  const { leaving } = state;
  if (leaving === undefined || state.hasLeft) return;
  const deadline = leaving.since + settings.leaveMs;
  scheduleWake(step, deadline);
  if (now < deadline && isNeeded(state)) return offerLead(step, leaving);
  state.hasLeft = true;
  actions.push({ kind: 'left' });
}

function isNeeded(state: ClusterState): boolean {
  const folder = folderIfOpen(state);
  const { raft } = state;
  if (folder === undefined || raft === undefined) return false;
  const says = leaseSays(state);
  const isOurs = 'cluster' in says && isSameCluster(says.cluster, folder.cluster);
  if (says.kind === (isOurs ? 'ended' : 'named')) return false;
  return findServer(raft.configuration, folder.serverId) !== undefined;
}

function offerLead(step: ClusterStep, leaving: Leaving): void {
  const { state, now, actions } = step;
  const { raft } = state;
  if (raft?.role !== 'leader' || raft.transferTo !== undefined) return;
  const to = bestCandidate(state, raft);
  if (to === undefined) return;
  const offerAt = leaving.offeredAt + OFFER_MS;
  scheduleWake(step, offerAt);
  if (now < offerAt) return;
  leaving.offeredAt = now;
  actions.push({ kind: 'transfer', to });
}

/** Of the voters that stay, the one with the longest log. */
function bestCandidate(
  state: ClusterState,
  { configuration, peers }: RaftStatus,
): string | undefined {
  const [first] = peers
    .filter(({ id }) => {
      const member = memberOf(state, id);
      if (member === undefined || member.status !== 'alive' || isGoing(member)) return false;
      return isVoter(configuration, id);
    })
    .toSorted((one, other) => other.match - one.match);
  return first?.id;
}

/** The last server marks the cluster as ended, so that the next controller need not wait for the others. */
export function planEnd(step: ClusterStep): Ask | undefined {
  const { state, settings } = step;
  const { leaving, raft } = state;
  const folder = folderIfOpen(state);
  if (leaving === undefined || folder === undefined || raft === undefined || !leads(state)) {
    return undefined;
  }
  const says = leaseSays(state);
  if (says.kind !== 'named' || !isSameCluster(says.cluster, folder.cluster)) return undefined;
  if (votersOf(raft.configuration).length > 1) return undefined;
  // The first half of the time is for a successor to take over.
  const halfTime = leaving.since + settings.leaveMs / 2;
  scheduleWake(step, halfTime);
  const isTooLate = step.now >= halfTime;
  return isTooLate || !hasSuccessors(state, folder) ? { kind: 'end' } : undefined;
}

function hasSuccessors({ members }: ClusterState, { cluster }: OpenFolder): boolean {
  return members.some(
    (member) =>
      member.status === 'alive' &&
      !isGoing(member) &&
      isSameCluster(member.server?.cluster, cluster),
  );
}
