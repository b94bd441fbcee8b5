/** The reasons that hold up the delivery of a credential, as the controller sees them. */
import { asking, forApp, forPlatform, forVaultAdmin, runnable } from '../../../base/advice.ts';
import { quoted } from '../../../base/explanation.ts';
import { hasConnected, isTimeout, type Timeout, timeoutRemedy } from '../../../base/timeouts.ts';
import { ANNOTATION } from '../../annotations.ts';
import type { Diagnosis, VaultCause } from '../../diagnosis.ts';
import { qualifiedName, type Role } from '../../role.ts';
import { isAssignedRole } from '../../role-name.ts';
import { repairRoleCreation, setUpAgain } from '../../setup-remedy.ts';
import type { Team } from '../problem.ts';
import { CERTIFICATE_REMEDY, POD_WITHOUT_VAULT, SEALED } from './pod-failures.ts';
import { NATIVE_SIDECAR_REMEDY } from './refusals.ts';
import { type Circumstances, normal, stuck, type Words } from './row.ts';

/** Why a request of the controller to a pod got no answer. */
export interface ConnectionFailure {
  /** Already sanitised, like every `detail` here. */
  readonly detail: string;
  readonly timeout?: Timeout | undefined;
  /** Nothing listens on the port. */
  readonly isRefused?: true;
}

export interface VaultDetails {
  readonly detail: string;
  readonly cause?: VaultCause | 'token-invalid' | undefined;
}

export interface RoleDetails {
  readonly role: Role;
  readonly detail: string;
  /** Vault has the mount, and says that only the role doesn't exist. */
  readonly hasMount?: boolean;
  /** Vault has issued a secret_id for the role before, so its name is not mistyped. */
  readonly wasAccepted?: true;
}

/** A kill for memory has its own reason, so this usually means that a sidecar has hung, and its log says nothing. */
const EXIT_BY_SIGKILL = 137;

type AtAddress = { readonly address: string };

/**
 * How certain it is that someone other than the init container has used the wrapping token that was meant for it. The
 * keys are values of a metric label.
 */
export const INTERCEPTIONS = {
  suspected:
    "INTERCEPTION SUSPECTED: someone other than the pod has used the pod's one-time Vault credential",
  possible:
    "interception possible: the pod's one-time Vault credential was used, but the pod has not confirmed that",
  'delivered-but-not-seen-to-finish':
    'delivery not confirmed: the init container seemed to have its one-time Vault credential, but then failed or needed another, so someone else may have taken it',
};

export type Certainty = keyof typeof INTERCEPTIONS;

export const DELAYS = {
  'in-progress': normal('platform', () => ({
    message: 'the credential is on its way',
    remedy: forPlatform`check Vault's response times and the controller's CPU`,
  })),
  // A pod has this reason too, and sends a text with it.
  'vault-unavailable': stuck('platform', (it: VaultDetails | Diagnosis, circumstances) =>
    'text' in it
      ? POD_WITHOUT_VAULT.explain(it, circumstances)
      : { ...explainVault(it), topic: '', isUsuallyBrief: it.cause !== 'token-invalid' },
  ),
  'role-missing': stuck<RoleDetails>(
    (it) => ownerIfMistyped(it, it.hasMount),
    ({ role, detail, hasMount }, circumstances) => ({
      message: `Vault has no AppRole "${role.name}"${hasMount ? '' : ` (${detail})`}`,
      remedy: remedyForMissingRole(role, circumstances),
      topic: qualifiedName(role),
    }),
  ),
  'role-denied': stuck<RoleDetails>(
    // If the controllers' policy lists the roles one by one, Vault denies a wrong name instead of missing it.
    (it) => ownerIfMistyped(it, it.role.kind === 'named'),
    ({ role, detail }, circumstances) => ({
      message: `Vault denies the controller permission to create secret_ids for "${role.name}" (${detail})`,
      remedy:
        role.kind === 'named'
          ? forPlatform`allow update on auth/<mount>/role/${role.name}/secret-id in the controllers' existing Vault policy`
          : setUpOr('correct namespaceRoles.mount', circumstances),
      topic: qualifiedName(role),
    }),
  ),
  'role-rejected': stuck('platform', ({ role, detail }: RoleDetails) => ({
    message: `Vault refused to create a secret_id for "${role.name}" (${detail})`,
    remedy: forPlatform`check the role's settings and the controller's wrappingTTL`,
    topic: qualifiedName(role),
  })),
  // The next two occur only for the AppRoles that the controller creates, one for each namespace.
  'mount-missing': stuck('platform', ({ role }: RoleDetails, circumstances) => ({
    message: `Vault has no AppRole mount at auth/${mountOf(role)} for the namespaces' roles`,
    remedy: setUpOr('correct namespaceRoles.mount', circumstances),
    topic: '',
  })),
  'role-not-created': stuck('platform', ({ role, detail }: RoleDetails, circumstances) => ({
    message: `Vault denies the controller permission to create the namespace's role "${role.name}" (${detail})`,
    remedy: forVaultAdmin`have a Vault administrator ${repairRoleCreation(mountOf(role), circumstances.setup)}`,
    topic: '',
  })),
  'not-listening': stuck('platform', explainNoConnection),
  'no-answer': stuck('platform', ({ address, detail, timeout }: ConnectionFailure & AtAddress) => ({
    message: `the pod at ${address} was sent its credential but did not answer (${detail})`,
    remedy: timeout
      ? forPlatform`read the init container's log, and if nothing has arrived, ${timeoutRemedy('tls-timeout', 'the controller', 'the pod')}`
      : forApp`check the init container's log`,
    topic: '',
    mayBeBlocked: !hasConnected(timeout),
  })),
  'foreign-answer': stuck('app', ({ status, detail }: { status: number; detail: string }) => ({
    message: `another program is listening on the init container's port, and responds with HTTP ${status} ${quoted(detail)}`,
    remedy: forApp`set ${ANNOTATION.initContainer} to the name of the container that runs kubernetes-vault-init`,
  })),
  'address-shared': stuck('app', ({ address }: AtAddress) => ({
    message: `another pod on the same node's network is using ${address}`,
    remedy: forApp`set a different port for each pod (${ANNOTATION.initPort}), or disable hostNetwork`,
    isUsuallyBrief: true,
  })),
  'not-finished': stuck('platform', ({ exitCode }: { exitCode?: number | undefined }) =>
    exitCode === undefined
      ? {
          message:
            'the init container has received its credential, but the kubelet has not yet reported that it has succeeded',
          remedy: forApp`wait if the node is busy; if the pod stays in Init, read the init container's log`,
        }
      : {
          message: `the init container ended with exit code ${exitCode}`,
          remedy:
            exitCode === EXIT_BY_SIGKILL
              ? forApp`see the pod's other Events for why it was killed; if it has failed its liveness probe, the kubelet restarts it, and if that recurs, check its CPU limit (docs/explanation/how-it-works.md#when-the-sidecar-hangs)`
              : forApp`check the init container's log`,
        },
  ),
  // The init container keeps running as a sidecar would, but the pod's status does not show a started sidecar.
  'keeps-running': stuck<{ isNativeSidecar: boolean }>(
    ({ isNativeSidecar }) => (isNativeSidecar ? 'platform' : 'app'),
    ({ isNativeSidecar }) =>
      isNativeSidecar
        ? {
            message:
              'the sidecar has its credential, but the kubelet has not yet reported that its startup probe has passed',
            remedy: forPlatform`wait if the node is busy; if the pod stays in Init, read its Unhealthy Event, and with Istio, set injection.mesh=istio in the chart (docs/how-to/network-policies.md#run-in-a-service-mesh)`,
          }
        : {
            message:
              'the init container has its credential and keeps running, but the app has not started',
            remedy: NATIVE_SIDECAR_REMEDY,
          },
  ),
  // A pod that logs in by itself need not be reachable. While Vault works, it most likely waits for a missing secret.
  silent: stuck<{ readonly hasStoppedAnswering?: boolean }>(
    ({ hasStoppedAnswering }, { isVaultAway }) =>
      isVaultAway && !hasStoppedAnswering ? 'platform' : 'app',
    ({ hasStoppedAnswering }, { pod }) =>
      hasStoppedAnswering
        ? {
            message:
              'the init container or sidecar has stopped answering the controllers, so it probably hangs, or its node is cut off',
            remedy: forApp`replace the pod with ${runnable(`kubectl delete pod -n ${pod?.namespace} ${pod?.name}`)}`,
          }
        : {
            message:
              'the pod is waiting for Vault or for a secret, and the controllers cannot reach it to ask which',
            remedy: forApp`read its log with ${runnable(`kubectl logs -n ${pod?.namespace} ${pod?.name} -c kubernetes-vault`)}`,
          },
  ),
  interception: stuck('platform', ({ certainty }: { certainty: Certainty }) => ({
    message: INTERCEPTIONS[certainty],
    remedy: forPlatform`find the credential's accessor in the leader's log, and search Vault's audit log for its hash (docs/how-to/leaked-secret.md#investigate-an-interception)`,
  })),
};

function ownerIfMistyped({ wasAccepted }: RoleDetails, looksMistyped = false): Team {
  return looksMistyped && !wasAccepted ? 'app' : 'platform';
}

function remedyForMissingRole(role: Role, { setup }: Circumstances): Words['remedy'] {
  const orAnnotation = `or correct the annotation ${ANNOTATION.approle}`;
  if (role.kind === 'named') return forPlatform`create it, ${orAnnotation}`;
  return isAssignedRole(role.name)
    ? forVaultAdmin`re-create the pod, so that it gets the role that access.yaml gives it now; if it gets the same one, have a Vault administrator ${setUpAgain(setup, { needsFile: true })}`
    : forVaultAdmin`have a Vault administrator create auth/${role.mount}/role/${role.name}, ${orAnnotation}`;
}

function mountOf(role: RoleDetails['role']): string {
  return role.kind === 'namespace' ? role.mount : '<mount>';
}

function setUpOr(alternative: string, { setup }: Circumstances): Words['remedy'] {
  return forVaultAdmin`have a Vault administrator ${setUpAgain(setup)}, or ${alternative}`;
}

function explainVault({ cause, detail }: VaultDetails): Words {
  const message = `the controller cannot get credentials from Vault (${detail})`;
  if (isTimeout(cause))
    return { message, remedy: asking('platform', timeoutRemedy(cause, 'the controller', 'Vault')) };
  switch (cause) {
    case 'token-invalid':
      return {
        message: `Vault no longer accepts the controller's token (${detail})`,
        remedy: forPlatform`wait for the controller to authenticate again, or replace its token if it uses a stored one; if the problem persists, run ${runnable('kubernetes-vault doctor')}`,
      };
    case 'sealed':
      return SEALED;
    case 'bad-certificate':
      return { message, remedy: CERTIFICATE_REMEDY };
    case 'internal-error':
      return {
        message,
        remedy: forPlatform`look for the cause in Vault's server log, such as a full audit disk (docs/how-to/vault-outage.md)`,
      };
    case 'rate-quota':
    case 'throttled':
      return {
        message,
        remedy: forPlatform`if pods wait too long, raise the quota in Vault (see vault list sys/quotas/rate-limit), or the rate limit of a proxy in front of Vault`,
      };
    case undefined:
      return {
        message,
        remedy: forPlatform`check that Vault is running, has an active node, and can be reached`,
      };
  }
}

/** `isBothWays` means that the pod should have opened a reverse connection, and none has worked either. */
function explainNoConnection({
  address,
  detail,
  timeout,
  isBothWays,
}: ConnectionFailure & AtAddress & { readonly isBothWays?: boolean }): Words {
  const message = `the controller cannot connect to the pod at ${address} (${detail})`;
  const words = { message, topic: '', isUsuallyBrief: true };
  if (timeout === 'tls-timeout')
    return {
      ...words,
      remedy: asking('platform', timeoutRemedy(timeout, 'the controller', 'the pod')),
    };
  return isBothWays
    ? {
        ...words,
        message: `${message}, and the pod has not connected to the controllers either`,
        remedy: forPlatform`check the NetworkPolicies (docs/how-to/network-policies.md): allow egress from the pod to DNS, Vault and the controllers, or ingress from the controllers on TCP port ${address.slice(address.lastIndexOf(':') + 1)}`,
      }
    : {
        ...words,
        remedy: forPlatform`check the init container's log, and the network between it and the controller`,
        mayBeBlocked: !hasConnected(timeout),
      };
}
