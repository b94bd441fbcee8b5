/** Says what to do when the API server refuses a write of the controllers, for Events and the doctor. */

import { type AssignedAdvice, asking, forApp, forPlatform } from '../../../shared/base/advice.ts';
import { isRbacRefusal } from '../../../shared/kube/guard.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { ARGO_ROLLOUT } from '../../../shared/kube/workloads/argo-rollout.ts';
import { kindOf, rbacRuleFor } from '../../../shared/kube/workloads/kinds.ts';
import { GUARD_MESSAGE_PREFIX } from '../../../shared/wire/policy-protocol.ts';
import { RECORD_CONFIG_MAP } from '../../../shared/wire/revision-record.ts';
import { RECORDS_RBAC_RULE } from '../records-api.ts';

export const GUARD_GUIDE = 'docs/explanation/rollouts.md#the-guard';
const ARGO_GUIDE = 'docs/reference/argo-rollouts.md';

/** The API server's text for a missing permission is long, and adds nothing to the rule in the remedy. */
export function describeRefusal(error: string): string {
  return isRbacRefusal(error) ? 'an RBAC rule is missing' : error;
}

/** @param error the `detail` of a KubeError */
export function remedyForRefusal(error: string, rbacRule: string): string {
  if (isRbacRefusal(error)) {
    return `grant the controllers the RBAC rule ${rbacRule}, once its guard is installed (${GUARD_GUIDE})`;
  }
  if (error.includes(GUARD_MESSAGE_PREFIX)) {
    return "exempt the controllers' service account from the mutating webhook or policy that modifies their request";
  }
  if (/^4(00|03|22) |webhook/.test(error)) {
    return "exempt the controllers' service account from the policy or webhook that rejects their requests";
  }
  return 'check the API server';
}

/** @param error the `detail` of a KubeError */
export function remedyForRefusedPatch(error: string, owner: Owner): string {
  // The chart grants the right to Rollouts only if their CRD exists, and Argo may have been installed after it.
  return kindOf(owner) === ARGO_ROLLOUT && isRbacRefusal(error)
    ? `upgrade the chart, or add the component argo-rollouts, to grant the controllers the RBAC rule ${rbacRuleFor(owner)} (${ARGO_GUIDE})`
    : remedyForRefusal(error, rbacRuleFor(owner));
}

/** @param error the `detail` of a KubeError */
export function remedyForRefusedRecord(error: string): AssignedAdvice {
  if (error.includes('exceeded quota: '))
    return forPlatform`raise the namespace's quota of ConfigMaps by one`;
  // Someone has made it immutable, has filled it up, or has put our key into its binaryData.
  if (error.includes(`ConfigMap "${RECORD_CONFIG_MAP}" is invalid`)) {
    return forApp`delete the namespace's ConfigMap ${RECORD_CONFIG_MAP}, which someone has edited, so that the controllers can write it again`;
  }
  return asking('platform', remedyForRefusal(error, RECORDS_RBAC_RULE));
}
