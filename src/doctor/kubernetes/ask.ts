import { type Fields, fields } from '../../base/json.ts';
import type { KubeClient, KubeRequest } from '../../kube/api/kube-client.ts';
import type { KubeError } from '../../kube/api/kube-error.ts';
import { asKubeError } from '../../kube/retries.ts';

const DEADLINE_MS = 10_000;

/** Returns the error instead of throwing it: for the doctor, it is one more thing to report. */
export async function ask(
  client: KubeClient,
  request: Omit<KubeRequest, 'deadlineMs'>,
): Promise<Fields | KubeError> {
  return await client.json({ ...request, deadlineMs: DEADLINE_MS }).then(fields, asKubeError);
}
