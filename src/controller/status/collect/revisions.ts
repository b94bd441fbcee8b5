/** The revisions of workloads that ask for rollouts. They tell whether a secret or a release has broken a workload. */

import type { RecordedVersion, Revision } from '../../../shared/wire/revision-record.ts';
import { isSameVersion } from '../../../shared/wire/versions.ts';
import { isReady } from '../../pods/replica.ts';
import { currentRevision, isGood, lastGoodRevision } from '../../workloads/decide/revisions.ts';
import type { KnownWorkload } from '../../workloads/known-workload.ts';
import { workloadNameOf } from '../../workloads/report/problems.ts';
import { stepsAround, undoCommand } from '../../workloads/report/way-back.ts';
import type { Difference, PodFilter, RevisionList, WorkloadRevisions } from '../status.ts';
import { matches } from './workloads.ts';

const MAX_WORKLOADS = 10;
const MAX_VERSIONS = 4;

/**
 * The size of the result does not depend on the number of workloads.
 * @param obsoletePods by UID
 */
export function listRevisions(
  all: readonly KnownWorkload[],
  filter: PodFilter,
  obsoletePods: ReadonlyMap<string, unknown> = new Map(),
): RevisionList {
  const listed = all
    // Until the workload has been fetched, its revisions come only from the record, which a tenant can edit.
    .filter(({ facts }) => facts !== undefined)
    .filter((workload) => workload.revisions.length > 1 || isFailing(workload))
    .filter((workload) => matches(workload, filter));
  const healthy = new Set(listed.filter(isHealthy));
  listed.sort(
    (a, b) =>
      Number(isFailing(b)) - Number(isFailing(a)) ||
      Number(healthy.has(a)) - Number(healthy.has(b)) ||
      (b.templateChangedAt ?? 0) - (a.templateChangedAt ?? 0),
  );
  return {
    count: listed.length,
    failing: listed.filter(isFailing).length,
    healthy: healthy.size,
    workloads: listed.slice(0, MAX_WORKLOADS).map((one) => revisionsOf(one, obsoletePods)),
  };
}

function isFailing({ revisions, facts }: KnownWorkload): boolean {
  return currentRevision(revisions, facts)?.hasFailed === true;
}

function isHealthy({ revisions, facts, pods }: KnownWorkload): boolean {
  const current = currentRevision(revisions, facts);
  if (current === undefined || !isGood(current)) return false;
  return pods.filter((pod) => pod.revision === current.hash && !pod.isTerminating).every(isReady);
}

function revisionsOf(
  workload: KnownWorkload,
  obsoletePods: ReadonlyMap<string, unknown>,
): WorkloadRevisions {
  const { revisions, facts, status } = workload;
  const current = currentRevision(revisions, facts);
  const lastGood = lastGoodRevision(revisions, current);
  const earlier = current && (lastGood ?? revisions.at(-2));
  // After a rotation, the last good revision has the current release, and so it is no way out of a faulty one.
  const previousRelease = revisions.findLast(
    (one) => isGood(one) && one.release !== facts?.release,
  );
  const releases = [...new Set(revisions.map(({ release }) => release))].filter(Boolean);
  const allVersions = revisions.flatMap(({ versions }) => versions);
  const byPath = Map.groupBy(allVersions, ({ path }) => path);
  const differs = (own: RecordedVersion) =>
    byPath.get(own.path)?.some((other) => !isSameVersion(own, other)) === true;
  // An undo doesn't repair our init container, and would hold back a version that nobody has tried.
  const isOurFailure =
    !current?.hasFailed &&
    workload.pods.some((pod) => pod.hasBadInitImage || obsoletePods.has(pod.uid));
  // The leader repeats a rollout that is undone before any pod has failed. Only an Argo Rollout's abort counts as a failure.
  const wouldStartAgain =
    status.progress.state === 'rolling' && !current?.hasFailed && !facts?.argo;
  const rollbackTargetOf = (revision: Revision | undefined) => {
    const isFutile = isOurFailure || (wouldStartAgain && revision?.release === current?.release);
    const command = revision && !isFutile && undoCommand(workload, revision);
    if (!command) return null;
    const steps = stepsAround(command, workload, revision).map((step) => ({ command: step }));
    return { hash: revision.hash, command, steps };
  };
  return {
    ...workloadNameOf(workload),
    comparison: earlier ? { hash: earlier.hash, ...compare(workload, current, earlier) } : null,
    revisions: revisions.toReversed().map((revision) => {
      const { hash, release, hasFailed, hasWorked } = revision;
      const pods = workload.pods.filter((pod) => pod.revision === hash && !pod.isTerminating);
      const versions = revision.versions
        .map((one) => ({ path: one.path, version: one.version, differs: differs(one) }))
        .sort((a, b) => Number(b.differs) - Number(a.differs));
      return {
        hash,
        isCurrent: revision === current,
        outcome: hasFailed ? 'failed' : hasWorked ? 'worked' : 'unproven',
        release: release === '' ? null : letter(releases.indexOf(release)),
        pods: pods.length,
        readyPods: pods.filter(isReady).length,
        versions: versions.slice(0, MAX_VERSIONS),
        omittedVersions: versions.slice(MAX_VERSIONS).length,
      };
    }),
    lastGood: rollbackTargetOf(lastGood),
    previousRelease: previousRelease === lastGood ? null : rollbackTargetOf(previousRelease),
  };
}

function compare(
  { status }: KnownWorkload,
  current: Revision,
  earlier: Revision,
): { secrets: Difference; release: Difference } {
  const hasNewSecrets = (status.comparison?.secrets.length ?? 0) > 0;
  const areKnown = [current, earlier].every((one) => one.hasWorked || one.versions.length > 0);
  const release = earlier.release === current.release ? 'same' : 'different';
  return {
    secrets: hasNewSecrets ? 'different' : areKnown ? 'same' : 'unknown',
    release: earlier.release === '' ? 'unknown' : release,
  };
}

/** A workload has fewer revisions than the alphabet has letters. */
function letter(index: number): string {
  return String.fromCharCode('A'.charCodeAt(0) + index);
}
