import { parseHostPort } from '../../../shared/base/ip.ts';
import { findServer, isVoter, votersOf } from '../consensus/core/configuration.ts';
import type { ConfChange, PeerStatus, RaftStatus } from '../consensus/core/raft-io.ts';
import type { Configuration, ServerInfo } from '../consensus/raft-messages.ts';
import type { ClusterMember, ClusterSettings } from './cluster-io.ts';
import {
  type ClusterState,
  type ClusterStep,
  folderIfOpen,
  isSameCluster,
  type OpenFolder,
  scheduleWake,
} from './cluster-view.ts';

/** Whether gossip reaches it. */
export function isAlive({ status }: ClusterMember): boolean {
  return status === 'alive' || status === 'leaving';
}

/** Whether it is leaving or has left in order. */
export function isGoing({ status, server }: ClusterMember): boolean {
  return status === 'leaving' || status === 'left' || server?.isLeaving === true;
}

/** Undefined if gossip does not know the server. */
export function memberOf({ members }: ClusterState, serverId: string): ClusterMember | undefined {
  const all = members.filter(({ server }) => server?.serverId === serverId);
  // The server may also be listed under its former address.
  return all.find(isAlive) ?? all[0];
}

/** Whether gossip reaches the server. Our own always counts. */
function isHeard(state: ClusterState, { id }: ServerInfo): boolean {
  if (folderIfOpen(state)?.serverId === id) return true;
  const member = memberOf(state, id);
  return member !== undefined && isAlive(member);
}

/**
 * Whether the server's pod may still exist. It may if gossip reaches it, if the pods are unknown, or if the Service
 * has a pod with its address that no other server uses.
 */
export function mayBeThere(
  state: ClusterState,
  settings: ClusterSettings,
  server: ServerInfo,
): boolean {
  if (isHeard(state, server) || state.pods === undefined) return true;
  const ip = parseHostPort(server.address)?.host;
  if (ip === undefined || !state.pods.has(ip) || ip === settings.podIp) return false;
  return !state.members.some(
    (member) => member.podIp === ip && isAlive(member) && member.server?.serverId !== undefined,
  );
}

/** A server becomes a voter only if it has answered within this time. */
const SILENT_MS = 1_000;
const MAX_VOTERS = 5;
/** A living server answers a heartbeat within this time. */
const HEARD_AGAIN_MS = 500;

/**
 * The next change that a leader should make to the list of servers. Living servers are added, servers that leave
 * or are lost are removed, and the number of voters is adjusted.
 */
export function planChange(
  step: ClusterStep,
  folder: OpenFolder,
  raft: RaftStatus,
): ConfChange | undefined {
  return (
    removeGoing(step, folder, raft) ??
    removeGone(step, folder, raft) ??
    add(step, folder, raft) ??
    demote(step, folder, raft) ??
    promote(step, raft)
  );
}

/**
 * With two voters, the loss of either would stop the cluster, so one of two servers votes. More than five voters
 * only slow down each write.
 */
function wantedVoters({ servers }: Configuration): number {
  const { length } = servers;
  if (length < 3) return 1;
  return Math.min(length - ((length + 1) % 2), MAX_VOTERS);
}

/**
 * A leaving server is removed once the others can commit the change without its vote. If another voter is silent,
 * that one loses its vote first. Otherwise the cluster would stop when one server is killed and another is told
 * to stop a moment later.
 */
function removeGoing(
  step: ClusterStep,
  { serverId }: OpenFolder,
  { configuration, peers }: RaftStatus,
): ConfChange | undefined {
  const { state, now } = step;
  const going = configuration.servers.find(({ id }) => {
    const member = id === serverId ? undefined : memberOf(state, id);
    return member !== undefined && isGoing(member);
  });
  if (going === undefined) return undefined;
  if (state.going?.id !== going.id) state.going = { id: going.id, since: now };
  const { since } = state.going;
  const silent = votersOf(configuration).filter(({ id }) => {
    const contactAt = peerOf(peers, id)?.contactAt ?? Number.POSITIVE_INFINITY;
    return id !== going.id && id !== serverId && contactAt < since;
  });
  const staying = votersOf(configuration).filter(({ id }) => id !== going.id);
  const canCommit = 2 * (staying.length - silent.length) > staying.length;
  if (canCommit || !isVoter(configuration, going.id)) return { kind: 'remove', id: going.id };
  // Raft stops before gossip does. Then the silent voter is the only hope for a majority.
  if (memberOf(state, going.id)?.status !== 'alive') return undefined;
  const demoteAt = since + HEARD_AGAIN_MS;
  scheduleWake(step, demoteAt);
  if (now < demoteAt) return undefined;
  const [first] = silent;
  return first && { kind: 'demote', id: first.id };
}

/** Removes a server whose pod is gone and that Raft has not reached for a while. */
function removeGone(
  step: ClusterStep,
  { serverId }: OpenFolder,
  { configuration, peers }: RaftStatus,
): ConfChange | undefined {
  const { state, settings, now } = step;
  for (const server of configuration.servers) {
    if (server.id === serverId || mayBeThere(state, settings, server)) continue;
    const contactAt = peerOf(peers, server.id)?.contactAt ?? Number.POSITIVE_INFINITY;
    const goneAt = contactAt + settings.goneMs;
    scheduleWake(step, goneAt);
    if (now >= goneAt) return { kind: 'remove', id: server.id };
  }
  return undefined;
}

/** Adds a server without a vote, or updates the address of one that has come back elsewhere. */
function add(
  { state, settings }: ClusterStep,
  { cluster, serverId }: OpenFolder,
  { configuration }: RaftStatus,
): ConfChange | undefined {
  const ours = { id: serverId, address: settings.raftAddress };
  const others = state.members.flatMap((member) => {
    const { server, status } = member;
    const isMeant = status === 'alive' && !isGoing(member);
    if (!isMeant || server?.serverId === undefined) return [];
    if (!isSameCluster(server.cluster, cluster)) return [];
    return [{ id: server.serverId, address: server.raftAddress }];
  });
  const changed = [ours, ...others].find(
    ({ id, address }) => findServer(configuration, id)?.address !== address,
  );
  return changed && { kind: 'add', ...changed };
}

/** Takes the vote of the server that has been silent the longest, but never the leader's own. */
function demote(
  { state }: ClusterStep,
  { serverId }: OpenFolder,
  { configuration, peers }: RaftStatus,
): ConfChange | undefined {
  // A leaving leader needs a successor, even if that is one voter too many.
  if (state.leaving !== undefined) return undefined;
  const voters = votersOf(configuration);
  if (voters.length <= wantedVoters(configuration)) return undefined;
  const contactAt = ({ id }: ServerInfo) => peerOf(peers, id)?.contactAt ?? 0;
  const [first] = voters
    .filter(({ id }) => id !== serverId)
    .toSorted((one, other) => contactAt(one) - contactAt(other));
  return first && { kind: 'demote', id: first.id };
}

function promote({ state, now }: ClusterStep, raft: RaftStatus): ConfChange | undefined {
  const { configuration, peers, commit } = raft;
  const voters = votersOf(configuration);
  const needsSuccessor = state.leaving !== undefined && voters.length === 1;
  if (voters.length >= wantedVoters(configuration) && !needsSuccessor) return undefined;
  const ready = configuration.servers.find(({ id, suffrage }) => {
    const member = memberOf(state, id);
    const peer = peerOf(peers, id);
    if (suffrage === 'voter' || peer === undefined) return false;
    const isHere = member?.status === 'alive' && !isGoing(member);
    return isHere && peer.match >= commit && now - peer.contactAt <= SILENT_MS;
  });
  return ready && { kind: 'promote', id: ready.id };
}

function peerOf(peers: readonly PeerStatus[], id: string): PeerStatus | undefined {
  return peers.find((peer) => peer.id === id);
}
