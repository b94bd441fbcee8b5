import {
  checkEligibility,
  type EligibilityOptions,
  type EligiblePod,
  type Ineligible,
  isNormalAtStart,
} from '../../../controller/delivery/eligibility.ts';
import { explainIneligible } from '../../../controller/delivery/explain/ineligible.ts';
import { type PolicyStates, withCause } from '../../../controller/delivery/missing-container.ts';
import { advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import { formatDuration } from '../../../shared/base/duration.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { listAll } from '../../../shared/kube/collections.ts';
import type { Collection } from '../../../shared/kube/list-watch.ts';
import { NOT_ENDED, type PodFacts, roleOf } from '../../../shared/kube/pod-facts.ts';
import type { Pod } from '../../../shared/wire/kubernetes.ts';
import { parseRoleName, type RoleName } from '../../../shared/wire/role-name.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';
import { imageWarning, imageWithoutVersion } from './init-image.ts';

/** The running and pending pods in the watched namespaces. */
interface PodsFacts {
  readonly pods: readonly PodFacts[];
  readonly total: number;
}

/** Further pods mostly have the same problem. */
export const MAX_REPORTED = 50;
/** Deliveries normally take much less. */
const LATE_MS = 30_000;

export interface ExaminedPods {
  readonly findings: Finding[];
  /** The named AppRoles of the pods without a credential. */
  readonly roles?: RoleName[];
  /** The namespace roles of all pods, whether or not they have a credential. */
  readonly namespaceRoles?: ReadonlySet<string>;
  /** The watched namespaces that have pods. */
  readonly namespaces?: string[];
}

interface PodDeps extends Pick<DoctorDeps, 'eligibility' | 'clock'> {
  readonly policy: PolicyStates;
}

export async function examinePods(
  api: Collection<PodFacts, Pod>,
  deps: PodDeps,
): Promise<ExaminedPods> {
  const facts = await gatherPods(api).catch(asKubeError);
  if (isKubeError(facts)) {
    const remedy = 'check the findings about the API server and permissions';
    return { findings: [about('pods').failed(`they cannot be listed: ${facts.message}`, remedy)] };
  }
  const roles = rolesOfWaiting(facts, deps.eligibility);
  const images = [...facts.podByImage].map(([image, pod]) => imageWarning(image, pod));
  const findings = [...(await checkPods(facts, deps)), ...images.slice(0, MAX_REPORTED)];
  const namespaceRoles = new Set(
    facts.pods
      .filter((pod) => pod.usesNamespaceRole)
      .flatMap(({ approle = '' }) => parseRoleName(approle) ?? []),
  );
  return { findings, roles, namespaceRoles, namespaces: facts.namespaces };
}

interface GatheredPods extends PodsFacts {
  readonly namespaces: string[];
  /** One pod, as NAMESPACE/NAME, for each init image whose version the admission policy could not tell. */
  readonly podByImage: ReadonlyMap<string, string>;
}

/** Lists the pods page by page, and keeps those that request a credential. */
async function gatherPods(api: Collection<PodFacts, Pod>): Promise<GatheredPods> {
  let total = 0;
  const podByImage = new Map<string, string>();
  const namespaces = new Set<string>();
  const decode = (object: Pod) => {
    const pod = api.decode(object);
    if (pod === undefined) return undefined;
    total += 1;
    namespaces.add(pod.namespace);
    const image = imageWithoutVersion(object);
    if (image !== undefined) podByImage.set(image, `${pod.namespace}/${pod.name}`);
    return (roleOf(pod) ?? pod.initContainer ?? pod.unserved) === undefined ? undefined : pod;
  };
  const pods = await listAll({ ...api, decode }, { fieldSelector: NOT_ENDED });
  return { pods, total, namespaces: [...namespaces], podByImage };
}

export function rolesOfWaiting(facts: PodsFacts, options: EligibilityOptions): RoleName[] {
  const waiting = facts.pods.filter((pod) => checkEligibility(pod, options).kind !== 'not-needed');
  const named = waiting.filter(({ usesNamespaceRole }) => !usesNamespaceRole);
  const roles = named.map(({ approle }) => parseRoleName(approle ?? ''));
  return [...new Set(roles)].filter((role) => role !== undefined).toSorted();
}

/** Reports why each pod has no credential, by the controller's own rules. Failures come first. */
export async function checkPods({ total, pods }: PodsFacts, deps: PodDeps): Promise<Finding[]> {
  const it = about('pods');
  const checked = await Promise.all(pods.map((pod) => checkPod(pod, deps)));
  const { failed = [], warning = [] } = Object.groupBy(checked.flat(), ({ result }) => result);
  const all = [...failed, ...warning];
  const unserved = pods.filter((pod) => pod.unserved && !pod.deleting).length;
  const summary = [
    `${total} in the watched namespaces, ${pods.length} asking for credentials`,
    `${all.length - unserved || 'none'} waiting`,
    ...(unserved === 0 ? [] : [`${unserved} without our init container`]),
  ];
  const more = all.length - MAX_REPORTED;
  const rest = more > 0 ? [it.skipped(`${more} more pods have no credential`)] : [];
  return [it.ok(summary.join('; ')), ...all.slice(0, MAX_REPORTED), ...rest];
}

/** No finding if the pod needs nothing. */
async function checkPod(pod: PodFacts, deps: PodDeps): Promise<Finding[]> {
  const result = checkEligibility(pod, deps.eligibility);
  if (result.kind === 'not-needed') return [];
  if (result.kind === 'eligible') return [checkWait(pod, result.pod, deps.clock.wallClock())];
  const ineligible = await withCause(result, pod, deps.policy);
  return [checkIneligible(pod, ineligible, deps.eligibility.setup)];
}

function checkIneligible(
  pod: PodFacts,
  ineligible: Ineligible,
  setup: KnownSetup | undefined,
): Finding {
  const it = about('pods.waiting', `${pod.namespace}/${pod.name}`);
  const { reason } = ineligible;
  if (isNormalAtStart(reason) && pod.failure !== undefined) {
    return it.warning(`its init container has failed: ${pod.failure.message}`, forDetails(pod));
  }
  const { message, remedy } = explainIneligible(ineligible, setup);
  // A pod with the injector's annotations may be the injector's to serve.
  const isOurFailure = !isNormalAtStart(reason) && reason !== 'agent-not-injected';
  return (isOurFailure ? it.failed : it.warning)(message, remedy);
}

function forDetails({ namespace, name }: PodFacts): Remedy {
  return advise`for details, run: ${runnable(`kubernetes-vault doctor pod ${namespace}/${name}`)}`;
}

/** @param now the wall clock, in milliseconds since the Unix epoch */
function checkWait(pod: PodFacts, target: EligiblePod, now: number): Finding {
  const it = about('pods.waiting', `${pod.namespace}/${pod.name}`);
  const details = forDetails(pod);
  const { role, startedAt, mayAlreadyHaveCredential } = target;
  if (mayAlreadyHaveCredential) {
    return it.warning('its status does not show whether its sidecar has a credential', details);
  }
  const credential = `for ${pod.waitsForSecrets ? 'a secret, or for ' : ''}a credential of role "${role.name}"`;
  if (startedAt === undefined) return it.warning(`it is waiting ${credential}`, details);
  const reason = `it has waited ${formatDuration(Math.max(0, now - startedAt))} ${credential}`;
  return now - startedAt > LATE_MS ? it.failed(reason, details) : it.warning(reason, details);
}
