/** The one place that reads the API server's words. The writer of real Secrets has a client of its own, which uses it too. */
import { type Fields, fields, listOf, text } from '../base/json.ts';
import { GUARD_MESSAGE_PREFIX } from './policy-protocol.ts';

/**
 * Why the API server has refused a request, beyond the status code.
 * - `outage`: the server is starting, stopping, overloaded or without etcd, which says nothing about the request.
 * - `namespace-terminating`: nothing can be created there, whatever the permissions are.
 * - `missing-rule`: no RBAC rule allows the request.
 * - `guard-denied`: one of the chart's guards has denied it.
 * - `policy-denied`: another admission policy or a webhook has denied it, or a webhook fails, which lasts until
 *   someone repairs it.
 * - `quota-exceeded`: a ResourceQuota is used up.
 * - `invalid`: the object does not pass validation.
 */
export type KubeReason =
  | 'outage'
  | 'namespace-terminating'
  | 'missing-rule'
  | 'guard-denied'
  | 'policy-denied'
  | 'quota-exceeded'
  | 'invalid';

/** @param status the `v1` Status object, whose message is not yet shortened */
export function reasonOfRefusal(code: number, status: Fields): KubeReason | undefined {
  const causes = listOf(fields(status['details']), 'causes');
  if (causes.some(({ reason }) => reason === 'NamespaceTerminating'))
    return 'namespace-terminating';
  // The Status has no fields for the other reasons. An object's name has no spaces, so it matches no pattern.
  const message = text(status['message']) ?? '';
  if (message.includes(GUARD_MESSAGE_PREFIX)) return 'guard-denied';
  if (
    /(?:admission|calling) webhook |conversion webhook for |ValidatingAdmissionPolicy '/.test(
      message,
    )
  )
    return 'policy-denied';
  if (code === 403 && message.includes('is forbidden: User "')) return 'missing-rule';
  if (code === 403 && message.includes('is forbidden: exceeded quota')) return 'quota-exceeded';
  if (code === 422) return 'invalid';
  const lacksEtcd = code === 500 && /etcdserver: |rpc error\b/.test(message);
  return lacksEtcd || [429, 502, 503, 504].includes(code) ? 'outage' : undefined;
}
