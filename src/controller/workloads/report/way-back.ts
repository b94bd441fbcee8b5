/** How a workload returns to an earlier revision, with every step that its kind needs. */

import { advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import type { Owner } from '../../../shared/kube/owner.ts';
import { includesVersion, type Revision } from '../../../shared/wire/revision-record.ts';
import type { RolloutPod } from '../../pods/rollout-pod.ts';
import { MAX_PODS_TO_DELETE } from '../decide/ongoing-rollout.ts';
import { currentRevision, differingVersions, isAborted } from '../decide/revisions.ts';
import type { KnownWorkload } from '../known-workload.ts';
import { isLost } from '../observe/kv-metadata.ts';
import {
  argoCommandFor,
  commandsOfKind,
  deletePodCommand,
  promoteCommand,
} from './kubectl-commands.ts';

/** Says how to return to the last good revision. Undefined if there is no way back. */
export function goBack(workload: KnownWorkload): Remedy | undefined {
  const lastGood = workload.status.comparison?.lastGood;
  const revert = lastGood && revertTemplate(workload, lastGood);
  if (!revert || !hasFailedAfterPromotion(workload)) return revert;
  return advise`${revert}; once the template has changed, skip the Rollout's pauses with ${runnable(promoteCommand(workload.owner))}`;
}

/** The replacement of a StatefulSet's pod has the same name, so someone who reads this late has to check first. */
export function thenDeleteKeptPods(workload: KnownWorkload): Remedy {
  const kept = keptPods(workload, workload.status.comparison?.lastGood);
  if (kept.length === 0) return '';
  const command = runnable(deletePodCommand(kept, workload.owner));
  const subject = kept.length === 1 ? `${kept[0]} is` : 'these pods are';
  return advise`; once the template has changed, if ${subject} still not ready, run ${command}`;
}

/** Returns all commands that lead back to a revision, in their order. `undo` is the result of `undoCommand`. */
export function stepsAround(undo: string, workload: KnownWorkload, revision: Revision): string[] {
  const { owner, facts } = workload;
  const kept = keptPods(workload, revision);
  return [
    // kubectl refuses to undo a paused Deployment.
    ...(facts?.blockedBy === 'paused' ? [commandsOfKind(owner).resume] : []),
    undo,
    ...(kept.length > 0 ? [deletePodCommand(kept, owner)] : []),
    ...(hasFailedAfterPromotion(workload) ? [promoteCommand(owner)] : []),
  ];
}

/** An ordered StatefulSet replaces no pod while one is not ready, not even that pod itself. Returns the names of those pods. */
function keptPods(
  { facts, pods, revisions }: KnownWorkload,
  target: Revision | undefined,
): string[] {
  if (!facts?.isOrdered) return [];
  // A pod that keeps crashing may be ready at this moment.
  const isFailing = ({ isReady, crashingUntil, revision }: RolloutPod) =>
    !isReady ||
    (crashingUntil > 0 && revisions.some((one) => one.hash === revision && one.hasFailed));
  return pods
    .filter((pod) => !pod.isTerminating && !pod.isBeingRestored)
    .filter((pod) => pod.revision !== target?.hash && isFailing(pod))
    .slice(0, MAX_PODS_TO_DELETE)
    .map(({ name }) => name);
}

/** Argo skips a Rollout's pauses on the way to its stable revision, but not on the way from it. */
function hasFailedAfterPromotion({ revisions, facts }: KnownWorkload): boolean {
  const current = currentRevision(revisions, facts);
  return current?.hasFailed === true && current.hash === facts?.argo?.stableRevision;
}

function revertTemplate(workload: KnownWorkload, lastGood: Revision): Remedy | undefined {
  const tool = toolThatReverts(workload, lastGood);
  if (tool) {
    // Argo CD's Rollback changes the release without a commit.
    const revert = `revert the release in Git${tool === 'Argo CD' ? ' (after a Rollback, sync instead)' : ''}`;
    // A sync keeps the annotation of a rollout, so Git would lead back only to the revision that got stuck.
    return wasStuckBeforeRelease(workload)
      ? advise`${revert}, wait until ${tool} has applied it, and run ${runnable(undoTo(workload.owner, lastGood))}`
      : `${revert}, because ${tool} would overwrite an undo`;
  }
  const command = undoCommand(workload, lastGood);
  return command && advise`run ${runnable(command)}`;
}

/** Whether the last good release has had the suspected versions too, and has not worked with them. */
export function wasStuckBeforeRelease({ revisions, status }: KnownWorkload): boolean {
  const { lastGood, secrets = [] } = status.comparison ?? {};
  const hasSuspects = ({ release, versions }: Revision) =>
    release === lastGood?.release && secrets.every((one) => includesVersion(versions, one));
  return status.progress.state === 'stuck' && secrets.length > 0 && revisions.some(hasSuspects);
}

function toolThatReverts({ facts }: KnownWorkload, { release }: Revision): string | undefined {
  return release === facts?.release ? undefined : facts?.syncedBy;
}

/** Returns the command that goes back to a revision, unless that would not last, or would change nothing for the pods. */
export function undoCommand(workload: KnownWorkload, revision: Revision): string | undefined {
  const { owner, revisions, facts, status } = workload;
  if (toolThatReverts(workload, revision)) return undefined;
  const current = currentRevision(revisions, facts);
  if (current?.release === revision.release) {
    const regained = differingVersions(revision.pins, current.versions);
    const isGone = regained.some((one) => isLost(one, status.vault.get(one.path)));
    if (isGone || regained.length === 0) return undefined;
    if (revision.hash === facts?.argo?.stableRevision && !isAborted(facts))
      return argoCommandFor('abort', owner);
  }
  return undoTo(owner, revision);
}

/**
 * A plain `kubectl rollout undo` returns to the previous revision, which may have failed too. A revision's number changes
 * with each return to it, and the controllers may not read it, so the command looks the number up.
 */
function undoTo(owner: Owner, { hash }: Revision): string {
  const { undo, revisionNumber } = commandsOfKind(owner);
  const [object, field] = revisionNumber(hash);
  const number = `kubectl get ${object} -n ${owner.namespace} -o jsonpath='{${field}}'`;
  // If the lookup fails, an empty number makes kubectl stop.
  return `${undo} --to-revision=$(${number})`;
}
