/** The commands in the remedies for one workload, complete enough to paste. */

import { advise, type Remedy, runnable } from '../../../shared/base/advice.ts';
import type { Circumstances } from '../../../shared/wire/problems/workloads/row.ts';
import type { KnownSetup } from '../../../shared/wire/setup-remedy.ts';
import { displayPath } from '../../../shared/wire/versions.ts';
import { isReady } from '../../pods/replica.ts';
import { differingVersions, isGood } from '../decide/revisions.ts';
import type { KnownWorkload } from '../known-workload.ts';
import { isRotation, versionsIn } from '../versions-annotation.ts';
import {
  argoCommandFor,
  commandsOfKind,
  deletePodCommand,
  promoteCommand,
} from './kubectl-commands.ts';
import { fixSecret, restoreSecret } from './vault-commands.ts';
import { goBack, thenDeleteKeptPods } from './way-back.ts';

export function circumstancesOf(workload: KnownWorkload, setup?: KnownSetup): Circumstances {
  const { owner, facts, status, pods } = workload;
  const inGit = facts?.syncedBy ? ' (if Git says paused: true, remove that instead)' : '';
  const { resume, follow } = commandsOfKind(owner);
  return {
    restart: runnable(restartCommand(workload)),
    follow: runnable(follow),
    promote: runnable(promoteCommand(owner)),
    retry: runnable(argoCommandFor('retry rollout', owner)),
    deletePods: (names) => runnable(deletePodCommand(names, owner)),
    describePod: (name) => runnable(`kubectl describe pod ${name} -n ${owner.namespace}`),
    resume: advise`run ${runnable(resume)}${inGit}`,
    goBack: goBack(workload),
    thenDeleteKeptPods: thenDeleteKeptPods(workload),
    fixSecret: fixSuspect(workload),
    changeCount: status.changes.length,
    hasOnlyRotations: status.changes.every(isRotation),
    setup,
    restoreSecret(path) {
      const inUse = pods
        .filter(isReady)
        .flatMap((pod) => pod.grantedVersions)
        .find((secret) => displayPath(secret) === path && secret.version > 0);
      return restoreSecret(inUse, { pods, vault: status.vault });
    },
  };
}

export function restartCommand({ owner, facts }: KnownWorkload): string {
  // Flux would remove the annotation of a plain restart, which is another rollout.
  const manager = facts?.syncedBy === 'Flux' ? ' --field-manager=flux-client-side-apply' : '';
  return commandsOfKind(owner).restart + manager;
}

/** If a single secret is in question, the advice has the command that returns to the version that has worked last. */
function fixSuspect({ status, revisions, pods }: KnownWorkload): Remedy {
  const { progress, comparison, changes, vault } = status;
  const [suspects, proven] =
    progress.state === 'stuck'
      ? [comparison?.secrets ?? [], comparison?.lastGood?.pins ?? []]
      : [versionsIn(changes), revisions.filter(isGood).flatMap(({ pins }) => pins)];
  const earlier = suspects.length === 1 ? differingVersions(proven, suspects).at(-1) : undefined;
  return fixSecret(earlier, suspects, { pods, vault });
}
