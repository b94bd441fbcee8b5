/** The commands in the remedies for one workload, complete enough to paste. */

import { type Advice, advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import { hasValidName, type Owner } from '../../../shared/kube/owner.ts';
import { argoCommand } from '../../../shared/kube/workloads/argo-rollout.ts';
import { kindOf } from '../../../shared/kube/workloads/kinds.ts';
import {
  kubectlRollout,
  type RolloutCommands,
} from '../../../shared/kube/workloads/workload-kind.ts';
import {
  includesVersion,
  type RecordedVersion,
  type Revision,
} from '../../../shared/wire/revision-record.ts';
import { displayPath } from '../../../shared/wire/versions.ts';
import { isReady } from '../../pods/replica.ts';
import { currentRevision, differingVersions, isAborted } from '../decide/revisions.ts';
import { isLost } from '../kv-metadata.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { versionsIn } from '../versions-annotation.ts';
import { remedyForRefusedPatch } from './refusal-remedies.ts';
import { fixSecret, restoreSecret } from './vault-commands.ts';

export interface Commands {
  readonly restart: Advice;
  readonly follow: Advice;
  /** Starts an aborted Argo Rollout again. */
  readonly retry: Advice;
  /** Skips the remaining steps of an Argo Rollout. */
  readonly promote: Advice;
  readonly deletePod: (name: string) => Advice;
  readonly describePod: (name: string) => Advice;
  // The others are whole clauses, because a command is not always the way.
  readonly resume: Advice;
  /** Returns to the last good revision. Undefined if there is no way back. */
  readonly goBack: Remedy | undefined;
  readonly fixSecret: Remedy;
  /** Like `fixSecret`, for a new release that fails. Undefined if nothing suggests that the secret is the cause. */
  readonly fixSecretOfRelease: Remedy | undefined;
  readonly restoreSecret: (path: string) => Remedy;
  readonly remedyForRefusal: (error: string) => Remedy;
}

export function commandsFor(workload: TrackedWorkload): Commands {
  const { owner, facts, status, pods } = workload;
  const inGit = facts?.syncedBy ? ' (if Git says paused: true, remove that instead)' : '';
  const { resume, follow } = commandsOfKind(owner);
  const restart = runnable(restartCommand(workload));
  const fix = fixSecret(versionToRestore(workload), status.vault);
  return {
    restart,
    follow: runnable(follow),
    promote: runnable(`${argoCommand('promote', nameOf(owner), owner.namespace)} --full`),
    retry: runnable(argoCommand('retry rollout', nameOf(owner), owner.namespace)),
    remedyForRefusal: (error) => remedyForRefusedPatch(error, owner),
    deletePod: (name) => runnable(`kubectl delete pod ${name} -n ${owner.namespace}`),
    describePod: (name) => runnable(`kubectl describe pod ${name} -n ${owner.namespace}`),
    resume: advise`run ${runnable(resume)}${inGit}`,
    goBack: goBack(workload),
    fixSecret: fix,
    // While a release is failing, a corrected value starts no rollout by itself.
    fixSecretOfRelease: wasStuckBeforeRelease(workload)
      ? advise`${fix}, and then run ${restart}`
      : undefined,
    restoreSecret(path) {
      const inUse = pods
        .filter(isReady)
        .flatMap((pod) => pod.grantedVersions)
        .find((secret) => displayPath(secret) === path && secret.version > 0);
      return restoreSecret(inUse, status.vault);
    },
  };
}

export function restartCommand({ owner, facts }: TrackedWorkload): string {
  // Flux would remove the annotation of a plain restart, which is another rollout.
  const manager = facts?.syncedBy === 'Flux' ? ' --field-manager=flux-client-side-apply' : '';
  return commandsOfKind(owner).restart + manager;
}

function commandsOfKind(owner: Owner): RolloutCommands {
  // No message about a kind without rollouts uses these commands.
  const unused = { ...kubectlRollout('NAME'), revisionNumber: () => ['', ''] as const };
  return kindOf(owner).commands?.(nameOf(owner), owner.namespace) ?? unused;
}

function goBack(workload: TrackedWorkload): Remedy | undefined {
  const lastGood = workload.status.comparison?.lastGood;
  if (lastGood === undefined) return undefined;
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
function wasStuckBeforeRelease({ revisions, status }: TrackedWorkload): boolean {
  const { lastGood, secrets = [] } = status.comparison ?? {};
  const hasSuspects = ({ release, versions }: Revision) =>
    release === lastGood?.release && secrets.every((one) => includesVersion(versions, one));
  return status.progress.state === 'stuck' && secrets.length > 0 && revisions.some(hasSuspects);
}

function toolThatReverts({ facts }: TrackedWorkload, { release }: Revision): string | undefined {
  return release === facts?.release ? undefined : facts?.syncedBy;
}

/** Returns the command that goes back to a revision, unless that would not last, or would change nothing for the pods. */
export function undoCommand(workload: TrackedWorkload, revision: Revision): string | undefined {
  const { owner, revisions, facts, status } = workload;
  if (toolThatReverts(workload, revision)) return undefined;
  const current = currentRevision(revisions, facts);
  if (current?.release === revision.release) {
    const regained = differingVersions(revision.pins, current.versions);
    const isGone = regained.some((one) => isLost(one, status.vault.get(one.path)));
    if (isGone || regained.length === 0) return undefined;
    if (revision.hash === facts?.argo?.stableRevision && !isAborted(facts))
      return argoCommand('abort', nameOf(owner), owner.namespace);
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

function nameOf(owner: Owner): string {
  return hasValidName(owner) ? owner.name : 'NAME';
}

/** Returns the version that has worked last, if a single secret is in question. */
function versionToRestore({ status, pods }: TrackedWorkload): RecordedVersion | undefined {
  const { progress, comparison, changes } = status;
  const [suspects, inUse] =
    progress.state === 'stuck'
      ? [comparison?.secrets ?? [], comparison?.lastGood?.pins ?? []]
      : [versionsIn(changes), pods.flatMap((pod) => pod.grantedVersions)];
  return suspects.length === 1 ? differingVersions(inUse, suspects)[0] : undefined;
}
