/** Some runtimes keep a volume in memory inside the pod's sandbox, where the kubelet can't read the file with the variables. */
import { sanitize } from '../base/sanitize.ts';
import type { Container, PodSpec, PodStatus } from '../wire/kubernetes.ts';
import { allContainers, allStatuses } from './containers.ts';
import { ORIGIN_BY_VOLUME } from './kubelet-versions.ts';

/** The kubelet says this about a missing file too, even if the variable is optional. */
const KUBELETS_MESSAGE = "couldn't parse env file";

export const UNREADABLE_VARIABLES =
  "the kubelet can't read the file with the environment variables from Vault. Kata Containers and gVisor on GKE hide that file";

/**
 * Predicts the problem from the name of the RuntimeClass. gVisor hides the file only with the mount hints that GKE
 * adds to a pod, so its name proves nothing.
 */
export function sandboxProblem({ runtimeClassName }: PodSpec): string | undefined {
  if (!runtimeClassName?.includes('kata')) return undefined;
  return `the runtime ${sanitize(runtimeClassName)} hides the file with the variables from the kubelet`;
}

/** Whether a container waits because the kubelet can't read its variables from Vault, under whichever runtime. */
export function hasUnreadableVariables(spec: PodSpec, status: PodStatus): boolean {
  return allStatuses(status).some(
    ({ name, state }) =>
      state?.waiting?.message?.includes(KUBELETS_MESSAGE) &&
      allContainers(spec).some((one) => one.name === name && readsOnlyOurFiles(one)),
  );
}

/** The kubelet doesn't name the file, so an app's own file could be the cause. */
function readsOnlyOurFiles({ env }: Container): boolean {
  const volumes = (env ?? []).flatMap(({ valueFrom }) => valueFrom?.fileKeyRef?.volumeName ?? []);
  return volumes.every((volume) => ORIGIN_BY_VOLUME.has(volume));
}
