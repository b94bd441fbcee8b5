import type { Pod } from '../../shared/wire/kubernetes.ts';
import type { EligibilityOptions } from '../delivery/eligibility.ts';
import { concernsHealing, decodeReplica, type Replica } from './replica.ts';
import { type DecodedRolloutPod, decodeRolloutPod } from './rollout-pod.ts';
import { decodeRunningPod, type RunningPod } from './running-pod.ts';
import { decodePodWithTokenClaim, type PodWithTokenClaim } from './token-claim.ts';

/** All that the controller reads of a pod. The parts share what the pod holds. */
export interface WatchedPod extends PodWithTokenClaim {
  readonly running?: RunningPod | 'unknown' | undefined;
  readonly replica?: Replica | DecodedRolloutPod | undefined;
}

/** The settings of the same names. A part of a pod is decoded only if something will use it. */
export interface Features {
  readonly rollouts: { readonly enabled: boolean };
  readonly healing: { readonly enabled: boolean };
  readonly tokens: { readonly keepAlive: boolean };
}

/** Reduces a pod from the watch to what the controller needs, so that the large JSON can be dropped. */
export function decodeWatchedPod(
  json: Pod,
  eligibility: EligibilityOptions,
  features?: Features,
): WatchedPod | undefined {
  const facts = decodePodWithTokenClaim(json);
  if (facts === undefined) return undefined;
  const running = decodeRunningPod(facts, json, eligibility);
  return { ...facts, running, replica: features && replicaOf(facts, json, features) };
}

function replicaOf(
  facts: PodWithTokenClaim,
  json: Pod,
  { rollouts, healing, tokens }: Features,
): WatchedPod['replica'] {
  const withRollouts = rollouts.enabled && decodeRolloutPod(facts, json, tokens.keepAlive);
  if (withRollouts) return withRollouts;
  return healing.enabled && concernsHealing(facts) ? decodeReplica(facts, json) : undefined;
}
