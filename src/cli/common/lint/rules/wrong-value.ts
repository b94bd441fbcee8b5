/** Notes a workload that a wrong value in Vault could leave without a working pod. Its team may accept that, so nothing fails. */
import { allContainers } from '../../../../shared/kube/containers.ts';
import {
  asksForRollouts,
  findBlockingSetting,
} from '../../../../shared/kube/workloads/blocking-setting.ts';
import { canRollOut, WORKLOAD_KINDS } from '../../../../shared/kube/workloads/kinds.ts';
import type { Workload } from '../../../../shared/kube/workloads/workload-kind.ts';
import { ANNOTATION } from '../../../../shared/wire/annotations.ts';
import type { PodTemplate } from '../../../../shared/wire/kubernetes.ts';
import type { ManifestObject } from '../../manifests/shapes.ts';
import { annotationsOf } from '../../model/workloads.ts';
import { type Finding, note } from '../finding.ts';
import { isServed, type PlannedPod } from './rule.ts';

/** A manifest doesn't show how many nodes a DaemonSet has. With Kubernetes' maximum, a note is true for any cluster. */
const NODES = 5_000;

const RESTARTS_ALL =
  'a wrong value in Vault would reach every pod, because of vault-on-change: restart: for secrets in KV version 2, use rollout';
const NO_PROBE =
  'a wrong value in Vault could reach every pod, because no container has a readiness probe: add one that fails when a secret is wrong';
const ONLY_POD =
  'a wrong value in Vault would stop the only pod, because a StatefulSet stops a pod before it starts the replacement: add a replica if the app supports that';
const ALL_AT_ONCE =
  'a wrong value in Vault would stop every pod, because the rolling update may stop them all before a new one is ready';

export function outageByWrongValue(planned: PlannedPod): Finding[] {
  const { original, pod } = planned;
  const kind = WORKLOAD_KINDS.filter(canRollOut).find(
    (one) => one.kind === original.kind && one.apiVersion === original.apiVersion,
  );
  if (kind === undefined) return [];
  if (annotationsOf(pod)[ANNOTATION.onChange] === 'restart' && isServed(planned))
    return [note(RESTARTS_ALL)];
  // Few workloads ask for them, and the others are not worth a copy.
  if (!asksForRollouts((original as Workload).spec?.template?.metadata ?? {})) return [];

  const workload = asStored(original);
  const facts = kind.decode(workload);
  const { desiredPods, maxUnavailable } = facts;
  if (findBlockingSetting(workload, facts) !== undefined) return [];
  const notes = reportsReadiness(pod) ? [] : [note(NO_PROBE)];
  if (desiredPods > 0 && maxUnavailable >= desiredPods) {
    const settings = kind.replacesInPlace
      ? 'maxUnavailable: 1'
      : 'maxUnavailable: 0 and maxSurge: 1';
    const isUnavoidable = kind.replacesInPlace && desiredPods === 1;
    notes.push(note(isUnavoidable ? ONLY_POD : `${ALL_AT_ONCE}: set ${settings}`));
  }
  return notes;
}

/** The kinds decode what the API server returns, which has no nulls, and only strings as annotations. */
function asStored(object: ManifestObject): Workload {
  const json = JSON.stringify({ ...object, status: { desiredNumberScheduled: NODES } });
  return JSON.parse(json, (key, value) => {
    if (value === null) return undefined;
    return key === ANNOTATION.keepPods ? String(value) : value;
  });
}

function reportsReadiness({ spec }: PodTemplate): boolean {
  return allContainers(spec).some(
    ({ readinessProbe, startupProbe }) => readinessProbe ?? startupProbe,
  );
}
