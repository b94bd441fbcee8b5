/** Reads what an Argo Rollout says about its own progress. Its pods don't show a pause or an abort. */
import type { ObjectMeta } from '../../shared/wire/kubernetes.ts';

export interface ArgoRollout {
  readonly metadata?: ObjectMeta;
  readonly spec?: {
    readonly workloadRef?: object;
    readonly strategy?: {
      readonly canary?: {
        readonly maxUnavailable?: string | number;
        readonly maxSurge?: string | number;
        readonly trafficRouting?: object;
      };
    };
  };
  readonly status?: {
    /** A string in a Rollout, and a number in the built-in kinds. */
    readonly observedGeneration?: string | number;
    readonly currentPodHash?: string;
    readonly stableRS?: string;
    readonly abort?: boolean;
    readonly phase?: string;
    readonly conditions?: readonly Partial<
      Record<'type' | 'status' | 'message' | 'lastTransitionTime', string>
    >[];
  };
}

export interface ArgoFacts {
  /** The hash of the revision that was promoted last. An abort returns to it. */
  readonly stableRevision: string | undefined;
  /** Undefined until Argo has seen the latest change of the Rollout. */
  readonly update: ArgoUpdate | undefined;
}

interface ArgoUpdate {
  /** The hash of the template's revision. */
  readonly revision: string | undefined;
  /** `on-course` includes pauses and analyses, however long they take. `degraded` means that Argo sees no progress. */
  readonly state: 'on-course' | 'aborted' | 'degraded';
}

export function decodeArgoFacts(rollout: ArgoRollout): ArgoFacts {
  const { stableRS, currentPodHash, abort, phase } = rollout.status ?? {};
  const unlessAborted = phase === 'Degraded' ? 'degraded' : 'on-course';
  return {
    stableRevision: stableRS,
    update: isStatusCurrent(rollout)
      ? { revision: currentPodHash, state: abort ? 'aborted' : unlessAborted }
      : undefined,
  };
}

/** Whether the status describes the workload's current spec. This holds for any kind. */
export function isStatusCurrent({ metadata, status }: ArgoRollout): boolean {
  // When Argo rejects a spec, it notes the new generation, and leaves the rest of the status as it was.
  const isRejected = status?.conditions?.some(({ type }) => type === 'InvalidSpec');
  return !isRejected && String(status?.observedGeneration) === String(metadata?.generation);
}

/** False for the built-in kinds. */
export function isBeforePromotion({ status }: ArgoRollout): boolean {
  return status?.currentPodHash !== status?.stableRS;
}
