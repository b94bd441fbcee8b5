import { advise, runnable } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { findByName } from '../../../shared/kube/init-facts.ts';
import type { PodFacts } from '../../../shared/kube/pod-facts.ts';
import { ANNOTATION } from '../../../shared/wire/annotations.ts';
import type { ContainerStatus, Pod } from '../../../shared/wire/kubernetes.ts';
import { about, type Finding } from '../finding.ts';

/** The doctor can't see into an image, so it reports `vault-folder` only as a possible cause of a container's failure. */
export function checkHiddenFiles(
  { metadata, spec, status }: Pod,
  pod: Pick<PodFacts, 'namespace' | 'name' | 'initContainer'>,
): Finding[] {
  const folder = plainPath(metadata?.annotations?.[ANNOTATION.folder]);
  if (folder === '') return [];
  const statuses = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return [...(spec?.initContainers ?? []), ...(spec?.containers ?? [])]
    .filter(({ name }) => name !== pod.initContainer && isFailing(findByName(name, statuses)))
    .filter(({ volumeMounts }) => volumeMounts?.some((one) => plainPath(one.mountPath) === folder))
    .map(({ name }) =>
      about('pod.mounts', sanitize(name)).warning(
        `the container is failing, possibly because vault-folder hides the files that its image has in ${sanitize(folder)}`,
        advise`if the app needs those files, set vault-folder to a directory that is empty or doesn't exist in the image; for other causes, run: ${runnable(`kubectl logs -n ${pod.namespace} ${pod.name} -c ${sanitize(name)}`)}`,
      ),
    );
}

function plainPath(path = ''): string {
  return path.trim().replace(/\/$/, '');
}

function isFailing(status: ContainerStatus | undefined): boolean {
  const end = status?.state?.terminated ?? status?.lastState?.terminated;
  // Some runtimes report a missing program when they create the container, and so without an exit code.
  const isNotCreated = status?.state?.waiting?.reason === 'CreateContainerError';
  return !status?.ready && (isNotCreated || Boolean(end?.exitCode));
}
