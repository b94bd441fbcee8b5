/** Explains why the controllers send nothing to a pod. */
import {
  type AssignedAdvice,
  forApp,
  forPlatform,
  forVaultAdmin,
} from '../../../shared/base/advice.ts';
import type { AssignedExplanation } from '../../../shared/base/explanation.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { type KnownSetup, setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import type { Ineligible, IneligibleReason, RuleMismatch } from '../eligibility.ts';
import {
  CREATED_TOO_EARLY,
  MISSING_CAUSES,
  MISSING_CAUSES_OF_REFERENCE,
} from '../missing-container.ts';

/** If `secret` is empty, the message fits any virtual Secret. */
export function explainIneligible(
  { reason, detail, mismatch, cause, secret, healing }: Omit<Ineligible, 'kind'>,
  setup?: KnownSetup,
): AssignedExplanation {
  const named = secret ? `the Secret ${secret}` : 'a Secret';
  // Healing has ruled out that the pod was changed after its creation.
  const healed = healing && ([CREATED_TOO_EARLY, forApp`${healing}`] as const);
  if (cause !== undefined && secret !== undefined) {
    const [why, remedy] = healed || MISSING_CAUSES_OF_REFERENCE[cause];
    return {
      message: `the pod asks for ${named} from Vault, but has no init container to fetch it, ${why}`,
      remedy,
    };
  }
  if (cause !== undefined) {
    const [why, remedy] = healed || MISSING_CAUSES[cause];
    return {
      message: `the pod asks for secrets with ${detail}, but has no init container to fetch them, ${why}`,
      remedy,
    };
  }
  const { message, remedy } = INELIGIBLE_EXPLANATIONS[reason];
  const usualRemedy = typeof remedy === 'function' ? remedy(setup) : remedy;
  const consequence = secret === undefined ? '' : `, so ${named} is not served from Vault`;
  return {
    message: message.replace('%', () => detail.replaceAll('"', "'")) + consequence,
    remedy: mismatch
      ? forPlatform`${suggestRuleChange(mismatch)} ${RULES_LOCATION}`
      : healed
        ? healed[1]
        : usualRemedy,
  };
}

const RULES_LOCATION = "under authorization.rules in the controller's configuration";
export const NATIVE_SIDECAR_REMEDY = forApp`set restartPolicy: Always on that container (a native sidecar, Kubernetes 1.29 or later), or remove KEEP_RENEWING`;

function suggestRuleChange(mismatch: RuleMismatch): string {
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

interface Wording {
  /** A `%` is replaced with the report's `detail`, which must not close the quotes around it. */
  readonly message: string;
  readonly remedy: AssignedAdvice | ((setup?: KnownSetup) => AssignedAdvice);
}

const INELIGIBLE_EXPLANATIONS: Readonly<Record<IneligibleReason, Wording>> = {
  'mirror-pod': {
    message: 'a mirror pod of a static manifest gets no credential',
    remedy: forApp`run it as an ordinary pod`,
  },
  'no-approle-annotation': {
    message: 'the pod specifies an init container, but no AppRole',
    remedy: forApp`add the annotation ${ANNOTATION.approle}, or ${ANNOTATION.role} if the pod authenticates to Vault directly`,
  },
  'no-init-container-annotation': {
    message: 'the pod specifies a role, but not the init container that logs in with it',
    remedy: forApp`add the annotation ${ANNOTATION.initContainer}`,
  },
  'annotated-late': {
    message:
      'the pod has no init container, because a webhook or another policy added its annotations after the admission policy had run',
    remedy: forPlatform`put the annotations into the workload's pod template, by hand or with that webhook`,
  },
  'agent-not-injected': {
    message:
      'the pod asks the Vault Agent Injector for secrets, but neither the injector nor kubernetes-vault has added a container to fetch them',
    remedy: forPlatform`check that the injector runs and that the pod template does not have agent-inject-status: injected, or move the app to kubernetes-vault (docs/how-to/from-agent-injector.md); then replace the pod`,
  },
  'init-container-absent': {
    message: 'the annotation refers to the init container "%", which the pod does not have',
    remedy: forApp`set ${ANNOTATION.initContainer} to the name of one of the pod's init containers, or remove it so that the admission policy adds one`,
  },
  'init-container-not-running': {
    message: 'the init container "%" is not running',
    remedy: forApp`check the init containers before it, its image, and its last exit`,
  },
  'init-image-unavailable': {
    message:
      'the init container of kubernetes-vault cannot start, because its image % cannot be pulled',
    remedy: forPlatform`if the registry requires authentication, give the namespace a pull secret (docs/how-to/private-registry.md); otherwise push the image, or roll back the upgrade that introduced it (docs/how-to/upgrading.md#roll-back)`,
  },
  'init-image-broken': {
    message: 'the init container of kubernetes-vault fails, because its image % does not run',
    remedy: forPlatform`look for the cause, such as an image for another CPU architecture, in the pod's other Events and in the log of its container kubernetes-vault; if the image came with an upgrade, roll that back (docs/how-to/upgrading.md#roll-back)`,
  },
  'init-container-obsolete': {
    message: 'the init container of kubernetes-vault is failing, and still has %',
    remedy: forApp`delete the pod, whose app has never started, so that its workload replaces it; if it has no workload, or its Job has no retries left, create the pod or the Job again`,
  },
  'no-ip': {
    message: 'the pod has no IP yet',
    remedy: forPlatform`check the network plugin on its node`,
  },
  'unfit-ip': {
    message: 'the pod IP % and cannot be served',
    remedy: forPlatform`check the network plugin on its node`,
  },
  'bad-role-name': {
    message: '"%" is not a valid AppRole name',
    remedy: forApp`use letters, digits, "_", and "." or "-" between them`,
  },
  'bad-port': {
    message: `the port "%" of ${ANNOTATION.initPort} cannot be used`,
    remedy: forApp`specify a port from 1024 to 65535 that the init container declares as a containerPort`,
  },
  'not-authorized': {
    message: 'no authorization rule allows this pod to use the role "%"',
    remedy: forPlatform`add a rule for its namespace ${RULES_LOCATION}`,
  },
  'namespace-roles-off': {
    message: "the pod asks for its namespace's role, but the controller has no namespaceRoles",
    remedy: forPlatform`set namespaceRoles.enabled in the chart, or replace the pod with one that specifies an AppRole and its role_id`,
  },
  'namespace-not-allowed': {
    message: 'the namespace "%" gets no role of its own',
    remedy: (setup) =>
      forVaultAdmin`add it to namespaces in access.yaml (without that list, to namespaceRoles.namespaces), and have a Vault administrator ${setUpAgain(setup, { needsFile: true })}`,
  },
  'namespace-of-controllers': {
    message: `the namespace "%" gets no role of its own, because the controllers could read its secrets`,
    remedy: forPlatform`run the pod in a different namespace`,
  },
  'role-of-another-namespace': {
    message: `the role "%" does not belong to the pod's namespace`,
    remedy: forPlatform`remove the annotation ${ANNOTATION.approle}, use a role named NAMESPACE.APP, or specify this AppRole's role_id in authorization.rules or in the pod`,
  },
  'own-login': {
    message: 'the init container logs in by itself with the role "%", and has not finished',
    remedy: forApp`check its log, and the connection from the pod to Vault`,
  },
  'sidecar-not-native': {
    message:
      'the init container "%" sets KEEP_RENEWING, so it never exits and the app cannot start',
    remedy: NATIVE_SIDECAR_REMEDY,
  },
};
