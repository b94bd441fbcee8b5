/** The conditions of workloads that ask for rollouts, as the status shows them. */
import { sanitize } from '../../base/sanitize.ts';
import { type Condition, conditionsOf } from '../../rollouts/conditions.ts';
import type { TrackedWorkload } from '../../rollouts/tracked-workload.ts';
import type { Severity } from '../status.ts';
import type { ListedPod } from './causes.ts';

const SEVERITY: Readonly<Record<Condition['state'], Severity>> = {
  stuck: 'problem',
  outdated: 'problem',
  unfollowed: 'warning',
  rolling: 'notice',
  waiting: 'notice',
};

export function listWorkloads(all: readonly TrackedWorkload[]): ListedPod[] {
  return all.flatMap((workload) => {
    const { namespace, kind, name } = workload.owner;
    const role = workload.pods[0]?.role ?? '';
    const pod = { namespace, name: sanitize(`${kind.toLowerCase()}/${name}`), role };
    return conditionsOf(workload).map(({ state, reason, message, remedy }) => {
      const cause = { reason, severity: SEVERITY[state], about: message, message, remedy };
      return { pod, cause, time: workload.lastTransitionAt };
    });
  });
}
