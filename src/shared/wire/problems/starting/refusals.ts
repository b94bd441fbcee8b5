/** The reasons for which the controllers send nothing to a pod. */

import {
  type AssignedAdvice,
  forApp,
  forPlatform,
  forVaultAdmin,
  type Remedy,
} from '../../../base/advice.ts';
import { quoted } from '../../../base/explanation.ts';
import { ANNOTATION } from '../../annotations.ts';
import { setUpAgain } from '../../setup-remedy.ts';
import type { MissingCause } from './missing-container.ts';
import {
  CREATED_TOO_EARLY,
  MISSING_CAUSES,
  MISSING_CAUSES_OF_REFERENCE,
} from './missing-container.ts';
import { type Circumstances, normal, type StartRow, stuck } from './row.ts';

export interface RefusalDetails {
  /** The value that the reason is about, such as a role's name. It is already sanitised. */
  readonly detail: string;
  /** For `init-container-not-running`: the container has crashed with this code, and has left no termination message. */
  readonly exitCode?: number;
  /** This is set only for the reason `not-authorized`. */
  readonly mismatch?: RuleMismatch;
  /** Whether the pod lacks our init container, so that its app starts without its secrets. */
  readonly lacksContainer?: boolean;
  /** Why the init container is missing. This is set only if the admission policy should have added it. */
  readonly cause?: MissingCause;
  /** A virtual Secret that the pod without our init container names, already sanitised. If it is empty, the words fit any. */
  readonly secret?: string;
  /** What healing does about the pod, if that replaces the usual advice for an obsolete pod, or for the cause `serves`. */
  readonly healing?: Remedy | undefined;
}

/** The key that excludes the pod, in the authorization rule that comes closest to allowing it. */
export type RuleMismatch =
  | { readonly key: 'namespaces' | 'approles' | 'hostNetwork' }
  | { readonly key: 'serviceAccounts'; readonly serviceAccount: string };

export const NATIVE_SIDECAR_REMEDY = forApp`set restartPolicy: Always on that container (a native sidecar, Kubernetes 1.29 or later), or remove KEEP_RENEWING`;

export const REFUSALS = {
  'mirror-pod': stuck(
    'app',
    refusal(() => [
      'a mirror pod of a static manifest gets no credential',
      forApp`run it as an ordinary pod`,
    ]),
  ),
  'no-approle-annotation': stuck(
    'app',
    refusal(() => [
      'the pod specifies an init container, but no AppRole',
      forApp`add the annotation ${ANNOTATION.approle}, or ${ANNOTATION.role} if the pod authenticates to Vault directly`,
    ]),
  ),
  'no-init-container-annotation': stuck(
    ({ cause }) => (cause === 'not-in-effect' ? 'platform' : 'app'),
    refusal(() => [
      'the pod specifies a role, but not the init container that logs in with it',
      forApp`add the annotation ${ANNOTATION.initContainer}`,
    ]),
  ),
  'annotated-late': stuck(
    'platform',
    refusal(() => [
      'the pod has no init container, because a webhook or another policy added its annotations after the admission policy had run',
      forPlatform`put the annotations into the workload's pod template, by hand or with that webhook`,
    ]),
  ),
  // Any team can install a chart with the injector's annotations in a cluster that has no injector.
  'agent-not-injected': stuck(
    'app',
    refusal(() => [
      'the pod asks the Vault Agent Injector for secrets, but neither the injector nor kubernetes-vault has added a container to fetch them',
      forPlatform`check that the injector runs and that the pod template does not have agent-inject-status: injected, or move the app to kubernetes-vault (docs/how-to/from-agent-injector.md); then replace the pod`,
    ]),
  ),
  'init-container-absent': stuck(
    'app',
    refusal((value) => [
      `the annotation refers to the init container "${value}", which the pod does not have`,
      forApp`set ${ANNOTATION.initContainer} to the name of one of the pod's init containers, or remove it so that the admission policy adds one`,
    ]),
  ),
  'init-container-not-running': normal(
    'app',
    refusal((value, _, { exitCode }) =>
      exitCode === undefined
        ? [
            `the init container "${value}" is not running`,
            forApp`check that the pod has been scheduled, and then the init containers before it, its image, and its last exit`,
          ]
        : [
            `the init container "${value}" has exited with code ${exitCode}, without saying why`,
            forApp`read that container's log, and the pod's Events`,
          ],
    ),
  ),
  'init-container-start-error': stuck(
    'app',
    refusal((value) => [
      `the kubelet cannot start the init container: ${quoted(value)}`,
      forApp`if that names a setting of the pod, such as an AppArmor or seccomp profile, correct it; otherwise, if the error persists, have your platform team check the node`,
    ]),
  ),
  'init-image-unavailable': stuck(
    'platform',
    refusal((value) => [
      `the init container of kubernetes-vault cannot start, because its image ${value} cannot be pulled`,
      forPlatform`if the registry requires authentication, give the namespace a pull secret (docs/start/install.md#imagepullsecrets-for-apps); otherwise push the image, or roll back the upgrade that introduced it (docs/how-to/upgrading.md#roll-back)`,
    ]),
  ),
  'init-image-broken': stuck(
    'platform',
    refusal((value) => [
      `the init container of kubernetes-vault fails, because its image ${value} does not run`,
      forPlatform`look for the cause, such as an image for another CPU architecture, in the pod's other Events and in the log of its container kubernetes-vault; if the image came with an upgrade, roll that back (docs/how-to/upgrading.md#roll-back)`,
    ]),
  ),
  // Only a label for reports. If the pod can still use a credential, it gets one.
  'init-container-obsolete': stuck(
    'platform',
    refusal((value) => [
      `the init container of kubernetes-vault is failing, and still has ${value}`,
      forApp`delete the pod, whose app has never started, so that its workload replaces it; if it has no workload, or its Job has no retries left, create the pod or the Job again`,
    ]),
  ),
  'no-ip': normal(
    'platform',
    refusal(() => ['the pod has no IP yet', forPlatform`check the network plugin on its node`]),
  ),
  'unfit-ip': stuck(
    'platform',
    refusal((value) => [
      `the pod IP ${value} and cannot be served`,
      forPlatform`check the network plugin on its node`,
    ]),
  ),
  'bad-role-name': stuck(
    'app',
    refusal((value) => [
      `"${value}" is not a valid AppRole name`,
      forApp`use letters, digits, "_", and "." or "-" between them`,
    ]),
  ),
  'bad-port': stuck(
    'app',
    refusal((value) => [
      `the port "${value}" of ${ANNOTATION.initPort} cannot be used`,
      forApp`specify a port from 1024 to 65535 that the init container declares as a containerPort`,
    ]),
  ),
  'not-authorized': stuck(
    'app',
    refusal((value, _, { mismatch }) => [
      `no authorization rule allows this pod to use the role "${value}"`,
      forPlatform`${suggestRuleChange(mismatch)} under authorization.rules in the controller's configuration`,
    ]),
  ),
  'namespace-roles-off': stuck(
    'platform',
    refusal(() => [
      "the pod asks for its namespace's role, but the controller has no namespaceRoles",
      forPlatform`set namespaceRoles.enabled in the chart, or replace the pod with one that specifies an AppRole and its role_id`,
    ]),
  ),
  // The list may leave the namespace out on purpose, and any team can annotate a pod there.
  'namespace-not-allowed': stuck(
    'app',
    refusal((value, { setup }) => [
      `the namespace "${value}" gets no role of its own`,
      forVaultAdmin`if it should have one, add it to namespaces in access.yaml (without that list, to namespaceRoles.namespaces), and have a Vault administrator ${setUpAgain(setup, { needsFile: true })}`,
    ]),
  ),
  'namespace-of-controllers': stuck(
    'app',
    refusal((value) => [
      `the namespace "${value}" gets no role of its own, because the controllers could read its secrets`,
      forPlatform`run the pod in a different namespace`,
    ]),
  ),
  'role-of-another-namespace': stuck(
    'app',
    refusal((value) => [
      `the role "${value}" does not belong to the pod's namespace`,
      forPlatform`remove the annotation ${ANNOTATION.approle}, use a role named NAMESPACE.APP, or specify this AppRole's role_id in authorization.rules or in the pod`,
    ]),
  ),
  'role-outdated': stuck(
    'app',
    refusal((value) => [
      `the pod has the role "${value}", but the access file gives its namespace and service account a different one`,
      forApp`delete the pod, so that its replacement gets the current role. If its manifest names the role, remove that, or generate the manifest again if it has the init container`,
    ]),
  ),
  // Unless such a pod waits for secrets, only an outage keeps it from exiting.
  'own-login': normal(
    (_, { pod, isVaultAway }) => (pod?.waitsForSecrets && !isVaultAway ? 'app' : 'platform'),
    refusal((value) => [
      `the init container logs in by itself with the role "${value}", and has not finished`,
      forApp`check its log, and the connection from the pod to Vault`,
    ]),
  ),
  'sidecar-not-native': stuck(
    'app',
    refusal((value) => [
      `the init container "${value}" sets KEEP_RENEWING, so it never exits and the app cannot start`,
      NATIVE_SIDECAR_REMEDY,
    ]),
  ),
};

type Sentences = readonly [message: string, remedy: AssignedAdvice];

/** @param usual gets the detail in a form that can't close the quotes around it */
function refusal(
  usual: (value: string, circumstances: Circumstances, details: RefusalDetails) => Sentences,
): StartRow<RefusalDetails>['explain'] {
  return (details, circumstances) => {
    const { detail, cause, secret, healing } = details;
    const named = secret ? `the Secret ${secret}` : 'a Secret';
    const words = (message: string, usualRemedy: AssignedAdvice) => {
      const remedy = healing ? forApp`${healing}` : usualRemedy;
      return { message, remedy, topic: `${detail} ${remedy.text}` };
    };
    if (cause === undefined) {
      const [message, remedy] = usual(detail.replaceAll('"', "'"), circumstances, details);
      const consequence = secret === undefined ? '' : `, so ${named} is not served from Vault`;
      return words(message + consequence, remedy);
    }
    const [why, remedy] = (secret === undefined ? MISSING_CAUSES : MISSING_CAUSES_OF_REFERENCE)[
      cause
    ];
    const request =
      secret === undefined
        ? `secrets with ${detail}, but has no init container to fetch them`
        : `${named} from Vault, but has no init container to fetch it`;
    // Healing has ruled out that the pod was changed after its creation.
    return words(`the pod asks for ${request}, ${healing ? CREATED_TOO_EARLY : why}`, remedy);
  };
}

function suggestRuleChange(mismatch: RuleMismatch = { key: 'namespaces' }): string {
  switch (mismatch.key) {
    case 'namespaces':
      return 'add a rule for its namespace';
    case 'approles':
      return 'add a rule for its namespace that lists this role';
    case 'serviceAccounts':
      return `use another service account, or add "${mismatch.serviceAccount}" to the serviceAccounts of the role's rule`;
    case 'hostNetwork':
      return "run the pod without hostNetwork, or set hostNetwork: true in the role's rule";
  }
}
