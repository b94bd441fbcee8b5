/**
 * The events and states that the controller reports while it delivers credentials. In a delivery, it gets ("mints") a
 * wrapped secret_id from Vault, and sends ("pushes") the wrapping token to the pod's init container.
 */

import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import type { Certainty, VaultDetails } from '../../../shared/wire/problems/starting/delays.ts';
import type {
  StartReason,
  Symptom,
  SymptomOf,
} from '../../../shared/wire/problems/starting-pods.ts';
import type { Role } from '../../../shared/wire/role.ts';
import type { Failure } from '../../../shared/wire/termination.ts';
import type { Ineligible } from '../eligibility.ts';

/** A pod, and the AppRole that it asks for. */
export interface PodAndRole {
  readonly pod: PodRef;
  readonly role: Role;
}

/**
 * Something that happened during a delivery. The reporters turn it into log lines, Events and metrics. A report
 * contains no secrets, and any text from pods or from Vault is already sanitised.
 */
export type DeliveryReport =
  /** `isUpdate` means that this leader has reported the same pod before. */
  | (Ineligible & { readonly pod: PodRef; readonly isUpdate?: true })
  | (PodAndRole & { readonly kind: 'waiting'; readonly symptom: Symptom })
  | (PodAndRole & { readonly kind: 'minted'; readonly accessor: string | undefined })
  /** `role` is set only if Vault has accepted the role before, so that made-up names do not become metric labels. */
  | {
      readonly kind: 'mint-failed';
      readonly pod: PodRef;
      readonly role: Role | undefined;
      /** Undefined if Vault has failed, rather than refused the role. */
      readonly problem?: RoleProblem | undefined;
      readonly detail: string;
    }
  | (PodAndRole & { readonly kind: 'pushed' })
  | (PodAndRole & { readonly kind: 'push-failed'; readonly symptom: Symptom })
  /** The wrapping token expired before the init container was listening. */
  | (PodAndRole & { readonly kind: 'undelivered' })
  | (PodAndRole & {
      readonly kind: 'delivered';
      readonly accessor: string | undefined;
      /** When the init container started, in milliseconds since the Unix epoch, by the node's clock. */
      readonly containerStartedAt: number | undefined;
      readonly times: Readonly<StepTimes & { delivered: number }>;
    })
  /** The init container succeeded without a push from this controller, or long after it. */
  | (PodAndRole & {
      readonly kind: 'delivered-by-another';
      readonly containerStartedAt: number | undefined;
    })
  /** The init container failed. If `exitCode` is undefined, it did not succeed in time. */
  | (PodAndRole & {
      readonly kind: 'not-finished';
      readonly exitCode: number | undefined;
      readonly isReported?: true;
    })
  /** A pod that logs in by itself has started after a warning. */
  | { readonly kind: 'wait-ended'; readonly pod: PodRef }
  /** The init container keeps trying. `failure` is its answer to the leader, or undefined if it gives none. */
  | {
      readonly kind: 'init-waiting';
      readonly pod: PodRef;
      readonly failure: WaitFailure | undefined;
    }
  /**
   * The init container failed with a termination message. `isReported` is true if an earlier report has already
   * named the cause.
   */
  | {
      readonly kind: 'init-failed';
      readonly pod: PodRef;
      readonly failure: Failure;
      readonly isReported: boolean;
    }
  | (PodAndRole & {
      readonly kind: 'interception';
      readonly certainty: Certainty;
      readonly accessor: string | undefined;
    })
  /** The admission policy has written warnings into an annotation of the pod. `detail` is that annotation's text. */
  | { readonly kind: 'manifest-warning'; readonly pod: PodRef; readonly detail: string }
  | { readonly kind: 'role-problem'; readonly problem: RoleProblem; readonly retryInMs: number }
  | { readonly kind: 'role-accepted' | 'role-created'; readonly role: Role }
  /**
   * Requests for secret_ids are paused because Vault is failing. `namespace` is undefined if all namespaces are paused.
   */
  | {
      readonly kind: 'vault-paused';
      readonly namespace: string | undefined;
      readonly problem: VaultProblem;
      readonly retryInMs: number;
    }
  | { readonly kind: 'vault-resumed'; readonly namespace: string | undefined }
  | {
      readonly kind: 'clean-up-failed';
      readonly role: Role;
      readonly accessor: string | undefined;
      readonly detail: string;
    };

/** The fields of a pod that reports and requests to Vault need. */
export type PodRef = Pick<PodFacts, 'uid' | 'namespace' | 'name' | 'serviceAccount' | 'ips'> &
  Partial<
    Pick<
      PodFacts,
      'approle' | 'vaultRole' | 'usesNamespaceRole' | 'skipsKeepAlive' | 'outlastsCorrection'
    >
  >;

/** When each step was reached, in milliseconds after the controller saw the init container running. */
export type StepTimes = Record<'minted' | 'pushed' | 'answered', number | undefined>;

/** What a running init container says about its wait, or that it has stopped answering. */
export type WaitFailure = Failure | SymptomOf<'silent'>;

/** A pod that asks for a credential and has none yet. */
export type WaitingPod = {
  readonly facts: PodFacts;
  /**
   * When the controller saw the init container running (ms, monotonic). For an ineligible pod, and after a restart
   * of the container, it is when the controller saw that the pod needs a credential.
   */
  readonly sinceMs: number;
  /** Why the running init container still waits, if that is the newest warning. */
  readonly waitFailure?: WaitFailure | undefined;
} & (
  | {
      readonly kind: 'waiting';
      readonly reason: WaitReason;
      readonly problem: Symptom | undefined;
    }
  | Ineligible
);

/** The values of the label `reason` in the metrics about waiting pods. */
export type WaitReason = 'queued' | 'confirmation' | StartReason;

/** Why Vault does not issue secret_ids for a role. */
export type RoleProblem = SymptomOf<
  `role-${'missing' | 'denied' | 'rejected' | 'not-created'}` | 'mount-missing'
>;

/** Why requests for secret_ids are paused, for one namespace or for all. */
export type VaultProblem = VaultDetails & { readonly reason: 'vault-unavailable' };

/** The reports that say what is wrong with a pod. */
export type ProblemReport = Extract<
  DeliveryReport,
  {
    kind:
      | 'ineligible'
      | 'waiting'
      | 'not-finished'
      | 'init-failed'
      | 'init-waiting'
      | 'interception';
  }
>;

export function symptomIn(report: ProblemReport): Symptom {
  switch (report.kind) {
    case 'ineligible':
      return report;
    case 'waiting':
      return report.symptom;
    case 'not-finished':
      return { reason: 'not-finished', exitCode: report.exitCode };
    case 'init-failed':
    case 'init-waiting':
      return report.failure ?? { reason: 'silent' };
    case 'interception':
      return { reason: 'interception', certainty: report.certainty };
  }
}

/** Users' alert routes know every problem with a secret as `write-failed`. Such problems also share one Event. */
export function waitReasonOf({ reason }: Symptom): StartReason {
  return reason.startsWith('secret-') ? 'write-failed' : reason;
}
