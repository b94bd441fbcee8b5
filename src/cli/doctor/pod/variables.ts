/** Finds the neighbours that keep variables from Vault from an app. There is no finding if all is well. */
import { type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import type { WatchedNamespaces } from '../../../shared/base/pattern.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { podScope } from '../../../shared/kube/follow-pods.ts';
import { variableOrigins } from '../../../shared/kube/kubelet-versions.ts';
import { sandboxProblem } from '../../../shared/kube/sandbox.ts';
import { A_REAL_SECRET } from '../../../shared/wire/from-vault.ts';
import { askApiServer } from '../cluster/api-server.ts';
import { about, type Finding } from '../finding.ts';

const REMEDY = `use files or ${A_REAL_SECRET}`;
const REFUSAL = /valueFrom: .*must specify one of/;

export function checkRuntime(pod: Fields): Finding[] {
  const spec = fields(pod['spec']);
  const problem = variableOrigins(spec).size > 0 && sandboxProblem(spec);
  return problem ? [about('pod.runtime').warning(problem, REMEDY)] : [];
}

/** A refused pod never exists, so only its owner's Event shows it. That Event can outlast the problem by an hour. */
export async function examineRefusedPods(
  client: KubeClient,
  watch: WatchedNamespaces,
): Promise<Finding[]> {
  const events = await askApiServer(client, {
    name: 'list Events',
    path: `/api/v1${watch.kind === 'one' ? `/namespaces/${watch.name}` : ''}/events`,
    query: { fieldSelector: 'reason=FailedCreate' },
  });
  if (isKubeError(events)) return [];
  const owners = listOf(events, 'items')
    .filter(({ message }) => REFUSAL.test(text(message) ?? ''))
    .map(({ involvedObject }) => fields(involvedObject))
    .filter(({ namespace }) => podScope(watch).includes(text(namespace) ?? ''))
    .map(({ kind, namespace, name }) => sanitize(`${text(kind)} ${text(namespace)}/${text(name)}`));
  return [...new Set(owners)].map((owner) =>
    about('pods.refused', owner).warning(
      'its pods were refused with "valueFrom: must specify one of". A mutating webhook built for Kubernetes before 1.34 drops the fileKeyRef of variables from Vault',
      `upgrade that webhook, or ${REMEDY}`,
    ),
  );
}
