/** What the leader concludes about one workload. evaluate.ts decides it, and report/problems.ts puts it into words. */

import type { Symptom, SymptomWithState } from '../../../shared/wire/problems/workloads.ts';
import type { RecordedVersion, Revision } from '../../../shared/wire/revision-record.ts';
import type { VaultView } from '../observe/vault-view.ts';
import type { Change } from '../versions-annotation.ts';
import type { ReplacementPlan } from './disruption/disruption.ts';

/** `current`: the pods have the latest versions. `due`: a rollout should start now. The table describes the other states. */
export type Progress =
  | { readonly state: 'current' | 'due' | 'rolling' }
  | SymptomWithState<'waiting' | 'stuck' | 'outdated'>;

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
  readonly warnings: readonly Symptom<'unfollowed'>[];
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
