/** Says what healing has done, and why it leaves a pod alone. test/messages.md shows every result. */
import { advise, type Remedy, runnable } from '../../shared/base/advice.ts';
import { formatTime } from '../../shared/base/duration.ts';
import { asHeadline, inSentences, quoted } from '../../shared/base/explanation.ts';
import {
  type EventReporterDeps,
  leadersNotice,
  type PodNotice,
} from '../../shared/kube/events/events-api.ts';
import { isRbacRefusal } from '../../shared/kube/guard.ts';
import type { Replacement } from '../freshness/problems.ts';
import type { Deadline } from '../rollouts/decide/deadlines.ts';
import type { Hold } from './next-step.ts';
import type { Replica } from './replica.ts';

export function reportDeletion(
  { logger, write }: EventReporterDeps,
  { uid, name, owner }: Replica,
  workload: PodNotice['pod'],
  deadline?: Pick<Deadline, 'isRevoked' | 'endsAt'>,
): void {
  const message = `deleted the pod ${name}, because ${describeCause(deadline)}`;
  logger.info({ pod: `${owner.namespace}/${name}`, uid }, message);
  // Without the urgency, this Event would wait behind the warnings of all missed pods.
  write({
    pod: workload,
    reason: 'VaultPodReplaced',
    topic: '',
    message: asHeadline(message),
    urgency: 'urgent',
  });
}

function describeCause(deadline: Pick<Deadline, 'isRevoked' | 'endsAt'> | undefined): string {
  if (deadline === undefined)
    return 'it was created before the admission policy took effect, and so had no secrets';
  const end = deadline.isRevoked
    ? 'its lease has ended'
    : `its lease or certificate was valid only until ${formatTime(deadline.endsAt)}`;
  return `${end}, and no rollout was replacing it`;
}

export function reportNoReplacement(
  { logger, write }: EventReporterDeps,
  workload: PodNotice['pod'],
): void {
  const message = 'a pod that was deleted because it needed new secrets has not been replaced';
  const remedy = advise`a quota may have no room for the init container; ${findRefusal(workload.namespace)}`;
  logger.warn(
    { workload: `${workload.namespace}/${workload.name}`, remedy: String(remedy) },
    message,
  );
  write(leadersNotice(workload, 'VaultPodNotReplaced', '', inSentences({ message, remedy })));
}

function findRefusal(namespace: string): Remedy {
  return advise`to see what refuses the new pod, run: ${runnable(`kubectl -n ${namespace} get events --field-selector reason=FailedCreate`)}`;
}

/**
 * Completes the warning about a missed pod that the admission policy would serve now. Returns undefined if healing has
 * nothing to add to the usual advice.
 */
export function remedyFor(
  pod: Replica,
  hold: Hold | undefined,
  canSurge = false,
): Remedy | undefined {
  const exempt = pod.missed?.exempt;
  if (pod.missed === undefined || exempt === 'not-helped') return undefined;
  return explainHold(pod, exempt ? { kind: exempt } : hold, canSurge);
}

/** Completes the warning about a pod whose secret is running out. A restart is never advised, since rollouts don't work. */
export function describeReplacement(
  pod: Replica,
  hold: Hold | undefined,
): Pick<Replacement, 'isExpected' | 'remedy'> {
  const isExpected = !hold || ['in-progress', 'changed', 'last-call'].includes(hold.kind);
  return { isExpected, remedy: explainHold(pod, hold, false) };
}

function explainHold({ name, owner }: Replica, hold: Hold | undefined, canSurge: boolean): Remedy {
  const kubectl = (words: string) => runnable(`kubectl -n ${owner.namespace} ${words}`);
  const deletion = kubectl(`delete pod ${name}`);
  const byHand = canSurge
    ? advise`run: ${kubectl(`rollout restart deployment/${owner.name}`)}`
    : advise`choose a time when this replica can be down, and run: ${deletion}`;
  const holdsBack = (why: string) =>
    advise`the controllers won't replace it, because ${why}; to do it yourself, ${byHand}`;

  switch (hold?.kind) {
    case 'not-recreated':
      return advise`the controllers replace only the pods of Kubernetes' own workloads, so delete this one with ${deletion} and have it created again`;
    case 'job-started':
      return advise`the controllers don't interrupt a Job, so let it end; to stop it, which counts as a failed attempt, run: ${deletion}`;
    case 'tainted-node':
      return 'the controllers will replace it once its DaemonSet could create a pod on that node again; remove the NoSchedule taint from the node';
    case 'too-short':
      return advise`the controllers won't replace it, because its secret lasts less than a minute; raise the secret's TTL, and run: ${deletion}`;
    case 'other-release':
      return advise`the controllers won't replace it, because it might come back with another release; roll the ${owner.kind} back to this pod's release or, to accept the new one, run: ${deletion}`;
    case 'bad-version':
      return "the controllers won't replace it, because the new pod would read a secret that is wrong or deleted; correct that secret, as the workload's Events advise";
    case 'last-call':
      return `the controllers will replace it at ${formatTime(hold.at)}, with a short outage, because it is the app's only running replica; to avoid that, repair the rollout, as the workload's Events advise`;
    case 'too-often':
      return "the controllers will replace it once it is 10 minutes old, because the leases of new pods keep ending early; find the cause in Vault's audit log";
    case 'no-policy':
      return advise`the controllers will replace it once the admission policy is in effect again (an upgrade of the chart restores it)`;
    case undefined:
    case 'changed':
    case 'in-progress':
      return "wait for the controllers to replace it; if they can't, this warning will say why";
    case 'not-ready':
      return advise`the controllers will replace it once the pod ${hold.pod} is ready or has been replaced; to see what holds that one up, run: ${kubectl(`describe pod ${hold.pod}`)}`;
    case 'no-replacement':
      return advise`the controllers will replace it once the workload has all its replicas; ${findRefusal(owner.namespace)}`;
    case 'no-vault':
      return advise`the controllers will replace it once they can use Vault; to see why they can't, run: ${runnable('kubernetes-vault status')}`;
    case 'missed-again':
      return advise`the controllers have given up, because a replacement was missed too; look for a webhook that changes these pods, or a selector that excludes them from the admission policy; then ${byHand}`;
    case 'last-replica':
      return holdsBack("it is the app's last running replica");
    case 'last-attempt':
      return advise`the controllers won't replace it, because the Job has no attempt left; delete the Job with ${kubectl(`delete job ${owner.name}`)} and have it created again`;
    case 'budget':
      return holdsBack(`the PodDisruptionBudget ${hold.budget} allows no disruption now`);
    case 'unguarded':
      return holdsBack(
        'the ValidatingAdmissionPolicy that limits their deletions is not in effect (an upgrade of the chart restores it)',
      );
    case 'refused':
      return holdsBack(
        isRbacRefusal(hold.error)
          ? 'they lack an RBAC rule for healing (docs/reference/healing.md#the-guard)'
          : `their request has failed with ${quoted(hold.error)}`,
      );
  }
}
