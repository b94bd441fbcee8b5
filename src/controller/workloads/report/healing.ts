/** Says what healing has done, and why it leaves a pod alone. test/messages.md shows every result. */

import { advise, forPlatform, type Remedy, runnable } from '../../../shared/base/advice.ts';
import { formatTime } from '../../../shared/base/duration.ts';
import { asHeadline, inSentences } from '../../../shared/base/explanation.ts';
import {
  type EventReporterDeps,
  leadersNotice,
  type PodNotice,
} from '../../../shared/kube/events/events-api.ts';
import { kubectlName } from '../../../shared/kube/owner.ts';
import type { Metrics } from '../../../shared/telemetry/metrics/metrics.ts';
import { OWN_TOKEN_PATH } from '../../../shared/wire/versions.ts';
import type { Replica } from '../../pods/replica.ts';
import type { PodStore } from '../../pods/store.ts';
import type { Deadline } from '../decide/deadlines.ts';
import type { Candidate, Cause } from '../decide/disruption/disruption.ts';
import {
  explainHold,
  findRefusal,
  type Hold,
  isSignOfFailure,
} from '../decide/disruption/holds.ts';
import { findHoldInPod } from '../decide/disruption/rules.ts';
import { PLAIN_PATH } from './vault-commands.ts';

const COUNTER_BY_CAUSE = {
  missed: 'replacedPods',
  obsolete: 'replacedObsoletePods',
  expiry: 'replacedExpiringPods',
  revocation: 'replacedExpiringPods',
  change: 'replacedFailedPods',
  correction: 'replacedFailedPods',
} as const satisfies Record<Cause, keyof Metrics['delivery']>;

export function countDeletion({ delivery }: Metrics, cause: Cause): void {
  delivery[COUNTER_BY_CAUSE[cause]].inc();
}

export function reportDeletion(
  { logger, write }: EventReporterDeps,
  candidate: Candidate,
  workload: PodNotice['pod'],
): void {
  const { cause, pod } = candidate;
  const { uid, name, owner } = pod;
  const message = `deleted the pod ${name}, because ${describeCause(candidate)}`;
  logger.info({ pod: `${owner.namespace}/${name}`, uid }, message);
  // Without the urgency, this Event would wait behind the warnings of all missed pods.
  write({
    pod: workload,
    reason: 'VaultPodReplaced',
    // Each deletion for an expiry has its own time and pod, which one shared Event would overwrite.
    topic: cause === 'missed' || cause === 'obsolete' ? '' : name,
    message: asHeadline(message),
    urgency: 'urgent',
  });
}

function describeCause({ cause, life }: Candidate): string {
  if (cause === 'missed')
    return 'it was created before the admission policy took effect, and so had no secrets';
  if (cause === 'obsolete')
    return 'its init container was failing with an image or Vault address that new pods no longer get';
  if (cause === 'correction')
    return "it had failed with a secret that has since changed in Vault, and a StatefulSet doesn't replace a pod that is not ready";
  const end =
    cause === 'expiry' && life
      ? `its lease or certificate was valid only until ${formatTime(life.endsAt)}`
      : 'its lease was revoked';
  return `${end}, and no rollout was replacing it`;
}

/** The workload's Event advises deleting the pod, as it does without healing. This adds why healing hasn't. */
export function reportKeptFailure({ logger }: EventReporterDeps, pod: Replica, hold: Hold): void {
  const remedy = explainHold(pod.owner, hold, advise`run: ${replaceCommand(pod, false)}`);
  logger.warn(
    { pod: `${pod.owner.namespace}/${pod.name}`, reason: hold.reason, remedy: String(remedy) },
    'the pod has failed with a secret that has since changed in Vault, but cannot be replaced yet',
  );
}

export function reportNoReplacement(
  { logger, write }: EventReporterDeps,
  workload: PodNotice['pod'],
): void {
  const message = 'a pod that was deleted because it needed new secrets has not been replaced';
  const remedy = forPlatform`a ResourceQuota may have no capacity left for the init container; ${findRefusal(workload.namespace)}`;
  logger.warn(
    { workload: `${workload.namespace}/${workload.name}`, remedy: String(remedy) },
    message,
  );
  write(leadersNotice(workload, 'VaultPodNotReplaced', '', inSentences({ message, remedy })));
}

interface Holds {
  holdOf(candidate: Candidate): Hold | undefined;
  readonly facts: { readonly canSurge?: boolean } | undefined;
}

/** Notes in the store what the warning about a missed or obsolete pod should advise. */
export function adviseOn(pods: PodStore, pod: Replica, healing?: Holds): void {
  const candidate = { cause: pod.missed ? 'missed' : 'obsolete', pod } as const;
  const hold = findHoldInPod(candidate) ?? healing?.holdOf(candidate);
  pods.remedies.set(pod.uid, remedyFor(pod, hold, healing?.facts?.canSurge));
}

/**
 * Completes the warning about an obsolete pod, or about a missed one that the admission policy would serve now. Returns
 * undefined if healing has nothing to add to the usual advice.
 */
export function remedyFor(
  pod: Replica,
  hold: Hold | undefined,
  canSurge = false,
): Remedy | undefined {
  const { missed } = pod;
  if (missed?.isHelped === false) return undefined;
  const when = missed && !canSurge ? 'choose a time when this replica can be down, and ' : '';
  const restarts = missed !== undefined && (canSurge || hold?.reason === 'recreate');
  const byHand = advise`${when}run: ${replaceCommand(pod, restarts)}`;
  // The release that someone has deferred may be all that a missed pod needs.
  const accept =
    hold?.reason === 'other-release' ? advise`; to apply the other release instead, ${byHand}` : '';
  return advise`${explainHold(pod.owner, hold ?? { reason: 'in-progress' }, byHand)}${accept}`;
}

/** Completes the warning about a pod whose secret is running out. */
export function remedyForExpiring(
  { pod, revokedPaths }: Pick<Deadline, 'pod' | 'revokedPaths'>,
  hold: Hold,
): Remedy {
  // A restart is no way out if rollouts don't work, except that it is the only way to honor Recreate.
  const restarts = hold.reason === 'recreate';
  const command = replaceCommand(pod, restarts);
  const byHand =
    revokedPaths.length === 0
      ? advise`choose a time when this replica can be down, and run: ${command}`
      : advise`${checkVault(revokedPaths)}, and only then run: ${command}`;
  const keep = isSignOfFailure(hold) ? 'keep the pod until new pods start; ' : '';
  return advise`${keep}${explainHold(pod.owner, hold, byHand)}`;
}

function checkVault(paths: readonly string[]): Remedy {
  const path = paths.find((one) => one !== OWN_TOKEN_PATH && PLAIN_PATH.test(one));
  const read = path && runnable(`vault read -field=lease_duration ${path}`);
  return forPlatform`check that Vault can issue a new lease${read ? advise` (${read})` : ''}`;
}

type NamedPod = Pick<Replica, 'name' | 'owner'>;

function replaceCommand({ name, owner }: NamedPod, restarts: boolean): Remedy {
  const words = restarts ? `rollout restart ${kubectlName(owner)}` : `delete pod ${name}`;
  return runnable(`kubectl -n ${owner.namespace} ${words}`);
}
