/**
 * Every reason that the controllers write a Kubernetes Event with. `make generate` carries this table into
 * docs/reference/events.md and the promised names, and a test fails on a reason that no sample in tools/messages causes.
 */

export type EventType = 'Normal' | 'Warning';

export interface EventDescription {
  readonly type: EventType;
  /** What the Event is written on. An Event for a workload that is missing or unreadable goes to one of its pods. */
  readonly object: 'pod' | 'workload';
  /** When the Event is written, in Markdown with links relative to docs/reference. */
  readonly meaning: string;
  /** The Event says whether the pod has got its credential. `doctor pod` shows the latest of these. */
  readonly isAboutDelivery?: true;
}

const TABLE = {
  VaultSecretDelivered: {
    type: 'Normal',
    object: 'pod',
    meaning: "The controller has pushed the pod's credential",
    isAboutDelivery: true,
  },
  VaultSecretFailed: {
    type: 'Warning',
    object: 'pod',
    meaning:
      "The pod [can't get its secrets](../how-to/troubleshooting.md#fix-a-pod-that-is-stuck-in-init), or its credential may have been intercepted",
    isAboutDelivery: true,
  },
  VaultAnnotationIgnored: {
    type: 'Warning',
    object: 'pod',
    meaning: 'Part of the manifest [has no effect](annotations.md#warnings)',
  },
  VaultPodReplaced: {
    type: 'Normal',
    object: 'workload',
    meaning: 'The leader has [deleted a pod](healing.md) to replace it',
  },
  VaultPodNotReplaced: {
    type: 'Warning',
    object: 'workload',
    meaning: "The workload hasn't replaced the deleted pod",
  },
  VaultSecretStale: {
    type: 'Warning',
    object: 'pod',
    meaning:
      "A secret is [stale](../how-to/troubleshooting.md#fix-an-app-that-has-an-old-secret). The Event can also be on a VaultSecret, a real Secret, or a writer's Deployment",
  },
  VaultSecretCurrent: {
    type: 'Normal',
    object: 'pod',
    meaning: 'The stale secret is up to date again',
  },
  VaultRolloutStarted: {
    type: 'Normal',
    object: 'workload',
    meaning: 'A secret has changed, or is due for rotation',
  },
  VaultRolloutComplete: {
    type: 'Normal',
    object: 'workload',
    meaning: 'All pods have been replaced and are ready',
  },
  VaultRolloutStuck: {
    type: 'Warning',
    object: 'workload',
    meaning:
      'A new pod [keeps crashing](../how-to/rollouts.md#undo-a-wrong-value), or there has been no progress for 10 minutes',
  },
  VaultRolloutBlocked: {
    type: 'Warning',
    object: 'workload',
    meaning: 'No rollout can start, or the new version is held back',
  },
  VaultVersionKept: {
    type: 'Normal',
    object: 'workload',
    meaning: 'After a rollback, the pods keep a newer version that works',
  },
  VaultVersionLost: {
    type: 'Warning',
    object: 'workload',
    meaning: 'A version that pods use no longer exists in Vault',
  },
  VaultDeletionScheduled: {
    type: 'Warning',
    object: 'workload',
    meaning: 'Vault will [soon delete](#scheduled-deletions) a version that new pods would read',
  },
  VaultSecretDeleted: {
    type: 'Warning',
    object: 'workload',
    meaning: 'The latest version of a secret is deleted or destroyed',
  },
  VaultSecretNotFollowed: {
    type: 'Warning',
    object: 'workload',
    meaning: 'A change or revocation would start no rollout',
  },
  VaultVersionsNotRecorded: {
    type: 'Warning',
    object: 'workload',
    meaning: "The leader can't record versions, so new pods read the latest ones",
  },
  VaultLeaderReplaced: {
    type: 'Warning',
    object: 'pod',
    meaning:
      'This controller was [unfit to lead](../explanation/elections.md#when-a-leader-steps-down), and another has taken over',
  },
} satisfies Record<`Vault${string}`, EventDescription>;

export type EventReason = keyof typeof TABLE;

export const EVENT_REASONS: Readonly<Record<EventReason, EventDescription>> = TABLE;

export function eventType(reason: EventReason): EventType {
  return EVENT_REASONS[reason].type;
}

/** Looks up a reason that was read from the API server. Returns undefined for the Events of other programs. */
export function describeReason(reason: string): EventDescription | undefined {
  return Object.hasOwn(EVENT_REASONS, reason) ? EVENT_REASONS[reason as EventReason] : undefined;
}
