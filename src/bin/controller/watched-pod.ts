import { fields } from '../../base/json.ts';
import type { EligibilityOptions } from '../../delivery/eligibility.ts';
import { decodeRunningPod } from '../../freshness/running-pod.ts';
import { decodeClaimingPod } from '../../tokens/claim.ts';

export function decodeWatchedPod(json: unknown, options: EligibilityOptions) {
  const facts = decodeClaimingPod(json);
  if (facts === undefined) return undefined;
  const running = decodeRunningPod(facts, fields(json), options);
  return { ...facts, ...(running && { running }) };
}
