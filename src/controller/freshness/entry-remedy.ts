import { asking, forNamespaceAdmin, type Remedy, runnable } from '../../shared/base/advice.ts';
import { entryWording } from '../../shared/wire/entry-problem.ts';
import type { SecretProblem } from '../../shared/wire/secret-problem.ts';
import { CAUSES } from './causes.ts';
import type { PodIdentity } from './running-pod.ts';

/** Adds what only the leader knows to the remedy for a writer's problem: where the log is, and whom to ask. */
export function entryRemedy(
  { reason, names, entry }: SecretProblem,
  remedy: Remedy,
  writer: Pick<PodIdentity, 'namespace' | 'name'>,
): Remedy {
  if (entry === undefined) return remedy;
  const logs = runnable(`kubectl logs -n ${writer.namespace} ${writer.name}`);
  const steps = entryWording(reason, entry)
    ? forNamespaceAdmin`${remedy}. The writer's log has the details: ${logs}`
    : remedy;
  // An admin of the Secret's namespace can neither change a writer in another namespace nor read its log.
  const isElsewhere = names.some(
    (name) => name.includes('/') && !name.startsWith(`Secret ${writer.namespace}/`),
  );
  // Nor can that admin raise a ResourceQuota.
  return asking(isElsewhere || entry.cause === 'quota' ? 'platform' : CAUSES[reason].ask, steps);
}
