/** Decodes what rollouts and healing need of a workload's object. */

import { hash } from 'node:crypto';
import { bounded, MAX_TEXT_LENGTH } from '../../../shared/base/bounded.ts';
import { time } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { findByName, settingIn } from '../../../shared/kube/init-facts.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { findBlockingSetting } from '../../../shared/kube/workloads/blocking-setting.ts';
import { kindOf } from '../../../shared/kube/workloads/kinds.ts';
import {
  isStatusCurrent,
  type KindFacts,
  RESTARTED_AT,
  type Workload,
} from '../../../shared/kube/workloads/workload-kind.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { ManagedFields, PodTemplate, StringMap } from '../../../shared/wire/kubernetes.ts';
import { ownsField } from '../../../shared/wire/managed-fields.ts';
import { readVersionsAnnotation } from '../../pods/rollout-pod.ts';
import type { WorkloadState } from '../decide/disruption/disruption.ts';

export interface WorkloadFacts extends WorkloadState {
  readonly uid: string;
  readonly resourceVersion: string;
  /** Its `matchLabels`, as in `app=web,tier=front`. */
  readonly selector: string;
  /** The annotation `vault-versions` in the pod template, or ''. */
  readonly versionsAnnotation: string;
  /** A digest of the pod template. */
  readonly template: string;
  /** A digest of the pod template without the annotations that only start rollouts. */
  readonly release: string;
  /** The object that controls the workload, such as `Kafka/main` of an operator. */
  readonly controlledBy: string | undefined;
  /** When one of our controllers set that annotation (ms since the Unix epoch). Undefined if none of them did. */
  readonly patchedAt: number | undefined;
  /**
   * The template's annotations that start rollouts. Undefined unless kubectl owns one of them and we don't, as after
   * `kubectl rollout undo` or `restart`.
   */
  readonly annotationsToClaim: StringMap | undefined;
  /** The tool that puts the pod template back to what Git says. */
  readonly syncedBy: 'Flux' | 'Argo CD' | undefined;
  readonly gracePeriodMs: number;
}

export const FIELD_MANAGER = 'kubernetes-vault';
/** The field managers of the GitOps tools. */
const SYNC_TOOLS = new Map<unknown, WorkloadFacts['syncedBy']>([
  ['kustomize-controller', 'Flux'],
  ['helm-controller', 'Flux'],
  ['argocd-controller', 'Argo CD'],
]);

export function decodeWorkload({ kind }: Owner, workload: Workload): WorkloadFacts {
  const { metadata = {}, spec = {} } = workload;
  const own = kindOf({ kind }).decode?.(workload) ?? { desiredPods: 0, maxUnavailable: 0 };
  const managers = metadata.managedFields ?? [];
  const owner = metadata.ownerReferences?.find(({ controller }) => controller);
  const ourPatch = managers.find(
    ({ manager, operation }) => manager === FIELD_MANAGER && operation !== 'Apply',
  );
  // A tenant controls these values, so `bounded` limits their length before they are kept in memory.
  return bounded({
    ...own,
    uid: metadata.uid ?? '',
    resourceVersion: metadata.resourceVersion ?? '',
    generation: metadata.generation,
    selector: Object.entries(spec.selector?.matchLabels ?? {})
      .map((label) => label.join('='))
      .join(),
    versionsAnnotation: readVersionsAnnotation(spec.template?.metadata),
    ...digestsOf(spec.template),
    updatedPods: countUpdatedPods(workload, own),
    controlledBy: owner && sanitize(`${owner.kind}/${owner.name}`),
    patchedAt: time(ourPatch?.time),
    annotationsToClaim: findAnnotationsToClaim(spec.template, managers),
    syncedBy: managers.map(({ manager }) => SYNC_TOOLS.get(manager)).find(Boolean),
    minReadyMs: (spec.minReadySeconds ?? 0) * 1_000,
    gracePeriodMs: (spec.template?.spec?.terminationGracePeriodSeconds ?? 0) * 1_000,
    refusedAt: findRefusal(workload),
    declaredInitImage: declaredInitImageOf(spec.template),
    blockedBy: findBlockingSetting(workload, own),
  });
}

/** Whether one of our controllers has started a rollout since that time. The API server rounds down to whole seconds. */
export function isPatchedSince({ patchedAt }: WorkloadFacts, since: number): boolean {
  return patchedAt !== undefined && patchedAt + 1_000 > since;
}

function declaredInitImageOf({ metadata, spec }: PodTemplate = {}): string | undefined {
  const name = settingIn(metadata?.annotations?.[ANNOTATION.initContainer]);
  return name === undefined ? undefined : (findByName(name, spec?.initContainers)?.image ?? '');
}

/** Returns all of them or none, because an apply gives up the fields that it leaves out. */
function findAnnotationsToClaim(
  template: PodTemplate | undefined,
  managers: readonly ManagedFields[],
): StringMap | undefined {
  const present = [ANNOTATION.versions, RESTARTED_AT].flatMap((name) => {
    const value = template?.metadata?.annotations?.[name];
    // A longer value would be cut, and an apply of that would be a change.
    return !value || value.length > MAX_TEXT_LENGTH ? [] : [[name, value] as const];
  });
  const isOfKubectl = (name: string) => {
    const owners = managers
      .filter((one) => ownsField(one, 'spec', 'template', 'metadata', 'annotations', name))
      .map(({ manager }) => manager);
    return owners.some((one) => one?.startsWith('kubectl')) && !owners.includes(FIELD_MANAGER);
  };
  return present.some(([name]) => isOfKubectl(name)) ? Object.fromEntries(present) : undefined;
}

/** The API server writes an object's fields in a fixed order, so equal templates have equal JSON. */
function digestsOf(template: PodTemplate = {}): Pick<WorkloadFacts, 'template' | 'release'> {
  const digest = (...parts: unknown[]) => hash('sha256', JSON.stringify(parts)).slice(0, 12);
  const { labels, annotations = {} } = template.metadata ?? {};
  const { [ANNOTATION.versions]: versions, [RESTARTED_AT]: restartedAt, ...others } = annotations;
  const release = digest(labels, others, template.spec);
  return { release, template: digest(release, versions, restartedAt) };
}

function countUpdatedPods(workload: Workload, own: KindFacts): WorkloadFacts['updatedPods'] {
  if (!own.existingPods) return 'unknown';
  if (!own.podsWithTemplate || !isStatusCurrent(workload)) return 'none';
  return own.podsWithTemplate === own.existingPods ? 'all' : 'some';
}

/** A quota that is only full has room again once a pod is gone. One that is exceeded is found in the quota itself. */
function findRefusal(workload: Workload): number | undefined {
  const refusal = workload.status?.conditions?.find(
    ({ type, status, message }) =>
      type === 'ReplicaFailure' && status === 'True' && !message?.includes('exceeded quota: '),
  );
  return refusal && (time(refusal.lastTransitionTime) ?? Infinity);
}
