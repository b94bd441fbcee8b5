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
    meaning: 'The controller has pushed the credential to the init container',
    isAboutDelivery: true,
  },
  VaultSecretFailed: {
    type: 'Warning',
    object: 'pod',
    meaning:
      "The pod [can't get its credential or its secrets](../how-to/troubleshooting.md#fix-a-pod-that-is-stuck-in-init), or someone may have intercepted the credential",
    isAboutDelivery: true,
  },
  VaultAnnotationIgnored: {
    type: 'Warning',
    object: 'pod',
    meaning:
      "Part of the pod's manifest [has no effect](annotations.md#warnings). The pod starts anyway, unless it is a Windows pod",
  },
  VaultPodReplaced: {
    type: 'Normal',
    object: 'workload',
    meaning:
      'The leader has [deleted a pod](healing.md) for one of four reasons: the admission policy had missed the pod, it was stuck with an earlier init image or Vault address, its lease or certificate was about to expire, or it had failed with a secret that has since been corrected',
  },
  VaultPodNotReplaced: {
    type: 'Warning',
    object: 'workload',
    meaning: "The leader has deleted a pod, and the workload hasn't created a replacement",
  },
  VaultSecretStale: {
    type: 'Warning',
    object: 'pod',
    meaning:
      "A secret of a running pod is [stale](../how-to/troubleshooting.md#fix-an-app-that-has-an-old-secret). If a writer of real Secrets is missing, the Event is recorded on the writer's Deployment. A real Secret whose writer is in another namespace [gets its own Event](status.md#secrets-in-other-namespaces)",
  },
  VaultSecretCurrent: {
    type: 'Normal',
    object: 'pod',
    meaning:
      'A problem that `VaultSecretStale` reported is resolved: the pod no longer has stale secrets, the real Secret is up to date, or the missing writer is ready again',
  },
  VaultRolloutStarted: {
    type: 'Normal',
    object: 'workload',
    meaning:
      'A secret has changed, or a certificate or lease is due for rotation. The message identifies which one',
  },
  VaultRolloutComplete: {
    type: 'Normal',
    object: 'workload',
    meaning: 'All pods have been replaced and are ready. The Event appears once per rollout',
  },
  VaultRolloutStuck: {
    type: 'Warning',
    object: 'workload',
    meaning:
      'A new pod [keeps crashing](../how-to/wrong-value.md), or no new pod has been created or become ready for 10 minutes',
  },
  VaultRolloutBlocked: {
    type: 'Warning',
    object: 'workload',
    meaning:
      'The pods have an old version of a secret, and either no rollout can start or the new version is held back',
  },
  VaultVersionKept: {
    type: 'Normal',
    object: 'workload',
    meaning:
      'The workload was rolled back to an earlier revision, but its pods keep a newer version of a secret that is known to work',
  },
  VaultVersionLost: {
    type: 'Warning',
    object: 'workload',
    meaning:
      'A version that pods still use no longer exists in Vault, and no rollout is replacing those pods. If a path [specifies that version](rollouts.md#named-versions), new pods cannot start',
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
    meaning:
      "No rollout would start if one of the workload's secrets changed, or if one of its leases were revoked",
  },
  VaultVersionsNotRecorded: {
    type: 'Warning',
    object: 'workload',
    meaning:
      "The leader can't write the namespace's record, so every new pod reads the latest versions",
  },
  VaultLeaderReplaced: {
    type: 'Warning',
    object: 'pod',
    meaning:
      'The controller in this pod was the leader but [became unfit to lead](../explanation/elections.md#when-a-leader-steps-down), so another controller has taken over',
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
