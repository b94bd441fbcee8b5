import { sanitize } from '../../base/sanitize.ts';
import type { PodRef } from '../../delivery/report.ts';
import type { Explanation } from '../../delivery/reporters/explain.ts';
import { type PodGroup, type PodGroups, type PodName, type Severity, timeText } from '../status.ts';

/** Why a pod is listed. */
export interface Cause extends Explanation {
  readonly reason: string;
  readonly severity: Severity;
  /** Separates pods with the same reason that need different remedies, such as by their role. */
  readonly about?: string;
}

export interface Listed {
  readonly pod: PodName;
  readonly cause: Cause;
  /** Milliseconds since the Unix epoch. */
  readonly time: number;
}

const MOST_GROUPS = 12;
const MOST_PODS_IN_GROUP = 50;
const RANK: Readonly<Record<Severity, number>> = { problem: 0, warning: 1, notice: 2 };

/** The size of the result does not depend on the number of pods. */
export function groupPods(listed: readonly Listed[]): PodGroups {
  const byTime = listed.toSorted((a, b) => a.time - b.time);
  const byCause = Map.groupBy(byTime, ({ cause }) => `${cause.reason} ${cause.about ?? ''}`.trim());
  const groups = [...byCause]
    .flatMap(([id, members]) => groupOf(id, members) ?? [])
    .sort((a, b) => RANK[a.severity] - RANK[b.severity] || b.count - a.count);
  const omittedGroups = groups.splice(MOST_GROUPS).length;
  const problems = listed.filter(({ cause }) => cause.severity === 'problem').length;
  return { count: listed.length, problems, groups, omittedGroups };
}

function groupOf(id: string, members: readonly Listed[]): PodGroup | undefined {
  if (members[0] === undefined) return undefined;
  const { reason, severity, message, remedy } = members[0].cause;
  const pods = members
    .slice(0, MOST_PODS_IN_GROUP)
    .map(({ pod, time }) => ({ ...pod, time: timeText(time) }));
  return { id, reason, severity, message, remedy, count: members.length, pods };
}

/** The API server validates names, but an annotation can be any text. */
export function nameOf({ namespace, name, approle = '' }: PodRef): PodName {
  return { namespace, name, role: sanitize(approle) };
}
