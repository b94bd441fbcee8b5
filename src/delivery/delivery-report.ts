import type { PodFacts } from '../kube/pod-facts.ts';
import type { VaultErrorKind } from '../vault/client/vault-error.ts';
import type { Result } from '../wire/push-answer.ts';
import type { FailureReason } from '../wire/termination.ts';
import type { Ineligible } from './eligibility.ts';
import type { Role } from './role.ts';

/** A pod, and the AppRole that it asks for. */
export interface PodAndRole {
  readonly pod: PodRef;
  readonly role: Role;
}

/** How sure it is that someone else has used a pod's token. The values of a metric's label. */
export const CERTAINTIES = ['suspected', 'possible', 'delivered-but-not-seen-to-finish'] as const;
export type Certainty = (typeof CERTAINTIES)[number];

/** What logs, Events and metrics are made of. Contains no secrets; texts from outside are sanitised. */
export type DeliveryReport =
  | (Ineligible & { readonly pod: PodRef })
  | (PodAndRole & { readonly kind: 'waiting'; readonly reason: DelayReason })
  | (PodAndRole & { readonly kind: 'minted'; readonly accessor: string | undefined })
  /** `role` only if Vault has accepted it before. */
  | {
      readonly kind: 'mint-failed';
      readonly pod: PodRef;
      readonly role: Role | undefined;
      readonly detail: string;
    }
  | (PodAndRole & { readonly kind: 'pushed' })
  | (PodAndRole & { readonly kind: 'push-failed'; readonly reason: DelayReason })
  /** The token expired before the init container listened. */
  | (PodAndRole & { readonly kind: 'undelivered' })
  | (PodAndRole & {
      readonly kind: 'delivered';
      readonly accessor: string | undefined;
      /** Milliseconds since the Unix epoch, by the node's clock. */
      readonly containerStartedAt: number | undefined;
      readonly times: Readonly<StepTimes & { delivered: number }>;
    })
  /** The init container succeeded without a push from this controller. */
  | (PodAndRole & {
      readonly kind: 'delivered-by-another';
      readonly containerStartedAt: number | undefined;
    })
  /** The init container failed (`exitCode`), or did not succeed in time (undefined). */
  | (PodAndRole & { readonly kind: 'not-finished'; readonly exitCode: number | undefined })
  /** The init container failed, and says why. `isReported`: its answer to a push has said it already. */
  | {
      readonly kind: 'init-failed';
      readonly pod: PodRef;
      readonly reason: FailureReason;
      /** Its own words, sanitised. */
      readonly detail: string;
      readonly isReported: boolean;
    }
  | (PodAndRole & {
      readonly kind: 'interception';
      readonly certainty: Certainty;
      readonly accessor: string | undefined;
    })
  /** What the admission policy has noted on the pod. `detail` is the pod's own text, sanitised. */
  | { readonly kind: 'manifest-warning'; readonly pod: PodRef; readonly detail: string }
  | { readonly kind: 'role-problem'; readonly problem: RoleProblem; readonly retryInMs: number }
  | { readonly kind: 'role-accepted' | 'role-created'; readonly role: Role }
  /** `namespace` is undefined if the pods of all namespaces wait. */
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

export type PodRef = Pick<PodFacts, 'uid' | 'namespace' | 'name' | 'serviceAccount' | 'ips'> &
  Partial<Pick<PodFacts, 'approle' | 'vaultRole' | 'usesNamespaceRole' | 'skipsKeepAlive'>>;

/** Milliseconds since the controller saw the init container run. */
export type StepTimes = Record<'minted' | 'pushed' | 'answered', number | undefined>;

/** A pod that asks for a credential and has none yet. */
export type WaitingPod = {
  readonly facts: PodFacts;
  /** When the controller saw the init container run, or else the pod (monotonic). */
  readonly sinceMs: number;
} & (
  | {
      readonly kind: 'waiting';
      readonly reason: WaitReason;
      readonly problem: DelayReason | undefined;
    }
  | Ineligible
);

/** For the metrics' label `reason`. */
export type WaitReason = 'queued' | 'in-progress' | 'confirmation' | DelayReason['kind'] | Result;

/** An answer is named by its result. */
export function waitReasonOf(reason: DelayReason): WaitReason {
  return reason.kind === 'answered' ? reason.result : reason.kind;
}

/** Why an eligible pod has no credential yet. */
export type DelayReason =
  | VaultProblem
  | RoleProblem
  | { readonly kind: 'not-listening'; readonly address: string; readonly detail: string }
  /** The init container answered. `detail` is its own, sanitised. */
  | { readonly kind: 'answered'; readonly result: Result; readonly detail: string }
  | { readonly kind: 'foreign-answer'; readonly status: number; readonly detail: string }
  | { readonly kind: 'no-answer'; readonly address: string; readonly detail: string }
  | { readonly kind: 'not-finished' }
  /** The init container is ready like a sidecar, but the pod's status does not show a started one. */
  | { readonly kind: 'keeps-running' }
  | { readonly kind: 'mint-limit' }
  | { readonly kind: 'address-shared'; readonly address: string };

/** Why Vault does not mint for a role. */
export interface RoleProblem {
  readonly kind:
    | 'role-missing'
    | 'role-denied'
    | 'role-rejected'
    /** These two only for namespace roles. */
    | 'mount-missing'
    | 'role-not-created';
  readonly role: Role;
  /** Vault's own words, sanitised. */
  readonly detail: string;
}

/** Why mints are paused, for one namespace or for all. */
export interface VaultProblem {
  readonly kind: 'vault-unavailable';
  readonly problem: VaultErrorKind | 'token-invalid';
  /** Sanitised. */
  readonly detail: string;
}
