/** Explains why a pod that asks for secrets did not get our init container, and what to do about it in this cluster. */

import { isKubeError } from '../kube/api/kube-error.ts';
import { ANNOTATION, type PodFacts } from '../kube/pod-facts.ts';
import type { PolicyProbe, PolicyState } from '../kube/policy-probe.ts';
import type { Ineligible } from './eligibility.ts';

/**
 * The cause is `unknown` until the API server has been asked, or if that request fails. `serves` means that the
 * admission policy would add the container to a new pod.
 */
export type MissingCause =
  | Exclude<PolicyState, 'login-off'>
  | 'vault-role-off'
  | 'no-role'
  | 'unknown';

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
  const state = await policy.stateFor(namespace, unserved.annotations);
  if (isKubeError(state)) return { ...ineligible, cause: 'unknown' };
  if (state !== 'login-off') return { ...ineligible, cause: state };
  // `login-off` means that the admission policy is in effect, but the kind of login that the pod needs is disabled.
  const hasRole = unserved.annotations.includes(ANNOTATION.role);
  return { ...ineligible, cause: hasRole ? 'vault-role-off' : 'no-role' };
}

const REPLACE_POD_REMEDY = 'replace the pod';
const RUN_INJECT_REMEDY = 'pass its manifest through kubernetes-vault inject';

/** For each cause, `why` completes the sentence "the pod has no init container, …", and `remedy` says what to do. */
export const MISSING_CAUSES: Readonly<
  Record<MissingCause, readonly [why: string, remedy: string]>
> = {
  serves: [
    'because it was created before the admission policy took effect, or annotated afterwards',
    `the policy is in effect now, so ${REPLACE_POD_REMEDY}, for example with kubectl rollout restart. The annotations must be in the pod template`,
  ],
  'not-in-effect': [
    'because the admission policy is not in effect in its namespace',
    `apply the chart or the overlay again to restore the MutatingAdmissionPolicy and its binding, check that the policy covers this namespace, and ${REPLACE_POD_REMEDY}`,
  ],
  'not-installed': [
    'because the admission policy is not installed',
    `set injection.enabled in the chart, add the component injection to the overlay, or ${RUN_INJECT_REMEDY}; then ${REPLACE_POD_REMEDY}`,
  ],
  unsupported: [
    'because the admission policy needs Kubernetes 1.36, and this cluster is older',
    `${RUN_INJECT_REMEDY} (docs/guide/annotations.md#older-clusters), and ${REPLACE_POD_REMEDY}. Before Kubernetes 1.35, ask for files with vault-secrets instead of vault-env`,
  ],
  'namespace-excluded': [
    "because the admission policy never changes pods in kube-system or in the controllers' namespace",
    `run the pod in another namespace, or declare the init container yourself and name it in ${ANNOTATION.initContainer}`,
  ],
  'vault-role-off': [
    'because vault-role is not switched on in this cluster',
    `set injection.login.mount in the chart, add the component logins to the overlay, or use vault-approle; then ${REPLACE_POD_REMEDY}`,
  ],
  'no-role': [
    'because it names no role, and this cluster has no namespace roles',
    `add ${ANNOTATION.approle} to the pod template`,
  ],
  unknown: [
    'for a reason that the API server did not tell',
    `unless the admission policy is installed, ${RUN_INJECT_REMEDY}; then ${REPLACE_POD_REMEDY}`,
  ],
};
