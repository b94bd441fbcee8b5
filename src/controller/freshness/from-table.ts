/** Makes the record of a running pod's problem from its row in the table of reasons. */
import { asking, forNamespaceAdmin, type Remedy, runnable } from '../../shared/base/advice.ts';
import type { Explanation } from '../../shared/base/explanation.ts';
import type { Subject } from '../../shared/wire/problems/problem.ts';
import { REPORTED_BY_PODS, type RunningRow } from '../../shared/wire/problems/reported-by-pods.ts';
import {
  FOUND_BY_LEADER,
  type LeadersReason,
  type RunningProblem,
  type RunningReason,
} from '../../shared/wire/problems/running-pods.ts';
import { explainForWriter } from '../../shared/wire/problems/writer-causes.ts';
import { namespaceOf } from '../../shared/wire/secret-changes.ts';
import { describeProblem, fitNames, type SecretProblem } from '../../shared/wire/secret-problem.ts';

type DetailsOf<Reason extends LeadersReason> = Parameters<
  (typeof FOUND_BY_LEADER)[Reason]['explain']
>[0];

/** The part of a record that its row doesn't have. */
export type Occurrence = Pick<RunningProblem, 'subject' | 'since' | 'topic'> &
  Partial<Pick<RunningProblem, 'entry' | 'secrets' | 'obstacle'>>;

/** An Event is cut after 1,024 characters, so the list of names must leave room for the remedy at its end. */
export const MAX_NAMES_BYTES = 500;
/** A writer's message also has two keys, a field and a command. */
const MAX_SECRET_NAMES_BYTES = 200;

const IMPACTS = { problem: 'broken', warning: 'at-risk', notice: 'notice' } as const;

/** @param now milliseconds since the Unix epoch */
export function found<Reason extends LeadersReason>(
  reason: Reason,
  details: DetailsOf<Reason>,
  occurrence: Occurrence,
  now: number,
): RunningProblem {
  const row = FOUND_BY_LEADER[reason] as RunningRow<DetailsOf<Reason>>;
  const problem = recordOf(reason, row, row.explain(details), occurrence);
  return row.isOverdue && now < occurrence.since ? { ...problem, impact: 'at-risk' } : problem;
}

/** @param subject the pod itself, or one of the Secrets of a pod that is a writer */
export function reported(problem: SecretProblem, pod: Subject, subject = pod): RunningProblem {
  const { reason, time: since, entry, secrets } = problem;
  const names = fitNames(problem.names, entry ? MAX_SECRET_NAMES_BYTES : MAX_NAMES_BYTES);
  const { message, remedy } = describeProblem({ ...problem, names });
  const topic = [names.join(', '), entry?.cause, entry?.dataKey, entry?.field]
    .filter(Boolean)
    .join(' ');
  const words = { message, remedy: forWriter(problem, remedy, pod) };
  const occurrence = {
    subject,
    since,
    topic,
    ...(entry && { entry }),
    ...(secrets && { secrets }),
  };
  return recordOf(reason, REPORTED_BY_PODS[reason], words, occurrence);
}

function recordOf(
  reason: RunningReason,
  { severity, owner, isRevoked, isForecast, isOverdue }: RunningRow<never>,
  words: Explanation,
  occurrence: Occurrence,
): RunningProblem {
  const flags = { isRevoked, isForecast, isOverdue };
  return { reason, severity, owner, impact: IMPACTS[severity], ...flags, ...words, ...occurrence };
}

/** Adds what only the leader knows to the remedy for a writer's problem: where the log is, and whom to ask. */
function forWriter(problem: SecretProblem, remedy: Remedy, writer: Subject): Remedy {
  const { reason, entry, secrets = [] } = problem;
  if (entry === undefined) return remedy;
  const logs = runnable(`kubectl logs -n ${writer.namespace} ${writer.name}`);
  const steps = explainForWriter(reason, entry)
    ? forNamespaceAdmin`${remedy}. The writer's log has the details: ${logs}`
    : remedy;
  // An admin of the Secret's namespace can't change a writer in another namespace, read its log, or raise a ResourceQuota.
  const isElsewhere = secrets.some((secret) => namespaceOf(secret) !== writer.namespace);
  return isElsewhere || entry.cause === 'quota' ? asking('platform', steps) : steps;
}
