/** The commands in the remedies for one workload, complete enough to paste. */

import { type Advice, advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import { displayPath } from '../../../shared/wire/versions.ts';
import { isReady } from '../../pods/replica.ts';
import { differingVersions, isGood } from '../decide/revisions.ts';
import type { TrackedWorkload } from '../tracked-workload.ts';
import { versionsIn } from '../versions-annotation.ts';
import {
  argoCommandFor,
  commandsOfKind,
  deletePodCommand,
  promoteCommand,
} from './kubectl-commands.ts';
import { remedyForRefusedPatch } from './refusal-remedies.ts';
import { fixSecret, restoreSecret } from './vault-commands.ts';
import { goBack, thenDeleteKeptPods, wasStuckBeforeRelease } from './way-back.ts';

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
  /** Ends a remedy that changes the pod template. It is empty unless a StatefulSet would keep a failed pod. */
  readonly thenDeleteKeptPods: Remedy;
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
  const fix = fixSuspect(workload);
  return {
    restart,
    follow: runnable(follow),
    promote: runnable(promoteCommand(owner)),
    retry: runnable(argoCommandFor('retry rollout', owner)),
    remedyForRefusal: (error) => remedyForRefusedPatch(error, owner),
    deletePod: (name) => runnable(deletePodCommand(name, owner)),
    describePod: (name) => runnable(`kubectl describe pod ${name} -n ${owner.namespace}`),
    resume: advise`run ${runnable(resume)}${inGit}`,
    goBack: goBack(workload),
    thenDeleteKeptPods: thenDeleteKeptPods(workload),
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
      return restoreSecret(inUse, { pods, vault: status.vault });
    },
  };
}

export function restartCommand({ owner, facts }: TrackedWorkload): string {
  // Flux would remove the annotation of a plain restart, which is another rollout.
  const manager = facts?.syncedBy === 'Flux' ? ' --field-manager=flux-client-side-apply' : '';
  return commandsOfKind(owner).restart + manager;
}

/** If a single secret is in question, the advice has the command that returns to the version that has worked last. */
function fixSuspect({ status, revisions, pods }: TrackedWorkload): Remedy {
  const { progress, comparison, changes, vault } = status;
  const [suspects, proven] =
    progress.state === 'stuck'
      ? [comparison?.secrets ?? [], comparison?.lastGood?.pins ?? []]
      : [versionsIn(changes), revisions.filter(isGood).flatMap(({ pins }) => pins)];
  const earlier = suspects.length === 1 ? differingVersions(proven, suspects).at(-1) : undefined;
  return fixSecret(earlier, suspects, { pods, vault });
}
