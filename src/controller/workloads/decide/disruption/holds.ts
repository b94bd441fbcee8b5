/** The reasons for which a pod is kept, each with its advice. They are also values of the metric label `reason`. */

import {
  type AssignedAdvice,
  advise,
  forApp,
  forPlatform,
  type Remedy,
  runnable,
} from '../../../../shared/base/advice.ts';
import { quoted } from '../../../../shared/base/explanation.ts';
import type { KubeError } from '../../../../shared/kube/api/kube-error.ts';
import type { Owner } from '../../../../shared/kube/owner.ts';
import { kindOf } from '../../../../shared/kube/workloads/kinds.ts';
import { ANNOTATION } from '../../../../shared/wire/annotations.ts';
import {
  describeOtherAddress,
  FINISH_UPGRADE,
  TRUST_TOKENS,
  UNTRUSTED_TOKENS,
} from '../../../../shared/wire/problems/workloads/rollouts.ts';
import { AWAIT_RESTORE, describeRestore } from '../../../../shared/wire/volume-restore.ts';
import type { Limits } from '../../act/limits.ts';

/** Why a pod is not stopped now. */
export interface Hold {
  readonly reason: keyof typeof REMEDIES;
  /** The pod, PodDisruptionBudget or ResourceQuota that is in the way. */
  readonly subject?: string;
  /** A time, an address or an error. */
  readonly detail?: string;
  /** The RBAC rule without which the API server denies the controllers' request. */
  readonly missingRule?: string | undefined;
  /** What has to be fetched before the rules can go on. */
  readonly missing?: keyof Limits;
}

interface Parts {
  /** The name, time or error that the hold has. */
  readonly detail: string;
  readonly missingRule: string | undefined;
  readonly owner: Owner;
  readonly kubectl: (words: string) => Remedy;
  /** How to replace the pod oneself. A remedy has this only if nothing speaks against the replacement. */
  readonly byHand: Remedy;
  readonly holdsBack: (why: Remedy) => AssignedAdvice;
}

const WAIT = forApp`wait for the controllers to replace it; if they can't, this warning will say why`;
const ONCE = 'the controllers will replace it once';
const WONT = "the controllers won't replace it, because";
const REPAIR = "to avoid that, repair the rollout, as the workload's Events advise";

type Remedies = Readonly<Record<string, (parts: Parts) => AssignedAdvice>>;

/** The pod will be replaced without anyone's help, so these raise no alert. */
const EXPECTED = {
  'in-progress': () => WAIT,
  'not-checked': () => WAIT,
  changed: () => WAIT,
  'shared-budget': ({ detail }) =>
    forApp`${ONCE} they have replaced the pods of another workload with the same PodDisruptionBudget, ${detail}`,
  // A watch that stays behind has an alert of its own.
  'stale-watch': () =>
    forPlatform`${ONCE} the leader's watch of pods has caught up; if that takes more than a minute, run: ${runnable('kubernetes-vault status')}`,
  later: ({ detail }) => forApp`the controllers will replace it at about ${detail}; ${REPAIR}`,
  'last-call': ({ detail }) =>
    forApp`the controllers will replace it at ${detail}, with a short outage, because it is the app's only running replica; ${REPAIR}`,
} satisfies Remedies;

/** No new pod may start, so the warning advises keeping this one. */
const SIGNS_OF_FAILURE = {
  'not-ready': ({ detail, kubectl }) =>
    forApp`${ONCE} the pod ${detail} is ready or has been replaced; to see why that pod is not ready, run: ${kubectl(`describe pod ${detail}`)}`,
  'no-secrets': ({ detail, kubectl }) =>
    forApp`${ONCE} the new pod ${detail} has received its secrets; to see why it hasn't, run: ${kubectl(`describe pod ${detail}`)}`,
  'pod-refused': ({ owner }) =>
    forPlatform`${ONCE} the API server admits the workload's new pods, so undo the release if it causes the rejection; ${findRefusal(owner.namespace)}`,
  'no-replacement': ({ owner }) =>
    forApp`${ONCE} the workload has all its replicas; ${findRefusal(owner.namespace)}`,
  'over-quota': ({ detail }) =>
    forPlatform`${ONCE} the ResourceQuota ${detail} has capacity for a new pod; raise the quota, or reduce the namespace's usage`,
  'no-vault': () =>
    forPlatform`${ONCE} they can use Vault; to see why they can't, run: ${runnable('kubernetes-vault status')}`,
  'no-init-image': ({ detail, kubectl }) =>
    forPlatform`${ONCE} a new pod can run the init image of kubernetes-vault, which the pod ${detail} could not; to see why, run: ${kubectl(`describe pod ${detail}`)}`,
  'no-login': () =>
    forPlatform`${ONCE} a new pod has logged in, because ${UNTRUSTED_TOKENS}; ${TRUST_TOKENS}`,
  'no-policy': () =>
    forPlatform`${ONCE} the admission policy is in effect again (an upgrade of the chart restores it)`,
  'other-address': ({ detail }) =>
    forPlatform`${WONT} ${describeOtherAddress(detail)}; ${FINISH_UPGRADE}`,
} satisfies Remedies;

const OTHER_OBSTACLES = {
  // The pod might not come back as it is.
  restoring: ({ detail }) => forApp`${WONT} ${describeRestore(detail)}; ${AWAIT_RESTORE}`,
  'tainted-node': () =>
    forPlatform`${ONCE} its DaemonSet could create a pod on that node again; remove the NoSchedule taint from the node`,
  'other-release': ({ owner }) =>
    forApp`${WONT} it might be recreated with a different release; to keep this pod's release, roll the ${owner.kind} back to it${kindOf(owner).needsQuorum ? ', or lower a partition that was raised above the pod' : ''}`,
  'bad-version': () =>
    forApp`${WONT} the new pod would read a secret that is wrong or deleted; correct that secret, as the workload's Events advise`,
  'not-recreated': () =>
    forApp`the controllers replace only the pods of Kubernetes' own workloads, because other pods might not be recreated; replace it in the way that you or its operator created it`,
  'job-started': () =>
    forApp`the controllers don't interrupt a Job, because its work would be lost; wait for it to finish, or run the Job again`,
  'last-attempt': ({ owner, kubectl }) =>
    forApp`${WONT} the Job has no retries left; delete the Job with ${kubectl(`delete job ${owner.name}`)} and have it created again`,

  // A replacement would not help.
  'too-often': () =>
    forPlatform`${ONCE} it is 10 minutes old, because the leases of new pods keep ending early; find the cause in Vault's audit log`,
  'too-short': ({ byHand }) =>
    forPlatform`${WONT} its secret lasts less than a minute; raise the secret's TTL, ${byHand}`,
  'same-end': ({ byHand }) =>
    forPlatform`${WONT} the secrets of new pods last no longer than those of old ones, as when the CA is about to expire; renew the CA, ${byHand}`,
  'missed-again': ({ byHand }) =>
    forPlatform`the controllers have given up, because a replacement pod had no init container either; look for a webhook that changes these pods, or a selector that excludes them from the admission policy; then ${byHand}`,

  // A person has to decide.
  exempt: () =>
    forApp`${WONT} its workload has the annotation ${ANNOTATION.keepPods}; to allow the replacement, remove that annotation`,
  recreate: ({ byHand }) =>
    forApp`the controllers won't delete it, because its replacement would start while it still runs, despite the Recreate strategy; resume the Deployment if it is paused, ${byHand}`,
  'last-pod': ({ byHand }) =>
    forApp`the controllers keep it until shortly before its lease would have expired, because it is the app's last ready pod, may still work, and might not come back; if the app has lost its access, ${byHand}`,
  'last-replica': ({ holdsBack }) => holdsBack("it is the app's last running replica"),
  budget: ({ detail, holdsBack }) =>
    holdsBack(`the PodDisruptionBudget ${detail} allows no disruption now`),
  unguarded: ({ holdsBack }) =>
    holdsBack(
      forPlatform`the ValidatingAdmissionPolicy that limits their deletions is not in effect (an upgrade of the chart restores it)`,
    ),
  refused: ({ detail, missingRule, holdsBack }) =>
    holdsBack(
      missingRule
        ? forPlatform`they are missing the RBAC rule ${missingRule} (docs/reference/healing.md#the-guard)`
        : forPlatform`their request has failed with ${quoted(detail)}`,
    ),
} satisfies Remedies;

export const REMEDIES = { ...EXPECTED, ...SIGNS_OF_FAILURE, ...OTHER_OBSTACLES };

/** A pod stays while a request that the rules depend on fails. */
export function holdForFailure(error: KubeError): Hold {
  const missingRule = error.retryable ? undefined : error.missingRule;
  return { reason: 'refused', detail: error.detail, missingRule };
}

export function isExpected({ reason }: Hold): boolean {
  return reason in EXPECTED;
}

export function isSignOfFailure({ reason }: Hold): boolean {
  return reason in SIGNS_OF_FAILURE;
}

export function explainHold(owner: Owner, hold: Hold, byHand: Remedy): Remedy {
  const kubectl = (words: string) => runnable(`kubectl -n ${owner.namespace} ${words}`);
  const holdsBack = (why: Remedy) =>
    forApp`the controllers won't replace it, because ${why}; to do it yourself, ${byHand}`;
  const detail = hold.subject ?? hold.detail ?? '';
  const { missingRule } = hold;
  return REMEDIES[hold.reason]({ detail, missingRule, owner, kubectl, byHand, holdsBack });
}

export function findRefusal(namespace: string): Remedy {
  return advise`to see why the new pod is rejected, run: ${runnable(`kubectl -n ${namespace} get events --field-selector reason=FailedCreate`)}`;
}
