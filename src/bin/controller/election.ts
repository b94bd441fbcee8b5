import { randomUUID } from 'node:crypto';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import type { Election } from '../../controller/election/election.ts';
import { LeaseElection, type LeaseHooks } from '../../controller/election/lease/lease-election.ts';
import { DEFAULT_TIMES, type TermEnd } from '../../controller/election/lease/messages.ts';
import { reportLease } from '../../controller/election/lease/reporter.ts';
import { startPeerServer, tcpTransport } from '../../controller/election/peer-port.ts';
import { watchPeer } from '../../controller/election/peer-watch.ts';
import { newStatusKey } from '../../controller/status/encrypted-status.ts';
import { every } from '../../shared/base/clock.ts';
import { hostPort, ownAddresses } from '../../shared/base/ip.ts';
import type { Term } from '../../shared/base/term.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import { type LeasesApi, leaseWithStatusKey } from '../../shared/kube/leader-lease.ts';
import { createLeaseApi } from '../../shared/kube/lease-api.ts';
import { followPeers, type Peer } from '../../shared/kube/peers.ts';
import type { ControllerContext } from './context.ts';
import { KEEP_CONNECTED_MS } from './vault.ts';

interface ElectionDeps extends ControllerContext {
  readonly onTerm: (term: Term) => void;
  readonly onTermEnd: (end: TermEnd) => void;
  /** For the hello of the peer port. */
  readonly lastChange: () => string | undefined;
}

export interface StartedElection extends Disposable {
  readonly election: Election;
  readonly roster: Roster;
}

/** What this controller has seen of the others. */
export interface Roster {
  readonly self: Self;
  /** The controllers behind the Service. */
  peers: readonly Peer[];
  /** The identities of the last two leaders. */
  leaders: readonly string[];
  /** The key in the Lease, with which the doctor asks for the status. */
  statusKey?: string | undefined;
}

/** The controllers behind the Service. `self` is undefined while this one is not among them. */
export function listedPeers({ self, peers }: Roster): { self: Peer | undefined; others: Peer[] } {
  const isSelf = ({ ip, podName }: Peer) => ip === self.address || podName === self.pod;
  return { self: peers.find(isSelf), others: peers.filter((peer) => !isSelf(peer)) };
}

/**
 * Starts the leader election with the configured engine.
 * @throws ListenError or GossipListenError if a port is in use
 * @throws StorageError or RaftDirInUseError if Raft cannot use its directory
 */
export async function startElection(deps: ElectionDeps): Promise<StartedElection> {
  const { settings, variables, kube, clock, random, metrics } = deps;
  const { peerPort: port, election: engine } = settings;
  const self = selfOf(variables);
  const roster: Roster = { self, peers: [], leaders: [] };
  const endpoint = { port, portKey: 'peerPort' };
  using starting = new DisposableStack();
  starting.use(await startPeerServer({ ...deps, endpoint, identity: self.identity }));

  const service = {
    namespace: settings.kubernetes.serviceNamespace,
    name: settings.kubernetes.service,
  };
  const kind = leaseWithStatusKey(newStatusKey(), (key) => {
    roster.statusKey = key;
  });
  const api = createLeaseApi(kind, kube, service, { clock, random });
  const startLease = (hooks: Partial<LeaseHooks>) => startByLease(deps, roster, api, hooks);
  let election: Election;
  if (engine.kind === 'raft') {
    const { electByRaft } = await loadRaft();
    const followPods = (see: (ips: string[]) => void) =>
      followControllers(deps, roster, (all) => see(all.map(({ ip }) => ip)));
    const raftDeps = { ...deps, settings: engine, self, service, startLease, followPods };
    election = starting.use(await electByRaft(raftDeps));
  } else {
    election = starting.adopt(startLease({}), (lease) => lease.stop());
    // The Lease does not show how many controllers there are, so the metric comes from the Service.
    starting.use(
      followControllers(deps, roster, (all) => metrics.cluster.raftNodes.set(all.length)),
    );
  }

  const abort = new AbortController();
  starting.defer(() => abort.abort());
  // This keeps a connection to the API server open, so that a standby can take over without a new handshake.
  starting.use(every(clock, KEEP_CONNECTED_MS, () => void api.read(abort.signal).catch(() => {})));
  const running = starting.move();
  return { election, roster, [Symbol.dispose]: () => running.dispose() };
}

/**
 * Loads the election by Raft. Nothing else imports src/controller/raft, and the build puts it into a file of its own,
 * so a controller with `election: lease` never loads it.
 */
export function loadRaft(): Promise<typeof import('../../controller/raft/raft.ts')> {
  return import('../../controller/raft/raft.ts');
}

/** This process, as the others see it. After a restart it counts as another one. */
type Self = ReturnType<typeof selfOf>;

function selfOf(variables: Environment) {
  const pod = variables['HOSTNAME'] || hostname();
  return { pod, identity: `${pod}_${randomUUID()}`, address: ownAddress(variables) };
}

/** POD_IP from the manifest (downward API), or else the first address of this machine. */
function ownAddress(variables: Environment): string {
  const podIp = variables['POD_IP'] ?? '';
  if (isIP(podIp) !== 0) return podIp;
  return ownAddresses(networkInterfaces())[0] ?? '127.0.0.1';
}

function startByLease(
  { settings, clock, random, logger, metrics, onTerm, onTermEnd }: ElectionDeps,
  roster: Roster,
  api: LeasesApi,
  { onRenewed, supersedes, ...hooks }: Partial<LeaseHooks>,
): LeaseElection {
  const { identity, address } = roster.self;
  const peer = hostPort(address, settings.peerPort);
  return new LeaseElection({
    api,
    settings: { ...DEFAULT_TIMES, identity, peer, supersedes },
    watchPeer: (holder, report) =>
      watchPeer(holder, report, { transport: tcpTransport, clock, random }),
    onTerm,
    report(report) {
      if (report.kind === 'renewed') onRenewed?.();
      if (report.kind === 'term-ended') onTermEnd(report.end);
      if (report.kind === 'holder' && report.holder !== undefined) {
        roster.leaders = [...roster.leaders.slice(-1), report.holder];
      }
      reportLease({ logger, metrics, clock }, report);
    },
    clock,
    random,
    ...hooks,
  });
}

/** Calls `see` with the controllers behind the Service, whenever they change. */
function followControllers(
  { settings, kube, clock, random, logger, metrics }: ControllerContext,
  roster: Roster,
  see: (controllers: readonly Peer[]) => void,
): Disposable {
  const { serviceNamespace: namespace, service } = settings.kubernetes;
  const onPeers = (controllers: readonly Peer[]) => {
    metrics.cluster.discoveredNodes.set(controllers.length);
    roster.peers = controllers;
    see(controllers);
  };
  return followPeers(kube, { namespace, service }, { clock, random }, onPeers, logger);
}
