import type { Container, ContainerStatus, PodSpec, PodStatus } from '../wire/kubernetes.ts';

/** The init containers, and then those of the app. */
export function allContainers(spec: PodSpec = {}): Container[] {
  return [...(spec.initContainers ?? []), ...(spec.containers ?? [])];
}

export function hasRun({ state, lastState }: ContainerStatus): boolean {
  return Boolean(state?.running || state?.terminated || lastState?.terminated);
}

/** The statuses of the init containers, and then those of the app. */
export function allStatuses(status: PodStatus = {}): ContainerStatus[] {
  return [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
}
