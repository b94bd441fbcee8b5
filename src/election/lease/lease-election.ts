import type { Clock } from '../../base/clock.ts';
import { type Driver, drive } from '../../base/driver.ts';
import type { Random } from '../../base/random.ts';
import type { Term } from '../../base/term.ts';
import type { LeasesApi } from '../../kube/leader-lease.ts';
import { requestLease } from '../../kube/lease-api.ts';
import { type SeeingCheck, seeingCheck } from '../../telemetry/health.ts';
import type { Election } from '../election.ts';
import { createLeaseCore } from './core.ts';
import type {
  Holder,
  LeaseAction,
  LeaseInput,
  LeaseReport,
  LeaseSettings,
  Supersedes,
} from './messages.ts';

/** Lets another engine decide who may hold the Lease (docs/adr/0016). */
export interface LeaseHooks {
  readonly supersedes: Supersedes;
  /** Whether the other engine lets this controller lead at `now` (ms, monotonic). */
  readonly mayLead: (now: number) => boolean;
  /**
   * Called when the process has ended that holds the Lease with this claim. Not called while the Lease
   * has the mark of a takeover by probe, so that forged reports cannot cause elections more often (S43).
   */
  readonly onLeaderGone: (claim: string) => void;
  /** Called after each write that took or renewed the Lease. */
  readonly onRenewed: () => void;
}

export interface LeaseElectionParts extends Partial<Pick<LeaseHooks, 'mayLead' | 'onLeaderGone'>> {
  readonly api: LeasesApi;
  /** Reports repeatedly that the holder's process has ended, or that its heartbeats are missing. */
  readonly watchPeer: (holder: Holder, report: (sign: 'gone' | 'silent') => void) => Disposable;
  /** Called at the start of each term. */
  readonly onTerm: (term: Term) => void;
  readonly report: (report: LeaseReport) => void;
  readonly settings: LeaseSettings;
  readonly clock: Clock;
  readonly random: Random;
}

/** An election by a Kubernetes Lease. Another engine can control it by claims (docs/adr/0016). */
export interface LeaseElection extends Election {
  /** @param claim replaces the claim before; undefined: the Lease alone elects */
  campaign(claim?: string): void;
  /** Releases the lead, and does not take it again before the next `campaign`. */
  stepDown(): void;
  /** The claim of the Lease's holder, which may be this controller. */
  claim(): string | undefined;
}

/** Follows the leader at once, and may lead after `campaign`. */
export function startLeaseElection(parts: LeaseElectionParts): LeaseElection {
  const { clock, random } = parts;
  const core = createLeaseCore(parts.settings);
  const perform = (action: LeaseAction) => performAction(runner, action);
  const driver: Driver<LeaseInput> = drive({ core, clock, random, perform });
  const runner: Runner = {
    parts,
    driver,
    check: leaseCheck(),
    abort: new AbortController(),
    ended: Promise.withResolvers(),
    leaseWatch: undefined,
    peerWatch: undefined,
    term: undefined,
  };
  runner.leaseWatch = watchLease(runner);
  return {
    leader: () => (runner.abort.signal.aborted ? undefined : core.leader()),
    campaign: (claim) => driver.feed({ kind: 'campaign', claim }),
    stepDown: () => driver.feed({ kind: 'step-down' }),
    claim: () => core.claim(),
    handOver() {
      runner.check.stopping();
      driver.feed({ kind: 'hand-over' });
      return runner.ended.promise;
    },
    check: runner.check,
    stop: () => stop(runner),
  };
}

interface Runner {
  readonly parts: LeaseElectionParts;
  readonly driver: Driver<LeaseInput>;
  readonly check: LeaseCheck;
  readonly abort: AbortController;
  readonly ended: PromiseWithResolvers<void>;
  leaseWatch: Disposable | undefined;
  peerWatch: Disposable | undefined;
  term: RunningTerm | undefined;
}

function watchLease({ parts, check, driver }: Runner): Disposable {
  return parts.api.follow(
    (sight) => {
      check.seen();
      driver.feed({ kind: 'seen', sight });
    },
    (error) => check.trouble('watch', error),
  );
}

function performAction(runner: Runner, action: LeaseAction): void {
  switch (action.kind) {
    case 'lead':
      return lead(runner, action.until);
    case 'stop-leading':
      return stopLeading(runner);
    case 'follow':
      return watchHolder(runner, action.holder);
    case 'leader-gone':
      return runner.parts.onLeaderGone?.(action.claim);
    case 'report':
      return report(runner, action.report);
    case 'ended':
      return stop(runner);
    default:
      return void request(runner, action);
  }
}

async function request(
  { parts, abort, check, driver }: Runner,
  action: Extract<LeaseAction, { request: number }>,
): Promise<void> {
  const answer = await requestLease(parts.api, action, abort.signal);
  if (answer === undefined) return;
  if (answer.kind !== 'failed') check.seen();
  driver.feed(answer);
}

function lead(runner: Runner, until: number): void {
  if (runner.term !== undefined) return runner.term.extend(until);
  const { mayLead = () => true, onTerm } = runner.parts;
  runner.term = startTerm(until, mayLead);
  onTerm(runner.term);
}

function stopLeading(runner: Runner): void {
  const { term } = runner;
  runner.term = undefined;
  term?.end();
}

function watchHolder(runner: Runner, holder: Holder | undefined): void {
  runner.peerWatch?.[Symbol.dispose]();
  const { driver, parts } = runner;
  runner.peerWatch =
    holder &&
    parts.watchPeer(holder, (sign) =>
      driver.feed({ kind: `holder-${sign}`, holder: holder.identity }),
    );
}

function report({ check, parts }: Runner, content: LeaseReport): void {
  if (content.kind === 'failing') check.trouble('requests', content.error);
  if (content.kind === 'recovered') check.trouble('requests', undefined);
  parts.report(content);
}

function stop(runner: Runner): void {
  runner.check.stopping();
  runner.abort.abort();
  runner.driver.stop();
  stopLeading(runner);
  runner.peerWatch?.[Symbol.dispose]();
  runner.leaseWatch?.[Symbol.dispose]();
  runner.ended.resolve();
}

interface RunningTerm extends Term {
  /** Milliseconds, monotonic. */
  extend(until: number): void;
  end(): void;
}

function startTerm(until: number, mayLead: (now: number) => boolean): RunningTerm {
  const controller = new AbortController();
  const { signal } = controller;
  let validUntil = until;
  return {
    signal,
    isValid: (now) => !signal.aborted && now < validUntil && mayLead(now),
    extend(until) {
      validUntil = until;
    },
    end: () => controller.abort(),
  };
}

/** Ready when the state of the Lease is known, and requests and the watch work. */
interface LeaseCheck extends SeeingCheck<'requests' | 'watch'> {
  stopping(): void;
}

function leaseCheck(): LeaseCheck {
  const check = seeingCheck<'requests' | 'watch'>({
    name: 'election',
    unseen: 'the Lease has not been seen yet',
  });
  let isStopping = false;
  return {
    ...check,
    stopping() {
      isStopping = true;
    },
    state: () => (isStopping ? { reason: 'stopping' } : check.state()),
  };
}
