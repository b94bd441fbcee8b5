import type { Term } from '../../../src/base/term.ts';
import type { LeaseReport } from '../../../src/election/lease/messages.ts';
import type { KubeRequest } from '../../../src/kube/api/kube-client.ts';
import { KINDS } from '../../embedded/api-server/kinds.ts';
import { type FaultPlan, faultPlan, withFaults } from '../../embedded/faults.ts';
import { simKubeClient } from '../../support/kube/sim-kube-client.ts';
import { SimCluster } from '../controller/sim-cluster.ts';
import { simPusher } from '../controller/sim-network.ts';
import { anyClockError, type SimProcess, startProcess } from '../sim-process.ts';
import { leaseHistory } from './lease-history.ts';
import { type SimLink, simLink } from './sim-link.ts';
import { LEASE, type MemberProgram, runMember } from './sim-member.ts';
import { simPeers } from './sim-peers.ts';
import type { SimRaft } from './sim-raft.ts';

/** A controller of the fleet. */
export interface Member {
  readonly identity: string;
  /** Identifies its pushes and reports. */
  readonly sender: number;
  readonly host: string;
  readonly process: SimProcess;
  /** To the API server. */
  readonly link: SimLink;
  /** Of the API server's answers to it. */
  readonly faults: FaultPlan;
  /** Undefined if the Lease alone elects it. */
  readonly raft: SimRaft | undefined;
  readonly program: MemberProgram;
  /** Whether it is being stopped. */
  readonly isLeaving: boolean;
}

/** Something that only one controller should do at a time. */
export interface Act {
  readonly identity: string;
  readonly at: number;
  readonly kind: 'lead' | 'mint' | 'connect' | 'push';
  readonly pod: string;
  /** The Raft term in which the controller believes that it leads. */
  readonly claim: string | undefined;
}

const WATCH_ENDS = ['closed', 'broken', 'expired'] as const;

/** A cluster with several controllers, of which one leads. */
export class Fleet {
  readonly cluster: SimCluster;
  readonly all: (Member & { isLeaving: boolean })[] = [];
  readonly acts: Act[] = [];
  /** Who had a valid term, whenever one began and at each `noteLeaders`. */
  readonly leads: Act[] = [];
  readonly #terms = new Map<string, Term>();
  /** New controllers get these in turn: a Raft cluster, or the Lease alone. */
  engines: readonly (SimRaft | undefined)[] = [];
  readonly asked: {
    readonly identity: string;
    readonly at: number;
    readonly request: KubeRequest;
  }[] = [];
  readonly reports: {
    readonly identity: string;
    readonly at: number;
    readonly report: LeaseReport;
  }[] = [];
  readonly peers;
  readonly register;

  constructor(seed: number) {
    this.cluster = new SimCluster(seed);
    const { clock, random, api } = this.cluster;
    this.peers = simPeers(clock, random);
    this.register = leaseHistory(api, () => clock.now());
    api.create(KINDS.namespaces, '', { metadata: { name: LEASE.namespace } });
  }

  alive(): Member[] {
    return this.all.filter(({ process }) => process.state !== 'dead');
  }

  /** The controllers that can become the leader. */
  candidates(): Member[] {
    return this.alive().filter(({ isLeaving }) => !isLeaving);
  }

  /** The controllers that believe they lead. */
  leader(): Member | undefined {
    return this.alive().find(({ program }) => program.election.leader()?.isUs === true);
  }

  noteLeaders(): void {
    const at = this.cluster.clock.now();
    for (const { identity, process, raft } of this.alive()) {
      if (!this.#terms.get(identity)?.isValid(process.clock.now())) continue;
      this.leads.push({ identity, at, kind: 'lead', pod: 'all', claim: raft?.claimOf(identity) });
    }
  }

  /** Adds a controller, at the address of another one or at a new one. */
  start(host?: string): Member {
    const { clock, random } = this.cluster;
    const sender = this.all.length + 1;
    const identity = `controller-${sender}`;
    const process = startProcess(clock, random, anyClockError(random));
    const faults = faultPlan(random);
    const { register } = this;
    const handlerAt = (at: number) => withFaults(register.handlerFor(identity, at), faults, clock);
    const link = simLink({ clock, random, handlerAt });
    const raft = this.engines[sender % this.engines.length];
    const member = { identity, sender, host: host ?? `10.9.0.${sender}`, process, link, raft };
    const onReady = () => (raft ? raft.servers.push(started) : started.program.election.campaign());
    const started: Member = {
      ...member,
      faults,
      program: this.#run(member, onReady),
      isLeaving: false,
    };
    this.all.push(started);
    return started;
  }

  #run(
    member: Omit<Member, 'faults' | 'program' | 'isLeaving'>,
    onReady: () => void,
  ): MemberProgram {
    const { cluster, peers, acts } = this;
    const { clock, random, nodes, podWeather: weather, sendings, vault } = cluster;
    const { identity, sender, host, process, link, raft } = member;
    const note = (kind: Act['kind'], pod: string) =>
      void acts.push({ identity, at: clock.now(), kind, pod, claim: raft?.claimOf(identity) });
    const pusher = simPusher({ clock, random, nodes, weather, sendings }, sender, process);
    const podAt = (ip: string) => nodes.at(ip)?.name ?? ip;
    return runMember({
      identity,
      host,
      process,
      random,
      kube: simKubeClient(process, link, (request) =>
        this.asked.push({ identity, at: clock.now(), request }),
      ),
      vault,
      peers,
      pusher: {
        ...pusher,
        push(target, token, options) {
          note('connect', podAt(target.ip));
          return pusher.push(target, token, {
            ...options,
            onConnected() {
              options.onConnected();
              if (!options.signal.aborted) note('push', podAt(target.ip));
            },
          });
        },
      },
      raft,
      onReady,
      onTerm: (term) => {
        this.#terms.set(identity, term);
        this.noteLeaders();
      },
      onMint: (pod) => note('mint', pod),
      onPodEvent: cluster.startsSeenBy(sender),
      report: (report) => cluster.reports.push({ sender, at: clock.now(), report }),
      reportLease: (report) => this.reports.push({ identity, at: clock.now(), report }),
    });
  }

  /** SIGKILL */
  kill({ process, host }: Member): void {
    process.kill();
    this.peers.close(host);
  }

  /** Its machine is gone, so no connection is reset. */
  vanish({ process, host }: Member): void {
    this.peers.cutOff(host, true);
    process.kill();
  }

  /** SIGTERM */
  terminate(member: Member): void {
    const own = this.all.find(({ identity }) => identity === member.identity);
    if (own === undefined || own.isLeaving) return;
    own.isLeaving = true;
    member.process.receive(() => {
      void member.program.stop().then(() => this.kill(member));
    });
  }

  /** Edits the Lease as a person does with kubectl. */
  editLease(patch: Readonly<Record<string, unknown>>): void {
    const target = { kind: KINDS.leases, ...LEASE };
    if (this.register.lease !== undefined) this.cluster.api.patch(target, patch, 'merge');
  }

  deleteLease(): void {
    this.cluster.api.remove(KINDS.leases, LEASE.namespace, LEASE.name);
  }

  /** Ends all watches of all controllers. */
  endWatches(): void {
    this.cluster.api.endWatches(this.cluster.pick(WATCH_ENDS));
  }

  /** Ends all faults. */
  becomeGood(): void {
    this.cluster.becomeGood();
    Object.assign(this.peers.weather, { forged: 0, silent: 0, heartbeats: 'pass' });
    for (const { process, link, faults, host } of this.alive()) {
      process.resume();
      link.slowMs = 0;
      link.become('open');
      faults.clear();
      this.peers.cutOff(host, false);
    }
  }
}
