import type { Clock, Random } from '../../../shared/base/clock.ts';
import type { WakeTimer } from '../../../shared/base/driver.ts';
import { requestLease } from '../../../shared/kube/lease-api.ts';
import type { Fitness } from '../../election/election.ts';
import type { LeaseElection, LeaseHooks } from '../../election/lease/lease-election.ts';
import type { ClusterCore } from '../cluster/cluster-core.ts';
import type {
  ClusterAction,
  ClusterInput,
  ClusterSettings,
  Description,
} from '../cluster/cluster-io.ts';
import type { ClusterLeasesApi } from '../cluster/cluster-lease.ts';
import type { RaftNode } from '../consensus/node/raft-node.ts';
import type { ClusterName } from '../consensus/raft-messages.ts';
import type { GossipNode } from '../gossip/node/gossip-node.ts';
import type { SerfChange, SerfMember } from '../gossip/serf/serf-io.ts';
import type { CampaignFacts, CampaignPolicy } from './campaign-policy.ts';
import { claimText, parseClaim } from './claim.ts';
import type { NodeRun, RaftHost, RaftHostDeps } from './raft-host.ts';
import type { RaftElectionReport, statusNews } from './reports.ts';
import {
  clusterMember,
  describedBy,
  encodeDescription,
  type SelfDescription,
} from './self-description.ts';

/** The election by Lease, which Raft controls by claims. */
export type Fence = Pick<LeaseElection, keyof LeaseElection>;

export interface RaftElectionDeps {
  readonly settings: RaftElectionSettings;
  /** The newest cluster that the disk has data of. */
  readonly kept: ClusterName | undefined;
  /** The Lease that names the current cluster. */
  readonly api: ClusterLeasesApi;
  /** Starts the election by the Lease whose holder serves pods. */
  readonly startFence: (hooks: LeaseHooks) => Fence;
  readonly startGossip: (hooks: GossipHooks) => Promise<GossipNode>;
  readonly open: RaftHostDeps['open'];
  /** `changed` is called when the server's status may have changed. */
  readonly startNode: (run: NodeRun, changed: () => void) => Promise<RaftNode>;
  /** Calls `see` with the addresses of the pods behind the Service, whenever they may have changed. */
  readonly followPods: (see: (ips: readonly string[]) => void) => Disposable;
  readonly report: (report: RaftElectionReport) => void;
  readonly clock: Clock;
  readonly random: Random;
}

interface RaftElectionSettings extends ClusterSettings {
  readonly pod: string;
  readonly version: string;
  readonly raftPort: number;
  readonly gossipPort: number;
}

export interface GossipHooks {
  readonly meta: Uint8Array;
  readonly member: (change: SerfChange, member: SerfMember) => void;
}

/** The parts of the election by Raft in this process, and their shared state. */
export interface RunningElection {
  readonly deps: RaftElectionDeps;
  readonly core: ClusterCore;
  readonly fence: Fence;
  readonly host: RaftHost;
  readonly policy: CampaignPolicy;
  readonly news: ReturnType<typeof statusNews>;
  readonly timer: WakeTimer;
  /** Aborts when the election is stopped. */
  readonly abort: AbortController;
  /** Resolves when this process has left the cluster. */
  readonly left: PromiseWithResolvers<void>;
  /** Undefined until it has started. */
  gossip: GossipNode | undefined;
  description: Description;
  /** The cluster whose server runs or is starting. */
  cluster: ClusterName | undefined;
  canServe: boolean;
  isUnfit: boolean;
  /** The Raft term of an unfit leader that this controller asks to replace. */
  replacesTerm: number | undefined;
  /** When the Lease was last taken or renewed (ms, monotonic). */
  heldAt: number | undefined;
  /** Why no Raft server runs. */
  trouble: Error | undefined;
}

/** Gives the core an input, and carries out the actions that it returns. */
export function feedCluster(running: RunningElection, input: ClusterInput): void {
  const { deps, core, abort, timer } = running;
  if (abort.signal.aborted) return;
  for (const action of core.step(input, deps.clock.now(), deps.random())) {
    perform(running, action);
    if (abort.signal.aborted) return;
  }
  timer.set(core.nextWake());
}

function perform(running: RunningElection, action: ClusterAction): void {
  const { host, deps } = running;
  switch (action.kind) {
    case 'open':
      return host.open(action.cluster);
    case 'run':
      running.cluster = action.cluster;
      return host.run(action.cluster, action.bootstrap);
    case 'stop':
      running.cluster = undefined;
      void host.stop();
      return campaignOrStepDown(running);
    case 'change':
      return void host.node()?.change(action.change);
    case 'transfer':
      return void host.node()?.transfer(action.to);
    case 'describe':
      running.description = action.description;
      return describe(running);
    case 'left':
      return void leave(running);
    case 'report':
      return deps.report(action.report);
    default:
      return void requestLease(deps.api, action, running.abort.signal).then((answer) => {
        if (answer !== undefined) feedCluster(running, answer);
      });
  }
}

/** The longest wait for a disk that hangs. The Raft server is silent by then. */
const DISK_MS = 500;

async function leave({ host, gossip, left, deps: { clock } }: RunningElection): Promise<void> {
  const hung = Promise.withResolvers<void>();
  const cancel = clock.callAt(clock.now() + DISK_MS, hung.resolve);
  await Promise.race([host.stop(), hung.promise]);
  cancel();
  await gossip?.leave();
  left.resolve();
}

/** Called when the Raft server's status may have changed. Taking the Lease comes before all other work of a leader. */
export function onRaftStatus(running: RunningElection): void {
  const { host, news, deps, cluster, abort } = running;
  if (abort.signal.aborted) return;
  campaignOrStepDown(running);
  if (cluster === undefined) return;
  const status = host.node()?.status();
  if (status !== undefined) for (const report of news(status, cluster.epoch)) deps.report(report);
  feedCluster(running, { kind: 'raft', status });
}

/** Only the Raft leader campaigns for the Lease, and not if it is about to leave. */
export function campaignOrStepDown(running: RunningElection): void {
  const { host, fence, policy, deps, timer, canServe, cluster, heldAt } = running;
  if (running.description.isLeaving) return;
  const status = host.node()?.status();
  const situation = { canServe, cluster, status, heldAt, ...transferTargets(running) };
  const decision = policy.decide(situation, deps.clock.now());
  if (decision.kind === 'campaign') fence.campaign(claimText(decision.claim));
  else fence.stepDown();
  if (decision.kind === 'transfer') {
    deps.report({ kind: 'handing-on', to: decision.to });
    host.node()?.transfer(decision.to);
  }
  timer.set(policy.nextWake());
}

/** The voters that could serve pods, and one that asks to replace this leader, as their gossip says. */
function transferTargets({
  gossip,
  host,
  isUnfit,
}: RunningElection): Pick<CampaignFacts, 'candidates' | 'successor'> {
  const able = new Map<string | undefined, SelfDescription>();
  for (const member of gossip?.members() ?? []) {
    const described = member.status === 'alive' ? describedBy(member) : undefined;
    if (described?.canServe && !described.isLeaving) able.set(described.serverId, described);
  }
  const status = host.node()?.status();
  const { servers = [] } = status?.configuration ?? {};
  const candidates = servers.flatMap(({ id, suffrage }) =>
    suffrage === 'voter' && able.has(id) ? id : [],
  );
  const successor = candidates.find((id) => able.get(id)?.replacesTerm === status?.term);
  return { candidates, successor: isUnfit ? successor : undefined };
}

/** Only a Raft leader may take the Lease, so a standby asks the unfit leader to make it one. */
export function applyFitness(running: RunningElection, fitness: Fitness): void {
  const { fence, abort } = running;
  if (abort.signal.aborted) return;
  fence.setFitness(fitness);
  running.isUnfit = fitness.unfit !== undefined;
  const term = fitness.replaces === undefined ? undefined : parseClaim(fence.claim())?.term;
  if (term === running.replacesTerm) return;
  running.replacesTerm = term;
  describe(running);
}

/** The leader's process has ended: Raft can elect another without waiting for the election timeout. */
export function onLeaderExit({ host, cluster }: RunningElection, tag: string): void {
  const claim = parseClaim(tag);
  const node = host.node();
  const status = node?.status();
  if (status?.leader === undefined || claim?.term !== status.term) return;
  if (claim.cluster !== cluster?.id || claim.epoch !== cluster.epoch) return;
  node?.onLeaderExit(status.leader);
}

export function tellMembers(running: RunningElection): void {
  const members = running.gossip?.members() ?? [];
  feedCluster(running, { kind: 'members', members: members.map(clusterMember) });
  campaignOrStepDown(running);
}

export function describe(running: RunningElection): void {
  running.gossip?.describe(metaOf(running));
}

export function metaOf({ description, canServe, replacesTerm, deps }: RunningElection) {
  return encodeDescription({ ...deps.settings, ...description, canServe, replacesTerm });
}
