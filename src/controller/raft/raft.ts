import { randomBytes, randomUUID } from 'node:crypto';
import type { Server } from 'node:net';
import { type Clock, systemRandom as random } from '../../shared/base/clock.ts';
import { hostPort } from '../../shared/base/ip.ts';
import { readText } from '../../shared/base/keep-fresh.ts';
import type { Logger } from '../../shared/base/logger.ts';
import { version } from '../../shared/base/version.ts';
import type { RaftSettings } from '../../shared/config/settings.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { createLeaseApi, type LeasePlace } from '../../shared/kube/lease-api.ts';
import { listenOn } from '../../shared/telemetry/http-server.ts';
import type { Metrics } from '../../shared/telemetry/metrics/metrics.ts';
import type { Election } from '../election/election.ts';
import { DEFAULT_CLUSTER_TIMES } from './cluster/cluster-io.ts';
import { CLUSTER_LEASE } from './cluster/cluster-lease.ts';
import { DEFAULT_SETTINGS } from './consensus/core/raft-io.ts';
import { type RaftNode, startRaftNode } from './consensus/node/raft-node.ts';
import { pskStreams } from './consensus/transport/psk-streams.ts';
import { tcpStreams } from './consensus/transport/streams.ts';
import { type ClusterKeysFile, followClusterKeys } from './election/cluster-keys-file.ts';
import { raftDirectory } from './election/raft-directory.ts';
import { type RaftElection, startRaftElection } from './election/raft-election.ts';
import type { NodeRun } from './election/raft-host.ts';
import type { GossipHooks, RaftElectionDeps } from './election/running-election.ts';
import { type GossipNode, startGossipNode } from './gossip/node/gossip-node.ts';
import { serveMembers } from './members/serve-members.ts';
import { type ClusterReporter, reportCluster } from './reports/report-cluster.ts';

export { runMembers } from './members/run-members.ts';

export interface ElectByRaftDeps {
  readonly settings: RaftSettings;
  /** Who this controller is among the others. */
  readonly self: {
    /** Unique to this process. It begins with the pod's name. */
    readonly identity: string;
    readonly pod: string;
    /** An IP address. */
    readonly address: string;
  };
  /** The Service of all controllers. */
  readonly service: LeasePlace;
  readonly followPods: RaftElectionDeps['followPods'];
  /** Starts the election by the Lease `<service>`, whose holder serves pods. */
  readonly startLease: RaftElectionDeps['startFence'];
  readonly kube: KubeClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Pick<Metrics, 'cluster'>;
}

/** What both the gossip and the Raft server need. */
interface Common extends ElectByRaftDeps {
  readonly file: ClusterKeysFile;
  readonly report: ClusterReporter;
}

/**
 * Election timeouts are twice hashicorp's: a controller that gets no CPU for half a second must not lose
 * the lead, and a process that has ended is noticed much sooner, by its peer port. Empty appends tell the
 * followers what is committed. They are rare here, because no one waits for that, and they would be most of
 * the traffic of an idle cluster.
 */
const TIMES = { ...DEFAULT_SETTINGS, electionMinMs: 1_000, electionMaxMs: 1_800, appendMs: 500 };

const NO_MEMBERS = { cluster: undefined, epoch: undefined, term: 0, members: [] };

/**
 * Elects a leader by Raft. The leader then takes the Lease and serves pods (docs/adr/0015).
 * @throws GossipListenError, StorageError, RaftDirInUseError
 */
export async function electByRaft(deps: ElectByRaftDeps): Promise<Election & Disposable> {
  const { settings, self, kube, clock, logger, metrics } = deps;
  const { namespace, name } = deps.service;
  using starting = new DisposableStack();
  let election: RaftElection | undefined;
  const view = () => election?.view() ?? NO_MEMBERS;
  // The socket is also the lock on the directory.
  starting.use(await serveMembers({ raftDir: settings.raftDir, view }));
  const file = starting.use(
    followClusterKeys(settings.keyFile, { read: readText, clock, random }, logger),
  );
  const report = reportCluster({ logger, metrics, clock });
  const common = { ...deps, file, report };
  const directory = raftDirectory(settings.raftDir, randomUUID);
  const clusterLease = { namespace, name: `${name}-cluster` };
  election = await startRaftElection({
    settings: { ...DEFAULT_CLUSTER_TIMES, ...names(self, settings) },
    kept: await directory.newest(),
    api: createLeaseApi(CLUSTER_LEASE, kube, clusterLease, { clock, random }),
    startFence: deps.startLease,
    startGossip: (hooks) => startGossip(common, `${namespace}/${name}`, hooks),
    open: (cluster) => directory.open(cluster),
    startNode: (run, changed) => startServer(common, run, changed),
    followPods: deps.followPods,
    report: report.election,
    clock,
    random,
  });
  const { stop } = election;
  starting.defer(stop);
  const running = starting.move();
  return { ...election, [Symbol.dispose]: () => running.dispose() };
}

function names(
  { identity, pod, address }: ElectByRaftDeps['self'],
  { gossipPort, raftPort }: RaftSettings,
) {
  return {
    identity,
    pod,
    podIp: address,
    node: hostPort(address, gossipPort),
    raftAddress: hostPort(address, raftPort),
    raftPort,
    gossipPort,
    version: version(),
    newClusterId: randomUUID,
  };
}

/** @param label keeps controllers of other Services out, even if they have the same keys */
function startGossip(
  { settings, self: { address }, file, clock, report }: Common,
  label: string,
  { meta, member }: GossipHooks,
): Promise<GossipNode> {
  const { gossipPort: port } = settings;
  return startGossipNode({
    node: hostPort(address, port),
    endpoint: { host: address, port },
    bind: { port, address, portKey: 'cluster.gossipPort' },
    meta,
    label,
    keyring: () => file.keys(),
    clock,
    random,
    randomBytes,
    member,
    report: report.gossip,
  });
}

function startServer(
  { settings, self: { address }, file, clock, report }: Common,
  { storage, cluster, bootstrap, failed }: NodeRun,
  changed: () => void,
): Promise<RaftNode> {
  const { raftPort: port, keyFile } = settings;
  const endpoint = { port, address, portKey: 'cluster.raftPort', addressKey: 'POD_IP' };
  return startRaftNode({
    storage,
    bootstrap,
    address: hostPort(address, port),
    streams: keyFile ? pskStreams(() => file.keys() ?? keyFile.keys, cluster) : tcpStreams,
    listen: (server: Server) => listenOn(server, endpoint),
    settings: TIMES,
    clock,
    random,
    changed,
    failed,
    report: report.raft,
  });
}
