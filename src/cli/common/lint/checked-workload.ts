import type { Environment } from '../../../shared/base/user-text.ts';
import type { Admission } from '../admission/admit.ts';
import type { Workload } from '../model/workloads.ts';
import type { Excuse } from './excuses.ts';
import type { Finding } from './finding.ts';
import type { OwnFolder } from './own-folder.ts';
import type { Plan, WrittenPod } from './rules/rule.ts';

/** A pod or a pod template, or a VaultSecret, which has one entry and an empty pod. */
export interface CheckedWorkload
  extends OwnFolder,
    Pick<WrittenPod, 'original' | 'locate'>,
    Pick<Plan, 'files' | 'entries'> {
  readonly workload: Workload;
  readonly title: string;
  /**
   * Undefined for a VaultSecret, if the pod is invalid, or if the policies can't be evaluated. A finding then says why. The evaluated
   * policies aren't kept, because they take about 100 kB for each workload.
   */
  readonly inputs?: Admission['inputs'];
  /** The variables of our container. */
  readonly environment: Environment;
  /** As they were found. The report applies the excuses and `--accept`. */
  readonly findings: readonly Finding[];
  readonly excuses: readonly Excuse[];
  /** Whether the report names the workload even without findings. The verdicts already cover a pod with only references. */
  readonly isListed: boolean;
  readonly isServed: boolean;
}
