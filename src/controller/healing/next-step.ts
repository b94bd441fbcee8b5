/** Decides which pod of a workload may be deleted next, from what the cluster shows. So a new leader decides the same. */
import type { PodNotice } from '../../shared/kube/events/events-api.ts';
import type { Miss, Replica } from './replica.ts';

export type MissedReplica = Replica & { readonly missed: Miss };

/** What the Deployment, StatefulSet or other workload says about itself. */
export interface WorkloadState {
  /** For an Event on the workload. */
  readonly object: PodNotice['pod'];
  /** It has fewer pods than it wants, as when a quota refuses new ones. */
  readonly lacksPods: boolean;
  readonly minReadyMs: number;
  /** It is a Job that would fail with the next deleted pod. */
  readonly isLastAttempt: boolean;
  /** A restart of the workload starts a new pod before it stops an old one. */
  readonly canSurge: boolean;
}

/** The last pod that this controller has deleted in a workload. */
export interface Deletion {
  readonly uid: string;
  /** Milliseconds since the Unix epoch. */
  readonly at: number;
  readonly wasReady: boolean;
  goneAt?: number;
  /** The UID of the first pod that has appeared since. */
  replacedBy?: string;
}

/** Why no pod of a workload is deleted now. */
export type Hold =
  /** The last pod's replacement is on its way. */
  | { readonly kind: 'in-progress' }
  | { readonly kind: 'not-ready'; readonly pod: string }
  | { readonly kind: 'no-replacement' | 'missed-again' | 'last-replica' | 'last-attempt' }
  | { readonly kind: 'no-vault' | 'unguarded' }
  | { readonly kind: 'budget'; readonly budget: string }
  | { readonly kind: 'refused'; readonly error: string };

/** An app that has run for this long without its secrets may well work without them. */
export const ESTABLISHED_MS = 3_600_000;
/** An app without a readiness probe is ready until it crashes, so being ready for a moment proves nothing. */
const STEADY_MS = 10_000;
/** A wait for a pod is reported after this long. */
const PATIENCE_MS = 300_000;
/** A workload creates a pod within seconds after the old one is gone. */
const RECREATED_WITHIN_MS = 30_000;
/** A pod on a lost node never ends, and its StatefulSet or DaemonSet doesn't replace it. */
const LOST_AFTER_MS = 60_000;

const byName = new Intl.Collator('en', { numeric: true }).compare;

/**
 * Pods that are down go first, because they cost nothing. Then the order is that of a StatefulSet, which recreates no
 * pod until those before it are ready.
 */
export function nextToReplace(pods: readonly Replica[]): MissedReplica | undefined {
  return pods
    .filter(isReplaceable)
    .sort((a, b) => Number(a.isReady) - Number(b.isReady) || byName(a.name, b.name))[0];
}

export function isReplaceable(pod: Replica): pod is MissedReplica {
  return pod.missed !== undefined && pod.missed.exempt === undefined && pod.endsAt === undefined;
}

/** @param now milliseconds since the Unix epoch */
export function findHold(
  next: MissedReplica,
  pods: readonly Replica[],
  { last, state }: { readonly last?: Deletion | undefined; readonly state?: WorkloadState },
  now: number,
): Hold | undefined {
  const others = pods.filter((pod) => pod !== next);
  const steadyMs = Math.max(STEADY_MS, state?.minReadyMs ?? 0);
  const isSteady = ({ isReady, since, endsAt }: Replica) =>
    isReady && now - since >= steadyMs && endsAt === undefined;

  // If the same pod is still there, the request may have been lost, and repeating it does no harm.
  if (last && !last.replacedBy && last.uid !== next.uid) {
    if (last.wasReady || now - last.at < LOST_AFTER_MS)
      return { kind: isOverdue(last, now) ? 'no-replacement' : 'in-progress' };
  }
  // An earlier leader may have deleted such a pod.
  const isEnding = ({ missed, endsAt }: Replica) => missed && now - (endsAt ?? 0) < LOST_AFTER_MS;
  if (!last && others.some(isEnding)) return { kind: 'in-progress' };

  const isNextUp = isUp(next, now);
  const awaited = others.find((pod) => {
    const mayBeReplacement = !pod.missed && !pod.endsAt && pod.createdAt >= next.createdAt;
    // The members of a cluster may become ready only together, so a pod that is down doesn't wait for readiness.
    if (!isNextUp) return mayBeReplacement && !pod.hasSecrets;
    // A StatefulSet may not recreate a pod while another one is not ready.
    return (mayBeReplacement || next.owner.kind === 'StatefulSet') && !isSteady(pod);
  });
  if (awaited) {
    const isLate = !(awaited.isReady && !awaited.endsAt) && now - awaited.createdAt >= PATIENCE_MS;
    return isLate ? { kind: 'not-ready', pod: awaited.name } : { kind: 'in-progress' };
  }

  if (state?.isLastAttempt) return { kind: 'last-attempt' };
  if (!isNextUp) return undefined;
  if (state?.lacksPods) return { kind: 'no-replacement' };
  const isEstablished = pods.some(({ createdAt }) => now - createdAt >= ESTABLISHED_MS);
  return isEstablished && !others.some(isSteady) ? { kind: 'last-replica' } : undefined;
}

/** Whether the deleted pod should have a replacement by now. */
export function isOverdue({ at, goneAt }: Deletion, now: number): boolean {
  return now >= (goneAt === undefined ? at + PATIENCE_MS : goneAt + RECREATED_WITHIN_MS);
}

/** An established pod that has failed its readiness probe only lately is likely to recover, so it counts too. */
export function isUp({ createdAt, isReady, since }: Replica, now: number): boolean {
  return isReady || (now - createdAt >= ESTABLISHED_MS && now - since < ESTABLISHED_MS);
}
