/**
 * What the rules know about a pod that is about to be stopped. Most of it is what the cluster shows, so a new leader
 * decides the same. Times are in milliseconds since the Unix epoch.
 */

import type { Owner } from '../../../../shared/kube/owner.ts';
import type { BlockingSetting } from '../../../../shared/kube/workloads/blocking-setting.ts';
import type { KindFacts } from '../../../../shared/kube/workloads/workload-kind.ts';
import type { Life } from '../../../../shared/wire/life.ts';
import type { Replica } from '../../../pods/replica.ts';
import type { Limits } from '../../act/limits.ts';

/**
 * An `obsolete` pod has never started, because of an image or address that the admission policy no longer adds.
 * A `change` is a new value, and a `correction` is a new value for a pod that has failed with the previous one. If a pod
 * has several causes, a revocation counts, because it may mean that Vault can't serve a replacement.
 */
export type Cause = 'missed' | 'obsolete' | 'expiry' | 'revocation' | 'change' | 'correction';

export interface Candidate {
  readonly cause: Cause;
  readonly pod: Replica;
  /** Of the pod's lease or certificate. */
  readonly life?: Life | undefined;
  /** Undefined for a missed or obsolete pod, and for a rollout. */
  readonly plan?: ReplacementPlan | undefined;
}

export interface Disruption extends Candidate {
  readonly method: 'deletion' | 'rollout';
  /** The pods that may be gone before a new one is ready. A rollout can begin with any pod, so this is its worst case. */
  readonly targets: readonly Replica[];
  /** All pods of the workload. */
  readonly pods: readonly Replica[];
  /** Undefined until the workload has been fetched. */
  readonly facts: WorkloadState | undefined;
  /** Those that have been fetched so far. */
  readonly limits: Partial<Limits>;
  readonly history?: History;
  readonly now: number;
}

/** What the workload's revisions show about the pod that would replace a deleted one. */
export interface ReplacementPlan {
  /** The revisions whose new pods show how the replacement would fare. */
  readonly equalRevisions: readonly string[];
  /** How long a new pod may take to become ready before that is reported. */
  readonly patienceMs: number;
  /** How the replacement would be worse than the pod. */
  readonly difference: 'other-release' | 'bad-version' | undefined;
  /** A newer pod's secret ends at the same time. */
  readonly hasFixedEnd?: boolean;
  /** The latest time at which the deletions can begin, if all of the workload's pods are to be replaced in time. */
  readonly replaceAt?: number;
  /** The plan holds only for this generation of the workload. A later one may have another template, or allow a rollout. */
  readonly generation: number | undefined;
}

export interface WorkloadState extends Omit<KindFacts, 'blockedBy'> {
  readonly generation: number | undefined;
  readonly blockedBy: BlockingSetting | undefined;
  /** How many of the pods have the template, according to the workload's status. `unknown` if that counts no pod at all. */
  readonly updatedPods: 'none' | 'some' | 'all' | 'unknown';
  readonly minReadyMs: number;
  /** Since when the API server has been refusing some of its new pods, as Pod Security can. */
  readonly refusedAt: number | undefined;
  /** Set if the template has our init container, so that its pods don't depend on the admission policy. */
  readonly declaredInitImage?: string | undefined;
}

/** What this leader remembers of its deletions in the workload. */
export interface History {
  readonly last: Deletion | undefined;
  /** A replacement lacked our init container. */
  readonly isMissedAgain: boolean;
  /** The pod is young, and many such pods have been deleted for revoked leases. */
  readonly isThrottled: boolean;
}

export interface Deletion {
  readonly uid: string;
  readonly workload: Owner;
  readonly at: number;
  readonly wasReady: boolean;
  /** How many pods the workload wanted. */
  readonly desiredPods: number;
  goneAt?: number;
  /** The UID of the first pod that has appeared since. */
  replacedBy?: string;
}

export function hasExpired({ life }: Candidate, now: number): boolean {
  return life !== undefined && life.endsAt <= now;
}

/** As when a quota refuses new ones. */
export function lacksPods(facts: WorkloadState | undefined): boolean {
  return facts !== undefined && (facts.existingPods ?? 0) < facts.desiredPods;
}
