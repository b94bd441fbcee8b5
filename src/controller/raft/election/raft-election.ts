import { wakeTimer } from '../../../shared/base/driver.ts';
import type { CheckState, ReadinessCheck } from '../../../shared/telemetry/health.ts';
import type { Election } from '../../election/election.ts';
import { createClusterCore } from '../cluster/cluster-core.ts';
import type { GossipNode } from '../gossip/node/gossip-node.ts';
import type { SerfChange, SerfMember } from '../gossip/serf/serf-io.ts';
import { membersView } from '../members/members-of.ts';
import type { MembersView } from '../members/members-view.ts';
import { campaignPolicy } from './campaign-policy.ts';
import { parseClaim, supersedes } from './claim.ts';
import { discovery } from './discovery.ts';
import { createRaftHost, type RaftHost } from './raft-host.ts';
import { statusNews } from './reports.ts';
import {
  applyFitness,
  campaignOrStepDown,
  describe,
  type Fence,
  feedCluster,
  metaOf,
  onLeaderExit,
  onRaftStatus,
  type RaftElectionDeps,
  type RunningElection,
  tellMembers,
} from './running-election.ts';

export interface RaftElection extends Election {
  /** The cluster as this controller sees it. */
  view(): MembersView;
}

/**
 * Joins the Raft cluster, whose leader takes the Lease and serves pods (docs/adr/0015).
 * @throws what `startGossip` throws
 */
export async function startRaftElection(deps: RaftElectionDeps): Promise<RaftElection> {
  const running = createRunning(deps);
  const member = (change: SerfChange, who: SerfMember) => {
    deps.report({ kind: 'member', change, member: who });
    tellMembers(running);
  };
  try {
    running.gossip = await deps.startGossip({ meta: metaOf(running), member });
  } catch (error) {
    running.fence.stop();
    throw error;
  }
  const ends = begin(running, running.gossip);
  return electionOf(running, ends);
}

function createRunning(deps: RaftElectionDeps): RunningElection {
  const { clock, settings } = deps;
  const running: RunningElection = {
    deps,
    core: createClusterCore(settings, deps.kept),
    fence: startFence(deps, () => running),
    host: hostFor(deps, () => running),
    policy: campaignPolicy(),
    news: statusNews(),
    timer: wakeTimer(clock, () => {
      onRaftStatus(running);
      feedCluster(running, { kind: 'wake' });
    }),
    abort: new AbortController(),
    left: Promise.withResolvers(),
    gossip: undefined,
    description: { serverId: undefined, cluster: undefined, hasData: false, isLeaving: false },
    cluster: undefined,
    canServe: false,
    isUnfit: false,
    replacesTerm: undefined,
    heldAt: undefined,
    trouble: undefined,
  };
  return running;
}

function startFence(deps: RaftElectionDeps, running: () => RunningElection): Fence {
  return deps.startFence({
    mayLead(now) {
      const until = running().host.node()?.status().leadsUntil;
      return until !== undefined && until > now;
    },
    supersedes,
    onLeaderGone: (claim) => onLeaderExit(running(), claim),
    onRenewed() {
      running().heldAt = deps.clock.now();
    },
  });
}

function hostFor(deps: RaftElectionDeps, running: () => RunningElection): RaftHost {
  const { clock, open } = deps;
  const look = () => onRaftStatus(running());
  return createRaftHost({
    clock,
    open,
    start: (run) => deps.startNode(run, look),
    started: look,
    opened: (cluster, serverId, isEmpty) =>
      feedCluster(running(), { kind: 'opened', cluster, serverId, isEmpty }),
    trouble(error) {
      const isNews = error?.message !== running().trouble?.message;
      running().trouble = error;
      if (isNews) deps.report({ kind: 'trouble', error });
      look();
    },
  });
}

function begin(running: RunningElection, gossip: GossipNode): DisposableStack {
  const { deps } = running;
  const { clock, random, settings } = deps;
  const ends = new DisposableStack();
  const seeking = ends.use(discovery({ gossip, settings, clock, random }));
  ends.use(
    deps.api.follow(
      (sight) => feedCluster(running, { kind: 'seen', sight }),
      // The Lease election watches in the same way, and reports the same errors.
      () => {},
    ),
  );
  ends.use(
    deps.followPods((ips) => {
      seeking.look(ips);
      feedCluster(running, { kind: 'pods', ips });
    }),
  );
  tellMembers(running);
  return ends;
}

function electionOf(running: RunningElection, ends: DisposableStack): RaftElection {
  const { fence, host, left, abort } = running;
  return {
    leader: () => fence.leader(),
    unfitLeader: () => fence.unfitLeader(),
    setFitness: (fitness) => applyFitness(running, fitness),
    campaign() {
      if (abort.signal.aborted) return;
      running.canServe = true;
      describe(running);
      campaignOrStepDown(running);
    },
    // Stops leading at once. The server leaves the cluster only when the others can do without it.
    async handOver() {
      const released = fence.handOver();
      feedCluster(running, { kind: 'leave' });
      await Promise.all([released, left.promise]);
    },
    check: checkOf(running),
    view: () => viewOf(running),
    stop() {
      abort.abort();
      running.timer.stop();
      ends.dispose();
      fence.stop();
      void host.stop();
      running.gossip?.[Symbol.dispose]();
      left.resolve();
    },
  };
}

function checkOf(running: RunningElection): ReadinessCheck {
  const { fence, host } = running;
  return {
    name: fence.check.name,
    state(): CheckState {
      const state = fence.check.state();
      if (state !== 'ok') return state;
      if (running.trouble !== undefined) return { reason: running.trouble.message };
      const leader = host.node()?.status().leader;
      return leader === undefined ? { reason: 'the Raft cluster has no known leader' } : 'ok';
    },
  };
}

function viewOf({ gossip, host, cluster, description, fence, deps }: RunningElection): MembersView {
  return membersView({
    gossip: gossip?.members() ?? [],
    status: host.node()?.status(),
    cluster,
    serverId: description.serverId,
    claim: parseClaim(fence.claim()),
    now: deps.clock.now(),
  });
}
