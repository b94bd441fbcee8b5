/** Decides why a pod has not started, whether it is stuck, and who can fix that. `status` and the metrics both show the result. */
import { isTimeout } from '../../shared/base/timeouts.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import { saysSealed, saysThrottled } from '../../shared/vault/client/vault-error.ts';
import type { Diagnosis } from '../../shared/wire/diagnosis.ts';
import type { MistakeKind } from '../../shared/wire/mistakes.ts';
import type { Failure, FailureReason } from '../../shared/wire/termination.ts';
import { type Ineligible, type IneligibleReason, isNormalAtStart } from './eligibility.ts';
import {
  type DelayReason,
  lacksOnlyRole,
  type PodRef,
  type RoleProblem,
  type WaitingPod,
  type WaitReason,
  waitReasonOf,
} from './reporters/delivery-report.ts';

type Reason = WaitReason | IneligibleReason | FailureReason;

export type WaitCause = { readonly reason: Reason; readonly isStuck: boolean } & Evidence;

type Evidence =
  /** The controllers will not serve the pod as it is. */
  | { readonly kind: 'refused'; readonly ineligible: Ineligible }
  /** The controllers have run into a problem with the delivery. */
  | { readonly kind: 'delayed'; readonly problem: DelayReason }
  /** The init container has reported a problem, and has exited or keeps trying. */
  | { readonly kind: 'failed'; readonly failure: Failure }
  /** No problem is known. */
  | { readonly kind: 'starting' };

/** After this long, what is normal while a pod starts is a problem. */
const NORMAL_FOR_MS = 120_000;

export function classify(pod: WaitingPod, now: number): WaitCause {
  if (pod.kind === 'ineligible' && !isNormalAtStart(pod.reason))
    return { kind: 'refused', reason: pod.reason, isStuck: true, ineligible: pod };
  const starting: WaitCause = {
    kind: 'starting',
    reason: pod.kind === 'waiting' ? 'in-progress' : pod.reason,
    isStuck: now - pod.sinceMs > NORMAL_FOR_MS,
  };
  if (pod.kind === 'waiting' && pod.problem !== undefined && !pod.told) {
    const reason = waitReasonOf(pod.problem);
    if (reason === 'busy' || reason === 'done') return starting;
    return { kind: 'delayed', reason, isStuck: true, problem: pod.problem };
  }
  const failure = pod.told ?? pod.facts.failure;
  return failure ? { kind: 'failed', reason: failure.reason, isStuck: true, failure } : starting;
}

/** Who is alerted, unless the details say otherwise. The app's team hears of what comes from the pod's manifest. */
const TEAM_BY_REASON: Readonly<Record<Reason, 'app' | 'platform'>> = {
  'address-shared': 'app',
  'bad-port': 'app',
  'bad-role-name': 'app',
  'bad-settings': 'app',
  'foreign-answer': 'app',
  'init-container-absent': 'app',
  'init-container-not-running': 'app',
  'login-refused': 'app',
  'mint-limit': 'app',
  'mirror-pod': 'app',
  'namespace-of-controllers': 'app',
  'no-approle-annotation': 'app',
  'no-init-container-annotation': 'app',
  'not-authorized': 'app',
  'out-of-memory': 'app',
  'own-login': 'app',
  'pin-mismatch': 'app',
  'role-of-another-namespace': 'app',
  'secret-denied': 'app',
  'secret-missing': 'app',
  'secret-rejected': 'app',
  'secret-unusable': 'app',
  'sidecar-not-native': 'app',
  'write-failed': 'app',
  'agent-not-injected': 'platform',
  'annotated-late': 'platform',
  answered: 'platform',
  'bad-push': 'platform',
  busy: 'platform',
  confirmation: 'platform',
  done: 'platform',
  exchanged: 'platform',
  'in-progress': 'platform',
  'init-container-obsolete': 'platform',
  'init-image-broken': 'platform',
  'init-image-unavailable': 'platform',
  'keeps-running': 'platform',
  'mount-missing': 'platform',
  'namespace-not-allowed': 'platform',
  'namespace-roles-off': 'platform',
  'no-answer': 'platform',
  'no-credential': 'platform',
  'no-ip': 'platform',
  'not-finished': 'platform',
  'not-listening': 'platform',
  queued: 'platform',
  'role-denied': 'platform',
  'role-missing': 'platform',
  'role-not-created': 'platform',
  'role-rejected': 'platform',
  'token-gone': 'platform',
  'unfit-ip': 'platform',
  'vault-unavailable': 'platform',
  'vault-unreachable': 'platform',
};

/** A pod answers a push with `write-failed` for any problem with a secret, so only these details show that the app is not the cause. */
const PLATFORM_MISTAKES: readonly MistakeKind[] = [
  'engine-error',
  'engine-timeout',
  'lease-quota',
  'no-answer',
  'no-controller',
  'rate-limit',
];

/** Whether the app's team should hear of the problem, rather than those who run the cluster, Vault and the controllers. */
export function isAppMistake(cause: WaitCause, pod: PodFacts, canUseVault = true): boolean {
  // A pod that logs in by itself has not said why it waits. Unless it waits for secrets, only an outage keeps it from exiting.
  if (cause.reason === 'own-login') return canUseVault && pod.waitsForSecrets === true;
  if (cause.kind === 'delayed') return isDelayedByApp(cause.problem, pod);
  return isAppReason(
    cause.reason,
    pod,
    cause.kind === 'failed' ? cause.failure.diagnosis : undefined,
  );
}

/** The same for the problem of a single mint or push. */
export function isDelayedByApp(problem: DelayReason, pod: PodRef): boolean {
  if (problem.kind === 'mint-limit' && problem.after) return isDelayedByApp(problem.after, pod);
  if ('role' in problem) return mayBeMistyped(problem);
  if (problem.kind !== 'answered') return isAppReason(problem.kind, pod, undefined);
  const { result, detail, diagnosis } = problem;
  // For these two, an init container sends only a text.
  if (result === 'write-failed' && (saysSealed(detail) || saysThrottled(detail))) return false;
  return isAppReason(result, pod, diagnosis);
}

/** If the controllers' policy lists the roles one by one, Vault denies a wrong name instead of missing it. */
function mayBeMistyped({ kind, role, detail, wasAccepted }: RoleProblem): boolean {
  if (wasAccepted) return false;
  return kind === 'role-missing'
    ? lacksOnlyRole(detail)
    : kind === 'role-denied' && role.kind === 'named';
}

function isAppReason(reason: Reason, pod: PodRef, diagnosis: Diagnosis | undefined): boolean {
  if (diagnosis?.cause === 'old-kubelet' || isTimeout(diagnosis?.cause)) return false;
  if (diagnosis?.mistakes?.some(({ kind }) => PLATFORM_MISTAKES.includes(kind))) return false;
  // An app has no say in the login of its namespace's role.
  if (reason === 'login-refused' && pod.usesNamespaceRole) return false;
  return TEAM_BY_REASON[reason] === 'app';
}
