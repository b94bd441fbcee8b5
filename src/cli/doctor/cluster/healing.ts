import { isGuarded } from '../../../controller/workloads/act/pods-api.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError } from '../../../shared/kube/api/kube-error.ts';
import { podScope } from '../../../shared/kube/follow-pods.ts';
import type { List, Pod } from '../../../shared/wire/kubernetes.ts';
import type { DoctorDeps } from '../deps.ts';
import { about, type Finding } from '../finding.ts';

const it = about('healing.guard');

/** Proves with a dry run that the controllers have the right to delete pods, and that the guard limits it. */
export async function examineHealing(
  client: KubeClient | undefined,
  { settings, command, inPod }: Pick<DoctorDeps, 'settings' | 'command' | 'inPod'>,
): Promise<Finding[]> {
  if (command.pre || !settings.healing.enabled) return [];
  if (client === undefined) return [it.skipped('the API server cannot be asked')];
  if (!inPod && command.as === undefined) {
    return [it.skipped('it limits only the controllers: run this without --config, or with --as')];
  }
  const restore = 'upgrade the chart to restore the guard: docs/reference/healing.md#the-guard';
  try {
    const { path } = podScope(settings.kubernetes.watch);
    const { items } = await client.json<List<Pod>>({
      name: 'list pods',
      path,
      query: { limit: '1' },
    });
    const { namespace, name } = items?.[0]?.metadata ?? {};
    if (!namespace || !name) return [it.skipped('there is no pod yet to try it on')];
    return (await isGuarded(client, { namespace, name }))
      ? [it.ok(`in a dry run, it refuses to delete the pod ${namespace}/${name}`)]
      : [it.failed('the controllers could delete any pod, so they replace none', restore)];
  } catch (error) {
    const failure = asKubeError(error);
    const { kind, detail } = failure;
    if (kind === 'notFound') return [it.skipped('the pod to try it on has just been deleted')];
    const reason = `a dry run has failed, so missed pods may not be replaced: ${detail}`;
    const exempt =
      "exempt the controllers' service account from the policy or webhook that rejects their requests";
    const rule = !failure.retryable && failure.missingRule;
    const grant = `upgrade the chart or, if you maintain the controllers' roles yourself, add the RBAC rule ${rule}: docs/reference/healing.md#the-guard`;
    return [it.warning(reason, rule ? grant : exempt)];
  }
}
