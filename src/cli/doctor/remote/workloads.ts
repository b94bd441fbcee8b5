/** Names the workloads that run with an error. The controllers may not list them or the policies, so the user's client does. */
import { messageOf } from '../../../shared/base/errors.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { listPoliciesOf } from '../../common/admission/cluster-policies.ts';
import { findDeniedWorkloads, isPolicyForErrors } from '../../common/admission/denied-workloads.ts';
import { about, type Finding } from '../finding.ts';

const CHECK = 'injection.workloads';

/** An installation without the policy for errors has no finding. */
export async function examineWorkloads(connect: () => KubeClient): Promise<Finding[]> {
  try {
    const client = connect();
    const policies = (await listPoliciesOf(client, 'v1', 'validating')).filter(isPolicyForErrors);
    if (policies.length === 0) return [];
    const denied = await findDeniedWorkloads(client, policies);
    if (denied.length === 0) return [about(CHECK).ok('no workload has an error')];
    return denied.map(({ title, message }) =>
      about(CHECK, title).warning(
        "it has an error, so it can't be created again after a forced apply or a reinstallation",
        message,
      ),
    );
  } catch (error) {
    return [about(CHECK).skipped(`the workloads were not checked for errors: ${messageOf(error)}`)];
  }
}
