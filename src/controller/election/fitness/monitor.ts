/**
 * Replaces a leader that holds the Lease but cannot do the work (docs/adr/0032). Every controller checks whether it is
 * *fit*. An unfit leader says so in its Lease, and keeps working. A standby replaces it after it has been better off
 * for a while, so nothing moves when all have the same problem.
 */
import { type Clock, every } from '../../../shared/base/clock.ts';
import type { UnfitReason } from '../../../shared/wire/unfit.ts';
import type { Election, Unfitness } from '../election.ts';
import type { TermEnd } from '../lease/messages.ts';
import type { PeerContact } from './peer-contact.ts';
import type { VaultContact } from './vault-contact.ts';
import type { WatchProgress } from './watch-progress.ts';

interface MonitorDeps {
  readonly clock: Clock;
  readonly election: Pick<Election, 'leader' | 'unfitLeader' | 'setFitness' | 'check'>;
  readonly vault: VaultContact;
  readonly watch: WatchProgress;
  readonly peers: PeerContact;
  readonly report: (report: FitnessReport) => void;
}

export type FitnessReport =
  /** Reported again if the reason changes. */
  | { readonly kind: 'unfit'; readonly unfitness: Unfitness }
  | { readonly kind: 'fit' }
  /** `successor` is the identity of the new leader. */
  | { readonly kind: 'stepped-aside'; readonly unfitness: Unfitness; readonly successor: string };

const TICK_MS = 1_000;
/** Longer than a leader takes to notice the end of an outage, and to remove its note. */
const PATIENCE_MS = 10_000;
/** Raft replaces a leader that has lost the other nodes before that leader knows why. */
const EXPLAINED_WITHIN_MS = 15_000;
/** Longer than a controller that has Vault takes to fill a vacancy, with either election. */
const VACANCY_MS = 5_000;

export class FitnessMonitor implements Disposable {
  /** Undefined while this controller is fit. */
  unfitness: Unfitness | undefined;
  /** The last time (ms, monotonic) that this controller stepped down, and why. */
  steppedAside: { readonly at: number; readonly reason: UnfitReason } | undefined;
  readonly #deps: MonitorDeps;
  readonly #running = new DisposableStack();
  /** The leader that this controller has been better off than, without a break. */
  #ahead: { readonly of: string; readonly since: number } | undefined;
  /** Another controller has ended this one's term, and that has not been reported. */
  #replaced: { readonly at: number; readonly unfitness: Unfitness | undefined } | undefined;

  constructor(deps: MonitorDeps) {
    this.#deps = deps;
    this.#running.use(deps.peers);
  }

  /**
   * Resolves when this controller should begin to campaign: once it has Vault, or else when the election works and
   * still no one leads. Then no other controller has Vault either, and only a leader can tell the pods why they wait.
   * @throws the error of `hasVault`
   */
  async untilEligible(hasVault: Promise<void>): Promise<void> {
    const { clock, election } = this.#deps;
    if (this.#running.disposed) return await hasVault;
    const vacancy = Promise.withResolvers<void>();
    let vacantSince = clock.now();
    using looking = every(clock, TICK_MS, () => {
      const mayHaveLeader = election.leader() !== undefined || election.check.state() !== 'ok';
      if (mayHaveLeader) vacantSince = clock.now();
      if (clock.now() - vacantSince >= VACANCY_MS) vacancy.resolve();
    });
    this.#running.use(looking);
    await Promise.race([hasVault, vacancy.promise]);
  }

  /** Call it when the controller begins to campaign. */
  start(): void {
    if (this.#running.disposed) return;
    this.#running.use(every(this.#deps.clock, TICK_MS, () => this.#tick()));
  }

  termEnded(end: TermEnd): void {
    if (end !== 'taken' && end !== 'deposed') return;
    this.#replaced = { at: this.#deps.clock.now(), unfitness: this.unfitness };
  }

  [Symbol.dispose](): void {
    this.#running.dispose();
  }

  #tick(): void {
    const { clock, election, vault, watch, peers, report } = this.#deps;
    peers.check();
    const unfitness = vault.unfitness() ?? watch.unfitness() ?? peers.unfitness();
    if (unfitness?.reason !== this.unfitness?.reason) {
      report(unfitness ? { kind: 'unfit', unfitness } : { kind: 'fit' });
    }
    this.unfitness = unfitness;

    this.#compareWithLeader();
    const ahead = this.#ahead;
    const isDue = ahead !== undefined && clock.now() - ahead.since >= PATIENCE_MS;
    // While it waits, a standby puts Vault to the test, so that it does not win by luck when Vault fails now and then.
    vault.check(ahead !== undefined && !isDue);
    election.setFitness({ unfit: unfitness?.reason, replaces: isDue ? ahead.of : undefined });
    this.#reportSteppingAside();
  }

  #compareWithLeader(): void {
    const { clock, election, vault } = this.#deps;
    const leader = election.unfitLeader();
    const isAhead =
      leader !== undefined &&
      severity(this.unfitness?.reason) < severity(leader.reason) &&
      election.check.state() === 'ok';
    const ahead = this.#ahead;
    if (!isAhead) this.#ahead = undefined;
    else if (ahead?.of !== leader.identity || vault.hasFailedSince(ahead.since)) {
      this.#ahead = { of: leader.identity, since: clock.now() };
    }
  }

  #reportSteppingAside(): void {
    const { clock, election, report } = this.#deps;
    const [replaced, successor] = [this.#replaced, election.leader()];
    if (successor?.isUs) this.steppedAside = undefined;
    if (replaced === undefined || clock.now() - replaced.at > EXPLAINED_WITHIN_MS) return;
    const isCutOff = this.unfitness?.reason === 'nodes';
    const unfitness = replaced.unfitness ?? (isCutOff ? this.unfitness : undefined);
    if (unfitness === undefined || successor === undefined || successor.isUs) return;
    this.#replaced = undefined;
    this.steppedAside = { at: replaced.at, reason: unfitness.reason };
    report({ kind: 'stepped-aside', unfitness, successor: successor.identity });
  }
}

/**
 * A controller without Vault serves no pod, and one whose watch is behind serves them late, from lists. One that reaches
 * no other controller may well serve them all.
 */
const SEVERITY: Readonly<Record<UnfitReason, number>> = { vault: 3, watch: 2, nodes: 1 };

function severity(reason: UnfitReason | undefined): number {
  return reason === undefined ? 0 : SEVERITY[reason];
}
