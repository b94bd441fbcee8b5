import type { Timing } from '../../../shared/base/clock.ts';
import { type Driver, drive } from '../../../shared/base/driver.ts';
import type { Term } from '../../../shared/base/term.ts';
import type { LeasesApi } from '../../../shared/kube/leader-lease.ts';
import { requestLease } from '../../../shared/kube/lease-api.ts';
import { Readiness, type ReadinessCheck } from '../../../shared/telemetry/health.ts';
import type { Election, Fitness, Leader, UnfitLeader } from '../election.ts';
import { LeaseCore } from './core.ts';
import type {
  Holder,
  LeaseAction,
  LeaseInput,
  LeaseReport,
  LeaseSettings,
  Supersedes,
} from './messages.ts';

/** Lets another engine decide who may hold the Lease (docs/adr/0015). */
export interface LeaseHooks {
  readonly supersedes: Supersedes;
  /** Whether the other engine lets this controller lead at `now` (ms, monotonic). */
  readonly mayLead: (now: number) => boolean;
  /**
   * Called when the process has ended that holds the Lease with this claim. Not called while the Lease
   * has the mark of a takeover by probe, so that forged reports cannot cause elections more often.
   */
  readonly onLeaderGone: (claim: string) => void;
  /** Called after each write that took or renewed the Lease. */
  readonly onRenewed: () => void;
}

export interface LeaseElectionDeps
  extends Partial<Pick<LeaseHooks, 'mayLead' | 'onLeaderGone'>>,
    Timing {
  readonly api: LeasesApi;
  /** Reports repeatedly that the holder's process has ended, or that its heartbeats are missing. */
  readonly watchPeer: (holder: Holder, report: (sign: 'gone' | 'silent') => void) => Disposable;
  /** Called at the start of each term. */
  readonly onTerm: (term: Term) => void;
  readonly report: (report: LeaseReport) => void;
  readonly settings: LeaseSettings;
}

/**
 * An election by a Kubernetes Lease. It follows the leader at once, and may lead after `campaign`.
 * Another engine can control it by claims (docs/adr/0015).
 */
export class LeaseElection implements Election {
  /** Ready when the state of the Lease is known, and requests and the watch work. */
  readonly check: ReadinessCheck = {
    name: 'election',
    state: () => (this.#isStopping ? { reason: 'stopping' } : this.#readiness.state()),
  };
  readonly #readiness = new Readiness<'requests' | 'watch'>('the Lease has not been seen yet');
  readonly #deps: LeaseElectionDeps;
  readonly #core: LeaseCore;
  readonly #driver: Driver<LeaseInput>;
  readonly #abort = new AbortController();
  readonly #ended = Promise.withResolvers<void>();
  readonly #leaseWatch: Disposable;
  #peerWatch: Disposable | undefined;
  #term: AbortController | undefined;
  /** The end of the term (ms, monotonic). */
  #leadsUntil = 0;
  #isStopping = false;

  constructor(deps: LeaseElectionDeps) {
    this.#deps = deps;
    this.#core = new LeaseCore(deps.settings);
    this.#driver = drive({ ...deps, core: this.#core, perform: (one) => this.#perform(one) });
    this.#leaseWatch = deps.api.follow(
      (sight) => {
        this.#readiness.seen();
        this.#driver.feed({ kind: 'seen', sight });
      },
      (error) => this.#readiness.trouble('watch', error),
    );
  }

  leader(): Leader | undefined {
    return this.#abort.signal.aborted ? undefined : this.#core.leader(this.#deps.clock.now());
  }

  unfitLeader(): UnfitLeader | undefined {
    return this.#core.unfitLeader();
  }

  setFitness(fitness: Fitness): void {
    this.#driver.feed({ kind: 'fitness', ...fitness });
  }

  /** @param claim replaces the claim before; undefined: the Lease alone elects */
  campaign(claim?: string): void {
    this.#driver.feed({ kind: 'campaign', claim });
  }

  /** Releases the lead, and does not take it again before the next `campaign`. */
  stepDown(): void {
    this.#driver.feed({ kind: 'step-down' });
  }

  /** The claim of the Lease's holder, which may be this controller. */
  claim(): string | undefined {
    return this.#core.claim();
  }

  handOver(): Promise<void> {
    this.#isStopping = true;
    this.#driver.feed({ kind: 'hand-over' });
    return this.#ended.promise;
  }

  stop(): void {
    this.#isStopping = true;
    this.#abort.abort();
    this.#driver.stop();
    this.#term?.abort();
    this.#peerWatch?.[Symbol.dispose]();
    this.#leaseWatch[Symbol.dispose]();
    this.#ended.resolve();
  }

  #perform(action: LeaseAction): void {
    switch (action.kind) {
      case 'lead':
        return this.#lead(action.until);
      case 'stop-leading':
        return this.#term?.abort();
      case 'follow':
        return this.#watchHolder(action.holder);
      case 'leader-gone':
        return this.#deps.onLeaderGone?.(action.claim);
      case 'report':
        return this.#report(action.report);
      case 'ended':
        return this.stop();
      default:
        return void this.#request(action);
    }
  }

  async #request(action: Extract<LeaseAction, { request: number }>): Promise<void> {
    const answer = await requestLease(this.#deps.api, action, this.#abort.signal);
    if (answer === undefined) return;
    if (answer.kind !== 'failed') this.#readiness.seen();
    this.#driver.feed(answer);
  }

  #lead(until: number): void {
    this.#leadsUntil = until;
    if (this.#term !== undefined && !this.#term.signal.aborted) return;
    this.#term = new AbortController();
    const { signal } = this.#term;
    const { mayLead = () => true, onTerm } = this.#deps;
    onTerm({ signal, isValid: (now) => !signal.aborted && now < this.#leadsUntil && mayLead(now) });
  }

  #watchHolder(holder: Holder | undefined): void {
    this.#peerWatch?.[Symbol.dispose]();
    this.#peerWatch =
      holder &&
      this.#deps.watchPeer(holder, (sign) =>
        this.#driver.feed({ kind: `holder-${sign}`, holder: holder.identity }),
      );
  }

  #report(report: LeaseReport): void {
    if (report.kind === 'failing') this.#readiness.trouble('requests', report.error);
    if (report.kind === 'recovered') this.#readiness.trouble('requests', undefined);
    this.#deps.report(report);
  }
}
