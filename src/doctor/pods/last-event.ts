import { formatDuration } from '../../base/duration.ts';
import { count, elements, fields, text, time } from '../../base/json.ts';
import { sanitize } from '../../base/sanitize.ts';
import type { KubeClient } from '../../kube/api/kube-client.ts';
import { isKubeError } from '../../kube/api/kube-error.ts';
import type { PodFacts } from '../../kube/pod-facts.ts';
import { about, type Finding } from '../finding.ts';
import { ask } from '../kubernetes/ask.ts';

const REASONS = ['VaultSecretDelivered', 'VaultSecretFailed'];

/**
 * Shows the controller's last Event about the pod. Of several within one second, the last in the list.
 * @param now the wall clock, in milliseconds since the Unix epoch
 */
export async function examineLastEvent(
  client: KubeClient,
  { namespace, name, uid }: PodFacts,
  now: number,
): Promise<Finding> {
  const it = about('pod.last-event');
  const list = await ask(client, {
    name: 'list Events',
    path: `/api/v1/namespaces/${encodeURIComponent(namespace)}/events`,
    query: { fieldSelector: `involvedObject.uid=${uid}` },
  });
  if (isKubeError(list)) {
    return it.skipped(`${list.message}; check with: kubectl describe pod -n ${namespace} ${name}`);
  }
  const event = elements(list['items'])
    .map(fields)
    .filter(({ reason }) => REASONS.includes(text(reason) ?? ''))
    .toSorted((a, b) => (time(a['lastTimestamp']) ?? 0) - (time(b['lastTimestamp']) ?? 0))
    .at(-1);
  if (event === undefined) return it.ok('the controller has not recorded an Event for it yet');

  const at = time(event['lastTimestamp']);
  const age = at === undefined ? '' : `${formatDuration(Math.max(0, now - at))} ago, `;
  const times = count(event['count']) ?? 1;
  const message = sanitize(text(event['message']) ?? '');
  const reason = `${message} (${age}${times === 1 ? 'once' : `${times} times`})`;
  return event['reason'] === 'VaultSecretFailed'
    ? it.warning(reason, 'follow this advice, unless a finding above says more')
    : it.ok(reason);
}
