/** The roles that new pods would get, even if no pod has them now. */
import { elements, fields } from '../../shared/base/json.ts';
import type { KubeClient } from '../../shared/kube/api/kube-client.ts';
import { isKubeError } from '../../shared/kube/api/kube-error.ts';
import type { KubeObject } from '../../shared/wire/kubernetes.ts';
import { serviceAccountRole } from '../../shared/wire/role-name.ts';
import type { SetupPlan } from '../common/access/plan.ts';
import { findInstallation } from '../common/configure/installation.ts';
import { valueAt } from '../common/configure/values-files.ts';
import { BUILT_IN_KINDS, listKind } from '../common/model/kinds.ts';
import { ourContainer } from '../common/model/our-container.ts';
import { workloadsIn } from '../common/model/workloads.ts';

/** Returns undefined if the cluster can't tell. */
export async function futureRoles(
  client: KubeClient,
  { namespace, cluster }: SetupPlan,
): Promise<ReadonlySet<string> | undefined> {
  try {
    const installation = await findInstallation(client, namespace, cluster.name);
    if (installation === 'unknown') return undefined;
    const grants = valueAt(installation?.config, 'namespaceRoles.grants');
    return new Set([...elements(grants).flatMap(rolesOfGrant), ...(await inTemplates(client))]);
  } catch (error) {
    if (isKubeError(error)) return undefined;
    throw error;
  }
}

/** The admission policy assigns these until new values are deployed, which Flux or Argo CD may do much later. */
function rolesOfGrant(grant: unknown): string[] {
  const { namespaces, serviceAccounts } = fields(grant);
  return elements(namespaces).flatMap((namespace) =>
    elements(serviceAccounts).map((name) => serviceAccountRole(String(namespace), String(name))),
  );
}

/** `inject` writes the role into a pod template, and a CronJob or a workload without replicas has no pod to show it. */
async function inTemplates(client: KubeClient): Promise<string[]> {
  const isTopLevel = ({ metadata }: KubeObject) =>
    !metadata?.ownerReferences?.some(({ kind }) => kind === 'Deployment' || kind === 'CronJob');
  const lists = await Promise.all(
    BUILT_IN_KINDS.filter(({ kind }) => kind !== 'Pod').map((kind) =>
      listKind(client, kind, undefined, isTopLevel),
    ),
  );
  return lists
    .flat()
    .flatMap((object) => workloadsIn(object, () => ''))
    .flatMap(({ pod }) => ourContainer(pod)?.env ?? [])
    .flatMap(({ name, value }) => (name === 'VAULT_APPROLE' && value ? value : []));
}
