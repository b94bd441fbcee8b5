import type { LeaseHooks } from '../../../src/controller/election/lease/lease-election.ts';
import { DEFAULT_CLUSTER_TIMES } from '../../../src/controller/raft/cluster/cluster-io.ts';
import type {
  ClusterLease,
  ClusterLeaseChange,
  ClusterLeasesApi,
} from '../../../src/controller/raft/cluster/cluster-lease.ts';
import type { RaftStatus } from '../../../src/controller/raft/consensus/core/raft-io.ts';
import type { RaftNode } from '../../../src/controller/raft/consensus/node/raft-node.ts';
import { NOTHING_KEPT } from '../../../src/controller/raft/consensus/storage/kept-state.ts';
import { type Claim, claimText, parseClaim } from '../../../src/controller/raft/election/claim.ts';
import { startRaftElection } from '../../../src/controller/raft/election/raft-election.ts';
import type { NodeRun } from '../../../src/controller/raft/election/raft-host.ts';
import type { RaftElectionReport } from '../../../src/controller/raft/election/reports.ts';
import type {
  GossipHooks,
  RaftElectionDeps,
} from '../../../src/controller/raft/election/running-election.ts';
import {
  describedBy,
  encodeDescription,
  type SelfDescription,
} from '../../../src/controller/raft/election/self-description.ts';
import type { GossipNode } from '../../../src/controller/raft/gossip/node/gossip-node.ts';
import type { SerfChange, SerfMember } from '../../../src/controller/raft/gossip/serf/serf-io.ts';
import type { CheckState } from '../../../src/shared/telemetry/health.ts';
import { virtualClock } from '../virtual-clock.ts';
import { aRaftStatus } from './raft-status.ts';

export const US = '192.0.2.1';
export const OTHER = '192.0.2.2';
export const CLUSTER = { id: '4c53b5a4-7f4e-4c5c-9d4e-8d0a3f6f1a55', epoch: 2 };
/** The ids of the two servers. */
export const OURS = 'our server';
export const OTHERS = "the other's server";

const BOTH = [
  { id: OURS, address: `${US}:45679`, suffrage: 'voter' },
  { id: OTHERS, address: `${OTHER}:45679`, suffrage: 'voter' },
] as const;

/** A Lease with a cluster that this process has started. */
export function aClusterLease(but: Partial<ClusterLease> = {}): ClusterLease {
  const lease = { uid: 'u', version: '5', cluster: CLUSTER, holder: 'us', suspectedBy: undefined };
  return { ...lease, ...but };
}

/** The status of our server as the confirmed leader of term 5, with one other voter. */
export function leadingStatus(but: Partial<RaftStatus> = {}): RaftStatus {
  return aRaftStatus({
    role: 'leader',
    term: 5,
    leader: OURS,
    leadsUntil: Number.POSITIVE_INFINITY,
    configuration: { servers: BOTH },
    peers: [{ id: OTHERS, match: 0, contactAt: 0 }],
    ...but,
  });
}

/** The status of our server as a follower of the other one. */
export function followingStatus(but: Partial<RaftStatus> = {}): RaftStatus {
  return aRaftStatus({ term: 5, leader: OTHERS, configuration: { servers: BOTH }, ...but });
}

/** The gossip member of the other controller, which could serve pods. */
export function otherMember(but: Partial<SelfDescription> = {}): SerfMember {
  const description = { serverId: OTHERS, cluster: CLUSTER, hasData: true, isLeaving: false };
  const self = { pod: 'b', version: '1', raftPort: 45_679, canServe: true };
  return aMember(OTHER, encodeDescription({ ...self, ...description, ...but }));
}

function aMember(host: string, meta: Uint8Array): SerfMember {
  return { node: `${host}:45678`, endpoint: { host, port: 45_678 }, meta, status: 'alive' };
}

type Play = ReturnType<typeof newPlay>;

function newPlay() {
  return {
    clock: virtualClock(),
    /** Everything that it did, in order. */
    did: [] as string[],
    reports: [] as RaftElectionReport[],
    fence: {
      hooks: undefined as LeaseHooks | undefined,
      standing: undefined as Claim | undefined,
      state: 'ok' as CheckState,
      released: Promise.withResolvers<void>(),
    },
    gossip: {
      hooks: undefined as GossipHooks | undefined,
      /** All other members. */
      others: [] as SerfMember[],
      us: aMember(US, new Uint8Array()),
    },
    raft: {
      run: undefined as NodeRun | undefined,
      status: aRaftStatus(),
      changed: () => {},
    },
    /** The watch of the cluster's Lease shows this. */
    see: (_lease: ClusterLease | undefined, _version?: string) => {},
    seePods: (_ips: readonly string[]) => {},
    /** The answers of the API server. */
    answer: (_change?: ClusterLeaseChange) => Promise.resolve(aClusterLease()),
    signals: [] as AbortSignal[],
  };
}

/** A running election by Raft. The test plays everything around it. */
export async function raftElection(change: Partial<RaftElectionDeps> = {}) {
  const play = newPlay();
  const { clock, did, gossip, raft } = play;
  const election = await startRaftElection({
    settings: {
      ...DEFAULT_CLUSTER_TIMES,
      identity: 'us',
      node: gossip.us.node,
      podIp: US,
      raftAddress: `${US}:45679`,
      newClusterId: () => CLUSTER.id,
      pod: 'a',
      version: '1',
      raftPort: 45_679,
      gossipPort: 45_678,
    },
    kept: undefined,
    api: apiOf(play),
    startFence: (hooks) => fenceOf(play, hooks),
    startGossip: async (hooks) => gossipOf(play, hooks),
    open: async ({ epoch }) => {
      did.push(`open ${epoch}`);
      return {
        serverId: OURS,
        restored: NOTHING_KEPT,
        save: async () => {},
        close: async () => {},
      };
    },
    startNode: async (run, changed) => nodeOf(play, run, changed),
    followPods(see) {
      play.seePods = see;
      return closing(play, 'pods');
    },
    report: (report) => play.reports.push(report),
    clock,
    random: () => 0,
    ...change,
  });
  return {
    ...play,
    play,
    election,
    settle: () => clock.advanceAsync(0),
    described: () => describedBy(gossip.us),
    /** From now on, gossip knows these other members. */
    async meet(change: SerfChange, ...others: readonly SerfMember[]) {
      gossip.others.splice(0, gossip.others.length, ...others);
      for (const member of others) gossip.hooks?.member(change, member);
      await clock.advanceAsync(0);
    },
    /** From now on, the Raft server has this status. */
    async become(status: RaftStatus) {
      raft.status = status;
      raft.changed();
      await clock.advanceAsync(0);
    },
    ofKind: (kind: RaftElectionReport['kind']) =>
      play.reports.filter((report) => report.kind === kind),
  };
}

/** Like `raftElection`, with a running server of the cluster in the Lease. */
export async function runningElection(change: Partial<RaftElectionDeps> = {}) {
  const rig = await raftElection(change);
  rig.play.see(aClusterLease());
  await rig.settle();
  rig.did.length = 0;
  return rig;
}

function apiOf(play: Play): ClusterLeasesApi {
  const ask = (what: string, signal: AbortSignal, change?: ClusterLeaseChange) => {
    play.did.push(what);
    play.signals.push(signal);
    return play.answer(change);
  };
  return {
    read: (signal) => ask('read', signal),
    create: (change, signal) => ask('create', signal, change),
    update: ({ version }, change, signal) => ask(`update ${version}`, signal, change),
    follow(see) {
      play.see = (lease, version = lease?.version ?? '1') => see({ version, lease });
      return closing(play, 'watch');
    },
  };
}

function fenceOf({ did, fence }: Play, hooks: LeaseHooks) {
  fence.hooks = hooks;
  return {
    leader: () => undefined,
    unfitLeader: () => undefined,
    setFitness() {},
    claim: () => fence.standing && claimText(fence.standing),
    check: { name: 'election', state: () => fence.state },
    campaign(tag?: string) {
      const claim = parseClaim(tag);
      if (fence.standing?.term !== claim?.term) did.push(`campaign in term ${claim?.term}`);
      fence.standing = claim;
    },
    stepDown() {
      if (fence.standing !== undefined) did.push('step down');
      fence.standing = undefined;
    },
    handOver() {
      did.push('hand the Lease over');
      return fence.released.promise;
    },
    stop: () => void did.push('stop the fence'),
  };
}

function gossipOf({ did, gossip }: Play, hooks: GossipHooks): GossipNode {
  gossip.hooks = hooks;
  const describe = (meta: Uint8Array) => {
    gossip.us = { ...gossip.us, meta };
  };
  describe(hooks.meta);
  return {
    members: () => [gossip.us, ...gossip.others],
    join: ({ host }) => void did.push(`join ${host}`),
    describe(meta) {
      describe(meta);
      if (describedBy(gossip.us)?.isLeaving) did.push('say that it leaves');
    },
    leave: async () => void did.push('leave the gossip'),
    [Symbol.dispose]: () => void did.push('end the gossip'),
  };
}

function nodeOf({ did, raft }: Play, run: NodeRun, changed: () => void): RaftNode {
  did.push(`run ${run.cluster.epoch}${run.bootstrap ? ' as holder' : ''}`);
  raft.run = run;
  raft.changed = changed;
  return {
    id: run.storage.serverId,
    status: () => raft.status,
    change(change) {
      did.push(`${change.kind} ${change.id}`);
      return { kind: 'begun' };
    },
    transfer(to) {
      did.push(`transfer to ${to}`);
      return { kind: 'begun' };
    },
    onLeaderExit: (leader) => void did.push(`miss ${leader}`),
    stop: async () => void did.push('stop the server'),
  };
}

function closing({ did }: Play, what: string): Disposable {
  return { [Symbol.dispose]: () => void did.push(`close the ${what}`) };
}
