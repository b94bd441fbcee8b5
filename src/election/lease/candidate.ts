import type { KubeError } from '../../kube/api/kube-error.ts';
import type { KubeLease } from '../../kube/leader-lease.ts';
import type { LeaseSight } from '../../kube/lease-api.ts';
import type { Holder, LeaseAction, LeaseReport, LeaseSettings, TakeoverCause } from './messages.ts';

/** The newest known state of the Lease. Replaced, never changed, so that it can be compared by identity. */
export interface Known extends LeaseSight<KubeLease> {
  /** When this controller last saw the Lease change. */
  readonly changedAt: number;
}

interface Standby {
  readonly kind: 'standby';
  readonly since: number;
  readonly claim: string | undefined;
}

export interface Leading {
  readonly kind: 'leading';
  readonly beganAt: number;
  readonly until: number;
  readonly renewAt: number;
  readonly claim: string | undefined;
}

/** Releases the Lease if this controller holds it, or gets it by a write that is still in flight. */
interface HandingOver {
  readonly kind: 'handing-over';
  readonly endsAt: number;
  readonly next: 'watching' | 'ended';
}

export type Role =
  /** Knows the leader, but does not campaign. */
  { readonly kind: 'watching' } | Standby | Leading | HandingOver | { readonly kind: 'ended' };

export type HoldCause = TakeoverCause | 'renewal';

/** What a request is for. `hold` writes this controller as the holder. */
export type Purpose =
  | { readonly kind: 'read' }
  | { readonly kind: 'release' }
  | { readonly kind: 'hold'; readonly cause: HoldCause };

export interface Request {
  readonly id: number;
  readonly startedAt: number;
  /** The state that it is based on: a write succeeds only if the Lease still has this version. */
  readonly basedOn: Known | undefined;
  readonly claim: string | undefined;
  readonly purpose: Purpose;
}

/** The next thing to do, and when (ms, monotonic; 0: at once). */
export type Move = { readonly at: number } & (Purpose | { readonly kind: 'end' });

/** What the peer watch last reported about a holder. */
export interface Sign {
  readonly holder: string;
  readonly at: number;
}

export interface LeaseState {
  role: Role;
  known: Known | undefined;
  /** Whether the Lease ever had a holder. */
  hasSeenHolder: boolean;
  /** Whether the last seen Lease had the mark of a takeover by probe. */
  isMarked: boolean;
  /** `known` is out of date. Read the Lease at this time, unless the watch shows a change before. */
  readAt: number | undefined;
  /** A write that takes the Lease failed, but may have been done. */
  isOutcomeUnknown: boolean;
  /** A holder whose process has ended. */
  gone: Sign | undefined;
  /** A holder whose heartbeats are missing. */
  silent: Sign | undefined;
  /** The request in flight. There is only one at a time. */
  request: Request | undefined;
  /** The number of requests so far. */
  requests: number;
  /** No request before this time, because the last one failed. */
  pausedUntil: number;
  readonly failing: Map<'read' | 'write', KubeError>;
  /** The holder that was reported last. */
  holder: { readonly identity: string; readonly since: number } | undefined;
  /** The holder whose peer port is watched. */
  following: Holder | undefined;
}

export function initialState(): LeaseState {
  return {
    role: { kind: 'watching' },
    known: undefined,
    hasSeenHolder: false,
    isMarked: false,
    readAt: undefined,
    isOutcomeUnknown: false,
    gone: undefined,
    silent: undefined,
    request: undefined,
    requests: 0,
    pausedUntil: 0,
    failing: new Map(),
    holder: undefined,
    following: undefined,
  };
}

/** The state, the arguments of the current `step`, and its actions so far. */
export interface Step {
  readonly state: LeaseState;
  readonly settings: LeaseSettings;
  readonly now: number;
  readonly random: number;
  readonly actions: LeaseAction[];
}

export function report({ actions }: Step, content: LeaseReport): void {
  actions.push({ kind: 'report', report: content });
}

export function isSameLease(one: KubeLease | undefined, other: KubeLease | undefined): boolean {
  return one?.uid === other?.uid && one?.version === other?.version;
}
