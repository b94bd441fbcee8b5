/** What rollouts and healing need to know about a kind of workload. Each kind has a file, and kinds.ts lists them. */

import type { LabelSelector, ObjectMeta, PodTemplate } from '../../wire/kubernetes.ts';

export interface WorkloadKind<Json = Workload> {
  readonly apiVersion: string;
  readonly kind: string;
  /** Its name in URLs and RBAC rules. */
  readonly resource: string;
  /** The label that names a pod's revision. */
  readonly revisionLabel?: string;
  /** Its pods belong to ReplicaSets, which it names NAME-REVISION. */
  readonly usesReplicaSets?: true;
  /** It creates a pod's successor only once that pod is gone, and with its latest template instead of the pod's own. */
  readonly replacesInPlace?: true;
  /** Its pods may be the members of a cluster, so none is stopped while another one is down. */
  readonly needsQuorum?: true;
  /** A pod can come back only on its own node. */
  readonly isBoundToNode?: true;
  /** Deleting a pod would lose its work. */
  readonly runsToCompletion?: true;
  decode(workload: Json): KindFacts;
  /** Only a kind that has these commands is rolled out. The name is safe to put into a shell command. */
  commands?(name: string, namespace: string): RolloutCommands;
}

/** The fields that mean the same in all kinds. */
export interface Workload {
  readonly metadata?: ObjectMeta;
  readonly spec?: {
    readonly selector?: LabelSelector;
    readonly template?: PodTemplate;
    readonly minReadySeconds?: number;
  };
  readonly status?: {
    /** A string in an Argo Rollout, and a number in the built-in kinds. */
    readonly observedGeneration?: string | number;
    readonly conditions?: readonly Partial<
      Record<'type' | 'status' | 'message' | 'lastTransitionTime', string>
    >[];
  };
}

/** What each kind says in fields of its own. */
export interface KindFacts {
  readonly desiredPods: number;
  /** How many pods its status counts, and how many of those have the template. */
  readonly existingPods?: number | undefined;
  readonly podsWithTemplate?: number | undefined;
  /** How many ready pods a rollout stops before a new one is ready. */
  readonly maxUnavailable: number;
  /** What keeps it from replacing its pods gradually. With `workload-ref`, its template is in another object. */
  readonly blockedBy?:
    | 'paused'
    | 'recreate'
    | 'on-delete'
    | 'partition'
    | 'workload-ref'
    | undefined;
  /** A restart starts a new pod before it stops an old one. */
  readonly canSurge?: boolean;
  /** Its one pod must stop before the next one starts, but a deleted pod would be replaced at once. */
  readonly neverRunsTwice?: boolean;
  /** It replaces no pod while any pod is not ready, not even the unready pod itself. */
  readonly isOrdered?: boolean;
  /** A pod gets the template only when someone deletes it. */
  readonly updatesOnDelete?: boolean;
  /** A pod with this label has the template. */
  readonly templateLabel?: readonly [name: string, value: string | undefined];
  /** It recreates the pods below this ordinal with this revision. */
  readonly partition?: { readonly ordinal: number; readonly revision: string | undefined };
  /** It would fail with the next deleted pod. */
  readonly isLastAttempt?: boolean;
  readonly argo?: ArgoFacts;
}

/** What an Argo Rollout says about its own progress. Its pods don't show a pause or an abort. */
interface ArgoFacts {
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

export interface RolloutCommands {
  readonly restart: string;
  readonly resume: string;
  readonly follow: string;
  /** It must accept `--to-revision=NUMBER`. */
  readonly undo: string;
  /** The object that has a revision's number, such as `rs web-5d4f`, and the JSONPath of that number. */
  readonly revisionNumber: (hash: string) => readonly [object: string, field: string];
}

/** The annotation that `kubectl rollout restart` sets. */
export const RESTARTED_AT = 'kubectl.kubernetes.io/restartedAt';

/** @param target such as `deployment/web -n shop` */
export function kubectlRollout(target: string): Omit<RolloutCommands, 'revisionNumber'> {
  return {
    restart: `kubectl rollout restart ${target}`,
    resume: `kubectl rollout resume ${target}`,
    follow: 'kubectl rollout status',
    undo: `kubectl rollout undo ${target}`,
  };
}

/** Turns a number or a percentage into a number of pods, which each kind rounds in its own way. */
export function scaled(value: string | number, desiredPods: number): number {
  return typeof value === 'number' ? value : (Number.parseInt(value, 10) * desiredPods) / 100;
}

/** Whether the status describes the workload's current spec. */
export function isStatusCurrent({ metadata, status }: Workload): boolean {
  // When Argo rejects a spec, it notes the new generation, and leaves the rest of the status as it was.
  const isRejected = status?.conditions?.some(({ type }) => type === 'InvalidSpec');
  return !isRejected && String(status?.observedGeneration) === String(metadata?.generation);
}
