/** Groups the problems that have the same reason and need the same remedy. */

import {
  type Problem,
  SEVERITY_RANK,
  type Subject,
} from '../../../shared/wire/problems/problem.ts';
import { type PodGroup, type PodGroups, remedyFields, timeText } from '../status.ts';

const MAX_GROUPS = 12;
const MAX_PODS_IN_GROUP = 50;

interface Members {
  count: number;
  readonly oldest: Problem[];
}

/** Its size does not depend on the number of pods with one cause. */
export class PodGrouper {
  readonly #byCause = new Map<string, Members>();
  readonly #counts = { count: 0, problems: 0 };
  readonly #lastCounted: { count?: Subject; problems?: Subject } = {};

  /** A running pod can have several problems. It counts once if they are added in a row. */
  add(problem: Problem): void {
    const { reason, subject, since, severity, topic } = problem;
    this.#countOnce('count', subject);
    if (severity === 'problem') this.#countOnce('problems', subject);
    const id = `${reason} ${topic}`.trim();
    const members = this.#byCause.getOrInsertComputed(id, () => ({ count: 0, oldest: [] }));
    members.count += 1;
    const { oldest } = members;
    oldest.splice(oldest.findLastIndex((one) => one.since <= since) + 1, 0, problem);
    oldest.splice(MAX_PODS_IN_GROUP);
  }

  result(): PodGroups {
    const all = [...this.#byCause].flatMap(([id, { count, oldest }]) =>
      oldest[0] ? { id, count, oldest, ...oldest[0] } : [],
    );
    const rankOf = ({ severity }: Problem) => SEVERITY_RANK[severity];
    all.sort((a, b) => rankOf(a) - rankOf(b) || b.count - a.count || a.since - b.since);
    // The doctor fails only for the platform's problems, so those of many apps must not hide them all.
    const ofPlatform = all.find(
      ({ severity, owner }) => severity === 'problem' && owner === 'platform',
    );
    const groups = all.filter((one, rank) => rank < MAX_GROUPS || one === ofPlatform).map(groupOf);
    return { ...this.#counts, groups, omittedGroups: all.length - groups.length };
  }

  #countOnce(key: 'count' | 'problems', subject: Subject): void {
    if (this.#lastCounted[key] !== subject) this.#counts[key] += 1;
    this.#lastCounted[key] = subject;
  }
}

export function groupPods(problems: Iterable<Problem>): PodGroups {
  const grouper = new PodGrouper();
  for (const problem of problems) grouper.add(problem);
  return grouper.result();
}

/** @param cause its texts are those of the oldest member */
function groupOf(cause: Problem & Members & Pick<PodGroup, 'id' | 'lacksContainer'>): PodGroup {
  const { id, reason, severity, owner, message, remedy, lacksContainer, count, oldest } = cause;
  const pods = oldest.map(({ subject: { namespace, name, role }, since }) => ({
    namespace,
    name,
    role,
    time: timeText(since),
  }));
  const group = { id, reason, severity, owner, message, ...remedyFields(remedy), count, pods };
  return lacksContainer ? { ...group, lacksContainer } : group;
}
