import type { Life } from '../../shared/wire/life.ts';
import type { Symptom } from '../../shared/wire/problems/workloads.ts';
import type { Deadline } from './decide/deadlines.ts';
import type { Outage } from './decide/outage.ts';
import type { ObservedWorkload } from './decide/situation.ts';
import type { WorkloadStatus } from './decide/workload-status.ts';

/** What the leader has observed of a workload, and what it has concluded. Only the workload's TrackedWorkload changes it. */
export interface KnownWorkload extends ObservedWorkload {
  /** When the workload was last fetched from the API server (ms, monotonic). Undefined if it must be fetched again. */
  readonly fetchedAt: number | undefined;
  readonly status: WorkloadStatus;
  /** When `status.progress.state` last changed, in milliseconds since the Unix epoch. */
  readonly lastTransitionAt: number;
  readonly outage: Outage | undefined;
  readonly unchecked: Symptom<'unchecked'> | undefined;
  /** Why its revisions are not in its namespace's ConfigMap, so that all of its new pods read the latest versions. */
  readonly recordProblem: Symptom<'unfollowed'> | undefined;
  /** By the pods' UIDs. */
  readonly deadlines: ReadonlyMap<string, Deadline>;
  /** The secret that came due first. It is remembered after its pod has gone, to see whether the next one lasts longer. */
  readonly firstLife: Life | undefined;
}
