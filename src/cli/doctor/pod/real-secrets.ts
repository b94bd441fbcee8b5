import { advise, runnable } from '../../../shared/base/advice.ts';
import { time } from '../../../shared/base/json.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { MAX_MESSAGE_LENGTH } from '../../../shared/kube/events/events-api.ts';
import { describeReason } from '../../../shared/kube/events/reasons.ts';
import { namedSecrets } from '../../../shared/kube/named-secrets.ts';
import type { KubeEvent, Pod } from '../../../shared/wire/kubernetes.ts';
import { listFew } from '../cluster/api-server.ts';
import { about, type Finding } from '../finding.ts';

/** Shows the leader's warnings on the real Secrets that a pod uses. */
export async function examineRealSecrets(
  client: KubeClient,
  namespace: string,
  spec: Pod['spec'],
): Promise<Finding[]> {
  const names = [...new Set(namedSecrets(spec))];
  if (names.length === 0) return [];
  const path = `/api/v1/namespaces/${encodeURIComponent(namespace)}/events`;
  const list = await listFew<KubeEvent>(client, path, {
    fieldSelector: 'involvedObject.kind=Secret',
  });
  // The check `pod.last-event` reports that Events can't be listed.
  if (isKubeError(list)) return [];
  const events = list
    .filter(({ reason }) => describeReason(reason ?? ''))
    .toSorted((a, b) => (time(a.lastTimestamp) ?? 0) - (time(b.lastTimestamp) ?? 0));
  return names.flatMap((name) => {
    const last = events.findLast(({ involvedObject }) => involvedObject?.name === name);
    if (last?.reason !== 'VaultSecretStale') return [];
    return about('pod.secrets', `Secret ${sanitize(name)}`).warning(
      sanitize(last.message ?? '', [], MAX_MESSAGE_LENGTH),
      advise`follow this advice from the Secret's last Event, if the problem is still listed by: ${runnable('kubernetes-vault status')}`,
    );
  });
}
