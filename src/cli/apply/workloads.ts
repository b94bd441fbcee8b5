/** Warns of the workloads that the release's policy for errors would deny. They keep running, so nothing is refused. */
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../shared/kube/api/kube-error.ts';
import { findDeniedWorkloads } from '../common/admission/denied-workloads.ts';
import type { Rendering } from './rendering.ts';

export async function warnOfWorkloads(
  client: KubeClient,
  { policiesForErrors }: Rendering,
): Promise<string[]> {
  const denied = await findDeniedWorkloads(client, policiesForErrors).catch(asKubeError);
  if (isKubeError(denied))
    return [`warning: the workloads were not checked for errors: ${denied.message}`];
  if (denied.length === 0) return [];
  return [
    "warning: these workloads have errors. This run stops none of them, and you can still update them. But they can't be created again after a forced apply or a reinstallation, so ask their teams to correct them:",
    ...denied.map(({ title, message }) => `  ${title}: ${message}`),
  ];
}
