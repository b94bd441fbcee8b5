/** Finds the neighbours that keep variables from Vault from an app. There is no finding if all is well. */

import type { WatchedNamespaces } from '../../../shared/base/pattern.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { podScope } from '../../../shared/kube/follow-pods.ts';
import { variableOrigins } from '../../../shared/kube/kubelet-versions.ts';
import { sandboxProblem, UNREADABLE_VARIABLES } from '../../../shared/kube/sandbox.ts';
import { A_REAL_SECRET } from '../../../shared/wire/from-vault.ts';
import type { KubeEvent, Pod } from '../../../shared/wire/kubernetes.ts';
import { listFew } from '../cluster/api-server.ts';
import { about, type Finding } from '../finding.ts';

const REMEDY = `use files or ${A_REAL_SECRET}`;
const REFUSAL = /valueFrom: .*must specify one of/;

export function checkRuntime({ spec }: Pod, hasUnreadableVariables = false): Finding[] {
  const it = about('pod.runtime');
  if (hasUnreadableVariables) return [it.failed(UNREADABLE_VARIABLES, REMEDY)];
  const problem = spec && variableOrigins(spec).size > 0 && sandboxProblem(spec);
  return problem ? [it.warning(problem, REMEDY)] : [];
}

/** A refused pod never exists, so only its owner's Event shows it. That Event can outlast the problem by an hour. */
export async function examineRefusedPods(
  client: KubeClient,
  watch: WatchedNamespaces,
): Promise<Finding[]> {
  const path = `/api/v1${watch.kind === 'one' ? `/namespaces/${watch.name}` : ''}/events`;
  const events = await listFew<KubeEvent>(client, path, { fieldSelector: 'reason=FailedCreate' });
  if (isKubeError(events)) return [];
  const owners = events
    .filter(({ message }) => REFUSAL.test(message ?? ''))
    .map(({ involvedObject }) => involvedObject)
    .filter(({ namespace }) => podScope(watch).includes(namespace ?? ''))
    .map(({ kind, namespace, name }) => sanitize(`${kind} ${namespace}/${name}`));
  return [...new Set(owners)].map((owner) =>
    about('pods.refused', owner).warning(
      'its pods were refused with "valueFrom: must specify one of". A mutating webhook built for Kubernetes before 1.34 drops the fileKeyRef of variables from Vault',
      `upgrade that webhook, or set its reinvocationPolicy to Never, so that the admission policy kubernetes-vault-repair can put them back. Without that policy, ${REMEDY}`,
    ),
  );
}
