/** Whether a deleted pod would come back with the release that it has. */

import type { Maybe } from '../../../../shared/base/rules.ts';
import type { Replica } from '../../../pods/replica.ts';
import type { Disruption, WorkloadState } from './disruption.ts';
import type { Hold } from './holds.ts';

export function replacementWouldDiffer({ pod, plan, facts }: Disruption): Maybe<Hold> {
  if (plan) return plan.difference && { reason: plan.difference };
  return facts && appliesDeferredRelease(pod, facts) && { reason: 'other-release' };
}

/** A StatefulSet recreates such a pod with its earlier revision. */
export function isBelowPartition(
  { name, owner }: Replica,
  facts: WorkloadState | undefined,
): boolean {
  return Number(name.slice(owner.name.length + 1)) < (facts?.partition?.ordinal ?? 0);
}

/** A rolling update is meant to reach the pod, and may be waiting for nothing but the deletion of a stuck one. */
function appliesDeferredRelease(pod: Replica, facts: WorkloadState): boolean {
  if (isBelowPartition(pod, facts)) return pod.revision !== facts.partition?.revision;
  if (!facts.updatesOnDelete || facts.updatedPods === 'all') return false;
  const [name, value] = facts.templateLabel ?? [];
  return !pod.labels?.some((label) => label[0] === name && label[1] === value);
}
