/** Makes the record of a running pod's problem from its row in the table of reasons. */
import {
  asking,
  forApp,
  forNamespaceAdmin,
  forPlatform,
  type Remedy,
  runnable,
} from '../../shared/base/advice.ts';
import type { Explanation } from '../../shared/base/explanation.ts';
import { hasLostNamespace } from '../../shared/wire/entry-problem.ts';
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

/** The pod that has reported a problem. */
export type Reporter = Subject & { readonly isClusterWriter?: true };

/** These keep a writer from doing its work, whatever its entries say. */
const OF_WHOLE_WRITER: readonly SecretProblem['reason'][] = [
  'vault-unavailable',
  'api-server-unavailable',
  'token-lost',
  'connection-expires',
];

/** Whether the problem is a VaultSecret's own, so that only its team is alerted. */
export function isOfOneObject({ reason, entry }: SecretProblem): boolean {
  const lacksRights = entry?.cause === 'no-access' || entry?.cause === 'no-login';
  return entry?.isObject === true && !lacksRights && !OF_WHOLE_WRITER.includes(reason);
}

/** @param subject the pod itself, or one of the Secrets of a pod that is a writer */
export function reported(
  problem: SecretProblem,
  pod: Reporter,
  subject: Subject = pod,
): RunningProblem {
  const { reason, time: since, entry, secrets } = problem;
  const names = fitNames(problem.names, entry ? MAX_SECRET_NAMES_BYTES : MAX_NAMES_BYTES);
  const { message, remedy } = describeProblem({ ...problem, names });
  const topic = [names.join(', '), entry?.cause, entry?.dataKey, entry?.field]
    .filter(Boolean)
    .join(' ');
  const advise = pod.isClusterWriter ? forClusterWriter : forWriter;
  const words = { message, remedy: advise(problem, remedy, pod) };
  const occurrence = {
    subject,
    since,
    topic,
    ...(entry && { entry }),
    ...(secrets && { secrets }),
  };
  const record = recordOf(reason, REPORTED_BY_PODS[reason], words, occurrence);
  if (!pod.isClusterWriter) return record;
  // A team has written the VaultSecret. The platform team has written the access file, and runs the writer.
  return { ...record, owner: isOfOneObject(problem) ? 'app' : 'platform' };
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
  const steps = explainForWriter(reason, entry)
    ? forNamespaceAdmin`${remedy}. The writer's log has the details: ${logsOf(writer)}`
    : remedy;
  // An admin of the Secret's namespace can't change a writer in another namespace, read its log, or raise a ResourceQuota.
  const isElsewhere = secrets.some((secret) => namespaceOf(secret) !== writer.namespace);
  return isElsewhere || entry.cause === 'quota' ? asking('platform', steps) : steps;
}

/** The usual remedies for these reasons suit any writer. The others speak of a sidecar. */
const FOR_ANY_WRITER: readonly SecretProblem['reason'][] = [
  'secret-not-owned',
  'secret-not-equal',
  'secret-type-differs',
  'secret-contested',
  'secret-has-owner',
];

function forClusterWriter(problem: SecretProblem, remedy: Remedy, writer: Subject): Remedy {
  const { reason, entry, secrets: [secret] = [] } = problem;
  // For a lost namespace, the remedy of an entry that is no object speaks of a release's values.
  const hasWording =
    entry && explainForWriter(reason, entry) && (entry.isObject || !hasLostNamespace(problem));
  const first =
    hasWording || FOR_ANY_WRITER.includes(reason) ? `${String(remedy)}. For the details, ` : '';
  if (isOfOneObject(problem) && secret) {
    const name = entry?.key?.match(/^[a-z0-9][a-z0-9.-]*$/)?.[0];
    const objects = name ? `vaultsecret ${name}` : 'vaultsecrets';
    const describe = runnable(`kubectl describe ${objects} -n ${namespaceOf(secret)}`);
    return forApp`${first}read the VaultSecret's status with ${describe}`;
  }
  const about =
    entry?.key && !entry.isObject ? ` about the access file's secrets.${entry.key}` : '';
  return forPlatform`${first}read the writer's log${about} with ${logsOf(writer)}`;
}

function logsOf({ namespace, name }: Subject): Remedy {
  return runnable(`kubectl logs -n ${namespace} ${name}`);
}
