import type { RaftStatus } from '../consensus/core/raft-io.ts';
import type { ClusterName } from '../consensus/raft-messages.ts';
import {
  type ClusterStep,
  hasData,
  isSameCluster,
  leaseSays,
  type OpenFolder,
  ownCluster,
  report,
  scheduleWake,
  trackSince,
} from './cluster-view.ts';

/** Runs a server of the right cluster. */
export function serve(step: ClusterStep): void {
  const { state } = step;
  const cluster = chooseCluster(step);
  const { folder } = state;
  if (cluster === undefined || folder?.kind === 'opening' || state.leaving !== undefined) return;
  if (!isSameCluster(folder?.cluster, cluster)) return move(step, cluster);
  if (folder?.kind === 'open' && !folder.isRunning) run(step, folder);
}

/** The cluster that this process should belong to. Undefined: no change. */
function chooseCluster(step: ClusterStep): ClusterName | undefined {
  const { state, settings } = step;
  const says = leaseSays(state);
  const followAt = trackSince(step, 'behind', says.kind === 'behind') + settings.goneMs;
  switch (says.kind) {
    case 'named':
      return says.cluster;
    case 'behind':
      // A leader gets the time to repair the Lease. Without one, the Lease is followed.
      scheduleWake(step, followAt);
      return step.now >= followAt ? says.cluster : ownCluster(state);
    case 'vacant':
      return state.folder?.cluster ?? state.kept;
    default:
      return undefined;
  }
}

function move(step: ClusterStep, cluster: ClusterName): void {
  const { state, actions } = step;
  const dropped = ownCluster(state);
  if (dropped !== undefined && !isSameCluster(dropped, cluster)) {
    report(step, { kind: 'dropped', cluster: dropped });
  }
  if (state.folder?.kind === 'open' && state.folder.isRunning) actions.push({ kind: 'stop' });
  state.raft = undefined;
  state.asked = undefined;
  // These times belong to the cluster before.
  state.since.clear();
  state.folder = { kind: 'opening', cluster };
  actions.push({ kind: 'open', cluster });
}

/** The process that wrote the Lease starts the cluster, unless it has had data of that cluster before. */
function run(step: ClusterStep, folder: OpenFolder): void {
  const { state, settings, actions } = step;
  const { cluster, isEmpty } = folder;
  const lease = state.known?.lease;
  const isHolder = isSameCluster(lease?.cluster, cluster) && lease?.holder === settings.identity;
  const bootstrap = isEmpty && isHolder && !state.begun.has(nameOf(cluster));
  if (bootstrap) state.begun.add(nameOf(cluster));
  state.folder = { ...folder, isRunning: true };
  actions.push({ kind: 'run', cluster, bootstrap });
  const as = bootstrap ? 'founder' : isEmpty ? 'new' : 'returning';
  report(step, { kind: 'serving', cluster, as });
}

export function opened(
  { state }: ClusterStep,
  folder: Omit<OpenFolder, 'kind' | 'isRunning'>,
): void {
  const { cluster, serverId, isEmpty } = folder;
  if (!isSameCluster(state.folder?.cluster, cluster)) return;
  state.folder = { kind: 'open', cluster, serverId, isEmpty, isRunning: false };
  state.raft = undefined;
}

/** The status of a server that has been stopped is ignored. */
export function takeStatus({ state }: ClusterStep, status: RaftStatus | undefined): void {
  const { folder } = state;
  if (folder?.kind !== 'open' || !folder.isRunning) return;
  state.raft = status;
  if (status === undefined || status.configuration.servers.length === 0) return;
  state.folder = { ...folder, isEmpty: false };
}

/** A process never starts a cluster that it has had data of, even if its disk is lost. */
export function rememberData({ state }: ClusterStep): void {
  const { folder } = state;
  if (folder !== undefined && hasData(state)) state.begun.add(nameOf(folder.cluster));
}

function nameOf({ id, epoch }: ClusterName): string {
  return `${id}-${epoch}`;
}
