import type { Pod } from '../../shared/wire/kubernetes.ts';
import type { EligibilityOptions } from '../delivery/eligibility.ts';
import { concernsHealing, decodeReplica } from './replica.ts';
import { decodeRolloutPod } from './rollout-pod.ts';
import { decodeRunningPod } from './running-pod.ts';
import { decodePodWithTokenClaim } from './token-claim.ts';

/**
 * Reduces a `v1` Pod from the watch to what the controller needs, so that the large JSON can be dropped. All parts of
 * the controller get the same object, and each stores only its own field: src/controller/tokens stores `claim`, src/controller/freshness
 * `running`, src/controller/rollouts `rollout`, and src/controller/healing `replica`. Those share what the pod holds, and the last two
 * are the same object.
 */
export function decodeWatchedPod(
  json: Pod,
  eligibility: EligibilityOptions,
  rolloutsEnabled = false,
  healingEnabled = false,
  keepsTokensAlive = false,
) {
  const facts = decodePodWithTokenClaim(json);
  if (facts === undefined) return undefined;
  const running = decodeRunningPod(facts, json, eligibility);
  const rollout = rolloutsEnabled ? decodeRolloutPod(facts, json, keepsTokensAlive) : undefined;
  const replica =
    healingEnabled && (rollout ?? (concernsHealing(facts) && decodeReplica(facts, json)));
  return {
    ...facts,
    ...(running && { running }),
    ...(rollout && { rollout }),
    ...(replica && { replica }),
  };
}
