/** Decides from a pod's manifest and status whether the controller may push a credential to it, and if not, why. */

import { unfitPodIp } from '../../shared/base/ip.ts';
import type { AuthorizationRule, Pattern } from '../../shared/base/pattern.ts';
import { sanitize } from '../../shared/base/sanitize.ts';
import type { Environment } from '../../shared/base/user-text.ts';
import {
  type ContainerStart,
  isStartedSidecar,
  type RunningContainer,
} from '../../shared/kube/init-facts.ts';
import { hasEnded, type PodFacts, roleOf } from '../../shared/kube/pod-facts.ts';
import { AGENT_INJECT, type UnservedRequest } from '../../shared/kube/unserved-request.ts';
import { type Group, groupOf } from '../../shared/wire/access.ts';
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import type {
  REFUSALS,
  RefusalDetails,
  RuleMismatch,
} from '../../shared/wire/problems/starting/refusals.ts';
import { type StartReason, severityOf } from '../../shared/wire/problems/starting-pods.ts';
import { DEFAULT_INIT_PORT } from '../../shared/wire/push.ts';
import type { Role } from '../../shared/wire/role.ts';
import { ownerOfRole, parseRoleName, type RoleName } from '../../shared/wire/role-name.ts';

/** The address at which a pod's init container listens. */
export interface PushTarget {
  readonly ip: string;
  readonly port: number;
  /** The pod's addresses, if a reverse connection from one of them may stand in for the direct connection. */
  readonly connectsFrom?: readonly string[];
}

/** A pod whose init container is waiting for a credential, and is allowed to have one. */
export interface EligiblePod extends PushTarget {
  readonly role: Role;
  readonly start: ContainerStart;
  /** When the init container started, in milliseconds since the Unix epoch, by the node's clock. */
  readonly startedAt: number | undefined;
  /**
   * Whether the container is a native sidecar that may already have its credential. The controller then probes it
   * before asking Vault for a secret_id.
   */
  readonly mayAlreadyHaveCredential: boolean;
  /** Whether the container is a Job's sidecar, which normally takes over the token of the init container before it. */
  readonly inheritsToken?: boolean;
}

/** Why the controller sends nothing to a pod that has no credential yet. */
export type Ineligible = {
  readonly kind: 'ineligible';
  readonly reason: IneligibleReason;
} & RefusalDetails;

export type IneligibleReason = keyof typeof REFUSALS;

export function isNormalAtStart(reason: StartReason): boolean {
  return severityOf({ reason }) === 'notice';
}

export type Eligibility =
  /** The pod does not ask for a credential, or has it already. */
  | { readonly kind: 'not-needed' }
  | Ineligible
  | { readonly kind: 'eligible'; readonly pod: EligiblePod };

export interface EligibilityOptions {
  /** If this is undefined, every pod may have every AppRole that an administrator has created. */
  readonly authorization: readonly AuthorizationRule[] | undefined;
  /** This is undefined if namespace roles are switched off. */
  readonly namespaceRoles?: NamespaceRoles | undefined;
  /** Allows loopback addresses as pod IPs. The demo and the tests need that, because their pods are local processes. */
  readonly allowLoopback: boolean;
}

/** The settings for namespace roles, which are AppRoles that each belong to one Kubernetes namespace. */
interface NamespaceRoles {
  readonly mount: string;
  readonly namespaces: readonly Pattern[];
  readonly groups?: readonly Group[];
  /** The port for reverse connections. Without it, or with 0, they are off. */
  readonly reversePort?: number;
  /**
   * The controllers' own namespace gets no role. Otherwise their service account could read the role_id, and with the
   * secret_ids that they create they could log in.
   */
  readonly ownNamespace: string;
}

/** The controller's settings that affect which pods are eligible. */
interface Settings extends Pick<EligibilityOptions, 'authorization'> {
  readonly namespaceRoles: Omit<NamespaceRoles, 'ownNamespace'> | undefined;
  readonly kubernetes: { readonly serviceNamespace: string };
}

export function eligibilityOptions(
  { authorization, namespaceRoles, kubernetes }: Settings,
  variables: Environment,
): EligibilityOptions {
  const ownNamespace = kubernetes.serviceNamespace;
  return {
    authorization,
    namespaceRoles: namespaceRoles && { ...namespaceRoles, ownNamespace },
    allowLoopback: variables['KUBERNETES_VAULT_ALLOW_LOOPBACK_PODS'] === 'true',
  };
}

/** The lowest unprivileged port. */
const MIN_PORT = 1_024;
const MAX_PORT = 65_535;

/**
 * Decides whether the pod should get a credential now. The pod's owner writes its annotations, so the role, the port
 * and the address are all validated here before the controller uses them.
 */
export function checkEligibility(facts: PodFacts, options: EligibilityOptions): Eligibility {
  const { approle, initContainer, initState } = facts;
  if (!needsCredential(facts)) return { kind: 'not-needed' };
  if (facts.unserved) return ineligibleWithoutContainer(facts, facts.unserved);
  if (facts.mirror) return ineligible('mirror-pod');
  if (roleOf(facts) === undefined) return ineligible('no-approle-annotation', ANNOTATION.approle);
  if (initContainer === undefined) {
    return ineligible('no-init-container-annotation', ANNOTATION.initContainer);
  }
  if (initState.kind === 'absent') return ineligible('init-container-absent', initContainer);
  if (initState.kind !== 'running')
    return whyCannotStart(facts) ?? ineligible('init-container-not-running', initContainer);
  if (approle === undefined) {
    if (facts.sidecarNotNative) return ineligible('sidecar-not-native', initContainer);
    return ineligible('own-login', facts.vaultRole);
  }

  const name = parseRoleName(approle);
  if (name === undefined) return ineligible('bad-role-name', approle);
  const address = pushTargetOf(facts, initState, options);
  if ('reason' in address) return address;
  const role = facts.usesNamespaceRole
    ? authorizeNamespaceRole(facts, name, options)
    : authorizeNamedRole(facts, name, options);
  if (role.kind === 'ineligible') return role;
  if (facts.sidecarNotNative) return ineligible('sidecar-not-native', initContainer);

  const { start, startedAt, isStartDoubtful, inheritsToken = false } = initState;
  const mayAlreadyHaveCredential = isStartDoubtful || inheritsToken;
  const pod = { role, start, startedAt, ...address, mayAlreadyHaveCredential };
  return { kind: 'eligible', pod: inheritsToken ? { ...pod, inheritsToken } : pod };
}

/**
 * Says why the pod lacks our init container, as far as the pod itself shows. `withCause` in `missing-container.ts` can
 * refine the result by asking the cluster about the admission policy.
 */
export function ineligibleWithoutContainer(
  { mirror, initContainer }: PodFacts,
  { annotations, isAnnotatedLate, reference }: UnservedRequest,
): Ineligible {
  const missing = (reason: IneligibleReason, detail?: string): Ineligible => ({
    ...ineligible(reason, detail),
    lacksContainer: true,
    ...(reference && { secret: sanitize(reference.secret) }),
  });
  if (mirror) return missing('mirror-pod');
  if (initContainer !== undefined) return missing('init-container-absent', initContainer);
  if (annotations.includes(AGENT_INJECT)) return missing('agent-not-injected');
  if (isAnnotatedLate) return missing('annotated-late');
  const names = annotations.map((key) => key.replace(/^.*\//, '')).join(' and ');
  return { ...missing('no-init-container-annotation', names), cause: 'unknown' };
}

/** An image that the pod's own manifest names is the app's to correct, like any other of its images. */
export function whyCannotStart({ ourContainer }: PodFacts): Ineligible | undefined {
  if (!ourContainer?.isInjected || !ourContainer.imageFault) {
    const { startError } = ourContainer ?? {};
    return startError ? ineligible('init-container-start-error', startError) : undefined;
  }
  const isMissing = ourContainer.imageFault === 'pull';
  return ineligible(isMissing ? 'init-image-unavailable' : 'init-image-broken', ourContainer.image);
}

/** Returns the address at which the init container listens, or the reason why the controller must not connect to it. */
export function pushTargetOf(
  facts: PodFacts,
  { declaredPorts }: RunningContainer,
  { allowLoopback, namespaceRoles }: EligibilityOptions,
): PushTarget | Ineligible {
  const port = initPort(facts.initPort, declaredPorts);
  if (port === undefined) return ineligible('bad-port', facts.initPort);
  const [ip] = facts.ips;
  if (ip === undefined) return ineligible('no-ip');
  const unfit = unfitPodIp(ip, allowLoopback);
  if (unfit !== undefined) return ineligible('unfit-ip', `${ip} ${unfit}`);
  // A connection from an address proves less than an answer at its port: the app may be a proxy, and a node's address
  // is shared. So it counts only from a pod's own address, and where the login also requires its service account.
  const { connectsToControllers, usesNamespaceRole, hostNetwork, ips } = facts;
  return namespaceRoles?.reversePort && connectsToControllers && usesNamespaceRole && !hostNetwork
    ? { ip, port, connectsFrom: ips }
    : { ip, port };
}

/** Checks the authorization rules for an AppRole that an administrator has created. */
function authorizeNamedRole(
  facts: PodFacts,
  name: RoleName,
  { authorization }: EligibilityOptions,
): Role | Ineligible {
  const mismatch = authorization && findMismatch(authorization, facts, name);
  return mismatch === undefined
    ? { kind: 'named', name }
    : { ...ineligible('not-authorized', name), mismatch };
}

/**
 * A namespace role needs no authorization rule, even with hostNetwork. The secret_id is useless without the role_id,
 * and only a service account of that namespace can read the role_id.
 */
function authorizeNamespaceRole(
  { namespace, serviceAccount }: PodFacts,
  name: RoleName,
  { namespaceRoles: roles }: EligibilityOptions,
): Role | Ineligible {
  if (roles === undefined) return ineligible('namespace-roles-off');
  if (namespace === roles.ownNamespace) return ineligible('namespace-of-controllers', namespace);
  const group = groupOf(roles.groups ?? [], namespace);
  const owner = ownerOfRole(name);
  const allowed: Role = { kind: 'namespace', name, mount: roles.mount };
  if (owner.kind === 'group') {
    return owner.name === group?.name ? allowed : ineligible('role-outdated', name);
  }
  if (group === undefined && !anyMatches(roles.namespaces, namespace)) {
    return ineligible('namespace-not-allowed', namespace);
  }
  if (owner.namespace !== namespace) return ineligible('role-of-another-namespace', name);
  if (owner.kind === 'app') return allowed;
  // A service account's role needs no entry in the configuration: a running pod keeps it after its last grant has gone.
  const isOfOtherAccount = owner.kind === 'service-account' && owner.name !== serviceAccount;
  return group || isOfOtherAccount ? ineligible('role-outdated', name) : allowed;
}

function needsCredential(facts: PodFacts): boolean {
  const { initState, phase } = facts;
  if (facts.deleting || hasEnded(facts)) return false;
  // `unserved` means that the pod asks for secrets but lacks our init container. Such a pod may run and become ready,
  // but it still does not have its secrets.
  if (facts.unserved) return true;
  if (roleOf(facts) === undefined && facts.initContainer === undefined) return false;
  // After a restart of the kubelet, the pod's status can be wrong about whether a sidecar has started
  // (`isStartDoubtful`). A pod that logs in by itself may be unreachable, so the controller cannot probe its sidecar to
  // find out, and assumes that it has started.
  if (initState.kind === 'running' && facts.vaultRole !== undefined) {
    return !initState.sidecarStarted && !initState.isStartDoubtful;
  }
  if (initState.kind === 'running') return !isStartedSidecar(initState);
  if (initState.kind === 'ended') return initState.exitCode !== 0;
  // A pod that is past its init containers needs nothing, unless our container is about to run again.
  return initState.kind === 'waiting' || phase === 'Pending';
}

function ineligible(reason: IneligibleReason, detail = ''): Ineligible {
  return { kind: 'ineligible', reason, detail: sanitize(detail) };
}

/**
 * Returns the port to connect to, or undefined if the annotation is not acceptable. The init container must declare any
 * port other than the default, so that the annotation cannot send the token to another container.
 */
function initPort(annotation: string | undefined, declared: readonly number[]): number | undefined {
  if (annotation === undefined || annotation === `${DEFAULT_INIT_PORT}`) return DEFAULT_INIT_PORT;
  const port = /^\d{4,5}$/.test(annotation) ? Number(annotation) : 0;
  return port >= MIN_PORT && port <= MAX_PORT && declared.includes(port) ? port : undefined;
}

/** Returns undefined if a rule allows the pod to have the role. */
function findMismatch(
  rules: readonly AuthorizationRule[],
  { namespace, serviceAccount, hostNetwork }: PodFacts,
  role: RoleName,
): RuleMismatch | undefined {
  const namespaceRules = rules.filter(({ namespaces }) => anyMatches(namespaces, namespace));
  if (namespaceRules.length === 0) return { key: 'namespaces' };
  const roleRules = namespaceRules.filter(({ approles }) => anyMatches(approles, role));
  if (roleRules.length === 0) return { key: 'approles' };
  const accountRules = roleRules.filter(
    ({ serviceAccounts }) => !serviceAccounts || anyMatches(serviceAccounts, serviceAccount),
  );
  if (accountRules.length === 0) {
    return { key: 'serviceAccounts', serviceAccount: sanitize(serviceAccount) };
  }
  const isAllowed = !hostNetwork || accountRules.some((rule) => rule.hostNetwork);
  return isAllowed ? undefined : { key: 'hostNetwork' };
}

function anyMatches(patterns: readonly Pattern[], name: string): boolean {
  return patterns.some((pattern) => pattern.matches.test(name));
}
