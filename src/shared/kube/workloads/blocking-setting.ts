/** Finds the setting of a workload that keeps the controllers from starting a rollout. */
import { parseBoolean } from '../../base/user-text.ts';
import { ANNOTATION } from '../../wire/annotations.ts';
import type { ObjectMeta } from '../../wire/kubernetes.ts';
import type { KindFacts, Workload } from './workload-kind.ts';

/**
 * `not-asked` means that the pod template lacks `vault-on-change: rollout`, so the guard would refuse the patch. `exempt`
 * stands for the annotation `vault-keep-pods`.
 */
export type BlockingSetting = 'exempt' | 'not-asked' | NonNullable<KindFacts['blockedBy']>;

export function findBlockingSetting(
  workload: Workload,
  own: KindFacts,
): BlockingSetting | undefined {
  if (isExempt(workload)) return 'exempt';
  if (own.blockedBy === 'workload-ref') return own.blockedBy;
  return asksForRollouts(workload.spec?.template?.metadata) ? own.blockedBy : 'not-asked';
}

/**
 * Whether the annotation `vault-on-change` is exactly `rollout`. The admission policy that restricts which workloads
 * the controllers may patch accepts no other spelling.
 * @param metadata the metadata of a pod or a pod template
 */
export function asksForRollouts(metadata: ObjectMeta = {}): boolean {
  return metadata.annotations?.[ANNOTATION.onChange] === 'rollout';
}

/** The annotation `vault-keep-pods` also counts in the pod template, and with `freeze` or a mistyped value, because its author wants to say no. */
export function isExempt({ metadata, spec }: Workload): boolean {
  return [metadata, spec?.template?.metadata].some((one) => {
    const value = one?.annotations?.[ANNOTATION.keepPods];
    return value !== undefined && parseBoolean(value) !== false;
  });
}
