/**
 * The one table that decides whether a pod may be stopped: by a deletion, or by a rollout that stops a pod before its
 * replacement is ready. The first rule that applies gives the reason, and holds.ts has the advice for each. A rule applies to
 * every case unless its row says why not. `make generate` copies the texts into docs/reference/healing.md.
 */

import { formatTime } from '../../shared/base/duration.ts';
import { kindOf } from '../../shared/kube/workloads/kinds.ts';
import { recreatesPods } from '../pods/replica.ts';
import { isServing, stopsLastPod } from './availability.ts';
import { type Candidate, type Cause, type Disruption, hasExpired } from './disruption.ts';
import type { Hold, MaybeHold } from './holds.ts';
import type { Limits } from './limits.ts';
import * as others from './other-pods.ts';
import { replacementWouldDiffer } from './release.ts';

/** Kubernetes halts a `paced-rollout` while too many pods are down. Only that of a parallel StatefulSet may go on. */
export type Case = Cause | 'rollout' | 'paced-rollout' | 'planned-rotation' | 'down' | 'expired';

export interface Rule {
  /** A rule that waits for another pod gives `in-progress` at first. */
  readonly reasons: readonly Hold['kind'][];
  readonly when: string;
  readonly test: (disruption: Disruption) => MaybeHold;
  /** Until this has been fetched, the pod is kept. */
  readonly needs?: keyof Limits;
  /** Such a pod is passed over, so it holds up no other. */
  readonly isAboutPod?: true;
  readonly except?: Readonly<Partial<Record<Case, string>>>;
}

/** A shorter life would leave a pod hardly any time to serve. A lease of a minute has a little less when it arrives. */
const MIN_LIFETIME_MS = 50_000;

const KUBERNETES_WAITS = 'Kubernetes waits by itself';
const ALWAYS_CHECKED = 'every rollout checks that, even one that stops no pod first';
const COSTS_NOTHING = 'stopping it costs nothing';
const IS_THE_REPAIR = 'it repairs the pod that is down';
const LIKE_A_RELEASE = 'like a release, it must also reach a lone pod';

export const RULES: readonly Rule[] = [
  {
    reasons: ['not-recreated'],
    when: 'It belongs to an operator, or to nothing',
    test: ({ pod }) => !recreatesPods(pod.owner) && { kind: 'not-recreated' },
    isAboutPod: true,
  },
  {
    reasons: ['job-started'],
    when: 'It belongs to a Job, and has started',
    test: ({ pod: { owner, missed } }) =>
      kindOf(owner).runsToCompletion && missed?.started !== 'nothing' && { kind: 'job-started' },
    isAboutPod: true,
  },
  {
    reasons: ['same-end', 'too-short'],
    when: "A newer pod's secret expires at the same time, as when a CA is about to expire; or its secret lasts less than a minute",
    test: ({ plan, life }) =>
      plan?.hasFixedEnd
        ? { kind: 'same-end' }
        : life && life.lifetimeMs < MIN_LIFETIME_MS && { kind: 'too-short' },
    isAboutPod: true,
    except: { rollout: 'a secret with a short lifetime starts none' },
  },
  {
    reasons: ['other-release', 'bad-version'],
    when: 'It would come back with another release, as under `OnDelete` or below a raised partition; or with a secret that is deleted or has failed',
    test: replacementWouldDiffer,
    isAboutPod: true,
    except: { rollout: ALWAYS_CHECKED },
  },
  {
    reasons: ['exempt'],
    when: 'Its workload is [exempt](#exempt-a-workload)',
    test: ({ facts }) => facts?.blockedBy === 'exempt' && { kind: 'exempt' },
  },
  {
    reasons: ['restoring'],
    when: 'Velero is [restoring its volumes](../how-to/restore.md#3-restore-the-apps)',
    test: others.volumesAreBeingRestored,
  },
  {
    reasons: ['missed-again'],
    when: 'The admission policy has missed the replacement of a deleted pod. A new leader tries once more',
    test: ({ history }) => history?.isMissedAgain && { kind: 'missed-again' },
    except: { rollout: 'it happens only once for each change' },
  },
  {
    reasons: ['too-often'],
    when: 'It is under 10 minutes old and its lease was revoked, and that has happened 20 times',
    test: ({ history }) => history?.isThrottled && { kind: 'too-often' },
    except: { rollout: 'rollouts have a rate limit of their own' },
  },
  {
    reasons: ['recreate'],
    when: 'It is the only pod of a Deployment with `Recreate`, and its app has started, so the app would run twice',
    test: ({ pod, facts }) =>
      facts?.neverRunsTwice && (pod.missed?.started ?? 'app') === 'app' && { kind: 'recreate' },
    except: { rollout: 'it stops the old pod first' },
  },
  {
    reasons: ['in-progress', 'no-replacement'],
    when: 'The pod that was deleted last has no replacement yet',
    test: others.lastDeletionIsUnreplaced,
    except: { rollout: KUBERNETES_WAITS },
  },
  {
    reasons: ['no-secrets'],
    when: "A newer pod can't get its secrets",
    test: others.newPodLacksSecrets,
    except: { rollout: KUBERNETES_WAITS },
  },
  {
    reasons: ['pod-refused'],
    when: "The API server rejects the workload's new pods",
    test: others.newPodsAreRefused,
  },
  {
    reasons: ['not-ready'],
    when: "A newer pod isn't ready",
    test: others.newPodIsNotReady,
    except: { rollout: KUBERNETES_WAITS, down: 'the pods may become ready only together' },
  },
  {
    reasons: ['not-ready', 'no-replacement'],
    when: 'Another member of its StatefulSet is down, or its workload is missing a replica',
    test: (disruption) => others.memberIsDown(disruption) || others.replicaIsMissing(disruption),
    except: { 'paced-rollout': KUBERNETES_WAITS, down: COSTS_NOTHING, correction: IS_THE_REPAIR },
  },
  {
    reasons: ['last-attempt'],
    when: 'Its Job has no attempt left',
    test: ({ facts }) => facts?.isLastAttempt && { kind: 'last-attempt' },
  },
  {
    reasons: ['no-vault'],
    when: "The controllers can't use Vault",
    needs: 'hasVault',
    test: ({ limits }) => !limits.hasVault && { kind: 'no-vault' },
    except: { rollout: 'every rollout checks Vault just before it starts' },
  },
  {
    reasons: ['not-checked', 'changed', 'refused'],
    when: 'The leader has no current copy of the workload, or a request for any of these rules has failed',
    test: ({ plan, facts }) =>
      facts
        ? (plan?.generation ?? facts.generation) !== facts.generation && { kind: 'changed' }
        : { kind: 'not-checked' },
  },
  {
    reasons: ['bad-version', 'no-vault'],
    when: "Vault no longer has [a version that its paths name](rollouts.md#named-versions), or doesn't respond to that check",
    needs: 'namedVersions',
    test: ({ limits: { namedVersions } }) =>
      namedVersions !== 'readable' && {
        kind: namedVersions === 'lost' ? 'bad-version' : 'no-vault',
      },
    except: { rollout: ALWAYS_CHECKED },
  },
  {
    reasons: ['no-policy'],
    when: 'Its replacement needs the admission policy, which is not in effect',
    needs: 'lacksPolicy',
    test: ({ limits }) => limits.lacksPolicy && { kind: 'no-policy' },
  },
  {
    reasons: ['tainted-node'],
    when: "Its DaemonSet doesn't tolerate a `NoSchedule` taint of its node",
    needs: 'isNodeTainted',
    test: ({ limits }) => limits.isNodeTainted && { kind: 'tainted-node' },
    except: { rollout: 'one node would hold up all the others' },
  },
  {
    reasons: ['over-quota'],
    when: 'A ResourceQuota that covers the pod is exceeded, for any resource that the pod requests',
    needs: 'exceededQuotas',
    test: ({ limits: { exceededQuotas: [subject] = [] } }) =>
      subject !== undefined && { kind: 'over-quota', subject },
  },
  {
    reasons: ['budget'],
    when: "A PodDisruptionBudget doesn't allow the disruption",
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
  {
    reasons: ['unguarded'],
    when: '[The guard](#the-guard) is not in effect',
    needs: 'isGuarded',
    test: ({ limits }) => !limits.isGuarded && { kind: 'unguarded' },
    except: { rollout: 'rollouts have a guard of their own' },
  },
  // The rules about time come last, so that any other reason is reported while there is time to act.
  {
    reasons: ['last-replica', 'last-call', 'last-pod'],
    when: 'It is [the last pod that works](#the-last-pod)',
    test: stopsLastPod,
    except: { change: LIKE_A_RELEASE, correction: LIKE_A_RELEASE },
  },
  {
    reasons: ['later'],
    when: 'Its secret [still has time](#expiring-pods)',
    test: ({ plan: { replaceAt = 0 } = {}, now }) =>
      now < replaceAt && { kind: 'later', detail: formatTime(replaceAt) },
    except: {
      rollout: 'an early start leaves time for a repair',
      revocation: 'the secret may have stopped working',
      down: COSTS_NOTHING,
    },
  },
];

const POD_RULES = RULES.filter(({ isAboutPod }) => isAboutPod);

/** Returns why the pod must stay. If the result has `missing`, fetch that, and ask again. */
export function findHold(disruption: Disruption, rules = RULES): Hold | undefined {
  const cases = casesOf(disruption);
  for (const { test, needs, except = {} } of rules) {
    if (cases.some((one) => one in except)) continue;
    if (needs && disruption.limits[needs] === undefined)
      return { kind: 'not-checked', missing: needs };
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

function exceedsBudget({ method, facts, limits }: Disruption): MaybeHold {
  const stops = method === 'rollout' ? (facts?.maxUnavailable ?? 1) : 1;
  const budget = limits.budgets?.find(({ disruptionsAllowed }) => disruptionsAllowed < stops);
  return budget && { kind: 'budget', subject: budget.name };
}
