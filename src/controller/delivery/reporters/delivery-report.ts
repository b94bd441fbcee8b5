/**
 * The events and states that the controller reports while it delivers credentials. In a delivery, it gets ("mints") a
 * wrapped secret_id from Vault, and sends ("pushes") the wrapping token to the pod's init container.
 */
import { isTimeout, type Timeout } from '../../../shared/base/timeouts.ts';
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import type { VaultErrorKind } from '../../../shared/vault/client/vault-error.ts';
import type { Diagnosis } from '../../../shared/wire/diagnosis.ts';
import type { Result } from '../../../shared/wire/push-answer.ts';
import type { Failure } from '../../../shared/wire/termination.ts';
import type { Ineligible } from '../eligibility.ts';
import type { Role } from '../role.ts';

/** A pod, and the AppRole that it asks for. */
export interface PodAndRole {
  readonly pod: PodRef;
  readonly role: Role;
}

/**
 * How certain it is that someone other than the init container has used the wrapping token that was meant for it. These
 * are values of a metric label.
 */
export const CERTAINTIES = ['suspected', 'possible', 'delivered-but-not-seen-to-finish'] as const;
export type Certainty = (typeof CERTAINTIES)[number];

/**
 * Something that happened during a delivery. The reporters turn it into log lines, Events and metrics. A report
 * contains no secrets, and any text from pods or from Vault is already sanitised.
 */
export type DeliveryReport =
  /** `isUpdate` means that this leader has reported the same pod before. */
  | (Ineligible & { readonly pod: PodRef; readonly isUpdate?: true })
  | (PodAndRole & { readonly kind: 'waiting'; readonly reason: DelayReason })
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
  | (PodAndRole & { readonly kind: 'push-failed'; readonly reason: DelayReason })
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
  | { readonly kind: 'init-waiting'; readonly pod: PodRef; readonly failure: Failure | undefined }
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

/** A pod that asks for a credential and has none yet. */
export type WaitingPod = {
  readonly facts: PodFacts;
  /**
   * When the controller saw the init container running (ms, monotonic). For an ineligible pod, and after a restart
   * of the container, it is when the controller saw that the pod needs a credential.
   */
  readonly sinceMs: number;
  /** What the init container has last told the leader about its wait, if that is the newest warning. */
  readonly told?: Failure | undefined;
} & (
  | {
      readonly kind: 'waiting';
      readonly reason: WaitReason;
      readonly problem: DelayReason | undefined;
    }
  | Ineligible
);

/** The values of the label `reason` in the metrics about waiting pods. */
export type WaitReason = 'queued' | 'in-progress' | 'confirmation' | DelayReason['kind'] | Result;

/** An answer from the init container is labelled with its result, such as `login-refused`. */
export function waitReasonOf(reason: DelayReason): WaitReason {
  return reason.kind === 'answered' ? reason.result : reason.kind;
}

/** The step that has timed out, in the controller's request or in the pod's request to Vault. */
export function timeoutOf(reason: DelayReason): Timeout | undefined {
  if (reason.kind !== 'answered') return 'timeout' in reason ? reason.timeout : undefined;
  const cause = reason.diagnosis?.cause;
  return isTimeout(cause) ? cause : undefined;
}

/** Why a request of the controller got no answer. */
export interface ConnectionFailure {
  /** Already sanitised. */
  readonly detail: string;
  readonly timeout?: Timeout | undefined;
}

/** Why an eligible pod has no credential yet. */
export type DelayReason =
  | VaultProblem
  | RoleProblem
  /** `isBothWays` means that the pod should have opened a reverse connection, and none has worked either. */
  | (ConnectionFailure & {
      readonly kind: 'not-listening';
      readonly address: string;
      readonly isBothWays?: boolean;
    })
  /** The init container answered with something other than success. `detail` is its own message. */
  | {
      readonly kind: 'answered';
      readonly result: Result;
      readonly detail: string;
      readonly tokenUsed?: boolean;
      readonly diagnosis?: Diagnosis;
    }
  /** The answer did not come from kubernetes-vault-init, but from another program at that address. */
  | { readonly kind: 'foreign-answer'; readonly status: number; readonly detail: string }
  | (ConnectionFailure & { readonly kind: 'no-answer'; readonly address: string })
  | { readonly kind: 'not-finished' }
  /** The init container keeps running as a sidecar would, but the pod's status does not show a started sidecar. */
  | { readonly kind: 'keeps-running'; readonly isNativeSidecar: boolean }
  /** `after` is the problem that has used up the pod's attempts. */
  | { readonly kind: 'mint-limit'; readonly after?: DelayReason }
  | { readonly kind: 'address-shared'; readonly address: string };

/** Why Vault does not issue secret_ids for a role. */
export interface RoleProblem {
  readonly kind:
    | 'role-missing'
    | 'role-denied'
    | 'role-rejected'
    /** The next two occur only for the AppRoles that the controller creates, one for each namespace. */
    | 'mount-missing'
    | 'role-not-created';
  readonly role: Role;
  /** Vault's error message, already sanitised. */
  readonly detail: string;
  /** Vault has issued a secret_id for the role before, so its name is not mistyped. */
  readonly wasAccepted?: true;
}

/** Vault also answers 404 if the whole mount is missing, but in other words. */
export function lacksOnlyRole(detail: string): boolean {
  return detail.includes('does not exist');
}

/** Why requests for secret_ids are paused, for one namespace or for all. */
export interface VaultProblem {
  readonly kind: 'vault-unavailable';
  readonly problem: VaultErrorKind | 'token-invalid';
  /** The error message, already sanitised. */
  readonly detail: string;
  readonly timeout?: Timeout | undefined;
}
