/** A pod's state follows from its own status alone, so every controller finds the same, whenever it has started. */

import { crashOf } from '../../shared/kube/crash.ts';
import { hasEnded, isServed, type PodFacts } from '../../shared/kube/pod-facts.ts';
import type { Symptom } from '../../shared/wire/problems/starting-pods.ts';
import { ineligibleWithoutContainer, whyCannotStart } from '../delivery/eligibility.ts';

export type PodState =
  /** It doesn't have its secrets yet. Only its delivery knows whether something holds it up. */
  | { readonly kind: 'waiting' }
  /** Our container has exited without delivering, and the kubelet will start it again. */
  | { readonly kind: 'crashing'; readonly cause: Symptom }
  /** Our init container has succeeded, or has started as a sidecar. */
  | { readonly kind: 'started' }
  | FailedState
  | { readonly kind: 'succeeded' }
  | { readonly kind: 'terminating' };

/** The pod will never run again. */
interface FailedState {
  readonly kind: 'failed';
  /** In milliseconds since the Unix epoch, by the node's clock. */
  readonly at: number;
  /** Why it didn't get its secrets. Undefined if it has failed before or after our container's turn. */
  readonly cause: Symptom | undefined;
}

// All pods share these, because a large cluster has tens of thousands in one state.
const WAITING: PodState = { kind: 'waiting' };
const STARTED: PodState = { kind: 'started' };
const SUCCEEDED: PodState = { kind: 'succeeded' };
const TERMINATING: PodState = { kind: 'terminating' };

export function decodePodState(pod: PodFacts): PodState {
  if (pod.deleting) return TERMINATING;
  if (pod.phase === 'Failed')
    return { kind: 'failed', at: pod.failedAt ?? 0, cause: whyFailed(pod) };
  if (hasEnded(pod)) return SUCCEEDED;
  if (isServed(pod)) return STARTED;
  const cause = crashOf(pod);
  return cause ? { kind: 'crashing', cause } : WAITING;
}

function whyFailed(pod: PodFacts): Symptom | undefined {
  if (pod.unserved) return ineligibleWithoutContainer(pod, pod.unserved);
  // A sidecar is stopped when its pod ends, so its exit says nothing once the app has run.
  if (isServed(pod) || !pod.ourContainer?.blocksApp) return undefined;
  // A crash comes before a doubt about the image, which only other pods could settle.
  const crash = pod.ourContainer.startError ? undefined : crashOf(pod);
  return crash ?? whyCannotStart(pod);
}
