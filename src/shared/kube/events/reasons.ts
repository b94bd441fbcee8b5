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
    meaning: 'The init container has received its credential by the push',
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
      'The leader has [deleted a pod](healing.md) that the admission policy had missed, whose lease or certificate was running out, or that had failed with a secret that was then corrected',
  },
  VaultPodNotReplaced: {
    type: 'Warning',
    object: 'workload',
    meaning: 'The workload has created no pod in place of one that the leader has deleted',
  },
  VaultSecretStale: {
    type: 'Warning',
    object: 'pod',
    meaning:
      'A secret of a running pod is [stale](../how-to/troubleshooting.md#fix-an-app-that-has-an-old-secret). For a missing writer of real Secrets, the Event is on its Deployment. A real Secret whose writer is in another namespace [gets its own Event](status.md#secrets-in-other-namespaces)',
  },
  VaultSecretCurrent: {
    type: 'Normal',
    object: 'pod',
    meaning:
      'A pod that had `VaultSecretStale` has no stale secret any more, a real Secret is up to date, or a missing writer is ready again',
  },
  VaultRolloutStarted: {
    type: 'Normal',
    object: 'workload',
    meaning: 'A secret has changed, or a certificate or lease is due. The message names it',
  },
  VaultRolloutComplete: {
    type: 'Normal',
    object: 'workload',
    meaning: 'All pods are replaced and ready. It appears once for each rollout',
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
      'The pods have an old version, and no rollout can start or the new version is held back',
  },
  VaultVersionKept: {
    type: 'Normal',
    object: 'workload',
    meaning:
      'The workload is back on an earlier revision, and its pods keep a newer version that has worked',
  },
  VaultVersionLost: {
    type: 'Warning',
    object: 'workload',
    meaning:
      'Vault has lost a version that pods still use, and no rollout is replacing them. If a path [names that version](rollouts.md#named-versions), new pods cannot start',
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
      "A change of one of the workload's secrets, or the revocation of a lease, would start no rollout",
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
      'The controller in this pod was the leader and [could not do the work](../explanation/elections.md#a-leader-steps-aside), so another one has taken over',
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
