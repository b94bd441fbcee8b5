/** Says what healing has done, and why it holds back. test/messages.md shows every result. */
import { advise, type Remedy, runnable } from '../../shared/base/advice.ts';
import { asHeadline, quoted } from '../../shared/base/explanation.ts';
import type { EventReporterDeps, PodNotice } from '../../shared/kube/events/events-api.ts';
import { isRbacRefusal } from '../../shared/kube/guard.ts';
import type { Hold } from './next-step.ts';
import type { Replica } from './replica.ts';

export function reportReplacement(
  { logger, write }: EventReporterDeps,
  { uid, name, owner }: Replica,
  workload: PodNotice['pod'],
): void {
  const message = `deleted the pod ${name}, because it was created before the admission policy took effect and so had no secrets; its replacement gets them`;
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

/**
 * Completes the warning about a missed pod that the admission policy would serve now. Returns undefined if healing has
 * nothing to add to the usual advice.
 */
export function remedyFor({ name, owner, missed }: Replica, hold?: Hold): Remedy | undefined {
  const kubectl = (words: string) => runnable(`kubectl -n ${owner.namespace} ${words}`);
  const deletion = kubectl(`delete pod ${name}`);
  // A Deployment starts the new pod first, so its app stays up.
  const byHand =
    owner.kind === 'Deployment' ? kubectl(`rollout restart deployment/${owner.name}`) : deletion;
  const holdsBack = (why: Remedy, command = byHand) =>
    advise`the controllers won't replace it, because ${why}; to do it yourself, run: ${command}`;

  if (missed === undefined || missed.exempt === 'not-helped') return undefined;
  if (missed.exempt === 'not-recreated')
    return advise`the controllers replace only the pods of Kubernetes' own workloads, so delete this one with ${deletion} and have it created again`;
  if (missed.exempt === 'job-started')
    return advise`the controllers don't interrupt a Job, so let it end; to stop it, which counts as a failed attempt, run: ${deletion}`;
  switch (hold?.kind) {
    case undefined:
    case 'in-progress':
      return "wait for the controllers to replace it; if they can't, this warning will say why";
    case 'not-ready':
      return advise`the controllers will replace it once the pod ${hold.pod} is ready; to see why that one isn't, run: ${kubectl(`describe pod ${hold.pod}`)}`;
    case 'no-replacement':
      return advise`the controllers will replace it once the pod that they deleted last has a replacement; to see why it has none, run: ${kubectl('events --types=Warning')}`;
    case 'no-vault':
      return advise`the controllers will replace it once they can use Vault; to see why they can't, run: ${runnable('kubernetes-vault status')}`;
    case 'missed-again':
      return advise`the controllers have given up, because a replacement was missed too; look for a webhook that changes the pod after the admission policy, and then run: ${byHand}`;
    case 'last-replica':
      return holdsBack("it is the app's last running replica");
    case 'budget':
      return holdsBack(`the PodDisruptionBudget ${hold.budget} allows no disruption now`);
    case 'unguarded':
      return holdsBack(
        'the guard of their right to delete pods is missing, which an upgrade of the chart restores',
      );
    case 'refused':
      return holdsBack(
        isRbacRefusal(hold.error)
          ? 'they lack an RBAC rule for healing (docs/reference/healing.md#the-guard)'
          : `their request has failed with ${quoted(hold.error)}`,
      );
  }
}
