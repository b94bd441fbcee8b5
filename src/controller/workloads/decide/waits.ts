/** Why a rollout that is needed doesn't start now. The first rule that applies gives the reason. */

import { firstOf, type Maybe } from '../../../shared/base/rules.ts';
import type { Revision } from '../../../shared/wire/revision-record.ts';
import { displayPath, displayVersion } from '../../../shared/wire/versions.ts';
import { isCrashing, type RolloutPod } from '../../pods/rollout-pod.ts';
import { isLost } from '../observe/kv-metadata.ts';
import { lostNamedVersions } from '../observe/vault-view.ts';
import { versionsIn } from '../versions-annotation.ts';
import { isGood, isHeldBack, overdueTest, STUCK_AFTER_MS } from './revisions.ts';
import type { Situation } from './situation.ts';
import { podsMustStay } from './stopping.ts';
import type { Progress } from './workload-status.ts';

const RULES = [
  secretIsDeleted,
  namedVersionIsLost,
  releaseIsUnfinished,
  versionIsHeldBack,
  writesGoOn,
  leaderBacksOff,
  podsMustStay,
];

export function whyRolloutWaits(situation: Situation): Progress | undefined {
  return firstOf(RULES, situation);
}

function secretIsDeleted({ pods, vault }: Situation): Maybe<Progress> {
  const deleted = pods
    .flatMap((pod) => pod.grantedVersions)
    .find((secret) => !secret.isOptional && vault.get(secret.path)?.isDeleted);
  return deleted && { state: 'outdated', reason: 'needs-deleted', path: displayPath(deleted) };
}

function namedVersionIsLost({ pods, vault }: Situation): Maybe<Progress> {
  const [lost] = lostNamedVersions(pods, vault);
  return lost && { state: 'outdated', reason: 'needs-version', version: displayVersion(lost) };
}

/** A revision on top of an unfinished release would be what `kubectl rollout undo` then takes back. */
function releaseIsUnfinished({
  pods,
  newPods,
  revisions,
  current,
  now,
}: Situation): Maybe<Progress> {
  // After a reboot or an eviction, the pods of a good revision are about to serve again.
  const isStarting = (pod: RolloutPod) =>
    !isCrashing(pod, now) && now < (pod.unreadySince ?? 0) + STUCK_AFTER_MS;
  const isServing = (one: Revision) =>
    pods.some(
      (pod) => pod.revision === one.hash && (pod.isReady || (isGood(one) && isStarting(pod))),
    );
  if (!current || !revisions.some((one) => one.release !== current.release && isServing(one)))
    return false;
  const isOverdue = overdueTest(pods, now);
  return current.hasFailed || newPods.some((pod) => isOverdue(pod.unreadySince))
    ? { state: 'outdated', reason: 'failing-release' }
    : { state: 'waiting', reason: 'release' };
}

function versionIsHeldBack(situation: Situation): Maybe<Progress> {
  const { pods, revisions, current, newChanges, vault, now } = situation;
  // The old value may have been revoked in the meantime, so a workload that is down tries the new one again.
  const isDown = pods.every(({ unreadySince = Infinity }) => unreadySince + STUCK_AFTER_MS <= now);
  // A real Secret has been replaced already, so it can't wait. A lease or certificate can, because healing replaces
  // its pods within their revision.
  const versions = versionsIn(newChanges);
  const canWait = versions.length > 0 && !newChanges.some(({ kind }) => kind === 'secret');
  if (current === undefined || isDown || !canWait) return false;
  const earlier = revisions.filter((one) => one !== current);
  if (!isHeldBack(earlier, current.release, versions)) return false;
  const lost = current.pins.find((one) => isLost(one, vault.get(one.path)));
  return { state: 'outdated', reason: 'held-back', lostPath: lost?.path };
}

/** A change is settled once its secret has not been written for a while, so a burst of writes causes one rollout. */
function writesGoOn({ newChanges }: Situation): Maybe<Progress> {
  return !newChanges.some((one) => one.isSettled) && { state: 'waiting', reason: 'more-writes' };
}

function leaderBacksOff({ backoff, newChanges, now }: Situation): Maybe<Progress> {
  if (backoff === undefined || backoff.retryAt <= now) return false;
  return newChanges.every(({ id }) => backoff.changeIds?.includes(id) ?? true) && backoff.progress;
}
