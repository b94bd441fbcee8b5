/**
 * Finds every installation in the cluster by its admission policy. The policy is what changes pods, it outlives a deleted
 * namespace, and unlike a Deployment, only an administrator can create it.
 */
import { type Fields, fields, listOf, text } from '../../../shared/base/json.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import type { PolicyApi } from '../../../shared/kube/versions.ts';
import type { KubeObject } from '../../../shared/wire/kubernetes.ts';
import type { InstalledPolicy } from '../access/plan.ts';
import { evaluate } from '../admission/cel.ts';
import { listPolicies } from '../admission/cluster-policies.ts';
import { policiesIn, specOf } from '../admission/policy.ts';
import type { ManifestObject } from '../manifests/shapes.ts';
import { clusterOfMount, type Installation } from './installation.ts';

/** @throws KubeError */
export async function findInstalledPolicies(
  client: KubeClient,
  api: PolicyApi | undefined,
  installation: Installation | undefined,
): Promise<InstalledPolicy[]> {
  const objects = await listPolicies(client, api);
  return objects.flatMap((object) =>
    policiesIn([object]).native.map(({ watched, variables }) => {
      const namespace = controllersNamespace(object, installation);
      const env = setting(variables['env']);
      return {
        name: object.metadata?.name ?? '',
        namespace,
        release: object.metadata?.annotations?.['meta.helm.sh/release-name'],
        watched,
        cluster: clusterOfMount(text(setting(variables['namespaceRoles'])['loginMount'])),
        address: text(env['VAULT_ADDR']),
        vaultNamespace: text(env['VAULT_NAMESPACE']),
        guards: guardsOf(namespace, objects),
      };
    }),
  );
}

/** A setting of a policy is a constant, unless someone has written an expression by hand. */
function setting(expression = '{}'): Fields {
  try {
    return fields(evaluate(expression, {}));
  } catch {
    return {};
  }
}

/** The chart's policy leaves out the release's namespace. That of kustomize always names the default one instead. */
function controllersNamespace(policy: ManifestObject, installation?: Installation): string {
  const isOfChart = ({ metadata }: KubeObject) => metadata?.labels?.['helm.sh/chart'] !== undefined;
  if (installation && !isOfChart(policy) && !isOfChart(installation.deployment))
    return installation.settings.namespace;
  const selector = fields(fields(specOf(policy)['matchConstraints'])['namespaceSelector']);
  const [skipped] = listOf(selector, 'matchExpressions');
  return text([skipped?.['values']].flat().at(-1)) ?? '';
}

/** A guard is a policy that applies only to the controllers' service account. */
function guardsOf(namespace: string, policies: readonly ManifestObject[]): string[] {
  const isForControllers = ({ name, expression }: Fields) =>
    name === 'the-controllers' && text(expression)?.includes(`system:serviceaccount:${namespace}:`);
  return policies
    .filter((policy) => listOf(specOf(policy), 'matchConditions').some(isForControllers))
    .map(({ metadata }) => metadata?.name ?? '');
}
