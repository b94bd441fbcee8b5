import assert from 'node:assert/strict';
import {
  LeaseElection,
  type LeaseElectionDeps,
} from '../../../src/controller/election/lease/lease-election.ts';
import {
  DEFAULT_TIMES,
  type Holder,
  type LeaseReport,
} from '../../../src/controller/election/lease/messages.ts';
import type { Term } from '../../../src/shared/base/term.ts';
import {
  FinalKubeError,
  type KubeError,
  RetryableKubeError,
} from '../../../src/shared/kube/api/kube-error.ts';
import type { KubeLease, LeaseChange, LeasesApi } from '../../../src/shared/kube/leader-lease.ts';
import { virtualClock } from '../virtual-clock.ts';

type Asked =
  | { readonly kind: 'read' }
  | { readonly kind: 'create' | 'update'; readonly of?: string; readonly change: LeaseChange };

export const LEASE: KubeLease = {
  uid: 'u',
  version: '5',
  holder: undefined,
  transitions: 0,
  peer: undefined,
  isTakenByProbe: false,
  claim: undefined,
};
export const OTHERS: KubeLease = { ...LEASE, holder: 'other', peer: '10.0.0.2:45680' };
export const OURS: KubeLease = { ...LEASE, version: '6', holder: 'us', peer: '10.0.0.1:45680' };

export const unreachable = new RetryableKubeError('unreachable', 'patch the Lease', 'ECONNREFUSED');
export const forbidden = new FinalKubeError('forbidden', 'list the Lease', '403 add a Role');

export const CLAIM = 'c/2/5';

/** An election with an API server and a peer that a test controls. */
export function electing(change: Partial<LeaseElectionDeps> = {}) {
  const clock = virtualClock();
  const asked: Asked[] = [];
  const terms: Term[] = [];
  const reports: LeaseReport[] = [];
  const peers: { holder: Holder; gone: () => void; isOpen: boolean }[] = [];
  const signals: AbortSignal[] = [];
  const watch = {
    isOpen: true,
    see: (_lease: KubeLease | undefined, _version?: string) => {},
    trouble: (_error: KubeError | undefined) => {},
  };
  const answers = { next: (): Promise<KubeLease> => Promise.resolve(OURS) };
  const ask = (request: Asked, signal: AbortSignal) => {
    asked.push(request);
    signals.push(signal);
    return answers.next();
  };
  const api: LeasesApi = {
    read: (signal) => ask({ kind: 'read' }, signal),
    create: (change, signal) => ask({ kind: 'create', change }, signal),
    update: (of, change, signal) =>
      ask({ kind: 'update', of: `${of.uid} ${of.version}`, change }, signal),
    follow(see, trouble) {
      watch.see = (lease, version = lease?.version ?? '1') => see({ version, lease });
      watch.trouble = trouble;
      return closing(watch);
    },
  };
  const election = new LeaseElection({
    api,
    watchPeer(holder, reportSign) {
      const peer = { holder, gone: () => reportSign('gone'), isOpen: true };
      peers.push(peer);
      return closing(peer);
    },
    onTerm: (term) => terms.push(term),
    report: (report) => reports.push(report),
    settings: { ...DEFAULT_TIMES, renewEveryMs: 1_000, identity: 'us', peer: '10.0.0.1:45680' },
    clock,
    random: () => 0,
    ...change,
  });
  return { clock, asked, terms, reports, peers, signals, watch, answers, election };
}

/** As electing, and it leads. */
export async function leading(change: Partial<LeaseElectionDeps> = {}) {
  const parts = electing(change);
  parts.election.campaign(CLAIM);
  parts.watch.see(LEASE);
  await parts.clock.advanceAsync(0);
  const [term] = parts.terms;
  assert.ok(term !== undefined, 'no term has begun');
  return { ...parts, term };
}

function closing(what: { isOpen: boolean }): Disposable {
  return {
    [Symbol.dispose]() {
      what.isOpen = false;
    },
  };
}

export const never = () => new Promise<never>(() => {});
