/**
 * The one table that decides whether a pod may be stopped: by a deletion, or by a rollout that stops a pod before its
 * replacement is ready. The first rule that applies gives the reason, and holds.ts has the advice for each. A rule applies to
 * every case unless its row says why not.
 *
 * If the request for a rule's `needs` fails, a deletion waits. A rollout waits for quotas, budgets and the consistent read,
 * but goes on if the admission policy can't be probed, unless the previous probe held it.
 */

import { formatTime } from '../../../../shared/base/duration.ts';
import type { Maybe } from '../../../../shared/base/rules.ts';
import { kindOf } from '../../../../shared/kube/workloads/kinds.ts';
import { recreatesPods } from '../../../pods/replica.ts';
import type { Limits } from '../../act/limits.ts';
import { isServing, stopsLastPod } from './availability.ts';
import { type Candidate, type Cause, type Disruption, hasExpired } from './disruption.ts';
import type { Hold } from './holds.ts';
import * as others from './other-pods.ts';
import { replacementWouldDiffer } from './release.ts';

/** Kubernetes halts a `paced-rollout` while too many pods are down. Only that of a parallel StatefulSet may go on. */
export type Case = Cause | 'rollout' | 'paced-rollout' | 'planned-rotation' | 'down' | 'expired';

export interface Rule {
  /** A rule that waits for another pod gives `in-progress` at first. */
  readonly test: (disruption: Disruption) => Maybe<Hold>;
  /** Until this has been fetched, the pod is kept. */
  readonly needs?: keyof Limits;
  /** Such a pod is passed over, so it holds up no other. */
  readonly isAboutPod?: true;
  /** The cases in which the rule is skipped, each with the reason. */
  readonly except?: Readonly<Partial<Record<Case, string>>>;
}

/** A shorter life would leave a pod hardly any time to serve. A lease of a minute has a little less when it arrives. */
const MIN_LIFETIME_MS = 50_000;

const KUBERNETES_WAITS = 'Kubernetes itself pauses the rollout';
const ALWAYS_CHECKED = 'every rollout makes this check separately';
const COSTS_NOTHING = 'stopping it does not reduce availability';
const NEVER_STARTED = 'its app has never started';
const IS_THE_REPAIR = 'the deletion repairs the pod that is down';
const LIKE_A_RELEASE = 'the update must also reach a workload with one replica, as a release does';

/** The comment on each rule says when it keeps a pod. */
export const RULES: readonly Rule[] = [
  // It is owned by an operator, or has no owner.
  {
    test: ({ pod }) => !recreatesPods(pod.owner) && { reason: 'not-recreated' },
    isAboutPod: true,
  },
  // It belongs to a Job, and has started.
  {
    test: ({ pod: { owner, missed } }) =>
      kindOf(owner).runsToCompletion && missed?.started !== 'nothing' && { reason: 'job-started' },
    isAboutPod: true,
    except: { obsolete: NEVER_STARTED },
  },
  // A newer pod's secret expires at the same time, as when a CA is about to expire; or the secret's lifetime is under a
  // minute.
  {
    test: ({ plan, life }) =>
      plan?.hasFixedEnd
        ? { reason: 'same-end' }
        : life && life.lifetimeMs < MIN_LIFETIME_MS && { reason: 'too-short' },
    isAboutPod: true,
    except: { rollout: 'a secret with a short lifetime never starts a rollout' },
  },
  // Its replacement would run a different release, for example with `OnDelete` or an ordinal below a raised partition; or
  // would read a secret version that is deleted or has failed.
  {
    test: replacementWouldDiffer,
    isAboutPod: true,
    except: { rollout: ALWAYS_CHECKED },
  },
  // Its workload is exempt.
  {
    test: ({ facts }) => facts?.blockedBy === 'exempt' && { reason: 'exempt' },
  },
  // Velero is restoring its volumes.
  {
    test: others.volumesAreBeingRestored,
  },
  // The admission policy has missed the replacement of a deleted pod. A new leader tries once more.
  {
    test: ({ history }) => history?.isMissedAgain && { reason: 'missed-again' },
    except: { rollout: 'each change starts only one rollout' },
  },
  // It is under 10 minutes old and its lease was revoked, and 20 such pods have already been deleted.
  {
    test: ({ history }) => history?.isThrottled && { reason: 'too-often' },
    except: { rollout: 'rollouts have a rate limit of their own' },
  },
  // It is the only pod of a Deployment with `Recreate`, and its app has started, so the app would run twice.
  {
    test: ({ pod, facts }) =>
      facts?.neverRunsTwice && (pod.missed?.started ?? 'app') === 'app' && { reason: 'recreate' },
    except: { rollout: 'a rollout stops the old pod first', obsolete: NEVER_STARTED },
  },
  // The most recently deleted pod has no replacement yet.
  {
    test: others.lastDeletionIsUnreplaced,
    except: { rollout: KUBERNETES_WAITS },
  },
  // A newer pod can't get its secrets.
  {
    test: others.newPodLacksSecrets,
    except: { rollout: KUBERNETES_WAITS, obsolete: 'the newer pod may be obsolete too' },
  },
  // The API server rejects the workload's new pods.
  {
    test: others.newPodsAreRefused,
  },
  // A newer pod isn't ready.
  {
    test: others.newPodIsNotReady,
    except: {
      rollout: KUBERNETES_WAITS,
      down: 'the pods may depend on each other to become ready',
    },
  },
  // Another member of its StatefulSet is down, or its workload is missing a replica.
  {
    test: (disruption) => others.memberIsDown(disruption) || others.replicaIsMissing(disruption),
    except: { 'paced-rollout': KUBERNETES_WAITS, down: COSTS_NOTHING, correction: IS_THE_REPAIR },
  },
  // Its Job has no retries left.
  {
    test: ({ facts }) => facts?.isLastAttempt && { reason: 'last-attempt' },
  },
  // The controllers can't use Vault.
  {
    needs: 'hasVault',
    test: ({ limits }) => !limits.hasVault && { reason: 'no-vault' },
    except: { rollout: 'every rollout checks Vault just before it starts' },
  },
  // The leader has no current copy of the workload, or a request that one of these rules depends on has failed.
  {
    test: ({ plan, facts }) =>
      facts
        ? (plan?.generation ?? facts.generation) !== facts.generation && { reason: 'changed' }
        : { reason: 'not-checked' },
  },
  // Vault no longer has a version that the pod's paths specify, or doesn't respond to that check.
  {
    needs: 'namedVersions',
    test: ({ limits: { namedVersions } }) =>
      namedVersions !== 'readable' && {
        reason: namedVersions === 'lost' ? 'bad-version' : 'no-vault',
      },
    except: { rollout: ALWAYS_CHECKED },
  },
  // Its replacement requires the admission policy, which is not in effect.
  {
    needs: 'lacksPolicy',
    test: ({ limits }) => limits.lacksPolicy && { reason: 'no-policy' },
  },
  // Its replacement would get a different Vault address from the one in the leader's own release.
  {
    needs: 'otherAddress',
    test: ({ limits: { otherAddress: detail } }) =>
      typeof detail === 'string' && { reason: 'other-address', detail },
    except: { rollout: ALWAYS_CHECKED },
  },
  // The namespace's newest pod can't run the init image that the replacement would get.
  {
    needs: 'podWithBadInitImage',
    test: ({ limits: { podWithBadInitImage: subject } }) =>
      typeof subject === 'string' && { reason: 'no-init-image', subject },
    except: { obsolete: 'its replacement shows whether the corrected image works' },
  },
  // Vault can't verify the service account tokens of new pods, and no pod has logged in since.
  {
    needs: 'isLoginRefused',
    test: ({ limits }) => limits.isLoginRefused && { reason: 'no-login' },
    except: { expired: 'it no longer works, and its replacement shows whether Vault was repaired' },
  },
  // Its DaemonSet doesn't tolerate a `NoSchedule` taint of its node.
  {
    needs: 'isNodeTainted',
    test: ({ limits }) => limits.isNodeTainted && { reason: 'tainted-node' },
    except: { rollout: 'one tainted node would block the update of all other nodes' },
  },
  // A ResourceQuota that covers the pod is exceeded, for any resource that the pod requests. For a missed pod whose app has
  // started, it is enough that the quota for CPU or memory is full.
  {
    needs: 'exceededQuotas',
    test: ({ limits: { exceededQuotas: [subject] = [] } }) =>
      subject !== undefined && { reason: 'over-quota', subject },
  },
  // The leader is stopping pods of another workload, and a PodDisruptionBudget that covers both has no room for more.
  {
    needs: 'budgets',
    test: competesForBudget,
    except: { correction: IS_THE_REPAIR, down: COSTS_NOTHING },
  },
  // A PodDisruptionBudget doesn't allow the disruption.
  {
    needs: 'budgets',
    test: exceedsBudget,
    except: {
      change: LIKE_A_RELEASE,
      correction: LIKE_A_RELEASE,
      'planned-rotation': LIKE_A_RELEASE,
      down: COSTS_NOTHING,
      expired: 'the outage would be permanent',
    },
  },
  // The guard is not in effect.
  {
    needs: 'isGuarded',
    test: ({ limits }) => !limits.isGuarded && { reason: 'unguarded' },
    except: { rollout: 'rollouts have a guard of their own' },
  },
  // It is the last working pod.
  // The rules about time come last, so that any other reason is reported while there is time to act.
  {
    test: stopsLastPod,
    except: { change: LIKE_A_RELEASE, correction: LIKE_A_RELEASE },
  },
  // Its secret is not yet close to expiry.
  {
    test: ({ plan: { replaceAt = 0 } = {}, now }) =>
      now < replaceAt && { reason: 'later', detail: formatTime(replaceAt) },
    except: {
      rollout: 'starting early leaves time to fix a failure',
      revocation: 'the secret may have stopped working',
      down: COSTS_NOTHING,
    },
  },
  // The leader's watch is behind, or a consistent read shows a change of the workload's pods that the watch hasn't
  // delivered. Only this rule follows those about time, because its answer is valid for just a moment.
  {
    needs: 'arePodsConfirmed',
    test: ({ limits }) => !limits.arePodsConfirmed && { reason: 'stale-watch' },
    except: { rollout: ALWAYS_CHECKED },
  },
];

const POD_RULES = RULES.filter(({ isAboutPod }) => isAboutPod);

/** Returns why the pod must stay. If the result has `missing`, fetch that, and ask again. */
export function findHold(disruption: Disruption, rules = RULES): Hold | undefined {
  const cases = casesOf(disruption);
  for (const { test, needs, except = {} } of rules) {
    if (cases.some((one) => one in except)) continue;
    if (needs && disruption.limits[needs] === undefined)
      return { reason: 'not-checked', missing: needs };
    const hold = test(disruption);
    if (hold) return hold;
  }
  return undefined;
}

/** Returns why the pod can't be deleted, whatever the state of the cluster. */
export function findHoldInPod(candidate: Candidate): Hold | undefined {
  const unknown = { targets: [], pods: [], facts: undefined, limits: {}, now: 0 };
  return findHold({ ...candidate, ...unknown, method: 'deletion' }, POD_RULES);
}

function casesOf(disruption: Disruption): Case[] {
  const { cause, method, pod, facts, now } = disruption;
  const cases: Case[] = [cause];
  if (!isServing(disruption, now)) cases.push('down');
  if (hasExpired(disruption, now)) cases.push('expired');
  if (method === 'deletion') return cases;
  if (cause === 'expiry') cases.push('planned-rotation');
  if (!kindOf(pod.owner).needsQuorum || facts?.isOrdered) cases.push('paced-rollout');
  return [...cases, 'rollout'];
}

/** A secret that is about to expire can't wait for another workload, and only a new value waits for one that is stuck. */
function competesForBudget(disruption: Disruption): Maybe<Hold> {
  const { cause, limits, life, now } = disruption;
  if (life !== undefined && life.latestStopAt <= now) return false;
  const budget = limits.budgets?.find(
    ({ disruptionsAllowed, heldByOthers = 0, hasStuckRollout }) => {
      const isInUse = heldByOthers > 0 || (hasStuckRollout && cause === 'change');
      return isInUse && disruptionsAllowed - heldByOthers < podsStoppedBy(disruption);
    },
  );
  return budget && { reason: 'shared-budget', subject: budget.name };
}

function exceedsBudget(disruption: Disruption): Maybe<Hold> {
  const budget = disruption.limits.budgets?.find(
    ({ disruptionsAllowed }) => disruptionsAllowed < podsStoppedBy(disruption),
  );
  return budget && { reason: 'budget', subject: budget.name };
}

function podsStoppedBy({ method, facts }: Disruption): number {
  return method === 'rollout' ? (facts?.maxUnavailable ?? 1) : 1;
}
