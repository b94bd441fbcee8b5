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
import { ANNOTATION } from '../../shared/wire/annotations.ts';
import { OWN_TOKEN_PATH } from '../../shared/wire/versions.ts';
import type { Deadline } from '../rollouts/decide/deadlines.ts';
import { PLAIN_PATH } from '../rollouts/report/vault-commands.ts';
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
    ? 'its lease was revoked'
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
  const when = canSurge ? '' : 'choose a time when this replica can be down, and ';
  const byHand = advise`${when}run: ${replaceCommand(pod, canSurge)}`;
  return explainHold(pod, exempt ? { kind: exempt } : hold, byHand);
}

/** With each of these, a deleted pod might not come back. */
const SIGNS_OF_FAILURE: readonly Hold['kind'][] = [
  'no-policy',
  'no-replacement',
  'no-secrets',
  'no-vault',
  'not-ready',
  'over-quota',
  'pod-refused',
];

/** Completes the warning about a pod whose secret is running out. */
export function remedyForExpiring(
  { pod, revokedPaths }: Pick<Deadline, 'pod' | 'revokedPaths'>,
  hold: Hold,
): Remedy {
  // A restart is no way out if rollouts don't work, except that it is the only way to honor Recreate.
  const restarts = hold.kind === 'recreate';
  const command = replaceCommand(pod, restarts);
  const byHand =
    revokedPaths.length === 0
      ? advise`choose a time when this replica can be down, and run: ${command}`
      : advise`${checkVault(revokedPaths)}, and only then run: ${command}`;
  const keep = SIGNS_OF_FAILURE.includes(hold.kind) ? 'keep the pod until new pods start; ' : '';
  return advise`${keep}${explainHold(pod, hold, byHand)}`;
}

function checkVault(paths: readonly string[]): Remedy {
  const path = paths.find((one) => one !== OWN_TOKEN_PATH && PLAIN_PATH.test(one));
  const read = path && runnable(`vault read -field=lease_duration ${path}`);
  return advise`check that Vault can issue a new lease${read ? advise` (${read})` : ''}`;
}

type NamedPod = Pick<Replica, 'name' | 'owner'>;

function replaceCommand({ name, owner }: NamedPod, restarts: boolean): Remedy {
  const words = restarts ? `rollout restart deployment/${owner.name}` : `delete pod ${name}`;
  return runnable(`kubectl -n ${owner.namespace} ${words}`);
}

/** Only a reason that says nothing against the replacement ends with `byHand`, the way to replace the pod oneself. */
function explainHold({ owner }: NamedPod, hold: Hold | undefined, byHand: Remedy): Remedy {
  const kubectl = (words: string) => runnable(`kubectl -n ${owner.namespace} ${words}`);
  const holdsBack = (why: string) =>
    advise`the controllers won't replace it, because ${why}; to do it yourself, ${byHand}`;
  const waitsUntil = (when: Remedy) => advise`the controllers will replace it once ${when}`;

  switch (hold?.kind) {
    case 'not-recreated':
      return "the controllers replace only the pods of Kubernetes' own workloads, because nothing may recreate this one; replace it in the way that you or its operator created it";
    case 'job-started':
      return "the controllers don't interrupt a Job, because its work would be lost; let it end, or run the Job again";
    case 'tainted-node':
      return 'the controllers will replace it once its DaemonSet could create a pod on that node again; remove the NoSchedule taint from the node';
    case 'too-short':
      return advise`the controllers won't replace it, because its secret lasts less than a minute; raise the secret's TTL, ${byHand}`;
    case 'same-end':
      return advise`the controllers won't replace it, because a newer pod's secret ends at the same time, as when the CA expires; renew the CA, ${byHand}`;
    case 'exempt':
      return advise`the controllers won't replace it, because its workload has the annotation ${ANNOTATION.keepPods}; to let them, remove that annotation`;
    case 'recreate':
      return advise`the controllers won't delete it, because its replacement would start while it still runs, despite the strategy Recreate; resume the Deployment if it is paused, ${byHand}`;
    case 'last-pod':
      return advise`the controllers keep it, because it is the app's last ready pod, may still work, and might not come back; if the app has lost its access, ${byHand}`;
    case 'later':
      return `the controllers will replace it at about ${formatTime(hold.at)}; to avoid that, repair the rollout, as the workload's Events advise`;
    case 'other-release':
      return `the controllers won't replace it, because it might come back with another release; keep the pod, and either finish the update of the ${owner.kind}, or roll that back to this pod's release`;
    case 'bad-version':
      return "the controllers won't replace it, because the new pod would read a secret that is wrong or deleted; correct that secret, as the workload's Events advise";
    case 'last-call':
      return `the controllers will replace it at ${formatTime(hold.at)}, with a short outage, because it is the app's only running replica; to avoid that, repair the rollout, as the workload's Events advise`;
    case 'too-often':
      return "the controllers will replace it once it is 10 minutes old, because the leases of new pods keep ending early; find the cause in Vault's audit log";
    case 'no-policy':
      return waitsUntil(
        'the admission policy is in effect again (an upgrade of the chart restores it)',
      );
    case undefined:
    case 'changed':
    case 'in-progress':
      return "wait for the controllers to replace it; if they can't, this warning will say why";
    case 'not-ready':
      return waitsUntil(
        advise`the pod ${hold.subject} is ready or has been replaced; to see what holds that one up, run: ${kubectl(`describe pod ${hold.subject}`)}`,
      );
    case 'no-secrets':
      return waitsUntil(
        advise`the new pod ${hold.subject} has got its secrets; to see why it can't, run: ${kubectl(`describe pod ${hold.subject}`)}`,
      );
    case 'pod-refused':
      return waitsUntil(
        advise`the API server admits the workload's new pods; ${findRefusal(owner.namespace)}`,
      );
    case 'over-quota':
      return waitsUntil(
        `the namespace is within its ResourceQuota ${hold.subject}; raise the quota, or use less of it`,
      );
    case 'no-replacement':
      return waitsUntil(advise`the workload has all its replicas; ${findRefusal(owner.namespace)}`);
    case 'no-vault':
      return waitsUntil(
        advise`they can use Vault; to see why they can't, run: ${runnable('kubernetes-vault status')}`,
      );
    case 'missed-again':
      return advise`the controllers have given up, because a replacement was missed too; look for a webhook that changes these pods, or a selector that excludes them from the admission policy; then ${byHand}`;
    case 'last-replica':
      return holdsBack("it is the app's last running replica");
    case 'last-attempt':
      return advise`the controllers won't replace it, because the Job has no attempt left; delete the Job with ${kubectl(`delete job ${owner.name}`)} and have it created again`;
    case 'budget':
      return holdsBack(`the PodDisruptionBudget ${hold.subject} allows no disruption now`);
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
