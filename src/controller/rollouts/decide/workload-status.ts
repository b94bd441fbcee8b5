/** What the leader concludes about one workload. evaluate.ts decides it, and conditions.ts puts it into words. */

import type { BlockingSetting } from '../../../shared/kube/workloads/blocking-setting.ts';
import type { RecordedVersion, Revision } from '../../../shared/wire/revision-record.ts';
import type { Unfollowed } from '../../../shared/wire/versions.ts';
import type { ReplacementPlan } from '../../disruption/disruption.ts';
import type { VaultView } from '../vault-view.ts';
import type { Change } from '../versions-annotation.ts';

/** The reasons appear in logs and on the status page. */
export interface Cause<Reason extends string> {
  readonly reason: Reason;
  /** The path, pod name or error that the message mentions. */
  readonly detail?: string;
}

/** Why no rollout of a workload can start, whichever secret changes. */
export type Blocker = Cause<BlockingSetting | 'no-workload' | 'job' | 'refused'>;

/** Warns that a change to a secret would not start a rollout (and why), or that pods have a version which they should not. */
export type SecretWarning = Cause<
  | Unfollowed['reason']
  | 'short-lease'
  | 'short-token'
  | 'lease-unreported'
  | 'lease-not-granted'
  | 'lease-unreadable'
  | 'no-writer'
  | 'writer-unverified'
  | 'no-report'
  | 'report-cut'
  | 'not-granted'
  | 'too-many'
  | 'unreadable'
  | 'deleted'
  | 'deletion-scheduled'
  | 'version-lost'
  | 'named-version-lost'
  | 'wrong-version'
>;

/** Why the leader can't say that a workload is current, although it knows of no change. */
export type Unchecked = 'not-checked-yet' | 'check-overdue' | 'writer-silent';

export type StuckReason =
  'pod-unready' | 'pod-not-running' | 'pod-to-delete' | 'no-new-pod' | 'unpromoted';

/** Why a workload's revisions are not in its namespace's ConfigMap, so that all of its new pods read the latest versions. */
export type RecordProblem = Cause<'not-recorded' | 'record-full'>;

/**
 * - `current`: the pods have the latest versions.
 * - `due`: a rollout should start now.
 * - `rolling`: Kubernetes is replacing the pods.
 * - `waiting`: a rollout is needed, and will start without anyone's help. Or an Argo Rollout pauses on purpose.
 * - `stuck`: a rollout has started but makes no progress, so someone has to act.
 * - `outdated`: a rollout is needed but cannot start, so someone has to act.
 */
export type Progress =
  | { readonly state: 'current' | 'due' | 'rolling' }
  | ({ readonly state: 'waiting' } & Cause<
      | 'more-writes'
      | 'turn'
      | 'trial'
      | 'vault-away'
      | 'stale-watch'
      | 'release'
      | 'promotion'
      | 'last-call'
      | 'member-down'
    >)
  | ({ readonly state: 'stuck' } & Cause<StuckReason>)
  | ({ readonly state: 'outdated' } & Cause<
      | Blocker['reason']
      | 'needs-deleted'
      | 'needs-version'
      | 'over-quota'
      | 'no-permission'
      | 'pod-refused'
      | 'no-policy'
      | 'no-init-image'
      | 'other-address'
      | 'budget'
      | 'member-down'
      | 'pods-kept'
      | 'restoring'
      | 'held-back'
      | 'aborted'
      | 'failing-release'
      | 'undone'
      | 'secret-undone'
      | 'owned'
      | 'too-often'
      | 'unguarded'
      | 'halted'
      | 'read-again'
    >);

/** How the current revision differs from the last good one, or from the one before it if none was good. */
export interface Comparison {
  /** The current revision's versions of the secrets that differ. */
  readonly secrets: readonly RecordedVersion[];
  readonly isSameRelease: boolean;
  /** The revision to return to, if there is one. */
  readonly lastGood: Revision | undefined;
}

/** The pod that our rollout has broken, and that keeps its StatefulSet from getting the corrected value. */
export interface Correction extends ReplacementPlan {
  readonly uid: string;
}

export interface WorkloadStatus {
  readonly progress: Progress;
  /** The changes that at least one pod does not have yet, newest first. */
  readonly changes: readonly Change[];
  readonly warnings: readonly SecretWarning[];
  readonly vault: VaultView;
  /** The pod template's annotation `vault-versions`. The leader starts a rollout by listing the changes in it. */
  readonly versionsAnnotation: string;
  /** All pods are ready. */
  readonly isReady: boolean;
  /** The workload has all the pods that it asks for, and they are ready and have its template. */
  readonly isComplete: boolean;
  /** The current revision has failed, or all the pods with which it had worked have become unready. */
  readonly isFailing: boolean;
  /** The rollout of the current revision has been complete once, even if the revision has failed since. */
  readonly hasCompleted: boolean;
  /** Undefined unless the leader knows the current revision and an earlier one. */
  readonly comparison: Comparison | undefined;
  readonly correction?: Correction | undefined;
}
