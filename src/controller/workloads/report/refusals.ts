/** Says what to do when the API server refuses a request of the controllers, for Events and the doctor. */

import { forApp, forPlatform, type Remedy } from '../../../shared/base/advice.ts';
import type { Explanation } from '../../../shared/base/explanation.ts';
import type { KubeError } from '../../../shared/kube/api/kube-error.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { ARGO_ROLLOUT } from '../../../shared/kube/workloads/argo-rollout.ts';
import { kindOf, rbacRuleFor } from '../../../shared/kube/workloads/kinds.ts';
import { REVIEW_RBAC_RULE } from '../../../shared/kube/writer-access.ts';
import { RECORD_CONFIG_MAP } from '../../../shared/wire/revision-record.ts';
import { RECORDS_RBAC_RULE } from '../act/records-api.ts';

export const GUARD_GUIDE = 'docs/how-to/rollouts.md#the-guard';
const ARGO_GUIDE = 'docs/how-to/rollouts.md#argo-rollouts';
const FIND_WEBHOOK =
  "if an admission webhook for this workload doesn't respond, repair it, or exempt the controllers' service account from it; otherwise, check the API server";

export function explainRefusedPatch(error: KubeError, owner: Owner): Explanation {
  if (error.kind === 'unreachable') return { message: error.detail, remedy: FIND_WEBHOOK };
  // The chart grants the right to Rollouts only if their CRD exists, and Argo may have been installed after it.
  const grant =
    kindOf(owner) === ARGO_ROLLOUT
      ? `upgrade the chart, or add the component argo-rollouts, to grant the controllers the RBAC rule ${rbacRuleFor(owner)} (${ARGO_GUIDE})`
      : grantWithGuard(rbacRuleFor(owner));
  return explainRefusal(error, grant);
}

export function explainRefusedRecord(error: KubeError): Explanation {
  const { message, remedy } = explainRefusal(error, grantWithGuard(RECORDS_RBAC_RULE));
  if (error.reason === 'quota-exceeded')
    return { message, remedy: forPlatform`raise the namespace's quota of ConfigMaps by one` };
  if (error.reason !== 'invalid') return { message, remedy: forPlatform`${remedy}` };
  // Someone has made it immutable, has filled it up, or has put our key into its binaryData.
  const repair = forApp`delete the namespace's ConfigMap ${RECORD_CONFIG_MAP}, which someone has edited, so that the controllers can write it again`;
  return { message, remedy: repair };
}

export function explainRefusedReview(error: KubeError): Explanation {
  const remedy = `grant the controllers the RBAC rule ${REVIEW_RBAC_RULE}`;
  return { ...explainRefusal(error, remedy), remedy };
}

function grantWithGuard(rule: string): string {
  return `grant the controllers the RBAC rule ${rule}, once its guard is installed (${GUARD_GUIDE})`;
}

function explainRefusal({ kind, reason, detail }: KubeError, grant: Remedy): Explanation {
  // The API server's text for a missing permission is long, and adds nothing to the rule in the remedy.
  if (reason === 'missing-rule') return { message: 'an RBAC rule is missing', remedy: grant };
  if (reason !== 'policy-denied' && kind !== 'forbidden' && kind !== 'rejected')
    return { message: detail, remedy: 'check the API server' };
  const culprit =
    reason === 'guard-denied'
      ? 'the mutating webhook or policy that modifies their request'
      : 'the policy or webhook that rejects their requests';
  return { message: detail, remedy: `exempt the controllers' service account from ${culprit}` };
}
