/** Explains what holds up the delivery of a credential. */
import {
  advise,
  asking,
  forApp,
  forPlatform,
  forVaultAdmin,
  runnable,
} from '../../../shared/base/advice.ts';
import { type AssignedExplanation, quoted } from '../../../shared/base/explanation.ts';
import { timeoutRemedy } from '../../../shared/base/timeouts.ts';
import { saysBadCertificate, saysSealed } from '../../../shared/vault/client/vault-error.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import { type KnownSetup, setUpAgain } from '../../../shared/wire/setup-remedy.ts';
import {
  type DelayReason,
  lacksOnlyRole,
  type RoleProblem,
  type VaultProblem,
} from '../reporters/delivery-report.ts';
import { NATIVE_SIDECAR_REMEDY } from './ineligible.ts';
import { CERTIFICATE_REMEDY, explainInitFailure, type PodLogin, SEALED } from './pod-failures.ts';

export function explainDelay(
  reason: DelayReason,
  pod: PodLogin = {},
  setup?: KnownSetup,
): AssignedExplanation {
  switch (reason.kind) {
    case 'vault-unavailable':
      return explainVault(reason);
    case 'role-missing':
    case 'role-denied':
    case 'role-rejected':
    case 'mount-missing':
    case 'role-not-created':
      return explainRole(reason, setup);
    case 'not-listening':
      return explainNoConnection(reason);
    case 'answered':
      return explainInitFailure(
        { ...reason, reason: reason.result, message: reason.detail },
        pod,
        setup,
      );
    case 'foreign-answer':
      return {
        message: `another program is listening on the init container's port, and responds with HTTP ${reason.status} ${quoted(reason.detail)}`,
        remedy: forApp`set ${ANNOTATION.initContainer} to the name of the container that runs kubernetes-vault-init`,
      };
    case 'no-answer':
      return {
        message: `the pod at ${reason.address} was sent its credential but did not answer (${reason.detail})`,
        remedy: reason.timeout
          ? forPlatform`read the init container's log, and if nothing has arrived, ${timeoutRemedy('tls-timeout', 'the controller', 'the pod')}`
          : forApp`check the init container's log`,
      };
    case 'not-finished':
      return explainNotFinished(undefined);
    case 'keeps-running':
      return reason.isNativeSidecar ? SIDECAR_NOT_STARTED : SIDECAR_NOT_NATIVE;
    case 'mint-limit': {
      if (reason.after === undefined) return TOO_MANY_CREDENTIALS;
      const { message, remedy } = explainDelay(reason.after, pod, setup);
      return {
        message: `${message}; further attempts are delayed unless you replace the pod`,
        remedy,
      };
    }
    case 'address-shared':
      return {
        message: `another pod on the same node's network is using ${reason.address}`,
        remedy: forApp`set a different port for each pod (${ANNOTATION.initPort}), or disable hostNetwork`,
      };
  }
}

const SIDECAR_NOT_STARTED: AssignedExplanation = {
  message:
    'the sidecar has its credential, but the kubelet has not yet reported that its startup probe has passed',
  remedy: forPlatform`wait if the node is busy; if the pod stays in Init, read its Unhealthy Event, and with Istio, set injection.mesh=istio in the chart (docs/how-to/meshes.md)`,
};

const SIDECAR_NOT_NATIVE: AssignedExplanation = {
  message: 'the init container has its credential and keeps running, but the app has not started',
  remedy: NATIVE_SIDECAR_REMEDY,
};

const TOO_MANY_CREDENTIALS: AssignedExplanation = {
  message: 'the pod has needed so many credentials that its next one is delayed',
  remedy: forApp`read the init container's log to see why it keeps restarting`,
};

/** If `exitCode` is undefined, the pod's status did not show success in time. */
export function explainNotFinished(exitCode: number | undefined): AssignedExplanation {
  if (exitCode === undefined) {
    return {
      message:
        'the init container has received its credential, but the kubelet has not yet reported that it has succeeded',
      remedy: forApp`wait if the node is busy; if the pod stays in Init, read the init container's log`,
    };
  }
  return {
    message: `the init container ended with exit code ${exitCode}`,
    remedy: forApp`check the init container's log`,
  };
}

function explainVault({ problem, detail, timeout }: VaultProblem): AssignedExplanation {
  if (problem === 'token-invalid') {
    return {
      message: `Vault no longer accepts the controller's token (${detail})`,
      remedy: forPlatform`wait for the controller to authenticate again, or replace its token if it uses a stored one; if the problem persists, run ${runnable('kubernetes-vault doctor')}`,
    };
  }
  if (saysSealed(detail)) return SEALED;
  const message = `the controller cannot get credentials from Vault (${detail})`;
  if (saysBadCertificate(detail)) return { message, remedy: CERTIFICATE_REMEDY };
  if (timeout)
    return {
      message,
      remedy: asking('platform', timeoutRemedy(timeout, 'the controller', 'Vault')),
    };
  if (/HTTP 500.*internal error/.test(detail))
    return {
      message,
      remedy: forPlatform`look for the cause in Vault's server log, such as a full audit disk (docs/how-to/vault-outage.md)`,
    };
  return {
    message,
    remedy:
      problem === 'throttled'
        ? forPlatform`if pods wait too long, raise the quota in Vault (see vault list sys/quotas/rate-limit), or the rate limit of a proxy in front of Vault`
        : forPlatform`check that Vault is running, has an active node, and can be reached`,
  };
}

function explainRole(
  { kind, role, detail }: RoleProblem,
  setup: KnownSetup | undefined,
): AssignedExplanation {
  const runSetup = advise`have a Vault administrator ${setUpAgain(setup)}`;
  const { name } = role;
  const createRole =
    role.kind === 'named'
      ? 'create it'
      : forVaultAdmin`have a Vault administrator create auth/${role.mount}/role/${name}`;
  switch (kind) {
    case 'mount-missing': {
      // Only a namespace role can have this problem.
      const mount = role.kind === 'namespace' ? role.mount : '<mount>';
      return {
        message: `Vault has no AppRole mount at auth/${mount} for the namespaces' roles`,
        remedy: forVaultAdmin`${runSetup}, or correct namespaceRoles.mount`,
      };
    }
    case 'role-not-created':
      return {
        message: `Vault denies the controller permission to create the namespace's role "${name}" (${detail})`,
        remedy: forVaultAdmin`${runSetup}, or remove your own values for namespaceRoles`,
      };
    case 'role-missing':
      return {
        message: `Vault has no AppRole "${name}"${lacksOnlyRole(detail) ? '' : ` (${detail})`}`,
        remedy: forPlatform`${createRole}, or correct the annotation ${ANNOTATION.approle}`,
      };
    case 'role-denied':
      return {
        message: `Vault denies the controller permission to create secret_ids for "${name}" (${detail})`,
        remedy:
          role.kind === 'named'
            ? forPlatform`allow update on auth/<mount>/role/${name}/secret-id in the controllers' existing Vault policy`
            : forVaultAdmin`${runSetup}, or correct namespaceRoles.mount`,
      };
    case 'role-rejected':
      return {
        message: `Vault refused to create a secret_id for "${name}" (${detail})`,
        remedy: forPlatform`check the role's settings and the controller's wrappingTTL`,
      };
  }
}

/** The doctor looks for these words in the pod's last Event (src/shared/wire/released-sentences.ts). */
const HAS_NOT_CONNECTED = 'the pod has not connected to the controllers either';

function explainNoConnection({
  address,
  detail,
  timeout,
  isBothWays,
}: Extract<DelayReason, { kind: 'not-listening' }>): AssignedExplanation {
  const message = `the controller cannot connect to the pod at ${address} (${detail})`;
  if (timeout === 'tls-timeout')
    return {
      message,
      remedy: asking('platform', timeoutRemedy(timeout, 'the controller', 'the pod')),
    };
  return isBothWays
    ? {
        message: `${message}, and ${HAS_NOT_CONNECTED}`,
        remedy: forPlatform`check the NetworkPolicies (docs/how-to/network-policies.md): allow egress from the pod to DNS, Vault and the controllers, or ingress from the controllers on TCP port ${address.slice(address.lastIndexOf(':') + 1)}`,
      }
    : {
        message,
        remedy: forPlatform`check the init container's log, and the network between it and the controller`,
      };
}
