/** The commands in the remedies for one workload, complete enough to paste. */

import { type Advice, advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import { sanitize } from '../../../shared/base/sanitize.ts';
import { isArgoRollout, type Owner } from '../../../shared/kube/owner.ts';
import {
  includesVersion,
  type RecordedVersion,
  type Revision,
} from '../../../shared/wire/revision-record.ts';
import { displayPath } from '../../../shared/wire/versions.ts';
import { currentRevision, differingVersions, isAborted } from '../decide/revisions.ts';
import { isLost } from '../kv-metadata.ts';
import { isReady } from '../rollout-pod.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { versionsIn } from '../versions-annotation.ts';
import { RESTARTED_AT } from '../workloads-api.ts';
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
  // Flux would remove the annotation of a plain restart, which is another rollout.
  const manager = facts?.syncedBy === 'Flux' ? ' --field-manager=flux-client-side-apply' : '';
  const inGit = facts?.syncedBy ? ' (if Git says paused: true, remove that instead)' : '';
  const isArgo = isArgoRollout(owner);
  const restart = runnable(`${restartCommand(owner)}${manager}`);
  const resume = isArgo ? argoCommand('promote', owner) : `kubectl rollout resume ${target(owner)}`;
  const fix = fixSecret(versionToRestore(workload), status.vault);
  return {
    restart,
    follow: runnable(isArgo ? argoCommand('get rollout', owner) : 'kubectl rollout status'),
    promote: runnable(`${argoCommand('promote', owner)} --full`),
    retry: runnable(argoCommand('retry rollout', owner)),
    remedyForRefusal: (error) => remedyForRefusedPatch(error, owner),
    deletePod: (name) => runnable(`kubectl delete pod ${name} -n ${owner.namespace}`),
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

/** `kubectl argo rollouts restart` keeps the revision, and with it the old versions, so a Rollout needs a new template. */
function restartCommand(owner: Owner): string {
  if (!isArgoRollout(owner)) return `kubectl rollout restart ${target(owner)}`;
  const annotations = { [RESTARTED_AT]: "'$(date +%s)'" };
  const patch = JSON.stringify({ spec: { template: { metadata: { annotations } } } });
  return `kubectl patch rollouts.argoproj.io/${nameOf(owner)} -n ${owner.namespace} --type=merge -p '${patch}'`;
}

function argoCommand(verb: string, owner: Owner): string {
  return `kubectl argo rollouts ${verb} ${nameOf(owner)} -n ${owner.namespace}`;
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
      return argoCommand('abort', owner);
  }
  return undoTo(owner, revision);
}

/**
 * A plain `kubectl rollout undo` returns to the previous revision, which may have failed too. A revision's number changes
 * with each return to it, and the controllers may not read it, so the command looks the number up.
 */
function undoTo(owner: Owner, { hash }: Revision): string {
  // The hash in the label of a StatefulSet's pod already begins with the StatefulSet's name.
  const name = owner.kind === 'StatefulSet' ? hash : `${nameOf(owner)}-${hash}`;
  const [undo, prefix] = isArgoRollout(owner)
    ? [argoCommand('undo', owner), String.raw`rollout\.argoproj\.io`]
    : [`kubectl rollout undo ${target(owner)}`, String.raw`deployment\.kubernetes\.io`];
  const [kind, field] = ['StatefulSet', 'DaemonSet'].includes(owner.kind)
    ? ['controllerrevision', '.revision']
    : ['rs', `.metadata.annotations.${prefix}/revision`];
  const number = `kubectl get ${kind} ${name} -n ${owner.namespace} -o jsonpath='{${field}}'`;
  // If the lookup fails, an empty number makes kubectl stop.
  return `${undo} --to-revision=$(${number})`;
}

function target(owner: Owner): string {
  return `${sanitize(owner.kind.toLowerCase())}/${nameOf(owner)} -n ${owner.namespace}`;
}

/** The name comes from a pod's ownerReferences, where a tenant can put text that a shell would run. */
function nameOf({ name }: Owner): string {
  return /^[a-z0-9][a-z0-9.-]*$/.test(name) ? name : 'NAME';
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
