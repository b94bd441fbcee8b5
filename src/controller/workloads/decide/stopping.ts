/** Asks the rules of disruptions about a rollout that stops pods before their replacements are ready. */

import type { Maybe } from '../../../shared/base/rules.ts';
import { isRolloutHold } from '../../../shared/wire/problems/workloads.ts';
import { isReady } from '../../pods/replica.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { hasLostSecret, lifeOf } from '../../pods/verdict.ts';
import { isRotation } from '../versions-annotation.ts';
import { podsToCorrect } from './correction.ts';
import { mayRecover } from './disruption/availability.ts';
import type { Cause } from './disruption/disruption.ts';
import type { Hold } from './disruption/holds.ts';
import { findHold } from './disruption/rules.ts';
import type { Situation } from './situation.ts';
import type { Progress } from './workload-status.ts';

export function podsMustStay(situation: Situation): Maybe<Progress> {
  const { pods, allPods, facts, limits = {}, now } = situation;
  if (!facts?.maxUnavailable) return false;
  const working = workingPods(situation);
  const [pod] = working;
  if (pod === undefined) return false;
  if (limits.denial) return limits.denial;
  // Kubernetes may stop all unready pods at once.
  const spared = new Set(working.filter(isReady).slice(facts.maxUnavailable));
  const targets = pods.filter((one) => !spared.has(one));
  const hold = findHold({
    cause: causeOf(situation, pod),
    method: 'rollout',
    pod,
    life: lifeOf(pod),
    targets,
    pods: allPods,
    // The workload's status can be an interval old.
    facts: { ...facts, existingPods: allPods.length },
    limits,
    now,
  });
  return hold && progressFor(hold);
}

/** A ReplicaSet replaces a deleted pod at once. So only a rollout keeps the promise of Recreate, that the old pod stops first. */
export function recreatesForRotation({ blocker, facts, changes }: Situation): boolean {
  return (
    blocker?.reason === 'recreate' && facts?.neverRunsTwice === true && changes.some(isRotation)
  );
}

function causeOf(situation: Situation, first: RolloutPod): Cause {
  const { pods, facts, verdicts, newChanges, now } = situation;
  const isRevoked = (pod: RolloutPod) => verdicts.get(pod)?.state === 'revoked';
  const bringsValue = !recreatesForRotation(situation) && !newChanges.every(isRotation);
  const failed = bringsValue ? podsToCorrect(situation) : [];
  const down = failed.filter((pod) => !pod.isReady && !(isRevoked(pod) && mayRecover(pod, now)));
  // Then Kubernetes stops no other pod until a new one has shown that Vault works.
  if (down.length >= (facts?.maxUnavailable ?? 1)) return 'correction';
  if (pods.some(isRevoked) && now < latestStopOf(first)) return 'revocation';
  if (!bringsValue) return 'expiry';
  return failed.length > 0 ? 'correction' : 'change';
}

/** If only some pods have lost their leases, the others may be all that works. The first to expire comes first. */
function workingPods({ pods, verdicts }: Situation): RolloutPod[] {
  const ready = pods.filter(isReady);
  const intact = ready.filter((pod) => !hasLostSecret(verdicts.get(pod)));
  const working = [intact, ready].find((some) => some.length > 0) ?? pods;
  return working.toSorted((a, b) => latestStopOf(a) - latestStopOf(b));
}

function latestStopOf(pod: RolloutPod): number {
  return lifeOf(pod)?.latestStopAt ?? Number.MAX_SAFE_INTEGER;
}

function progressFor({ reason, subject = '', detail = '' }: Hold): Progress {
  // The limits are fetched when the rollout's turn has come, and then the Starter asks again.
  if (reason === 'not-checked') return { state: 'due' };
  if (reason === 'last-call' || reason === 'last-pod')
    return { state: 'waiting', reason: 'last-call', time: detail };
  if (reason === 'shared-budget') return { state: 'waiting', reason, subject };
  if (reason === 'in-progress') return { state: 'waiting', reason: 'member-down' };
  if (reason === 'not-ready' || reason === 'no-replacement')
    return { state: 'outdated', reason: 'member-down' };
  return isRolloutHold(reason)
    ? { state: 'outdated', reason, subject }
    : { state: 'outdated', reason: 'pods-kept', rule: reason };
}
