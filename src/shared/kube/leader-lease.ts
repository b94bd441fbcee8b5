import { sanitize } from '../base/sanitize.ts';
import type { StringMap } from '../wire/kubernetes.ts';
import { isUnfitReason, type UnfitReason } from '../wire/unfit.ts';
import {
  type LeaseApi,
  type LeaseContent,
  type LeaseId,
  type LeaseKind,
  leaseFields,
  microTime,
} from './lease-api.ts';

/** The fields of a Lease (coordination.k8s.io/v1) that the election uses. */
export interface KubeLease extends LeaseId {
  /** Undefined if the Lease is free: holderIdentity is missing or empty. */
  readonly holder: string | undefined;
  /** The number of changes of the holder; 0 if missing. */
  readonly transitions: number;
  /** `host:port` where the holder answers liveness probes. Undefined if it has not written one. */
  readonly peer: string | undefined;
  /** The holder took over recently because a probe showed that the leader before it was gone. */
  readonly isTakenByProbe: boolean;
  /**
   * An opaque tag of another election engine, such as Raft. Undefined if the Lease alone elects.
   */
  readonly claim: string | undefined;
  /** Why the holder is unfit to lead, by its own account. */
  readonly unfit?: UnfitReason;
}

/** The fields to write. Omitted fields keep their value. */
export interface LeaseChange {
  /** Null releases the Lease. */
  readonly holder?: string | null;
  readonly transitions?: number;
  readonly durationSeconds?: number;
  /** Null removes the address. */
  readonly peer?: string | null;
  readonly isTakenByProbe?: boolean;
  /** Null removes the tag. */
  readonly claim?: string | null;
  /** Belongs to `holder`: a write of the holder without it removes the note. */
  readonly unfit?: UnfitReason;
  /** Sets acquireTime to now. Renewals omit it. */
  readonly isAcquired?: true;
}

/** Access to the Lease that the leader holds. */
export type LeasesApi = LeaseApi<KubeLease, LeaseChange>;

export const LEADER_LEASE: LeaseKind<KubeLease, LeaseChange> = {
  decode: decodeLease,
  content,
  // The leader renews every 1.5 s, so 3 s without an event mean that the watch is dead or there is
  // no leader.
  silenceMs: 3_000,
};

/**
 * The same Lease, into which each leader also writes its key for reading the controllers' status.
 * @param onKey gets the key of each Lease that is read or written
 */
export function leaseWithStatusKey(
  ownKey: string,
  onKey: (key: string | undefined) => void,
): LeaseKind<KubeLease, LeaseChange> {
  return {
    ...LEADER_LEASE,
    decode(value) {
      onKey(leaseFields(value).annotations[LEASE_ANNOTATION.statusKey]);
      return decodeLease(value);
    },
    content(change, now) {
      const { annotations, spec } = content(change, now);
      return { annotations: { ...annotations, [LEASE_ANNOTATION.statusKey]: ownKey }, spec };
    },
  };
}

/**
 * Invalid values count as missing, because people can edit the Lease.
 * @throws MalformedJsonError without a UID or version, which compare-and-swap needs
 */
export function decodeLease(value: unknown): KubeLease {
  const { uid, version, annotations, spec } = leaseFields(value);
  const holder = spec.holderIdentity || undefined;
  const unfit = unfitReasonOf(holder, annotations);
  return {
    uid,
    version,
    holder,
    ...(unfit && { unfit }),
    transitions: spec.leaseTransitions ?? 0,
    peer: annotations[LEASE_ANNOTATION.peer] || undefined,
    isTakenByProbe: annotations[LEASE_ANNOTATION.takenByProbe] === 'true',
    claim: annotations[LEASE_ANNOTATION.claim] || undefined,
  };
}

/** The note names its author, so that a note which is left in a stored Lease doesn't count against another holder. */
export function unfitReasonOf(
  holder: string | undefined,
  annotations: StringMap,
): UnfitReason | undefined {
  const [reason = '', author = ''] = annotations[LEASE_ANNOTATION.unfit]?.split(' ') ?? [];
  return author === holder && isUnfitReason(reason) ? reason : undefined;
}

/** An identity is the pod's name, `_`, and a suffix for the process. Pod names have no `_`. The result is sanitised. */
export function podOfHolder(identity: string): string {
  return sanitize(identity.split('_', 1)[0] || identity);
}

/** Data of the holder that the Lease spec has no fields for. */
export const LEASE_ANNOTATION = {
  peer: 'lease.boostport.com/peer',
  takenByProbe: 'lease.boostport.com/taken-by-probe',
  claim: 'lease.boostport.com/raft-term',
  unfit: 'lease.boostport.com/unfit',
  statusKey: 'lease.boostport.com/status-key',
} as const;

function content(change: LeaseChange, now: number): LeaseContent {
  const { holder, isTakenByProbe, unfit } = change;
  const note = unfit === undefined ? null : `${unfit} ${holder}`;
  return {
    annotations: {
      [LEASE_ANNOTATION.peer]: change.peer,
      [LEASE_ANNOTATION.takenByProbe]: isTakenByProbe === false ? null : isTakenByProbe?.toString(),
      [LEASE_ANNOTATION.claim]: change.claim,
      [LEASE_ANNOTATION.unfit]: holder === undefined ? undefined : note,
    },
    spec: {
      // An empty string, as client-go writes it: other readers expect a string.
      holderIdentity: holder === null ? '' : holder,
      leaseTransitions: change.transitions,
      leaseDurationSeconds: change.durationSeconds,
      acquireTime: change.isAcquired && microTime(now),
      renewTime: microTime(now),
    },
  };
}
