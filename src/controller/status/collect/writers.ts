/** The writers of real Secrets, as the status shows them. */
import { roundRobin } from '../../../shared/base/round-robin.ts';
import type { RunningProblem } from '../../../shared/wire/problems/running-pods.ts';
import { needsAction } from '../../freshness/problems.ts';
import { subjectOf } from '../../freshness/writers/report.ts';
import type { ServedSecret } from '../../freshness/writers/served-secrets.ts';
import type { Writer, WriterFindings } from '../../freshness/writers/writer-checker.ts';
import { counted } from '../describe.ts';
import {
  type PodFilter,
  remedyFields,
  timeText,
  WRITER_STATES,
  type WriterProblem,
  type WriterState,
  type WriterStatus,
  type Writers,
} from '../status.ts';

const MAX_WRITERS = 50;
const MAX_SERVED_PROBLEMS = 50;

/** @param findings undefined on a standby, and on a leader that has not listed the writers yet */
export function listWriterStatuses(
  findings: WriterFindings | undefined,
  filter: PodFilter,
  isLeader: boolean,
  served: readonly ServedSecret[] = [],
): Writers {
  const matching = Map.groupBy(
    served.filter(({ secret }) => filter(subjectOf(secret))),
    ({ reporter }) => `${reporter.namespace}/deployment/${reporter.writer}`,
  );
  const rank = ({ state }: WriterStatus) => WRITER_STATES.indexOf(state);
  const key = ({ namespace, name }: WriterStatus) => `${namespace}/${name}`;
  const all = (findings?.writers ?? [])
    .map(statusOf)
    .flatMap((status) =>
      filter(status) ? status : narrowedTo(matching.get(key(status)) ?? [], status),
    )
    .sort((a, b) => rank(a) - rank(b) || (key(a) < key(b) ? -1 : 1));
  return {
    count: all.length,
    missing: all.filter(({ state }) => state === 'missing').length,
    healthy: all.filter(({ state }) => state === 'ready').length,
    deployments: all.slice(0, MAX_WRITERS),
    gap: findings === undefined ? (isLeader ? 'Checking the writers…' : null) : gapOf(findings),
  };
}

/** A filter for a team's namespace shows a writer from another namespace, with only that team's problems. */
function narrowedTo(secrets: readonly ServedSecret[], status: WriterStatus): WriterStatus[] {
  const problems = roundRobin(secrets, ({ secret }) => subjectOf(secret).namespace)
    .flatMap((one) => one.problems.map(problemOf))
    .slice(0, MAX_SERVED_PROBLEMS);
  return problems.length === 0 ? [] : [{ ...status, problems }];
}

function gapOf({ failure, skipped }: WriterFindings): string | null {
  if (failure?.kind === 'forbidden')
    return 'The writers of real Secrets could not be checked. Grant the controllers permission to list Deployments.';
  if (failure) return `The writers of real Secrets could not be checked: ${failure.detail}`;
  if (skipped === 0) return null;
  return `${counted(skipped, 'writer')} could not be checked, because a namespace or the cluster has too many.`;
}

function statusOf(writer: Writer): WriterStatus {
  const { deployment, downSince, absence, pods } = writer;
  // During an upgrade, the old and the new pod can report the same problem.
  const reported = new Map(
    pods
      .flatMap(({ problems }) => problems.filter(needsAction))
      .map((problem) => [`${problem.reason} ${problem.topic}`, problem]),
  );
  return {
    namespace: deployment.namespace,
    name: `deployment/${deployment.name}`,
    role: pods[0]?.pod.role ?? '',
    release: deployment.release,
    state: stateOf(writer, reported.size > 0),
    since: downSince === undefined ? null : timeText(downSince),
    problems: [...(absence ? [absence] : []), ...reported.values()].map(problemOf),
  };
}

function stateOf({ absence, downSince, pods }: Writer, hasProblems: boolean): WriterState {
  if (absence !== undefined) return 'missing';
  if (hasProblems) return 'failing';
  if (downSince !== undefined) return 'starting';
  return pods.some(({ isUnchecked }) => !isUnchecked) ? 'ready' : 'unchecked';
}

function problemOf({ reason, secrets = [], message, remedy }: RunningProblem): WriterProblem {
  return { reason, entries: secrets, message, ...remedyFields(remedy) };
}
