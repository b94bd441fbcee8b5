import { isMajority, votersOf } from '../consensus/core/configuration.ts';
import type { ClusterName, ServerInfo } from '../consensus/raft-messages.ts';
import type { ClusterMember } from './cluster-io.ts';
import {
  type Ask,
  type ClusterState,
  type ClusterStep,
  folderIfOpen,
  hasData,
  isSameCluster,
  type LeaseSays,
  leads,
  leaseSays,
  scheduleWake,
  trackSince,
} from './cluster-view.ts';
import { isAlive, mayBeThere } from './server-changes.ts';

/**
 * Whether this process should start a new cluster, with itself as the first server. If the old one may still
 * work, it first writes that suspicion into the Lease, so that the old leader can refute it.
 */
export function planBootstrap(step: ClusterStep, signs: Signs): Ask | undefined {
  const { state } = step;
  const says = leaseSays(state);
  // While the folder is being opened, its content is unknown.
  const isKnown = state.folder?.kind !== 'opening';
  if (!isKnown || leads(state) || state.leaving !== undefined) return undefined;
  switch (says.kind) {
    case 'vacant': {
      const at = freeAt(step, signs);
      scheduleWake(step, at);
      return step.now >= at ? firstCluster(step) : undefined;
    }
    case 'ended':
      return { kind: 'bootstrap', cluster: next(says.cluster), cause: 'ended' };
    case 'named':
      return planSuccessor(step, says.cluster, signs);
    default:
      return undefined;
  }
}

/** From when no other controller can know of an existing cluster. */
function freeAt(step: ClusterStep, { vacant, leaderless }: Signs): number {
  const { state, settings, now } = step;
  if (hasData(state)) return Math.max(vacant, leaderless) + settings.vacantMs;
  const isTold = state.members.some((member) => isAlive(member) && member.server?.hasData);
  if (isTold) return Number.POSITIVE_INFINITY;
  return areAllMet(step) ? now : vacant + settings.meetMs;
}

function firstCluster({ state, settings }: ClusterStep): Ask {
  const cluster = { id: settings.newClusterId(), epoch: 1 };
  return { kind: 'bootstrap', cluster, cause: hasData(state) ? 'leaderless' : 'none' };
}

/** The next epoch, if the present one is lost. */
function planSuccessor(step: ClusterStep, cluster: ClusterName, signs: Signs): Ask | undefined {
  const { state, settings, now } = step;
  const { goneMs, leaderlessMs, noDataMs, refuteMs, refutedMs } = settings;
  const lostAt = hasData(state)
    ? Math.min(signs.quorumGone + goneMs, signs.leaderless + leaderlessMs)
    : Math.min(signs.allEmpty + goneMs, signs.noneHas + noDataMs);
  const cause = hasData(state) ? 'quorum-lost' : 'data-lost';
  const at = Math.max(lostAt, state.refutedAt + refutedMs);
  if (state.known?.lease?.suspectedBy === undefined) {
    const suspectAt = at - refuteMs;
    scheduleWake(step, suspectAt);
    return now >= suspectAt ? { kind: 'suspect', cluster, cause } : undefined;
  }
  const finalAt = Math.max(at, signs.suspected + refuteMs);
  scheduleWake(step, finalAt);
  return now >= finalAt ? { kind: 'bootstrap', cluster: next(cluster), cause } : undefined;
}

function next({ id, epoch }: ClusterName): ClusterName {
  return { id, epoch: epoch + 1 };
}

/** Signs that a cluster is lost, each with the time since when it is true. Infinity: it is not true. */
export interface Signs {
  /** There is no Lease, or it is damaged. */
  readonly vacant: number;
  /** No leader of our cluster is known. */
  readonly leaderless: number;
  /** The pods of so many voters are gone that no leader can be elected. */
  readonly quorumGone: number;
  /** All pods are gossip members, and none of them has data. */
  readonly allEmpty: number;
  /** No gossip member has data. */
  readonly noneHas: number;
  /** A process has written into the Lease that the cluster may be lost. */
  readonly suspected: number;
}

/** Must be called at each step, to notice when a sign begins. */
export function trackSigns(step: ClusterStep, says: LeaseSays): Signs {
  const { state } = step;
  const leaderless = state.raft?.leader === undefined;
  const isNamed =
    says.kind === 'named' && isSameCluster(says.cluster, folderIfOpen(state)?.cluster);
  return {
    vacant: trackSince(step, 'vacant', says.kind === 'vacant'),
    leaderless: trackSince(step, 'leaderless', leaderless),
    ...trackLoss(step, isNamed && leaderless),
    suspected: trackSince(step, 'suspected', state.known?.lease?.suspectedBy !== undefined),
  };
}

type LossSigns = Pick<Signs, 'quorumGone' | 'allEmpty' | 'noneHas'>;

function trackLoss(step: ClusterStep, mayBeLost: boolean): LossSigns {
  const { state, settings } = step;
  const isGone =
    mayBeLost &&
    hasData(state) &&
    lacksMajority(state, (server) => mayBeThere(state, settings, server));
  const noneHas = mayBeLost && !hasData(state) && !hasAnybodyData(state);
  return {
    quorumGone: trackSince(step, 'quorum-gone', isGone),
    allEmpty: trackSince(step, 'all-empty', noneHas && areAllMet(step)),
    noneHas: trackSince(step, 'none-has', noneHas),
  };
}

function lacksMajority({ raft }: ClusterState, isThere: (server: ServerInfo) => boolean): boolean {
  if (raft === undefined) return false;
  const there = votersOf(raft.configuration).filter(isThere);
  return !isMajority(raft.configuration, new Set(there.map(({ id }) => id)));
}

function hasAnybodyData({ members, folder }: ClusterState): boolean {
  return members.some((member) => isAlive(member) && hasDataOf(member, folder?.cluster));
}

function hasDataOf({ server }: ClusterMember, cluster: ClusterName | undefined): boolean {
  return server?.hasData === true && isSameCluster(server.cluster, cluster);
}

/** Whether each pod of the Service is a gossip member with tags. */
function areAllMet({ state, settings }: ClusterStep): boolean {
  const met = state.members.filter((member) => isAlive(member) && member.server !== undefined);
  const ips = new Set([settings.podIp, ...met.map(({ podIp }) => podIp)]);
  return state.pods !== undefined && [...state.pods].every((ip) => ips.has(ip));
}
