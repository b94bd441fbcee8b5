/** Asks the API server what speaks against stopping a pod. Each function can throw a KubeError, or the signal's reason. */
import { parseTenantJson } from '../../../shared/kube/api/json-stream.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { readNode } from '../../../shared/kube/kubelet-versions.ts';
import { checkRequirements } from '../../../shared/kube/label-selector.ts';
import type { PolicyProbe } from '../../../shared/kube/policy-probe.ts';
import { refusesReplacement } from '../../../shared/kube/resource-quota.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type {
  LabelSelector,
  List,
  PodDisruptionBudget,
  ResourceQuota,
} from '../../../shared/wire/kubernetes.ts';
import type { Replica } from '../../pods/replica.ts';

type Kube = Pick<KubeClient, 'json'>;
type Workload = { readonly declaredInitImage?: string | undefined } | undefined;

export type Policy = Pick<PolicyProbe, 'stateFor' | 'findOtherAddress'>;

/** A PodDisruptionBudget that covers a pod. */
export interface Budget {
  readonly name: string;
  /** Differs for each budget, and changes whenever its status does. */
  readonly state: string;
  readonly selector: LabelSelector | undefined;
  readonly disruptionsAllowed: number;
  /** How many pods the leader is stopping in other workloads. `BudgetAccount` sets it. */
  readonly heldByOthers?: number;
  /** Another workload's rollout has stopped pods, and is stuck. */
  readonly hasStuckRollout?: boolean;
}

/** These are fetched only for a pod that is about to be stopped. */
export interface Limits {
  /** Whether Vault still has the versions that the pod's paths name with `?version=`. */
  readonly namedVersions: 'readable' | 'lost' | 'unknown';
  readonly hasVault: boolean;
  readonly lacksPolicy: boolean;
  /** The Vault address that the replacement would get, if it differs from the one in the leader's own release. */
  readonly otherAddress: string | false;
  /** The name of a pod that can't run the init image that the replacement would get. */
  readonly podWithBadInitImage: string | false;
  /** Vault has refused a new pod's service account token, for a reason that would meet the replacement too. */
  readonly isLoginRefused: boolean;
  readonly isNodeTainted: boolean;
  readonly exceededQuotas: readonly string[];
  readonly budgets: readonly Budget[];
  readonly isGuarded: boolean;
  /** A consistent read shows the workload's pods as the leader knows them. */
  readonly arePodsConfirmed: boolean;
}

export async function budgetsOf(
  kube: Kube,
  { owner: { namespace }, labels }: Replica,
  signal: AbortSignal,
): Promise<Budget[]> {
  const { items } = await kube.json<List<PodDisruptionBudget>>({
    name: 'list PodDisruptionBudgets',
    path: `/apis/policy/v1/namespaces/${namespace}/poddisruptionbudgets`,
    parse: parseTenantJson,
    signal,
  });
  const covering = (items ?? []).filter(({ spec }) => coversLabels(spec?.selector, labels));
  return covering.map(({ metadata = {}, spec, status }) => ({
    selector: spec?.selector,
    name: metadata.name ?? '',
    state: `${metadata.uid} ${metadata.resourceVersion}`,
    disruptionsAllowed:
      status?.observedGeneration === metadata.generation ? (status?.disruptionsAllowed ?? 0) : 0,
  }));
}

/** A budget without a selector covers no pod, and one with an empty selector covers all. */
export function coversLabels(
  selector: Budget['selector'],
  labels: Replica['labels'] = [],
): boolean {
  return (
    Boolean(selector) &&
    checkRequirements(selector, Object.fromEntries(labels)).every(({ isMet }) => isMet)
  );
}

/** Returns the names of the quotas that would refuse the pod's replacement. */
export async function exceededQuotasOf(
  kube: Kube,
  { owner, quotaUse, missed }: Replica,
  signal: AbortSignal,
): Promise<string[]> {
  const { items } = await kube.json<List<ResourceQuota>>({
    name: 'list ResourceQuotas',
    path: `/api/v1/namespaces/${owner.namespace}/resourcequotas`,
    parse: parseTenantJson,
    signal,
  });
  // A missed pod's replacement also has our init container. That is worth a try if the app has never started.
  const use = { ...quotaUse, grows: missed?.started === 'app' };
  return (items ?? [])
    .filter((quota) => refusesReplacement(quota, use))
    .map(({ metadata }) => metadata?.name ?? '');
}

/** Whether the pod's replacement would be created without the init container that it needs. */
export async function lacksPolicy(
  policy: Policy,
  pod: Replica,
  workload: Workload,
): Promise<boolean> {
  if (!dependsOnPolicy(pod, workload)) return false;
  const state = await policy.stateFor(pod.owner.namespace, [ANNOTATION.approle]);
  if (isKubeError(state)) throw state;
  return state === 'not-in-effect';
}

export async function otherAddressOf(
  policy: Policy,
  pod: Replica,
  workload: Workload,
): Promise<Limits['otherAddress']> {
  return dependsOnPolicy(pod, workload) && (await policy.findOtherAddress(pod.owner.namespace));
}

function dependsOnPolicy({ hasOnlyRealSecrets }: Replica, workload: Workload): boolean {
  return !hasOnlyRealSecrets && workload?.declaredInitImage === undefined;
}

/** A DaemonSet leaves its pod on a node that has got a NoSchedule taint, but would not create it there again. */
export async function isNodeTainted(kube: Kube, { daemon }: Replica): Promise<boolean> {
  if (daemon === undefined) return false;
  const taints = (await readNode(kube, daemon.node))?.spec?.taints ?? [];
  const isTolerated = (taint: (typeof taints)[number]) =>
    daemon.tolerations.some(
      ({ key, effect, operator, value = '' }) =>
        (!key || key === taint.key) &&
        (!effect || effect === taint.effect) &&
        (operator === 'Exists' || value === (taint.value ?? '')),
    );
  return taints.some((taint) => taint.effect === 'NoSchedule' && !isTolerated(taint));
}
