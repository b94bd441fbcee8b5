import { fields } from '../../base/json.ts';
import type { EligibilityOptions } from '../../delivery/eligibility.ts';
import { decodeRunningPod } from '../../freshness/running-pod.ts';
import { decodeRolloutPod } from '../../rollouts/rollout-pod.ts';
import { decodePodWithTokenClaim } from '../../tokens/claim.ts';

/**
 * Reduces a `v1` Pod from the watch to what the controller needs, so that the large JSON can be dropped. All parts of
 * the controller get the same object, and each stores only its own field: src/tokens stores `claim`, src/freshness
 * `running`, and src/rollouts `rollout`.
 */
export function decodeWatchedPod(
  json: unknown,
  eligibility: EligibilityOptions,
  rolloutsEnabled = false,
) {
  const facts = decodePodWithTokenClaim(json);
  if (facts === undefined) return undefined;
  const running = decodeRunningPod(facts, fields(json), eligibility);
  const rollout = rolloutsEnabled ? decodeRolloutPod(facts, fields(json)) : undefined;
  return { ...facts, ...(running && { running }), ...(rollout && { rollout }) };
}
