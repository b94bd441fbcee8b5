import type { Symptom } from '../wire/problems/starting-pods.ts';
import { isServed, type PodFacts } from './pod-facts.ts';

/** Why our container has exited, if that exit has stopped the pod. */
export function crashOf(pod: PodFacts): Symptom | undefined {
  const { failure, initContainer = '' } = pod;
  const exitCode = isServed(pod) ? undefined : blockingExitCode(pod);
  if (exitCode === undefined) return undefined;
  if (failure === undefined)
    return { reason: 'init-container-not-running', detail: initContainer, exitCode };
  // Without the container's ID, pods with the same cause have equal ones.
  const { containerId: _containerId, ...cause } = failure;
  return cause;
}

function blockingExitCode({ initState, ourContainer }: PodFacts): number | undefined {
  if (initState.kind === 'waiting') return initState.backsOffAfter;
  // The kubelet makes up an exit code for a container that it never created.
  if (initState.kind !== 'ended' || initState.start.containerId === undefined) return undefined;
  // The sidecar of a running app exits when it needs a new token, and is restarted at once.
  return ourContainer?.blocksApp ? initState.exitCode : undefined;
}
