/** What a controller keeps of a pod. A large cluster has tens of thousands, so a part is kept only while it matters. */

import { interned } from '../../shared/base/compact.ts';
import { hasSucceeded } from '../../shared/kube/init-facts.ts';
import type { VariablesOnNode } from '../../shared/kube/kubelet-versions.ts';
import { hasEnded, isServed, type PodFacts } from '../../shared/kube/pod-facts.ts';
import type { Subject } from '../../shared/wire/problems/problem.ts';
import { type failureProblem, subjectOf } from '../delivery/classify.ts';
import { decodePodState, type PodState } from './pod-state.ts';
import type { Replica } from './replica.ts';
import type { RunningPod } from './running-pod.ts';
import type { WatchedPod } from './watched-pod.ts';

export interface StoredPod extends Subject {
  readonly uid: string;
  readonly state: PodState;
  /** The cause of a failed state, in words. */
  readonly failure?: ReturnType<typeof failureProblem>;
  /** All of its facts, while it waits for our container, or shows that our image doesn't work. */
  readonly starting: WatchedPod | undefined;
  /** What it holds. `unknown` if the leader may not connect to its sidecar, or its init container didn't report that. */
  readonly running: RunningPod | 'unknown' | undefined;
  /** The pod as a member of its workload, if a rollout or healing may replace it. */
  readonly replica: Replica | undefined;
  /** Its variables, if only the leader can tell that the kubelet doesn't pass them on. */
  readonly variables: SuspectVariables | undefined;
}

export interface SuspectVariables extends VariablesOnNode {
  readonly suspicion: 'unreadable' | 'old-kubelet';
}

export function storedPodOf(
  facts: WatchedPod,
  replica: Replica | undefined,
  previous: StoredPod | undefined,
): StoredPod {
  const { namespace, name, role } = subjectOf(facts);
  const { uid, ourContainer, running } = facts;
  const isStarting = ourContainer && !isServed(facts) && !hasEnded(facts);
  // Until a sidecar has started for the first time, its delivery reports the pod's problems.
  const hasNoAddress = typeof running === 'object' && running.kind === 'sidecar' && !running.target;
  return {
    uid,
    namespace,
    name,
    role,
    state: decodePodState(facts),
    starting: isStarting || ourContainer?.imageFault ? facts : undefined,
    running: hasNoAddress && previous?.running === undefined ? undefined : running,
    replica,
    variables: suspectVariablesOf(facts),
  };
}

/** Returns the pod's secrets, unless it has none that can be checked. */
export function runningOf(pod: StoredPod | undefined): RunningPod | undefined {
  return pod?.running === 'unknown' ? undefined : pod?.running;
}

/**
 * A sidecar reports an old kubelet itself, also when it follows the init container in a Job. So does an init container
 * that learns the version from a push. But a pod with `vault-role` gets no push.
 */
function suspectVariablesOf(pod: PodFacts): SuspectVariables | undefined {
  const { variables, hasUnreadableVariables, initState, initContainer } = pod;
  const hasNoSidecar = hasSucceeded(initState) && !initContainer?.endsWith('-sidecar');
  if (!variables || !(hasUnreadableVariables || hasNoSidecar)) return undefined;
  const suspicion = hasUnreadableVariables ? 'unreadable' : 'old-kubelet';
  return { node: interned(variables.node), origin: variables.origin, suspicion };
}
