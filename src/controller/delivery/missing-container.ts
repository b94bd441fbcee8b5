/** Finds out why a pod that asks for secrets did not get our init container. */

import { isKubeError } from '../../shared/kube/api/kube-error.ts';
import type { PodFacts } from '../../shared/kube/pod-facts.ts';
import type { PolicyProbe } from '../../shared/kube/policy-probe.ts';
import type { UnservedRequest } from '../../shared/kube/unserved-request.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type { MissingCause } from '../../shared/wire/problems/starting/missing-container.ts';
import type { Ineligible } from './eligibility.ts';

export type PolicyStates = Pick<PolicyProbe, 'stateFor'>;

/**
 * Fills in `cause` by asking the cluster about the admission policy. Only a missing init container has a `cause`, so
 * a pod that is ineligible for another reason is returned unchanged.
 */
export async function withCause(
  ineligible: Ineligible,
  { namespace, unserved }: PodFacts,
  policy: PolicyStates,
): Promise<Ineligible> {
  if (ineligible.cause === undefined || unserved === undefined) return ineligible;
  return { ...ineligible, cause: await findCause(namespace, unserved, policy) };
}

export async function findCause(
  namespace: string,
  { annotations, reference }: UnservedRequest,
  policy: PolicyStates,
): Promise<MissingCause> {
  const state = await policy.stateFor(namespace, annotations, reference?.kind);
  if (isKubeError(state)) return 'unknown';
  if (state === 'serves') return reference?.blocker ?? state;
  if (state !== 'login-off') return state;
  // The admission policy is in effect, but something that the pod needs is disabled. If the policy would serve a Secret
  // that vault-as-secret defines, then that is not the login.
  if (reference?.kind === 'from-vault') {
    const ifDefined = await policy.stateFor(namespace, annotations, 'defined');
    if (isKubeError(ifDefined)) return 'unknown';
    if (ifDefined === 'serves') return 'from-vault-off';
  }
  return annotations.includes(ANNOTATION.role) ? 'vault-role-off' : 'no-role';
}
