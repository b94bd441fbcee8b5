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
  const matching = served.filter(({ secret }) => filter(subjectOf(secret)));
  const byWriter = Map.groupBy(
    matching,
    ({ reporter }) => `${reporter.namespace}/deployment/${reporter.writer}`,
  );
  const rank = ({ isClusterWriter, state }: WriterStatus) =>
    isClusterWriter ? -1 : WRITER_STATES.indexOf(state);
  const key = ({ namespace, name }: WriterStatus) => `${namespace}/${name}`;
  const all = (findings?.writers ?? [])
    .map(statusOf)
    .flatMap((status) => {
      const secrets = byWriter.get(key(status)) ?? [];
      return filter(status) ? withObjects(secrets, status) : narrowedTo(secrets, status);
    })
    .sort((a, b) => rank(a) - rank(b) || (key(a) < key(b) ? -1 : 1));
  return {
    count: all.length,
    missing: all.filter(({ state }) => state === 'missing').length,
    healthy: all.filter(({ state }) => state === 'ready').length,
    deployments: all.slice(0, MAX_WRITERS),
    gap: findings === undefined ? (isLeader ? 'Checking the writers…' : null) : gapOf(findings),
  };
}

/** The pod of the cluster's writer doesn't have the problems of single VaultSecrets, so they are added here. */
function withObjects(secrets: readonly ServedSecret[], status: WriterStatus): WriterStatus {
  const ofTeams = status.isClusterWriter
    ? inTurns(secrets, status).filter(({ owner }) => owner === 'app')
    : [];
  if (ofTeams.length === 0) return status;
  const state = status.state === 'missing' ? 'missing' : 'failing';
  return { ...status, state, problems: [...status.problems, ...shortened(ofTeams)] };
}

/** A filter for a team's namespace shows a writer from another namespace, with only that team's problems. */
function narrowedTo(secrets: readonly ServedSecret[], status: WriterStatus): WriterStatus[] {
  const problems = shortened(inTurns(secrets, status));
  const state = status.state === 'missing' ? 'missing' : 'failing';
  return problems.length === 0 ? [] : [{ ...status, state, problems }];
}

function inTurns(secrets: readonly ServedSecret[], writer: WriterStatus): WriterProblem[] {
  return roundRobin(secrets, ({ secret }) => subjectOf(secret).namespace).flatMap(({ problems }) =>
    problems.map((problem) => problemOf(problem, writer)),
  );
}

function shortened(problems: readonly WriterProblem[]): WriterProblem[] {
  const [next] = problems.slice(MAX_SERVED_PROBLEMS);
  if (next === undefined) return [...problems];
  const more = counted(
    problems.length - MAX_SERVED_PROBLEMS,
    'more problem is',
    'more problems are',
  );
  const remedy = 'show one namespace with the filter namespace:NAME';
  const rest = { ...next, entries: [], message: `${more} not shown`, ...remedyFields(remedy) };
  return [...problems.slice(0, MAX_SERVED_PROBLEMS), rest];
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
    ...(deployment.isClusterWriter && { isClusterWriter: true }),
    release: deployment.release,
    state: stateOf(writer, reported.size > 0),
    since: downSince === undefined ? null : timeText(downSince),
    problems: [...(absence ? [absence] : []), ...reported.values()].map((one) =>
      problemOf(one, deployment),
    ),
  };
}

function stateOf({ absence, downSince, pods }: Writer, hasProblems: boolean): WriterState {
  if (absence !== undefined) return 'missing';
  if (hasProblems) return 'failing';
  if (downSince !== undefined) return 'starting';
  return pods.some(({ isUnchecked }) => !isUnchecked) ? 'ready' : 'unchecked';
}

function problemOf(
  { reason, secrets = [], message, remedy, owner }: RunningProblem,
  { isClusterWriter }: { readonly isClusterWriter?: boolean },
): WriterProblem {
  return {
    reason,
    entries: secrets,
    message,
    ...remedyFields(remedy),
    ...(isClusterWriter && { owner }),
  };
}
