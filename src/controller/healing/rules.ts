/**
 * Why healing keeps a pod. The first rule that applies gives the reason, which is named beside it, and holds.ts has the
 * words for each. docs/reference/healing.md lists the reasons in the same order. A rule that waits for another pod gives
 * `in-progress` at first. A pod that a rollout will replace never gets here (`nextToExpire`).
 */

import { firstOf, type Rule } from '../../shared/base/rules.ts';
import * as expiring from './expiring.ts';
import type { Hold } from './holds.ts';
import * as ask from './inquiries.ts';
import * as missed from './missed.ts';
import * as both from './situation.ts';

const EXPIRING_POD = {
  /** Such a pod is passed over, so it holds up no other. */
  fromItself: [
    expiring.belongsToJob, // job-started
    expiring.nothingRecreatesIt, // not-recreated
    expiring.newSecretsEndNoLater, // same-end
    expiring.secretIsTooShort, // too-short
    expiring.replacementWouldDiffer, // other-release, bad-version
  ],
  fromWorkload: [
    both.workloadIsExempt, // exempt
    both.volumesAreBeingRestored, // restoring
    both.replacementWasMissed, // missed-again
    expiring.leasesKeepEndingEarly, // too-often
    expiring.mustNeverRunTwice, // recreate
    both.lastDeletionIsUnreplaced, // no-replacement
    both.anotherPodIsEnding, // in-progress
    expiring.newPodLacksSecrets, // no-secrets
    expiring.newPodsAreRefused, // pod-refused
    ifServing(expiring.newPodIsNotReady), // not-ready
    ifServing(expiring.replacementHasNoNode), // not-ready
    ifServing(expiring.memberIsDown), // not-ready
    ifServing(both.replicaIsMissing), // no-replacement
    ifServing(expiring.failingReleaseHidesLoss), // no-replacement
    both.vaultIsUnavailable, // no-vault
  ],
  fromApiServer: [
    ask.workloadHasChanged, // changed
    ask.policyIsNotInEffect, // no-policy
    ask.nodeIsTainted, // tainted-node
    ask.quotaIsExceeded, // over-quota
    ask.budgetIsSpent, // budget
    ask.guardIsNotInEffect, // unguarded
    // A request that fails: refused
  ],
  /** This comes last, so that any other reason is reported while there is time to act. */
  fromClock: [ifServing(expiring.hasTimeLeft)], // last-pod, last-call, later
};

/** A pod with `missed.exempt` never gets here. */
const MISSED_POD = {
  fromWorkload: [
    both.workloadIsExempt, // exempt
    both.volumesAreBeingRestored, // restoring
    both.replacementWasMissed, // missed-again
    both.lastDeletionIsUnreplaced, // no-replacement
    both.anotherPodIsEnding, // in-progress
    missed.replacementIsNotUp, // not-ready
    missed.jobHasNoAttemptLeft, // last-attempt
    ifServing(both.replicaIsMissing), // no-replacement
    ifServing(missed.isLastEstablishedReplica), // last-replica
    both.vaultIsUnavailable, // no-vault
  ],
  fromApiServer: [
    ask.nodeIsTainted, // tainted-node
    ask.budgetIsSpent, // budget
    ask.guardIsNotInEffect, // unguarded
  ],
};

/** Deleting a pod that is down costs nothing, and the members of a cluster may become ready only together. */
function ifServing<Input extends both.Situation>(rule: Rule<Input, Hold>): Rule<Input, Hold> {
  return (situation) => situation.isServing && rule(situation);
}

export function holdFromItself(pod: expiring.ExpiringPod): Hold | undefined {
  return firstOf(EXPIRING_POD.fromItself, pod);
}

export function holdFromWorkload({ deadline, ...situation }: both.Situation): Hold | undefined {
  return deadline
    ? firstOf(EXPIRING_POD.fromWorkload, { ...situation, deadline })
    : firstOf(MISSED_POD.fromWorkload, situation);
}

/** @throws KubeError; the signal's reason */
export async function holdFromApiServer(inquiry: ask.Inquiry): Promise<Hold | undefined> {
  for (const rule of (inquiry.deadline ? EXPIRING_POD : MISSED_POD).fromApiServer) {
    const hold = await rule(inquiry);
    if (hold) return hold;
  }
  return undefined;
}

export function holdFromClock({ deadline, ...situation }: both.Situation): Hold | undefined {
  return deadline && firstOf(EXPIRING_POD.fromClock, { ...situation, deadline });
}
