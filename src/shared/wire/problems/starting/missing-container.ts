/** Why a pod that asks for secrets did not get our init container, and what to do about it in this cluster. */

import {
  type AssignedAdvice,
  advise,
  forApp,
  forPlatform,
  runnable,
} from '../../../base/advice.ts';
import { ANNOTATION } from '../../annotations.ts';
import { SEARCH_LIMITS } from '../../from-vault.ts';
import { OLDER_CLUSTERS_GUIDE } from '../../old-kubelet.ts';
import { APPLY_COMMAND } from '../../setup-remedy.ts';

const RUN_INJECT_REMEDY = advise`pass its manifest through ${runnable('kubernetes-vault inject')}`;
export const CREATED_TOO_EARLY = 'because it was created before the admission policy took effect';
const BETA_COMPONENT = '(before Kubernetes 1.36, also v1beta1)';

/** `why` completes the sentence "the pod has no init container, …", and `remedy` says what to do. */
type Wording = readonly [why: string, remedy: AssignedAdvice];

/** The cause is `unknown` until the API server has been asked, or if that fails. With `serves`, a new pod would get the container. */
export const MISSING_CAUSES = {
  serves: [
    `${CREATED_TOO_EARLY}, or annotated afterwards`,
    forApp`the policy is in effect now, so check that the pod template has the annotations, and replace the pod, for example with ${runnable('kubectl rollout restart')}`,
  ],
  'not-in-effect': [
    'because the admission policy is not in effect in its namespace',
    forPlatform`if the chart was just installed, wait a minute: the policy will take effect, and the controllers will replace the pod if healing is enabled; otherwise, apply the chart or the overlay again to restore the MutatingAdmissionPolicy and its binding (before Kubernetes 1.36, also enable its feature gate), check that the policy covers this namespace, and replace the pod`,
  ],
  'not-installed': [
    'because the admission policy is not installed',
    forPlatform`set injection.enabled in the chart, add the component injection to the overlay ${BETA_COMPONENT}, or ${RUN_INJECT_REMEDY}; then replace the pod`,
  ],
  unsupported: [
    'because the admission policy requires Kubernetes 1.36, and this cluster is older',
    forPlatform`${RUN_INJECT_REMEDY}, with injection.manual set in the chart (${OLDER_CLUSTERS_GUIDE}), and replace the pod; before Kubernetes 1.35, request files with vault-secrets instead of vault-env`,
  ],
  'namespace-excluded': [
    "because the admission policy never changes pods in kube-system or in the controllers' namespace",
    forPlatform`run the pod in another namespace, or declare the init container yourself and name it in ${ANNOTATION.initContainer}`,
  ],
  'vault-role-off': [
    'because vault-role is not enabled in this cluster',
    forPlatform`set injection.login.mount in the chart, add the component logins to the overlay, or use vault-approle; then replace the pod`,
  ],
  'no-role': [
    'because it specifies no role, and this cluster has no namespace roles',
    forPlatform`add ${ANNOTATION.approle} to the pod template`,
  ],
  'from-vault-off': [
    'because the names from-vault.NAME are not enabled in this cluster',
    forPlatform`set injection.fromVault in the chart (or add the component from-vault to the overlay) and replace the pod, or rename the Secret if it is a real one`,
  ],
  'too-large': [
    'because it is too large for the admission policy to search',
    forApp`reduce it to at most ${SEARCH_LIMITS.containers} containers, ${SEARCH_LIMITS.volumes} volumes, and ${SEARCH_LIMITS.entries} entries in env, envFrom and projected volumes together`,
  ],
  'agent-annotations': [
    'because it has the annotations of the Vault Agent Injector, or was created before the admission policy took effect',
    forApp`replace the pod, and if the new one is reported too, replace the injector's annotations with vault-secrets`,
  ],
  unknown: [
    'for an unknown reason',
    forPlatform`if the admission policy is not installed, ${RUN_INJECT_REMEDY}; then replace the pod`,
  ],
} satisfies Record<string, Wording>;

export type MissingCause = keyof typeof MISSING_CAUSES;

/** What differs for a pod that names a virtual Secret. */
export const MISSING_CAUSES_OF_REFERENCE: Readonly<Record<MissingCause, Wording>> = {
  ...MISSING_CAUSES,
  serves: [
    'because it was created before the admission policy served that name, or a webhook added the name afterwards',
    forApp`the policy serves it now, so check that the pod template has the name, and delete the pod`,
  ],
  'not-installed': [
    MISSING_CAUSES['not-installed'][0],
    forPlatform`set injection.enabled and injection.fromVault in the chart, add the components injection and from-vault to the overlay ${BETA_COMPONENT}, or ${RUN_INJECT_REMEDY}; then replace the pod`,
  ],
  unsupported: [
    MISSING_CAUSES.unsupported[0],
    forPlatform`${RUN_INJECT_REMEDY}, with injection.manual and injection.fromVault set in the chart (${OLDER_CLUSTERS_GUIDE}), and replace the pod; before Kubernetes 1.35, mount the Secret as a volume instead of using secretKeyRef`,
  ],
  'namespace-excluded': [
    MISSING_CAUSES['namespace-excluded'][0],
    forPlatform`run the pod in another namespace, or use a real Secret with another name (docs/how-to/real-secrets.md)`,
  ],
  'no-role': [
    MISSING_CAUSES['no-role'][0],
    forPlatform`${MISSING_CAUSES['no-role'][1]}, or set up namespace roles with ${runnable(APPLY_COMMAND)}`,
  ],
};
