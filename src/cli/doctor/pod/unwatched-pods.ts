import type { ControllerSettings } from '../../../shared/config/settings.ts';
import type { KubeClient } from '../../../shared/kube/api/kube-client.ts';
import { asKubeError, isKubeError } from '../../../shared/kube/api/kube-error.ts';
import { listAll } from '../../../shared/kube/collections.ts';
import { createPodsApi, type PodScope, podScope } from '../../../shared/kube/follow-pods.ts';
import { decodePod, NOT_ENDED } from '../../../shared/kube/pod-facts.ts';
import { AGENT_INJECT } from '../../../shared/kube/unserved-request.ts';
import { about, type Finding } from '../finding.ts';
import { MAX_REPORTED } from './waiting-pods.ts';

/**
 * Finds the pods that lack our init container, and that the controllers cannot report because they do not watch them.
 * With a single watched namespace, the controllers may not list the others.
 */
export async function examineUnwatchedPods(
  client: KubeClient,
  { watch, podSelector }: ControllerSettings['kubernetes'],
): Promise<Finding[]> {
  const scope = podScope(watch);
  const unservedIn = async (includes: PodScope['includes'], selector: string | undefined) => {
    const api = createPodsApi(client, { ...scope, includes }, selector, (json) => {
      const pod = decodePod(json);
      return pod?.unserved?.annotations.includes(AGENT_INJECT) === false ? pod : undefined;
    });
    const pods = await listAll(api, { fieldSelector: NOT_ENDED }).catch(asKubeError);
    // The check `pods` reports a list that fails.
    return isKubeError(pods) ? [] : pods.map(({ namespace, name }) => `${namespace}/${name}`);
  };
  const watchesAll = watch.kind === 'one' || /^\^?\.\*\$?$/.test(watch.regex.source);
  if (watchesAll && podSelector === undefined) return [];
  const all = await unservedIn(() => true, undefined);
  const watched = new Set(all.length === 0 ? [] : await unservedIn(scope.includes, podSelector));
  const remedy =
    'include it in kubernetes.watchNamespace and kubernetes.podSelector, and replace it';
  const reason =
    'it asks for secrets and has no init container to fetch them, but the controllers do not watch it';
  const unwatched = all.filter((name) => !watched.has(name)).slice(0, MAX_REPORTED);
  return unwatched.map((name) => about('pods.unwatched', name).warning(reason, remedy));
}
