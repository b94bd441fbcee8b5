/** The kubectl commands for a workload. A name that is not safe in a shell becomes `NAME`. */

import { hasValidName, type Owner } from '../../../shared/kube/owner.ts';
import { argoCommand } from '../../../shared/kube/workloads/argo-rollout.ts';
import { kindOf } from '../../../shared/kube/workloads/kinds.ts';
import {
  kubectlRollout,
  type RolloutCommands,
} from '../../../shared/kube/workloads/workload-kind.ts';

export function commandsOfKind(owner: Owner): RolloutCommands {
  // No message about a kind without rollouts uses these commands.
  const unused = { ...kubectlRollout('NAME'), revisionNumber: () => ['', ''] as const };
  return kindOf(owner).commands?.(nameOf(owner), owner.namespace) ?? unused;
}

export function argoCommandFor(verb: string, owner: Owner): string {
  return argoCommand(verb, nameOf(owner), owner.namespace);
}

/** Skips the remaining steps of an Argo Rollout. */
export function promoteCommand(owner: Owner): string {
  return `${argoCommandFor('promote', owner)} --full`;
}

export function deletePodCommand(names: readonly string[], { namespace }: Owner): string {
  return `kubectl delete pod ${names.join(' ')} -n ${namespace}`;
}

function nameOf(owner: Owner): string {
  return hasValidName(owner) ? owner.name : 'NAME';
}
